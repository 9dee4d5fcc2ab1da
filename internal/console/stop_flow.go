package console

import (
	"fmt"
	"strings"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/internal/english"
)

// A flow shows where the keys of stopping brokers go: a box, and a ribbon to each row of a table.
type flow struct {
	Rows                      []flowRow
	Who, Verb                 string
	Height, BoxTop, BoxHeight int
}

type flowRow struct {
	What                 mark
	Note                 string
	Groups, Transactions link
	Partitions           int
	Ribbon               string // an SVG path; empty if the brokers only follow these partitions
	EndTop, Thickness    int

	led partitions
}

// Sizes in pixels. rowHeight is also in the stylesheet.
const (
	rowHeight, minBoxHeight    = 56, 48
	minThickness, maxThickness = 3, 40
)

// newFlow returns the rows worst first, or nil if the brokers have no partitions.
func newFlow(p *page, nodes []int32, all partitions, notSeen []string) *flow {
	if len(all) == 0 {
		return nil
	}
	f := &flow{Who: english.Form(len(nodes), "Broker "+decimal(nodes[0]), english.Count(len(nodes), "broker")), Verb: english.Form(len(nodes), "stops", "stop")}
	add := func(what mark, list partitions, note string) {
		if list == nil {
			return
		}
		count := func(kind *keyKind) link {
			incomplete := list.of(kind) != nil && strings.Contains(strings.Join(notSeen, " "), kind.Noun+"s ")
			return link{atLeast(list.of(kind).keys(), incomplete), p.keysLink(kind, list)}
		}
		row := flowRow{What: what, Note: note, Partitions: len(list), led: list.ledBy(nodes...)}
		if what.Tone != fine { // the API does not count the keys that stay
			row.Groups, row.Transactions = count(groups), count(transactions)
		}
		f.Rows = append(f.Rows, row)
	}
	lost, failing, moving := all.withFate(coordsvcv1.Fate_NO_COORDINATOR), all.withFate(coordsvcv1.Fate_COMMITS_FAIL), all.withFate(coordsvcv1.Fate_MOVES)
	add(mark{bad, "No coordinator left"}, lost, lost.names()+commonReason(lost, nodes))
	add(mark{warn, "Commits fail"}, failing, failing.names()+commonReason(failing, nodes))
	for _, next := range nextLeaders(moving) {
		list := moving.where(func(p *partition) bool { return p.GetNextLeader() == next })
		add(mark{moves, fmt.Sprintf("Broker %d takes over", next)}, list, list.names())
	}
	add(mark{fine, "Nothing changes"}, all.withFate(coordsvcv1.Fate_STAYS), "Other brokers lead these partitions.")
	f.drawRibbons()
	return f
}

// commonReason says why the partitions fail, after a colon. It returns "" if they have different reasons.
func commonReason(list partitions, stopping []int32) (common string) {
	for _, p := range list {
		var reason string
		switch left := without(p.GetInSync(), stopping); {
		case leaderless(p):
			reason = ": no leader now"
		case p.GetFate() == coordsvcv1.Fate_COMMITS_FAIL:
			reason = fmt.Sprintf(": %d left in sync, %d needed", len(left), p.GetMinInSync())
		case len(left) == 0:
			reason = ": only " + nameBrokers(distinct(p.GetInSync())) + english.Form(len(p.GetInSync()), " is", " are") + " in sync"
		default:
			reason = ": the next leader lacks the listener"
		}
		if common != "" && reason != common {
			return ""
		}
		common = reason
	}
	return common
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
