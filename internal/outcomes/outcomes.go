// Package outcomes chooses the outcomes of a stop that the command and the console show.
package outcomes

import (
	"slices"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
)

// Shown returns all outcomes of a safe stop that keeps the quorum. Otherwise it returns only those that fail, because the
// next leader may be down, or Kafka may be unable to elect it.
func Shown(resp *coordsvcv1.OkToStopResponse) []*coordsvcv1.StopOutcome {
	if resp.GetVerdict() == coordsvcv1.OkToStopResponse_SAFE && !resp.GetBreaksQuorum() {
		return resp.GetOutcomes()
	}

	return slices.DeleteFunc(slices.Clone(resp.GetOutcomes()), func(o *coordsvcv1.StopOutcome) bool {
		return o.GetFate() != coordsvcv1.Fate_NO_COORDINATOR && o.GetFate() != coordsvcv1.Fate_COMMITS_FAIL
	})
}
