package console

import (
	"fmt"
	"slices"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/internal/display"
	"github.com/coordsvc/coordsvc/internal/text/english"
)

// A flow is a diagram of what happens to the keys when brokers stop. A box stands for the stopping brokers. Ribbons lead
// from that box to the rows of a table, each of which is an outcome such as "Broker 3 takes over".
type flow struct {
	Rows                      []flowRow
	Who, Verb                 string
	Moves                     bool // in at least one row, another broker takes over
	Height, BoxTop, BoxHeight int
}

type flowRow struct {
	What                 mark
	Note                 string
	Groups, Transactions link
	Partitions           int
	Ribbon               string // an SVG path; empty if the stopping brokers lead none of these partitions
	EndTop, Thickness    int

	led partitions
}

// These sizes are in pixels. rowHeight must match the stylesheet.
const (
	rowHeight, minBoxHeight    = 56, 48
	minThickness, maxThickness = 3, 40
)

// newFlow returns the diagram of what would happen if the requested brokers stopped. It has one row for each outcome that
// [display.Outcomes] selects. If there is no such outcome, newFlow returns nil.
func newFlow(p *page, resp *coordsvcv1.OkToStopResponse) *flow {
	shown := display.Outcomes(resp)
	if len(shown) == 0 {
		return nil
	}

	nodes := without(resp.GetNodeIds(), resp.GetControllers())
	f := &flow{Who: english.Form(len(nodes), "Broker "+decimal(nodes[0]), english.Count(len(nodes), "broker")), Verb: english.Form(len(nodes), "stops", "stop")}
	byName := map[string]*partition{}
	for _, part := range resp.GetPartitions() {
		byName[part.GetTopic()+"-"+decimal(part.GetPartition())] = part
	}

	for _, o := range shown {
		var list partitions
		for _, name := range o.GetPartitions() {
			list = append(list, byName[name])
		}
		row := newFlowRow(p, o, list)
		row.led = list.ledBy(nodes...)
		f.Rows = append(f.Rows, row)
		f.Moves = f.Moves || o.GetFate() == coordsvcv1.Fate_MOVES
	}
	f.drawRibbons()
	return f
}

func newFlowRow(p *page, o *coordsvcv1.StopOutcome, list partitions) flowRow {
	row := flowRow{Note: list.names(), Partitions: len(list)}
	switch o.GetFate() {
	case coordsvcv1.Fate_NO_COORDINATOR:
		row.What = mark{bad, "No coordinator left"}
	case coordsvcv1.Fate_COMMITS_FAIL:
		row.What = mark{warn, "Commits fail"}
	case coordsvcv1.Fate_MOVES:
		row.What = mark{moves, fmt.Sprintf("Broker %d takes over", o.GetNextLeader())}
	default: // these keys keep their coordinator; the API doesn't count them, so the row has no key counts
		row.What, row.Note = mark{fine, "Nothing changes"}, "Other brokers lead these partitions."
		return row
	}
	if o.GetCause() != "" {
		row.Note += ": " + o.GetCause()
	}
	count := func(kind *keyKind, n uint32) link {
		return link{atLeast(int(n), slices.Contains(o.GetNotCounted(), kind.Type)), p.keysLink(kind, list)}
	}
	row.Groups, row.Transactions = count(groups, o.GetGroups()), count(transactions, o.GetTransactionalIds())
	return row
}

func (f *flow) drawRibbons() {
	highest, total := 1, 0
	for _, row := range f.Rows {
		highest = max(highest, row.led.keys())
	}
	for i := range f.Rows {
		if row := &f.Rows[i]; row.led != nil {
			row.Thickness = max(minThickness, maxThickness*row.led.keys()/highest)
			total += row.Thickness
		}
	}

	f.Height, f.BoxHeight = rowHeight*len(f.Rows), max(minBoxHeight, total)
	f.BoxTop = (f.Height - f.BoxHeight) / 2

	start := (f.Height - total) / 2
	for i := range f.Rows {
		if row := &f.Rows[i]; row.led != nil {
			row.EndTop = i*rowHeight + (rowHeight-row.Thickness)/2
			row.Ribbon = fmt.Sprintf("M90 %[1]dC143 %[1]d 143 %[2]d 196 %[2]dV%[3]dC143 %[3]d 143 %[4]d 90 %[4]dZ",
				start, row.EndTop, row.EndTop+row.Thickness, start+row.Thickness)
			start += row.Thickness
		}
	}
}
