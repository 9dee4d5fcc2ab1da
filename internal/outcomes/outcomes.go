// Package outcomes chooses which outcomes of an ok-to-stop response to show, so that the CLI and the console agree. An
// outcome is a set of coordinator partitions that stopping the brokers would affect in the same way.
package outcomes

import (
	"slices"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
)

// Shown selects which predictions of an ok-to-stop response to show to the user. If the stop is safe and keeps the
// controller quorum, it returns all of them. Otherwise it returns only the predicted failures. Good news such as "broker 3
// takes over" is then unreliable, because broker 3 may be down, or Kafka may be unable to elect it.
func Shown(resp *coordsvcv1.OkToStopResponse) []*coordsvcv1.StopOutcome {
	if resp.GetVerdict() == coordsvcv1.OkToStopResponse_SAFE && !resp.GetBreaksQuorum() {
		return resp.GetOutcomes()
	}

	return slices.DeleteFunc(slices.Clone(resp.GetOutcomes()), func(o *coordsvcv1.StopOutcome) bool {
		return o.GetFate() != coordsvcv1.Fate_NO_COORDINATOR && o.GetFate() != coordsvcv1.Fate_COMMITS_FAIL
	})
}
