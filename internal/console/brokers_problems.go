package console

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/internal/text/english"
)

func addressProblems(list *coordsvcv1.ListBrokersResponse) (notices []notice) {
	for _, problem := range list.GetProblems() {
		notices = append(notices, notice{Tone: bad, Lead: sentence(problem.GetMessage()), Text: problem.GetAdvice()})
	}
	return notices
}

// healthNotices holds the wording and color of the notices about unhealthy partitions. For example, the row for LOADING
// produces "The keys in 3 partitions are still loading" as a warning. The notices about missing leaders and failing
// commits are not in this table (see [brokerTable.problemNotices]).
var healthNotices = []struct {
	health, predicate string
	tone              tone
}{
	{"LEADER_SILENT", " have a coordinator that does not respond.", bad},
	{"NOT_SERVED", " are not served.", bad},
	{"LOADING", " are still loading.", warn},
	{notChecked, " may be unable to commit.", warn},
}

// problemNotices returns the notices about unhealthy brokers and partitions. It doesn't cover
// ListBrokersResponse.Problems, because addressProblems makes the notices for those.
func (t *brokerTable) problemNotices(all partitions, known *coordsvcv1.ListBrokersResponse) (list []notice) {
	if lost := all.where(leaderless); lost != nil {
		n := notice{
			Tone: bad, Lead: "The keys in " + english.Count(len(lost), "partition") + " have no coordinator.",
			Text: lost.names() + english.Form(len(lost), " has", " have") + " no leader.",
		}
		if lost[0].GetProblem() != "" {
			n.Text = lost.causes() + " " + lost[0].GetAdvice()
		}
		list = append(list, n)
	}
	list = append(list, t.brokerProblems(all, known)...)

	failing := all.where(func(p *partition) bool { return p.GetHealth() == commitsFail })
	if failing != nil {
		list = append(list, t.failingCommits(failing))
	}
	for _, trouble := range healthNotices {
		some := all.where(func(p *partition) bool { return p.GetHealth() == trouble.health && p.GetProblem() != "" })
		if some != nil {
			lead := "The keys in " + english.Count(len(some), "partition") + trouble.predicate
			list = append(list, notice{Tone: trouble.tone, Lead: lead, Text: some.causes(), More: some[0].GetAdvice()})
		}
	}

	catchingUp := func(p *partition) []int32 { return without(lagging(p), p.GetOffline()) }
	behind := all.where(func(p *partition) bool {
		return !leaderless(p) && len(catchingUp(p)) > 0 && !slices.Contains(failing, p)
	})
	if behind != nil {
		list = append(list, notice{Tone: warn, Lead: brokersAre(behind.collect(catchingUp), "out of sync"), Text: "This affects " + behind.names() + "."})
	}

	return append(list, partitionWarnings(all)...)
}

// partitionWarnings returns one notice for each distinct warning. Each notice names the partitions that have the warning.
func partitionWarnings(all partitions) (list []notice) {
	var warnings []string
	for _, p := range all {
		if p.GetWarning() != "" {
			warnings = appendNew(warnings, p.GetWarning())
		}
	}
	for _, warning := range warnings {
		same := all.where(func(p *partition) bool { return p.GetWarning() == warning })
		lead := "The keys in " + english.Count(len(same), "partition") + " are at risk."
		list = append(list, notice{Tone: warn, Lead: lead, Text: same.names() + ": " + warning})
	}
	return list
}

// brokerProblems returns the notices about brokers that are not up. Most get a notice of their own. But a single notice
// covers all brokers that are down and missing from Metadata, because a whole rack can fail at once.
func (t *brokerTable) brokerProblems(all partitions, known *coordsvcv1.ListBrokersResponse) (list []notice) {
	var dropped []*brokerRow
	for _, row := range t.Rows {
		cause := sentence(row.health.GetCause())
		switch {
		// Skip a broker that is up. Also skip a cut-off broker that ListBrokers reports as a problem, because
		// addressProblems already makes a notice for it.
		case row.State == stateUp, row.State == stateCutOff && slices.Contains(cutOffBrokers(known), row.Node):
		case row.State == stateNotChecked:
			list = append(list, notice{Tone: warn, Lead: fmt.Sprintf("coordsvc could not check broker %d.", row.Node), Text: cause, More: row.health.GetAdvice()})
		case row.State == stateCutOff:
			advice := cmp.Or(row.health.GetAdvice(), "If this persists, check the network between the broker and the controllers.")
			list = append(list, notice{Tone: warn, Lead: row.stateSince(), Text: cause, More: advice})
		case row.State == stateStarting:
			list = append(list, notice{Tone: warn, Lead: brokersAre([]int32{row.Node}, "running, but not serving"), Text: "Wait until it has finished starting or shutting down, and watch its log."})
		case row.running != nil:
			list = append(list, notice{Tone: row.State.Tone, Lead: row.stateSince(), Text: "Kafka still lists it as running.", More: cause + " " + checkProcess})
		default:
			dropped = append(dropped, row)
		}
	}

	if dropped != nil {
		list = slices.Insert(list, 0, t.droppedBrokers(dropped, all))
	}
	return list
}

// cutOffBrokers returns the brokers that ListBrokers reports as cut off. Such a broker responds, but seems to have lost
// contact with the controllers.
func cutOffBrokers(known *coordsvcv1.ListBrokersResponse) (nodes []int32) {
	for _, problem := range known.GetProblems() {
		if problem.GetKind() == "BROKER_CUT_OFF" {
			nodes = append(nodes, problem.GetBrokers()...)
		}
	}
	return nodes
}

const checkProcess = "Check the broker's process and its log."

// stateSince describes the broker's state, as in "Broker 2 is down." For a broker that is down or suspect, it adds the
// time if that is known: "Broker 2 has been down since 12:00:00 UTC".
func (r *brokerRow) stateSince() string {
	state := strings.ToLower(r.State.Text)
	failing := r.known.GetState() == coordsvcv1.BrokerState_BROKER_STATE_DOWN || r.known.GetState() == coordsvcv1.BrokerState_BROKER_STATE_SUSPECT
	if since := r.known.GetStateSince(); since != nil && failing {
		return fmt.Sprintf("Broker %d has been %s since %s.", r.Node, state, formatTime(since.AsTime()))
	}
	return brokersAre([]int32{r.Node}, state)
}

func (t *brokerTable) droppedBrokers(rows []*brokerRow, all partitions) notice {
	var down []int32
	for _, row := range rows {
		down = append(down, row.Node)
	}
	n := notice{
		Tone: bad, Lead: english.Form(len(down), rows[0].stateSince(), brokersAre(down, "down")),
		More: checkProcess + " If the broker is running, it has lost contact with the controller, or it doesn't advertise the listener that coordsvc uses.",
	}
	if nodes := t.mustStayUp(down, all); nodes != nil {
		n.Text = english.Form(len(down), "Until it is back", "Until they are back") + ", don't stop broker " + english.Or(nodes) + "."
	}
	return n
}

// retired returns a notice about the brokers that have left the cluster in the last 24 hours and have no replicas. The
// notice is not a warning, because coordsvc can't tell whether the brokers failed or were removed on purpose.
func (t *brokerTable) retired(known *coordsvcv1.ListBrokersResponse) []notice {
	var nodes []int32
	for _, b := range known.GetDeparted() {
		hasRow := slices.ContainsFunc(t.Rows, func(row *brokerRow) bool { return row.Node == b.GetNodeId() })
		if !hasRow && time.Since(b.GetStateSince().AsTime()) < 24*time.Hour {
			nodes = append(nodes, b.GetNodeId())
		}
	}
	if nodes == nil {
		return nil
	}
	return []notice{{
		Tone: info, Lead: sentence(english.Brokers(nodes) + english.Form(len(nodes), " has", " have") + " left the cluster"),
		Text: english.Form(len(nodes), "It has", "They have") + " no replicas, so no client is affected. This note disappears after a day.",
	}}
}

func overlap(a, b []int32) bool { return len(without(a, b)) < len(a) }

// mustStayUp returns the brokers that must keep running until the brokers in "down" are back. Such a broker has the
// ok-to-stop verdict NOT_SAFE, and is in the ISR of a partition that has a replica on one of the down brokers.
func (t *brokerTable) mustStayUp(down []int32, all partitions) (nodes []int32) {
	partners := all.where(func(p *partition) bool { return overlap(p.GetReplicas(), down) }).collect((*partition).GetInSync)
	for _, row := range t.Rows {
		if row.running.GetVerdict() == coordsvcv1.OkToStopResponse_NOT_SAFE && slices.Contains(partners, row.Node) {
			nodes = append(nodes, row.Node)
		}
	}
	return nodes
}

func (t *brokerTable) failingCommits(failing partitions) notice {
	n := notice{Tone: warn, Lead: failing.contents() + " cannot commit.", Text: failing.causes(), More: failing[0].GetAdvice()}
	if url := cmp.Or(t.page.keysLink(groups, failing), t.page.keysLink(transactions, failing)); url != "" {
		n.Link = &link{"List them", url}
	}
	return n
}
