package main

import (
	"cmp"
	"context"
	"strconv"

	"google.golang.org/protobuf/proto"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/internal/remote"
)

// maxBytesPerCall limits the total size of the keys in one call to a service. It is half of nginx's default limit for a
// request body, so that calls get through a proxy.
const maxBytesPerCall = 512 << 10

// A splitter is a client that splits a lookup of any number of keys into calls that fit maxKeys and maxBytes. If a call
// is rejected as too large, the splitter lowers maxKeys and tries again.
type splitter struct {
	client

	maxKeys  int
	maxBytes int // limits the total size of the keys in one call; 0 means no limit
}

// FindCoordinators looks up the keys in as many calls as needed, and merges the results. It fails if any call fails for
// a reason that a smaller call can't fix.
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

// next returns as many of the leading keys as fit in one call, but at least one.
func (s *splitter) next(keys []string) []string {
	keys, size := keys[:min(len(keys), s.maxKeys)], 0
	for i, key := range keys {
		if size += len(key) + len(`"",`); i > 0 && s.maxBytes > 0 && size > s.maxBytes {
			return keys[:i]
		}
	}
	return keys
}

// lowerLimit lowers maxKeys if err says that the call was too large, and reports whether the caller should retry. sentKeys
// is the number of keys in that call.
func (s *splitter) lowerLimit(err error, sentKeys int) bool {
	info := errorInfo(err)
	limit, _ := strconv.Atoi(info.GetMetadata()["limit"])
	switch {
	case info.GetMetadata()["setting"] == "lookup.max-keys" && 0 < limit && limit < sentKeys:
		s.maxKeys = limit
	case info.GetReason() == remote.ReasonTooLarge && sentKeys > 1:
		s.maxKeys = sentKeys / 2
	default:
		return false
	}
	return true
}
