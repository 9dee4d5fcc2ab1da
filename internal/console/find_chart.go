package console

import (
	"maps"
	"slices"
)

// A chart shows how many of the looked-up keys each broker coordinates. Normally it is one horizontal bar with a piece for
// each broker. If the keys are spread over more than maxPieces brokers, it has a column for each broker instead.
type chart struct {
	Columns bool
	Bars    []chartBar
	Note    string
}

type chartBar struct {
	Node   string // the broker's id; empty in the bar that counts the keys without a known coordinator
	Anchor string
	Keys   int
	// Width and Height are the size of this bar. A chart of vertical columns uses only Height. A chart that lays its bars
	// end to end in one row uses only Width, which the stylesheet scales down until all bars fit.
	Width, Height int
}

const (
	maxPieces    = 12
	chartWidth   = 4000
	columnHeight = 44

	failedAnchor = "failed"
)

func brokerAnchor(node int32) string { return "broker-" + decimal(node) }

// newChart returns the chart of the results, or nil if there is only one key.
func newChart(p *page, results []*result) *chart {
	if len(results) == 1 {
		return nil
	}

	perBroker, failed := map[int32]int{}, 0
	states := map[int32]mark{} // the states of the brokers that are not up
	for _, r := range results {
		if c := r.GetCoordinator(); c != nil {
			perBroker[c.GetNodeId()]++
		} else {
			failed++
		}
		for _, health := range r.GetExplanation().GetBrokerHealth() {
			states[health.GetNodeId()] = stateOf(health)
		}
	}

	c, nodes := new(chart), slices.Sorted(maps.Keys(perBroker))
	if len(nodes) > maxPieces {
		down := slices.DeleteFunc(slices.Sorted(maps.Keys(states)), func(node int32) bool { return states[node] != stateDown })
		c.Columns, c.Note, nodes = true, brokersAre(down, "down"), p.nodes(append(nodes, down...)...)
	}

	if failed > 0 {
		c.Bars = append(c.Bars, chartBar{Anchor: failedAnchor, Keys: failed})
	}
	highest := failed
	for _, node := range nodes {
		c.Bars = append(c.Bars, chartBar{Node: decimal(node), Anchor: brokerAnchor(node), Keys: perBroker[node]})
		highest = max(highest, perBroker[node])
	}

	for i := range c.Bars {
		bar := &c.Bars[i]
		bar.Width, bar.Height = chartWidth*bar.Keys/len(results), max(1, columnHeight*bar.Keys/highest)
	}
	return c
}
