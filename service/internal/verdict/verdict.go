// Package verdict decides whether brokers may stop, or whether a cluster is healthy, and says why. It
// does no I/O: package inspect reads the facts. The API, the terminal and the console only show the report.
//
//	rules.go       the rules; add a new one here
//	verdict.go     how the reasons of the rules become one verdict and one sentence
//	summary.go     how they become a cause, its effects and one action
//	damage.go      the partitions that are not in order now
//	stop.go        the facts that rules read
//	effect.go      what a stop does to one partition of any topic
//	topics.go      the same, added up over topics
//	quorum.go      the rules for the KRaft quorum
//	health.go      the rules for failed disks, partitions that are not served, and brokers that are cut off
//	resize.go      the rule for internal topics whose number of partitions has changed
//	doubts.go      facts that coordsvc could not see, and which of them decide
//	options.go     strictness and exceptions
//	ignore.go      when an --ignore flag helps, and when it doesn't apply
//	patterns.go    the patterns of ignored topics
//	advice.go      what helps against failing partitions
//	warnings.go    what the operator should know, whatever the verdict is
//	partitions.go  lists of internal partitions, and their keys
//	outcomes.go    the same partitions, grouped by what happens to them
package verdict

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/coordsvc/coordsvc/internal/text/english"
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
	// Unknown means that coordsvc could not check a fact that decides.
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

	// isFault marks a reason with the verdict Unknown that is a fact about Kafka, and not only a missing fact.
	isFault bool
	// covers selects the gaps that a summary with this reason's action explains in full. It may be nil.
	covers func(inspect.Gap) bool
	choice choice // the parts of Advice, if it offers a choice

	// outageFirst reports that the steps of the outage come before the rule's own advice, which may be empty.
	outageFirst bool
	steps       []string // the rule's own advice, in parts that other reasons may share
	explained   []int32  // the brokers whose cause is among the effects

	// These are for the Summary. cause is a short clause, and effects are clauses. action has one step.
	// If a rule leaves one of them empty, Message or Advice takes its place.
	cause, action string
	effects       []string
	toStart       []int32 // the brokers that are down, if they are the cause
	suspects      []int32 // brokers that are not checked, but look as if they have just failed
}

// complete fills the fields that a rule has left empty.
func (r *Reason) complete(from rule, s *Stop) {
	r.Name, r.Verdict = from.name, from.verdict
	r.isFault = r.isFault || r.Verdict != Unknown
	r.action = cmp.Or(r.action, r.Advice)
	if !r.stopsTooMany() { // then the question itself is the cause
		r.cause = cmp.Or(r.cause, r.Message)
	}
	if r.effects == nil {
		r.effects = []string{r.Message}
	}

	if r.steps == nil {
		r.steps = []string{r.Advice}
	}
	if r.outageFirst {
		r.Advice = joinSteps(s.outage, r.Advice)
	}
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
	// Gaps has every fact that coordsvc could not see. NotChecked has those that could change the
	// verdict, but did not make it Unknown.
	Gaps, NotChecked []inspect.Gap
	Warnings         []string

	ignorable partitions.Nodes // the brokers for which the advice offers --ignore-broker
}

// Stop says whether the nodes may stop together.
func (j *Judge) Stop(nodes []int32) *Report {
	if j.facts.Mixed != nil {
		r := j.newStop(nil, false).report(mixedRules)
		r.Nodes = distinct(nodes)
		return r
	}
	return j.newStop(nodes, false).report(stopRules)
}

// Whole says whether the cluster has recovered. Its verdict is never NotSafe. The nodes must run, and
// no running node has one of the absent hosts.
func (j *Judge) Whole(nodes []int32, absentHosts []string) *Report {
	s := j.newStop(nil, true)
	s.expected, s.absentHosts = distinct(nodes), absentHosts
	if j.facts.Mixed != nil {
		return s.report(mixedRules)
	}
	return s.report(wholeRules)
}

func (j *Judge) clusterName() string { return cmp.Or(j.Cluster, j.facts.ClusterID) }

// report applies the rules. The worst reason decides.
func (s *Stop) report(rules []rule) *Report {
	r := &Report{Stop: s, Verdict: Safe, NotChecked: s.notChecked()}
	for _, rule := range rules {
		if reason := rule.check(s); reason != nil {
			reason.complete(rule, s)
			r.Reasons = append(r.Reasons, *reason)
		}
	}
	r.Outcomes = s.outcomes()
	slices.SortStableFunc(r.Reasons, func(a, b Reason) int { return cmp.Compare(b.Verdict, a.Verdict) })
	switch {
	case r.Reasons != nil:
		r.ignorable = r.ignorableBrokers(rules)
		r.decide()
	case s.whole:
		r.Cause = cmp.Or(r.limits(), r.wholeCause())
	default:
		r.Cause = r.safeCause()
	}
	r.Gaps = s.gaps(r.Reasons)
	r.markGapsInSummary()
	r.Warnings = s.warnings(r.Verdict)
	r.Message = r.answer(s.clusterName()) + r.separator() + r.Cause + "."
	return r
}

// IsKnown reports whether the reason is a fact about Kafka, and not only a missing fact.
func (r Reason) IsKnown() bool { return r.isFault }

// decide derives the verdict and its words from the reasons.
func (r *Report) decide() {
	r.Verdict = r.Reasons[0].Verdict
	deciding := filter(r.Reasons, func(reason Reason) bool { return reason.Verdict == r.Verdict })
	r.Cause = join(r.leading(), ", and ", func(reason Reason) string { return reason.Message })
	if r.NotChecked != nil {
		r.Cause += ", and " + notCheckedClause(r.NotChecked)
	}

	lasting := filter(r.Reasons, func(reason Reason) bool { return !reason.WaitingHelps })
	if r.WaitingHelps = lasting == nil; !r.WaitingHelps { // advice to wait would mislead
		deciding = lasting
	}

	var steps []string
	if !r.WaitingHelps || slices.ContainsFunc(deciding, func(reason Reason) bool { return reason.outageFirst }) {
		steps = append(steps, r.outage)
	}
	for _, reason := range deciding {
		steps = append(steps, reason.stepsAmong(deciding)...)
	}

	if !r.WaitingHelps {
		steps = append(steps, "Waiting will not help.")
	} else if r.down != nil {
		steps = append(steps, r.goOnWithout(english.Brokers(r.ignorable)))
	}
	r.Advice = joinSteps(steps...)
}

// leading returns the reasons that may give the cause. Those that decide the verdict come first, but if they only name
// missing facts, a known fault says more.
func (r *Report) leading() []Reason {
	faults := filter(r.Reasons, func(reason Reason) bool { return reason.isFault })
	if faults == nil {
		return r.Reasons
	}
	return filter(faults, func(reason Reason) bool { return reason.Verdict == faults[0].Verdict })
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

// separator returns the text between the answer and its cause.
func (r *Report) separator() string {
	switch {
	case r.Verdict == Unknown:
		return ", because "
	case r.Verdict == Safe && r.NotChecked != nil:
		return " as far as coordsvc can tell: "
	case r.Verdict == Safe && r.limits() != "":
		return ", but "
	default:
		return ": "
	}
}

// limits says what a good verdict leaves out, or returns "".
func (r *Report) limits() string {
	var clauses []string
	if r.NotChecked != nil {
		clauses = append(clauses, notCheckedClause(r.NotChecked))
	}
	if ignored := r.ignoredClause(); ignored != "" {
		clauses = append(clauses, ignored)
	}
	return strings.Join(clauses, ", and ")
}

// ignoredClause says what the --ignore flags have excluded, or returns "".
func (r *Report) ignoredClause() string {
	if ignored := r.Ignored.String(); ignored != "" {
		return "this check ignored " + ignored
	}
	return ""
}

func (r *Report) wholeCause() string {
	up := fmt.Sprintf("all %d brokers are up", len(r.facts.Brokers))
	switch len(r.facts.Brokers) {
	case 1:
		up = "its only broker is up"
	case 2:
		up = "both brokers are up"
	}
	if r.withoutListener() != nil {
		up = english.Count(len(r.facts.Brokers), "broker") + english.Form(len(r.facts.Brokers), " is", " are") + " up on this listener"
	}
	if r.copying {
		return up + ", and only the new replicas of a reassignment are still catching up"
	}
	return up + ", and all replicas are in sync"
}

func (r *Report) safeCause() string {
	switch moving := r.Partitions.WithFate(partitions.Moves); {
	case r.limits() != "":
		return r.limits()
	case r.Brokers == nil:
		return "the controller quorum will keep its majority"
	case moving != nil:
		return moving.String() + " will move to another coordinator"
	case slices.ContainsFunc(r.facts.Topics, func(t inspect.Topic) bool { return t.State != inspect.Missing }):
		return "no coordinator will change"
	default:
		return english.Form(len(r.Brokers), "it doesn't", "they don't") + " coordinate any groups or transactions"
	}
}
