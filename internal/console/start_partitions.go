package console

import (
	"fmt"
	"slices"

	"github.com/coordsvc/coordsvc/internal/text/english"
)

// A partitionChart has one column for each partition of __consumer_offsets.
type partitionChart struct {
	Topic   string
	URL     string // the page that lists these partitions
	Columns []partitionColumn
	Legend  []mark
}

type partitionColumn struct {
	Tone   tone
	Title  string
	Height int // in percent
}

// minColumnHeight is the minimum height of a partition's column in the chart, in percent. It keeps a partition without
// groups visible.
const minColumnHeight = 6

var (
	columnUnavailable     = mark{bad, "Unavailable"}
	columnCommitsFail     = mark{warn, "Commits fail"}
	columnUnderReplicated = mark{info, "Under-replicated"}
	columnHealthy         = mark{fine, "Healthy"}

	// columnKinds lists the states that a partition's column in the chart can show, in the order of the legend.
	columnKinds = []mark{columnUnavailable, columnCommitsFail, stateNotChecked, columnUnderReplicated, columnHealthy}
)

func columnKind(p *partition) mark {
	switch health := p.GetHealth(); {
	case health == commitsFail:
		return columnCommitsFail
	case health == notChecked:
		return stateNotChecked
	case health != "HEALTHY":
		return columnUnavailable
	case len(lagging(p)) > 0:
		return columnUnderReplicated
	default:
		return columnHealthy
	}
}

// newPartitionChart returns the chart of the partitions, or nil if there are none.
func newPartitionChart(all partitions, url string) *partitionChart {
	if len(all) == 0 {
		return nil
	}

	c := &partitionChart{Topic: all[0].GetTopic(), URL: url}
	highest := 1
	for _, p := range all {
		highest = max(highest, int(p.GetKeys()))
	}
	for _, p := range all {
		c.Columns = append(c.Columns, newPartitionColumn(p, highest))
	}

	for _, kind := range columnKinds {
		same := all.where(func(p *partition) bool { return columnKind(p) == kind })
		if same == nil {
			continue
		}
		text := kind.Text + ": " + english.Count(len(same), "partition")
		if slices.ContainsFunc(same, keysUnknown) {
			text += " (groups not fully counted)"
		}
		c.Legend = append(c.Legend, mark{kind.Tone, text})
	}
	return c
}

func keysUnknown(p *partition) bool { return leaderless(p) || p.GetKeysNotCounted() }

func newPartitionColumn(p *partition, highest int) partitionColumn {
	column := partitionColumn{
		Tone: columnKind(p).Tone, Height: max(minColumnHeight, 100*int(p.GetKeys())/highest),
		Title: fmt.Sprintf("Partition %d: %s on broker %d", p.GetPartition(), groups.count(int(p.GetKeys())), p.GetLeader()),
	}
	if keysUnknown(p) { // use the full height, because such a partition is probably failing, and must stand out
		column.Height = 100
		column.Title = fmt.Sprintf("Partition %d: coordsvc could not count its groups", p.GetPartition())
	}
	return column
}
