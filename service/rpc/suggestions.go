package rpc

import (
	"cmp"
	"encoding/json/v2"
	"fmt"
	"slices"
	"strings"
	"time"

	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/internal/suggestions"
	"github.com/coordsvc/coordsvc/internal/text/suggest"
)

// A clusterRequest is the request of any RPC that is about one cluster.
type clusterRequest interface {
	GetCluster() string
	GetTimeout() *durationpb.Duration
}

// suggest adds the suggestions that a call's texts mention to its response, or else returns its error with them.
// timeout is how long the call could wait for the brokers.
func (s *CoordinatorService) suggest(req clusterRequest, timeout time.Duration, resp proto.Message, err error) error {
	if err != nil {
		return withSuggestions(err, s.candidates(req, timeout))
	}
	if found, ok := resp.(*coordsvcv1.FindCoordinatorsResponse); ok && found.GetFailed() > 0 {
		suggestions.AttachToErrors(found.GetResults(), s.candidates(req, timeout))
	}
	if found, ok := resp.(*coordsvcv1.GetCoordinatorResponse); ok && found.GetResult().GetError() != nil {
		suggestions.AttachToErrors([]*coordsvcv1.CoordinatorResult{found.GetResult()}, s.candidates(req, timeout))
	}
	if !IsLookup(req) { // a plain lookup has advice only in its errors
		suggestions.Attach(resp, s.candidates(req, timeout))
	}
	return nil
}

// candidates returns all that the texts of a call may suggest, except for the exceptions that a verdict works out.
func (s *CoordinatorService) candidates(req clusterRequest, timeout time.Duration) []suggest.Suggestion {
	all := slices.Concat(suggest.Fixed, s.addressMaps(), []suggest.Suggestion{s.longerTimeout(req, timeout)})
	if keys, ok := req.(*coordsvcv1.ListKeysRequest); ok {
		for _, node := range keys.GetNodeIds() {
			all = append(all, suggest.PartitionsOf(node))
		}
	}
	return all
}

// longerTimeout suggests four times the call's timeout, or as much as the service allows.
func (s *CoordinatorService) longerTimeout(req clusterRequest, timeout time.Duration) suggest.Suggestion {
	used := min(cmp.Or(req.GetTimeout().AsDuration(), s.cfg.DefaultTimeout), s.cfg.MaxTimeout)
	if timeout > used { // the call had no timeout of its own, and could wait until its gRPC deadline
		used = timeout.Truncate(time.Second) + time.Second
	}
	longer := min(max(4*used, s.cfg.DefaultTimeout), s.cfg.MaxTimeout)

	suggestion := suggest.Timeout
	if longer > used {
		suggestion.Values = []string{fmt.Sprintf("%gs", longer.Seconds())}
	}
	return suggestion
}

func (s *CoordinatorService) addressMaps() (all []suggest.Suggestion) {
	for _, addressMap := range s.cluster.SuggestedAddressMaps() {
		all = append(all, suggest.Suggestion{Phrase: addressMap, Setting: "kafka.address-map", Values: strings.Split(addressMap, ",")})
	}
	return all
}

func withSuggestions(err error, candidates []suggest.Suggestion) error {
	found := suggestions.In(status.Convert(err).Message(), candidates)
	if found == nil {
		return err
	}
	var list []suggest.Suggestion // unlike the API's message, it keeps its empty fields in JSON, as a response does
	for _, s := range found {
		list = append(list, suggest.Suggestion{Phrase: s.GetPhrase(), RPC: s.GetRpc(), Field: s.GetField(), Setting: s.GetSetting(), Values: s.GetValues()})
	}
	text, _ := json.Marshal(list) // they contain only strings
	return withMetadata(err, "", suggestions.MetadataKey, string(text))
}
