package rpc

import (
	"fmt"
	"strings"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/internal/text/english"
)

// This file adds warnings to the responses of lookups. It uses only what the pool already knows, and sends no request.

// warning returns the warning for the whole response, or nil. There is one if the bootstrap addresses have moved to
// another cluster, or if the cluster's metadata stands still.
func (s *CoordinatorService) warning() *string {
	if moved := s.cluster.ClusterProblem(); moved != nil {
		return new(english.Capitalized(moved.Error()))
	}
	if s.cluster.StandsStill() {
		return new("The results may be out of date, because no broker that coordsvc can reach is applying metadata. " +
			"Check that the controllers have a quorum, and that the brokers can reach them.")
	}
	return nil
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
