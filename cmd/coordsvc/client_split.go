package main

import (
	"cmp"
	"context"
	"strconv"

	"google.golang.org/protobuf/proto"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/internal/remote"
)

// proxyBytes is half of the body that nginx accepts by default.
const proxyBytes = 512 << 10

// A splitter looks up any number of keys, in calls that fit the limits. It learns lower limits from refusals.
type splitter struct {
	client

	maxKeys  int
	maxBytes int // of the keys of a call; 0 for no limit
}

// FindCoordinators joins the results. It fails if any call fails.
func (s *splitter) FindCoordinators(ctx context.Context, req *coordsvcv1.FindCoordinatorsRequest) (*coordsvcv1.FindCoordinatorsResponse, error) {
	all, part := new(coordsvcv1.FindCoordinatorsResponse), proto.CloneOf(req)
	for keys := req.GetKeys(); len(keys) > 0; {
		part.Keys = s.next(keys)
		resp, err := s.client.FindCoordinators(ctx, part)
		if err != nil {
			if s.lowerLimit(err, len(part.GetKeys())) {
				continue
			}
			return nil, err
		}
		all.Results = append(all.Results, resp.GetResults()...)
		all.Failed += resp.GetFailed()
		all.Warning = cmp.Or(all.Warning, resp.Warning)
		keys = keys[len(part.GetKeys()):]
	}
	return all, nil
}

// next returns the keys of the next call, at least one.
func (s *splitter) next(keys []string) []string {
	keys, size := keys[:min(len(keys), s.maxKeys)], 0
	for i, key := range keys {
		if size += len(key) + len(`"",`); i > 0 && s.maxBytes > 0 && size > s.maxBytes {
			return keys[:i]
		}
	}
	return keys
}

// lowerLimit reports whether a call with fewer keys can succeed, and then lowers maxKeys.
func (s *splitter) lowerLimit(err error, sent int) bool {
	info := errorInfo(err)
	limit, _ := strconv.Atoi(info.GetMetadata()["limit"])
	switch {
	case info.GetMetadata()["setting"] == "lookup.max-keys" && 0 < limit && limit < sent:
		s.maxKeys = limit
	case info.GetReason() == remote.ReasonTooLarge && sent > 1:
		s.maxKeys = sent / 2
	default:
		return false
	}
	return true
}
