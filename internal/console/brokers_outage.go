package console

import (
	"slices"
	"strings"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/internal/text/english"
)

// A trouble is something that is wrong with the cluster now, and that the states of the brokers don't show.
type trouble struct {
	reason string // the name of the StopReason that reports it
	tone   tone
	clause string // completes the headline "All 3 brokers are up, but"
	// needsNotice is set if no notice about a broker or a coordinator partition explains the trouble.
	needsNotice bool
}

// These lists have the reasons that describe the present, as opposed to the effect of a stop, worst first.
var (
	controllerTroubles = []trouble{
		{"ZOOKEEPER_SILENT", bad, "ZooKeeper is probably down", true},
		{"QUORUM_SILENT", bad, "the controller quorum is not responding", true},
		{"NO_CONTROLLER", bad, "the cluster has no active controller", true},
	}
	otherTroubles = []trouble{
		{"DISK_FAILED", bad, "a disk has failed", false},
		{"ALREADY_FAILING", bad, "some partitions are offline or reject writes", true},
		{"LOADING", warn, "some coordinators are still loading", false},
	}
)

// addOutage keeps the page from looking calm while the cluster fails for a reason that the brokers' states don't show.
func (t *brokerTable) addOutage(a *answer, resp *coordsvcv1.ListPartitionsResponse) {
	found, reason := t.worstOutage(resp)
	switch {
	case found.clause == "":
		return
	case t.allUp():
		a.Headline.Before += ", but " + found.clause
	default:
		a.Cause = strings.TrimSpace(sentence(found.clause) + " " + a.Cause)
	}

	if found.needsNotice {
		a.Notices = slices.Insert(a.Notices, 0, notice{Tone: found.tone, Lead: sentence(reason.GetMessage()), Text: reason.GetAdvice()})
	}
	if severity[found.tone] > severity[a.Tone] {
		a.Tone = found.tone
	}
}

// worstOutage returns the worst trouble. If a broker is not up, it looks only at the controllers, because the headline
// already names the likely cause of any failing partitions.
func (t *brokerTable) worstOutage(resp *coordsvcv1.ListPartitionsResponse) (trouble, *coordsvcv1.StopReason) {
	if found, reason := firstReported(controllerTroubles, resp); reason != nil || !t.allUp() {
		return found, reason
	}
	n := len(partitions(resp.GetPartitions()).where(isFailing))
	if n == 0 {
		return firstReported(otherTroubles, resp)
	}
	return trouble{tone: bad, clause: english.Count(n, "coordinator partition") + english.Form(n, " is", " are") + " failing"}, nil
}

// firstReported returns the first of the troubles that a broker's verdict reports as a fact, and the reason that
// reports it. Both are zero values if there is no such trouble.
func firstReported(troubles []trouble, resp *coordsvcv1.ListPartitionsResponse) (trouble, *coordsvcv1.StopReason) {
	var reasons []*coordsvcv1.StopReason
	for _, b := range resp.GetBrokers() {
		reasons = append(reasons, b.GetReasons()...)
	}

	for _, t := range troubles {
		i := slices.IndexFunc(reasons, func(r *coordsvcv1.StopReason) bool { return r.GetName() == t.reason && r.GetKnown() })
		if i >= 0 {
			return t, reasons[i]
		}
	}
	return trouble{}, nil
}
