// Package outcomes chooses which outcomes of an ok-to-stop response to show, so that the CLI and the console agree. An
// outcome is a set of coordinator partitions that stopping the brokers would affect in the same way.
package outcomes

import (
	"slices"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
)

// Shown selects which predictions of an ok-to-stop response to show to the user. Predicted failures are always shown. Good
// news, such as "broker 3 takes over", is shown only if the stop is safe and the controllers keep their quorum.
func Shown(resp *coordsvcv1.OkToStopResponse) []*coordsvcv1.StopOutcome {
	if resp.GetVerdict() == coordsvcv1.OkToStopResponse_SAFE && !resp.GetBreaksQuorum() {
		return resp.GetOutcomes()
	}

	// At this point, the verdict isn't SAFE, or the stop would break the controller quorum. A prediction that another broker
	// takes over could then mislead, because that broker may be down, or leader elections may fail. So keep only the
	// predicted failures.
	return slices.DeleteFunc(slices.Clone(resp.GetOutcomes()), func(o *coordsvcv1.StopOutcome) bool {
		return o.GetFate() != coordsvcv1.Fate_NO_COORDINATOR && o.GetFate() != coordsvcv1.Fate_COMMITS_FAIL
	})
}
