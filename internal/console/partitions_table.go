package console

import (
	"cmp"
	"slices"
	"strings"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/internal/display"
)

type partitionList struct {
	Choices []choice
	Totals  totalsTable
	Tables  []partitionTable
}

// A totalsTable shows how many partitions and keys each broker has.
type totalsTable struct {
	Heads []string
	Rows  []totalsRow
}

type totalsRow struct {
	Node   int32
	Counts []link // one for each head
}

// Long reports whether the table would push the partitions off the screen. The page then shows it last.
func (t totalsTable) Long() bool { return len(t.Rows) > maxFewBrokers }

// newTotalsTable returns the brokers' totals. If the user has chosen a key type, it leaves out the other types' columns.
func newTotalsTable(p *page, list []*coordsvcv1.BrokerTotals, chosen *keyKind) (table totalsTable) {
	addColumn := func(head string, kind *keyKind, total func(*coordsvcv1.BrokerTotals) *coordsvcv1.Total, url func(*coordsvcv1.BrokerTotals) string) {
		if chosen != nil && chosen != kind {
			return
		}
		table.Heads = append(table.Heads, head)
		for i, b := range list {
			text := atLeast(int(total(b).GetCount()), !total(b).GetComplete())
			table.Rows[i].Counts = append(table.Rows[i].Counts, link{text, url(b)})
		}
	}
	noLink := func(*coordsvcv1.BrokerTotals) string { return "" }

	for _, b := range list {
		table.Rows = append(table.Rows, totalsRow{Node: b.GetNodeId()})
	}
	addColumn("Partitions led", chosen, (*coordsvcv1.BrokerTotals).GetPartitions, noLink)
	addColumn("Groups", groups, (*coordsvcv1.BrokerTotals).GetGroups, noLink)
	addColumn("Transactional ids", transactions, (*coordsvcv1.BrokerTotals).GetTransactionalIds, noLink)
	addColumn("Active groups", groups, (*coordsvcv1.BrokerTotals).GetActiveGroups, p.activeGroupsLink)
	return table
}

// activeGroupsLink returns the link to the list of a broker's active groups, or "" if none were counted.
func (p *page) activeGroupsLink(b *coordsvcv1.BrokerTotals) string {
	if b.GetActiveGroups().GetCount() == 0 {
		return ""
	}
	return p.Link("keys", "nodeIds", b.GetNodeId(), "active", true)
}

// A choice is one of several links that switch between the views of a page.
type choice struct {
	link
	Current bool
}

// A partitionTable lists the partitions of one internal topic.
type partitionTable struct {
	Topic     string
	Kind      *keyKind
	Rows      []partitionRow
	Reordered bool // the rows are not in the order of their numbers
}

type partitionRow struct {
	Number                            int32
	State                             mark
	Leader, Replicas, InSync, Offline string
	Keys                              link
	IfLeaderStops                     mark
}

// failingStates maps each value of KeyPartition.health that means a failure to the icon and text that show it.
var failingStates = map[string]mark{
	"NO_LEADER":        {bad, "No leader"},
	"LEADER_SILENT":    {bad, "Leader silent"},
	"NOT_SERVED":       {bad, "Not served"},
	"LISTENER_MISSING": {bad, "Listener missing"},
	"LOADING":          {warn, "Loading"},
	commitsFail:        columnCommitsFail,
}

func isFailing(p *partition) bool {
	_, failing := failingStates[p.GetHealth()]
	return failing
}

// partitionState is like [columnKind], but says why a partition is unavailable.
func partitionState(p *partition) mark { return cmp.Or(failingStates[p.GetHealth()], columnKind(p)) }

func (list partitions) inState(state mark) partitions {
	return list.where(func(p *partition) bool { return partitionState(p) == state })
}

func (list partitions) worstFirst() partitions {
	rank := func(p *partition) int { return slices.Index(columnKinds, columnKind(p)) }
	return slices.SortedStableFunc(slices.Values(list), func(a, b *partition) int { return rank(a) - rank(b) })
}

func partitionTables(p *page, all partitions) (tables []partitionTable) {
	for _, kind := range allKinds {
		list := all.of(kind)
		if list == nil {
			continue
		}
		sorted := list.worstFirst()
		table := partitionTable{Topic: list[0].GetTopic(), Kind: kind, Reordered: !slices.Equal(list, sorted)}
		for _, part := range sorted {
			table.Rows = append(table.Rows, newPartitionRow(p, kind, part))
		}
		tables = append(tables, table)
	}
	return tables
}

func newPartitionRow(p *page, kind *keyKind, part *partition) partitionRow {
	row := partitionRow{
		Number:        part.GetPartition(),
		State:         partitionState(part),
		Leader:        "none",
		Replicas:      nodeList(decimals(part.GetReplicas())),
		InSync:        nodeList(decimals(part.GetInSync())),
		Offline:       nodeList(display.OfflineReplicas(part)),
		Keys:          link{atLeast(int(part.GetKeys()), keysUnknown(part)), p.keysLink(kind, partitions{part})},
		IfLeaderStops: ifLeaderStops(part),
	}
	if !leaderless(part) {
		row.Leader = decimal(part.GetLeader())
	}
	return row
}

func nodeList(nodes []string) string { return cmp.Or(strings.Join(nodes, ", "), "none") }

func ifLeaderStops(p *partition) mark {
	switch fate := p.GetFate(); {
	case leaderless(p):
		return mark{info, "–"}
	case fate == coordsvcv1.Fate_MOVES:
		return mark{moves, "Broker " + decimal(p.GetNextLeader()) + " would take over"}
	case fate == coordsvcv1.Fate_COMMITS_FAIL:
		return mark{warn, "Commits would fail"}
	case fate == coordsvcv1.Fate_NO_COORDINATOR:
		return mark{bad, "No broker would take over"}
	default:
		return mark{info, "–"}
	}
}
