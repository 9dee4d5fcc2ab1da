package rpc

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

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
func (s *CoordinatorService) suggest(req clusterRequest, resp proto.Message, err error) error {
	if err == nil && IsLookup(req) { // its results have no field for suggestions
		return nil
	}

	candidates := slices.Concat(suggest.Fixed, s.addressMaps(), []suggest.Suggestion{s.longerTimeout(req)})
	if keys, ok := req.(*coordsvcv1.ListKeysRequest); ok {
		for _, node := range keys.GetNodeIds() {
			candidates = append(candidates, suggest.PartitionsOf(node))
		}
	}
	if err != nil {
		return withSuggestions(err, candidates)
	}
	suggestions.Attach(resp, candidates)
	return nil
}

// longerTimeout suggests four times the call's timeout, or as much as the service allows.
func (s *CoordinatorService) longerTimeout(req clusterRequest) suggest.Suggestion {
	used := min(cmp.Or(req.GetTimeout().AsDuration(), s.cfg.DefaultTimeout), s.cfg.MaxTimeout)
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
	text, _ := json.Marshal(found) // they contain only strings
	return withMetadata(err, "", suggestions.MetadataKey, string(text))
}
