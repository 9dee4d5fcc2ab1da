package suggest

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// Advice is a text for a person, together with the suggestions whose phrases it contains.
type Advice struct {
	Text     string
	Suggests Set
}

// An Error is an error whose message has advice.
type Error struct{ Advice }

func (e Error) Error() string { return e.Text }

// Say concatenates its parts. A [Suggestion] stands for its phrase, and the result records it, as it does the suggestions of
// an Advice or an [Error]. Any other part is text.
func Say(parts ...any) (a Advice) {
	for _, part := range parts {
		switch part := part.(type) {
		case Suggestion:
			a.Text += part.Phrase
			a.Suggests = a.Suggests.With(part)
		case Advice:
			a.Text += part.Text
			a.Suggests = a.Suggests.With(part.Suggests...)
		case Error:
			a = Say(a, part.Advice)
		default:
			a.Text += fmt.Sprint(part)
		}
	}
	return a
}

// Join puts spaces between pieces of advice, and leaves out the empty and the repeated ones.
func Join(steps ...Advice) (a Advice) {
	var texts []string
	for _, step := range steps {
		if step.Text != "" && !slices.Contains(texts, step.Text) {
			texts = append(texts, step.Text)
			a.Suggests = a.Suggests.With(step.Suggests...)
		}
	}
	a.Text = strings.Join(texts, " ")
	return a
}

// Or returns a, or the fallback if a is empty.
func (a Advice) Or(fallback Advice) Advice {
	if a.Text == "" {
		return fallback
	}
	return a
}

// A Set has each suggestion once, sorted by phrase. Nobody changes a Set, so it may be shared.
type Set []Suggestion

// With returns a Set that also has the given suggestions.
func (s Set) With(more ...Suggestion) Set {
	if len(more) == 0 {
		return s
	}

	compare := func(a, b Suggestion) int { return cmp.Or(cmp.Compare(a.Phrase, b.Phrase), cmp.Compare(a.RPC, b.RPC)) }
	all := slices.Concat(s, more)
	slices.SortFunc(all, compare)
	return slices.CompactFunc(all, func(a, b Suggestion) bool { return compare(a, b) == 0 })
}

// AcceptsRisk reports whether the suggestion is an exception, or turns off strict checking.
func (s Suggestion) AcceptsRisk() bool {
	return s.Field == "strict" || strings.HasPrefix(s.Field, "ignore_")
}
