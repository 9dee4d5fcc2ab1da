// Package display prepares parts of a response that the CLI and the console both show, so that the two agree.
package display

import (
	"fmt"
	"slices"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
)

// Outcomes selects which outcomes of an ok-to-stop response to show to the user. An outcome is a set of coordinator
// partitions that stopping the brokers would affect in the same way. Predicted failures are always shown. Good news, such
// as "broker 3 takes over", is shown only if the stop is safe and the controllers keep their quorum.
func Outcomes(resp *coordsvcv1.OkToStopResponse) []*coordsvcv1.StopOutcome {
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

// ActiveController returns a sentence that names the active controller, or "" if that is not known.
func ActiveController(resp *coordsvcv1.ListBrokersResponse) string {
	if resp.ActiveController == nil {
		return ""
	}
	subject := "Node" // a dedicated controller has no row
	if slices.ContainsFunc(resp.GetBrokers(), func(b *coordsvcv1.Broker) bool { return b.GetNodeId() == resp.GetActiveController() }) {
		subject = "Broker"
	}
	return fmt.Sprintf("%s %d is the active controller.", subject, resp.GetActiveController())
}

// OfflineReplicas lists a partition's offline replicas. It adds "(disk)" to a replica whose broker is running, but whose
// log directory has failed.
func OfflineReplicas(p *coordsvcv1.KeyPartition) (texts []string) {
	for _, node := range p.GetOffline() {
		text := fmt.Sprint(node)
		if slices.Contains(p.GetOnFailedDisk(), node) {
			text += " (disk)"
		}
		texts = append(texts, text)
	}
	return texts
}
