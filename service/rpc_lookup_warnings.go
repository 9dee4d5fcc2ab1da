package service

import (
	"fmt"
	"slices"
	"strings"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/internal/text/english"
)

// This file adds warnings to the responses of lookups. It uses only what the pool already knows, and sends no request.

// warning returns the warning for the whole response, or nil. There is one if the bootstrap addresses lead to different
// clusters, or if results come from a broker with stale metadata.
func (s *CoordinatorService) warning(q *query) *string {
	if mixed := s.inspector.Mixed(); mixed != nil {
		return new(english.Capitalized(mixed.Error()))
	}
	if q.staleSource != "" {
		return new(fmt.Sprintf("The results may be out of date, because they come from the broker at %s, which another broker no longer lists, "+
			"or which has stopped applying metadata. Check that broker's log, and the network between the brokers and the controllers.", q.staleSource))
	}
	return nil
}

// cutOffSource checks whether any of the results came from a broker with outdated metadata (see [pool.Cluster.CutOff]). It
// returns that broker's address, or "" if there is none.
func (s *CoordinatorService) cutOffSource(results []Result) string {
	for _, addr := range s.cluster.CutOff() {
		if slices.ContainsFunc(results, func(r Result) bool { return r.AnsweredBy == addr }) {
			return addr
		}
	}
	return ""
}

// warnOfLostCoordinators sets the warning of each result whose coordinator has stopped responding.
func (s *CoordinatorService) warnOfLostCoordinators(results []*coordsvcv1.CoordinatorResult) {
	for _, lost := range s.cluster.Lost() {
		var warning *string
		for _, r := range results {
			c := r.GetCoordinator()
			isLost := c.GetPort() == lost.Port && strings.EqualFold(c.GetHost(), lost.Host)
			if !isLost {
				continue
			}
			if warning == nil {
				warning = new(fmt.Sprintf("Kafka reports broker %d as the coordinator, but coordsvc can no longer reach it: %s.", c.GetNodeId(), lost.Cause))
			}
			r.Warning = warning
		}
	}
}
