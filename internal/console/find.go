package console

import (
	"cmp"
	"context"
	"fmt"
	"net/url"
	"slices"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/internal/text/english"
)

// findScreen shows the coordinators of many keys, with failures first.
type findScreen struct{ keyForm }

type result = coordsvcv1.CoordinatorResult

type foundKeys struct {
	Kind     *keyKind
	Chart    *chart
	Sections []foundSection
}

// A foundSection is one section of the result table. All keys in a section have the same status and cause. In the section
// for keys without a problem, Problem is nil.
type foundSection struct {
	Problem *notice
	Reason  string
	State   mark
	Rows    []foundRow
}

type foundRow struct {
	Key                      keyLink
	Anchor                   string // the HTML id that the chart links to; set on the first row of each broker
	Node, Address, Partition string // empty if not known
}

func (s *findScreen) answer(ctx context.Context, p *page) (*answer, error) {
	return s.lookUp(ctx, p, func(results []*result) *answer {
		found := &foundKeys{Kind: s.Kind, Chart: newChart(p, results)}
		anchored := map[string]bool{}
		for _, same := range s.byCause(results) {
			found.Sections = append(found.Sections, s.section(p, same, anchored))
		}
		return &answer{Headline: s.headline(results), Found: found}
	}), nil
}

func (s *findScreen) headline(results []*result) headline {
	if len(results) == 1 {
		return keyHeadline(results[0])
	}

	var failed, troubled, missing, unchecked, atRisk int
	for _, r := range results {
		switch name := findingOf(r).name; {
		case r.GetError() != nil:
			failed++
		case name == notChecked, name == notDescribed:
			unchecked++
		case name == doesNotExist:
			missing++
		case name == hasWarning:
			atRisk++
		case name != serving:
			troubled++
		}
	}

	counted := s.Kind.count(len(results))
	all := "All " + counted
	if len(results) == 2 {
		all = "Both " + s.Kind.Noun + "s"
	}
	var text string
	switch {
	case failed > 0:
		text = fmt.Sprintf("%d of %s %s no known coordinator", failed, counted, english.Form(failed, "has", "have"))
	case missing == len(results) && missing == 2:
		text = "Neither " + s.Kind.Noun + " exists"
	case missing == len(results):
		text = "None of the " + counted + " exists"
	case missing > 0 && troubled > 0:
		text = fmt.Sprintf("%d of %s %s a problem, and %d %s not exist",
			troubled, counted, english.Form(troubled, "has", "have"), missing, english.Form(missing, "does", "do"))
	case missing > 0:
		text = fmt.Sprintf("%d of %s %s not exist", missing, counted, english.Form(missing, "does", "do"))
	case troubled == len(results):
		text = all + " have a coordinator, but each has a problem"
	case troubled > 0:
		text = fmt.Sprintf("%s have a coordinator, but %d %s a problem", all, troubled, english.Form(troubled, "has", "have"))
	case unchecked == len(results):
		text = all + " have a coordinator, but coordsvc could not check them"
	case unchecked > 0:
		text = fmt.Sprintf("%s have a coordinator, but coordsvc could not check %d", all, unchecked)
	case atRisk == len(results):
		text = all + " have a coordinator, but each is at risk"
	case atRisk > 0:
		text = fmt.Sprintf("%s have a coordinator, but %d %s at risk", all, atRisk, english.Form(atRisk, "is", "are"))
	default:
		text = all + " have a coordinator"
	}
	if unchecked > 0 && failed+missing+troubled > 0 { // otherwise the other keys would seem to be fine
		text += "; coordsvc could not check " + english.Number(unchecked) + " more"
	}
	return plainHeadline(text)
}

// byCause divides the results into sections of keys that have the same status (see findingOf), cause and displayed advice.
// Sections with failures come first. Within a section, the results are sorted by broker, and otherwise keep their order.
func (s *findScreen) byCause(results []*result) (sections [][]*result) {
	compare := func(a, b *result) int {
		x, y := a.GetExplanation(), b.GetExplanation()
		order := cmp.Or(
			cmp.Compare(findingIndex(findingOf(a).name), findingIndex(findingOf(b).name)),
			cmp.Compare(s.Kind.causeFor(a, 1), s.Kind.causeFor(b, 1)),
			cmp.Compare(missingDescription(a), missingDescription(b)),
		)
		// Don't compare the advice of denied or nonexistent keys. It can contain the key's name, so each key would get a
		// section of its own. The page shows one piece of advice for a whole section of denied keys, and none for
		// nonexistent keys.
		if x.GetFinding() == notAllowed || findingOf(a).name == doesNotExist {
			return order
		}
		return cmp.Or(order, cmp.Compare(x.GetAdvice(), y.GetAdvice()))
	}

	sorted := slices.SortedStableFunc(slices.Values(results), func(a, b *result) int {
		return cmp.Or(compare(a, b), cmp.Compare(a.GetCoordinator().GetNodeId(), b.GetCoordinator().GetNodeId()))
	})

	for i, r := range sorted {
		if i == 0 || compare(sorted[i-1], r) != 0 {
			sections = append(sections, nil)
		}
		sections[len(sections)-1] = append(sections[len(sections)-1], r)
	}
	return sections
}

func (s *findScreen) section(p *page, same []*result, anchored map[string]bool) foundSection {
	e := same[0].GetExplanation()
	f := findingOf(same[0])
	section := foundSection{Reason: cmp.Or(same[0].GetError().GetReason(), e.GetFinding()), State: f.state}

	for _, r := range same {
		row, anchor := foundRow{Key: keyLink{p, s.Kind, r.GetKey()}}, failedAnchor
		if c := r.GetCoordinator(); c != nil {
			row.Node, row.Address, anchor = decimal(c.GetNodeId()), address(c), brokerAnchor(c.GetNodeId())
		}
		if part := r.GetExplanation().GetPartition(); part != nil {
			row.Partition = decimal(part.GetPartition())
		}
		if !anchored[anchor] {
			row.Anchor, anchored[anchor] = anchor, true
		}
		section.Rows = append(section.Rows, row)
	}

	if f.name == serving {
		return section
	}
	cause := s.Kind.causeFor(same[0], len(same))
	section.Problem = &notice{
		Tone: f.state.Tone, Lead: f.prefix + s.Kind.count(len(same)) + english.Form(len(same), f.singularSuffix, f.pluralSuffix) + ".",
		Text: sentence(missingDescription(same[0])) + " " + cause + " " + e.GetAdvice(), Command: e.GetCommand(),
	}
	if f.name == doesNotExist { // omit the advice, which applies only to the first key
		section.Reason, section.Problem.Text = "", cause
	}
	if e.GetDescription().GetExistsAsOtherType() {
		other := s.Kind.other()
		question := url.Values{"keyType": {other.Type.String()}} // the form keeps all of its keys
		section.Problem.Control = replacing("Look up the "+other.Noun+english.Form(len(same), "", "s"), question)
	}
	if f.name == notAllowed {
		section.Problem.Text, section.Problem.Command = p.grantFor(s.Kind, same)
	}
	return section
}
