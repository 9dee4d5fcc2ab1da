package console

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/internal/text/english"
)

func addressProblems(list *coordsvcv1.ListBrokersResponse) (notices []notice) {
	for _, problem := range list.GetProblems() {
		notices = append(notices, notice{Tone: bad, Lead: sentence(problem.GetMessage()), Text: problem.GetAdvice()})
	}
	return notices
}

// troubles has the words for the other values of KeyPartition.health.
var troubles = []struct {
	health, predicate string
	tone              tone
}{
	{"LEADER_SILENT", " have a coordinator that does not respond.", bad},
	{"NOT_SERVED", " are not served.", bad},
	{"LOADING", " are still loading.", warn},
	{notChecked, " may be unable to commit.", warn},
}

// problems returns one line for each current problem of a cluster, worst first.
func (t *brokerTable) problems(all partitions) (list []notice) {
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
	for _, row := range t.Rows {
		if row.State != stateUp {
			list = append(list, t.brokerProblem(row, all))
		}
	}
	failing := all.where(func(p *partition) bool { return p.GetHealth() == commitsFail })
	if failing != nil {
		list = append(list, t.failingCommits(failing))
	}
	for _, trouble := range troubles {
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
	list = append(list, partitionWarnings(all)...)
	slices.SortStableFunc(list, func(a, b notice) int { return severity[b.Tone] - severity[a.Tone] })
	return list
}

// partitionWarnings returns one line for all partitions with the same warning.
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

func (t *brokerTable) brokerProblem(row *brokerRow, all partitions) notice {
	if row.State == stateNotChecked {
		return notice{Tone: warn, Lead: fmt.Sprintf("coordsvc could not check broker %d.", row.Node), Text: sentence(row.health.GetCause()), More: row.health.GetAdvice()}
	}
	n := notice{Tone: row.State.Tone, More: "Check the process of the broker and its log."}
	n.Lead = fmt.Sprintf("Broker %d is %s", row.Node, strings.ToLower(row.State.Text))
	if state := row.known.GetState(); row.known.GetStateSince() != nil && (state == coordsvcv1.BrokerState_BROKER_STATE_DOWN || state == coordsvcv1.BrokerState_BROKER_STATE_SUSPECT) {
		n.Lead += ", since " + clock(row.known.GetStateSince().AsTime())
	}
	n.Lead += "."
	if row.State == stateCutOff {
		n.Text, n.More = sentence(row.health.GetCause()), "Check the network between the broker and the controllers."
		return n
	}
	if row.running != nil {
		n.Text, n.More = "Kafka still lists it as running.", sentence(row.health.GetCause())+" "+n.More
		return n
	}
	if nodes := t.neededWithout(row.Node, all); nodes != nil {
		n.Text = "Until it is back, do not stop broker " + english.Or(nodes) + "."
	} else if !slices.Contains(all.collect((*partition).GetReplicas), row.Node) {
		n.Text = "If you have removed it, ignore this line. It disappears after a day."
	}
	n.More += " If it runs, it has lost its controller, or lacks the listener that coordsvc uses."
	return n
}

// neededWithout returns the brokers that share a partition with a broker that is down, and must not stop.
func (t *brokerTable) neededWithout(down int32, all partitions) (nodes []int32) {
	partners := all.where(func(p *partition) bool { return slices.Contains(p.GetReplicas(), down) }).collect((*partition).GetInSync)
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
