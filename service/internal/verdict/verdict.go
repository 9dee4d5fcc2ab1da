// Package verdict decides whether brokers may stop, and says why. It does no I/O: package inspect
// reads the facts. The API, the terminal and the console only show the report.
//
//	rules.go       the rules; add a new one here
//	advice.go      what helps against failing partitions
//	verdict.go     how the reasons of the rules become one verdict and one sentence
//	stop.go        the facts that rules read
//	partitions.go  lists of partitions, and their keys
//	outcomes.go    the partitions, grouped by what happens to them
package verdict

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/coordsvc/coordsvc/internal/english"
	"github.com/coordsvc/coordsvc/service/internal/inspect"
	"github.com/coordsvc/coordsvc/service/internal/partitions"
)

// A Verdict says whether brokers may stop. A greater one is worse.
type Verdict int

const (
	// Safe means that no rule objects.
	Safe Verdict = iota + 1
	// Wait means that nothing would fail, but the cluster has not settled.
	Wait
	// Unknown means that coordsvc could not see a fact that decides.
	Unknown
	// NotSafe means that something would fail.
	NotSafe
)

// A Reason is the objection of one rule.
type Reason struct {
	// Name and Verdict come from the row of the rule.
	Name    string
	Verdict Verdict

	// Message is a clause: in lower case, without a period. Advice has whole sentences.
	Message, Advice string
	// Brokers are the brokers to wait for or to check.
	Brokers      []int32
	WaitingHelps bool
}

// A Report is the decision on a stop.
type Report struct {
	*Stop

	Verdict Verdict
	// Reasons has the worst first. It is empty if the verdict is Safe.
	Reasons []Reason
	// Cause is the clause that follows the verdict in Message.
	Message, Cause, Advice string
	// WaitingHelps reports that there are reasons, and that waiting helps against all of them.
	WaitingHelps bool
	Outcomes     []Outcome
	Gaps         []inspect.Gap
}

// headlines has the formats of Report.Message, for the brokers and the cause.
var headlines = map[Verdict]string{
	Safe:    "It is safe to stop %s: %s.",
	Wait:    "Wait before you stop %s: %s.",
	Unknown: "coordsvc cannot tell whether it is safe to stop %s, because %s.",
	NotSafe: "Not safe to stop %s: %s.",
}

// Judge applies all rules. The worst reason decides.
func (s *Stop) Judge(survey *inspect.Survey) *Report {
	s.addSurvey(survey)
	r := &Report{Stop: s, Verdict: Safe, Reasons: s.reasons(), Outcomes: s.outcomes(), Gaps: s.gaps()}
	if r.Reasons == nil {
		r.Cause = s.safeCause()
	} else {
		r.summarize()
	}
	r.Message = fmt.Sprintf(headlines[r.Verdict], english.Brokers(s.Brokers), r.Cause)
	return r
}

func (s *Stop) reasons() (reasons []Reason) {
	for _, rule := range rules {
		if reason := rule.check(s); reason != nil {
			reason.Name, reason.Verdict = rule.name, rule.verdict
			reasons = append(reasons, *reason)
		}
	}
	slices.SortStableFunc(reasons, func(a, b Reason) int { return cmp.Compare(b.Verdict, a.Verdict) })
	return reasons
}

// summarize derives the verdict and its words from the reasons.
func (r *Report) summarize() {
	r.Verdict = r.Reasons[0].Verdict
	deciding := filter(r.Reasons, func(reason Reason) bool { return reason.Verdict == r.Verdict })
	r.Cause = join(deciding, ", and ", func(reason Reason) string { return reason.Message })

	lasts := func(reason Reason) bool { return !reason.WaitingHelps }
	r.WaitingHelps = !slices.ContainsFunc(r.Reasons, lasts)
	if lasting := filter(deciding, lasts); lasting != nil { // advice to wait would mislead
		deciding, r.Advice = lasting, r.startAdvice()
	}
	r.Advice += join(deciding, " ", func(reason Reason) string { return reason.Advice })
}

// join joins one text of each reason, without repeating a text.
func join(reasons []Reason, separator string, textOf func(Reason) string) string {
	var texts []string
	for _, reason := range reasons {
		if text := textOf(reason); !slices.Contains(texts, text) {
			texts = append(texts, text)
		}
	}
	return strings.Join(texts, separator)
}

func (s *Stop) safeCause() string {
	if moving := s.Partitions.WithFate(partitions.Moves); moving != nil {
		return moving.String() + " will get another coordinator"
	}
	if slices.ContainsFunc(s.view.Topics, func(t inspect.Topic) bool { return t.State != inspect.Missing }) {
		return "no coordinator changes"
	}
	return "the cluster has no internal topic yet, so no broker coordinates a key"
}
