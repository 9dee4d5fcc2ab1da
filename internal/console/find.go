package console

import (
	"cmp"
	"context"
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

// A lookupProblem is one kind of result that the headline of a lookup counts, in the words for one key and for several.
type lookupProblem struct{ singular, plural string }

var (
	lookupFailed   = lookupProblem{"has no known coordinator", "have no known coordinator"}
	lookupTroubled = lookupProblem{"has a problem", "have a problem"}
	lookupMissing  = lookupProblem{"does not exist", "do not exist"}
	lookupAtRisk   = lookupProblem{"is at risk", "are at risk"}

	// lookupProblems has the order of the headline.
	lookupProblems = []lookupProblem{lookupFailed, lookupTroubled, lookupMissing, lookupAtRisk}
)

// countProblems returns how many keys have each problem, and how many keys coordsvc could not check.
func countProblems(results []*result) (counts map[lookupProblem]int, unchecked int) {
	counts = map[lookupProblem]int{}
	for _, r := range results {
		switch name := findingOf(r).name; {
		case name == notChecked, name == notDescribed:
			unchecked++
		case r.GetError() != nil:
			counts[lookupFailed]++
		case name == doesNotExist:
			counts[lookupMissing]++
		case name == hasWarning:
			counts[lookupAtRisk]++
		case name != serving:
			counts[lookupTroubled]++
		}
	}
	return counts, unchecked
}

// headline has a clause for every problem that a key has, and then counts the keys that coordsvc could not check.
func (s *findScreen) headline(results []*result) headline {
	total := len(results)
	if total == 1 {
		return keyHeadline(results[0])
	}

	counts, unchecked := countProblems(results)
	counted := s.Kind.count(total)
	all, none := "All "+counted, "None of the "+counted
	if total == 2 {
		all, none = "Both "+s.Kind.Noun+"s", "Neither "+s.Kind.Noun
	}
	hasError := func(r *result) bool { return r.GetError() != nil }
	allFound := counts[lookupMissing] == 0 && !slices.ContainsFunc(results, hasError)
	switch {
	case counts[lookupMissing] == total:
		return plainHeadline(none + " exists")
	case allFound && len(counts)+unchecked == 0:
		return plainHeadline(all + " have a coordinator")
	case allFound:
		return plainHeadline(all + " have a coordinator, but " + problemClauses(counts, unchecked, total, ""))
	default:
		return plainHeadline(problemClauses(counts, unchecked, total, " of "+counted))
	}
}

// problemClauses returns a text such as "2 of 5 groups have a problem, and 1 does not exist". ofTotal follows the first
// number, and is empty if the headline has already given the total.
func problemClauses(counts map[lookupProblem]int, unchecked, total int, ofTotal string) string {
	isAll := func(n int) bool { return n == total && ofTotal == "" }

	var clauses []string
	for _, p := range lookupProblems {
		switch n := counts[p]; {
		case isAll(n):
			clauses = append(clauses, "each "+p.singular)
		case n > 0:
			clauses = append(clauses, english.Number(n)+ofTotal+" "+english.Form(n, p.singular, p.plural))
			ofTotal = ""
		}
	}

	switch {
	case clauses != nil:
		return joinClauses(clauses) + moreUnchecked(unchecked)
	case isAll(unchecked):
		return "coordsvc could not check them"
	default:
		return "coordsvc could not check " + english.Number(unchecked) + ofTotal
	}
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
	if similar := e.GetDescription().GetSimilarKey(); similar != "" {
		section.Problem.Link = s.correction(p, same, similar)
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

// correction returns a link that repeats the lookup, with the similar key in place of each key that is a misspelling of
// it. If the keys are too many for a link, the link explains only the similar key.
func (s *findScreen) correction(p *page, same []*result, similar string) *link {
	keys := slices.Clone(s.Keys)
	for _, r := range same {
		i := slices.Index(keys, r.GetKey())
		isMisspelling := r.GetExplanation().GetDescription().GetSimilarKey() == similar
		if i >= 0 && isMisspelling {
			keys[i] = similar
		}
	}

	params := p.query("keyType", s.Kind.Type)
	params["keys"] = keys
	if corrected := p.link("lookup", params); len(corrected) <= maxLinkBytes {
		return &link{"Look up " + shortName(similar).String() + " instead", corrected}
	}
	return new(p.explainLink(s.Kind, similar))
}
