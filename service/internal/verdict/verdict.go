// Package verdict decides whether brokers may stop (ok-to-stop) or whether a cluster is healthy (is-whole), and says why.
// It does no I/O, because package inspect reads the facts. The API, the CLI and the console only display its report.
//
// The package uses these terms:
//
//   - A stop is the set of nodes that the operator wants to stop together.
//   - A verdict is the answer: safe, wait, unknown or not safe.
//   - A rule is a function that checks for one kind of problem.
//   - A reason is a problem that a rule has found. The worst reason decides the verdict.
//   - An effect is the harm to one partition, such as going offline.
//   - An obstacle is a problem that waiting can't fix, such as a replication factor of 1.
//   - A gap is a fact that coordsvc could not check.
//   - A doubt is a gap that could change the verdict.
//
// Each file has one subject:
//
//	rules.go       the rules; add a new one here
//	verdict.go     how the reasons of the rules become one verdict and one sentence
//	summary.go     how the reasons become a cause, its effects and one action
//	damage.go      the partitions that are already failing or under-replicated
//	stop.go        the facts that rules read
//	index.go       an index that speeds up one verdict per broker
//	effect.go      what a stop does to one partition of any topic
//	topics.go      the effects of a stop, added up over topics
//	quorum.go      the rules for the KRaft quorum
//	health.go      the rules for failed disks, partitions that are not served, and brokers that are cut off
//	resize.go      the rule for internal topics whose number of partitions has changed
//	doubts.go      facts that coordsvc could not check, and which of them make the verdict unknown
//	permissions.go the ACLs that a check will need, besides those that Kafka has denied
//	options.go     the Judge, and options such as --strict and --ignore-topic
//	ignore.go      when an --ignore flag helps, and when it doesn't apply
//	patterns.go    the patterns of ignored topics
//	holdings.go    what a safe stop reports besides its cause
//	advice.go      the advice for failing partitions
//	warnings.go    what the operator should know, whatever the verdict is
//	partitions.go  lists of internal partitions, and the number of groups and transactional ids in them
//	outcomes.go    internal partitions, grouped by what happens to them
package verdict

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/coordsvc/coordsvc/internal/text/english"
	"github.com/coordsvc/coordsvc/internal/text/suggest"
	"github.com/coordsvc/coordsvc/service/internal/inspect"
	"github.com/coordsvc/coordsvc/service/internal/partitions"
)

// A Verdict says whether brokers may stop, or whether the cluster is healthy. A greater value is worse.
type Verdict int

const (
	// Safe means that no rule has found a problem.
	Safe Verdict = iota + 1
	// Wait means that the cluster has a problem, such as lagging replicas, that should be resolved before the operator stops
	// the nodes. Unlike NotSafe, it doesn't claim that the stop would break anything. For the is-whole command, which asks
	// about no stop, Wait means that the cluster is not healthy.
	Wait
	// Unknown means that coordsvc could not check a fact on which the verdict depends.
	Unknown
	// NotSafe means that stopping the nodes would break something.
	NotSafe
)

// A Reason is the problem that one rule has found.
type Reason struct {
	// Name is copied from the rule that found the problem. So is Verdict, unless the rule's function has set it.
	Name    string
	Verdict Verdict

	// Message is embedded in a longer text, so it has no final period, and starts in lower case unless its first word is a
	// name. Advice consists of whole sentences.
	Message string
	Advice  suggest.Advice
	// Brokers are the brokers that the operator should wait for or check.
	Brokers      []int32
	WaitingHelps bool

	// isFault is true for a real problem in Kafka, and false if coordsvc merely could not check something. A Reason with the
	// verdict Unknown can be either, so the rule that creates it must decide. For all other verdicts, [Reason.complete] sets
	// isFault to true.
	isFault bool
	// mayBeBrief is true if waiting doesn't help, but a healthy cluster can look the same for a few seconds.
	mayBeBrief bool
	// covers is an optional function that keeps the output from repeating itself. Given a failed check (an [inspect.Gap]),
	// it returns true if Reason.action already has advice about that check.
	covers func(inspect.Gap) bool
	choice choice // the remedy and any --ignore flags in Advice; zero if Advice was not built from a [choice]

	// outageFirst reports that Advice must begin with Stop.outageAdvice, the advice for bringing back failed nodes. The
	// rule's own advice, if any, follows.
	outageFirst bool
	steps       []suggest.Advice // the rule's own advice, split into steps so that the report can drop duplicates
	explained   []int32          // brokers that could not be checked, for a cause that is already in Reason.effects

	// The remaining fields are used to build the [Summary]. r.cause is a short text for the headline, and r.action is the
	// operator's next step. r.effects lists the harmful effects, with one clause for each. A rule may leave these three
	// empty (see [Reason.complete] for the defaults).
	cause    string
	action   suggest.Advice
	effects  []string
	toStart  []int32 // the brokers that are down, if this reason blames them
	suspects []int32 // brokers that could not be checked, but look as if they have just failed
}

// complete fills in the rest of a Reason that the given rule has returned. Name comes from the rule, and empty fields
// get their defaults. If r.outageFirst is set, the advice for bringing back failed nodes is prepended to r.Advice.
func (r *Reason) complete(from rule, s *Stop) {
	r.Name = from.name
	r.Verdict = cmp.Or(r.Verdict, from.verdict)
	r.isFault = r.isFault || r.Verdict != Unknown
	r.action = r.action.Or(r.Advice)
	if !r.stopsTooMany() { // if too many nodes would stop, the headline needs no cause: it says "stop ... together"
		r.cause = cmp.Or(r.cause, r.Message)
	}
	if r.effects == nil {
		r.effects = []string{r.Message}
	}

	if r.steps == nil {
		r.steps = []suggest.Advice{r.Advice}
	}
	if r.outageFirst {
		r.Advice = suggest.Join(s.outageAdvice, r.Advice)
	}
}

// A Report is the result of ok-to-stop or is-whole: the verdict, with its reasons and advice.
type Report struct {
	*Stop

	Verdict Verdict
	// Reasons is sorted with the worst reason first. It is empty if the verdict is Safe.
	Reasons []Reason
	// Message has the verdict and its cause in one sentence, followed by the notes of a safe stop. Cause is only the part
	// of Message that gives the cause.
	Message, Cause string
	Advice         suggest.Advice
	// WaitingHelps reports that there is at least one reason, and that waiting can resolve every reason.
	WaitingHelps bool
	Outcomes     []Outcome
	// Gaps lists all the facts that coordsvc could not check. NotChecked lists the gaps that might conceal a problem, but
	// did not prevent a verdict. Message mentions the gaps in NotChecked as a caveat.
	Gaps, NotChecked []inspect.Gap
	Warnings         []suggest.Advice

	ignorable partitions.Nodes // the brokers for which the advice offers --ignore-broker
	remedies  []suggest.Advice // the steps of Advice, without its conclusion
	// blockedAlone is set if too many nodes would stop, and one of them can't stop on its own either. It is the report for
	// that node.
	blockedAlone *Report
}

// Stop says whether the nodes may stop together.
func (j *Judge) Stop(nodes []int32) *Report {
	if j.facts.Mixed != nil {
		r := j.newStop(nil, false).report(mixedRules)
		r.Nodes = distinct(nodes)
		return r
	}
	if j.MayShareHost != nil {
		j.IndexByBroker()
	}

	s := j.newStop(nodes, false)
	if j.MayShareHost != nil { // the verdict relies on the exceptions for those brokers' topics, so it must name them
		all := j.newStop(j.MayShareHost, false)
		s.Ignored.Topics = all.Ignored.Topics
		s.doubtsOnHost = filter(slices.Concat(all.topicDoubts(), all.resizeDoubts()), func(d doubt) bool { return !d.makesUnknown })
	}

	// Judge the brokers that may share the host one by one, because even a healthy cluster can't lose all of them at once.
	s.blockedOnHost = j.worstAlone(j.MayShareHost)
	return s.report(stopRules)
}

// worstAlone judges a stop of each node on its own, and returns the report that the operator must see. It returns nil if
// all those stops are safe.
func (j *Judge) worstAlone(nodes []int32) (worst *Report) {
	for _, node := range nodes {
		r := j.newStop([]int32{node}, false).report(stopRules)
		if r.Verdict == Safe {
			continue
		}
		if worst == nil || r.weight() > worst.weight() {
			worst = r
		}
	}
	return worst
}

// tryOneAtATime checks whether the operator could stop the nodes one at a time. If not, it returns the report for a node
// that can't stop.
func (s *Stop) tryOneAtATime() *Report {
	judge := *s.Judge
	judge.ByRack = false // the operator would name each node by its id
	judge.ByHost = false
	judge.IndexByBroker()
	return judge.worstAlone(s.Nodes)
}

// weight ranks the reports that are not Safe, and is highest for the one that the operator must see. A fault in Kafka
// matters more than something that coordsvc could not check, and either matters more if waiting won't help. A fault
// that is sure to last ranks above one that may be brief.
func (r *Report) weight() int {
	isLastingFault := func(reason Reason) bool { return reason.isFault && !reason.WaitingHelps }
	isSureToLast := func(reason Reason) bool { return isLastingFault(reason) && !reason.mayBeBrief }
	switch {
	case slices.ContainsFunc(r.Reasons, isSureToLast):
		return 4
	case slices.ContainsFunc(r.Reasons, isLastingFault):
		return 3
	case r.knowsFault():
		return 2
	case !r.WaitingHelps:
		return 1
	default:
		return 0
	}
}

func (r *Report) knowsFault() bool { return slices.ContainsFunc(r.Reasons, Reason.IsKnown) }

// Whole checks whether the cluster is healthy, for the is-whole command. The first argument lists the nodes that the user
// expects to be running, whether named by id or by host. absentHosts lists the named hosts on which coordsvc found no
// node. The verdict is never NotSafe, because no node is being stopped.
func (j *Judge) Whole(nodes []int32, absentHosts []string) *Report {
	s := j.newStop(nil, true)
	s.expected, s.absentHosts = distinct(nodes), absentHosts
	if j.facts.Mixed != nil {
		return s.report(mixedRules)
	}
	return s.report(wholeRules)
}

func (j *Judge) clusterName() string { return cmp.Or(j.Cluster, j.facts.ClusterID) }

// report applies the rules, and builds the report from the problems that they find. The worst problem decides the
// verdict.
func (s *Stop) report(rules []rule) *Report {
	r := &Report{Stop: s, Verdict: Safe, NotChecked: s.notChecked()}
	for _, rule := range rules {
		if reason := rule.check(s); reason != nil {
			reason.complete(rule, s)
			r.Reasons = append(r.Reasons, *reason)
		}
	}

	if slices.ContainsFunc(r.Reasons, Reason.stopsTooMany) { // never true for a single node, so this doesn't recurse
		r.blockedAlone = s.tryOneAtATime()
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
	r.Gaps = append(r.Gaps, s.untestedACLs(r.Gaps)...)
	r.markGapsInSummary()
	r.Warnings = s.warnings(r.Verdict)
	r.Message = r.answer(s.clusterName()) + r.separator() + r.Cause + "."
	for _, note := range r.safeStopNotes() {
		r.Message += " " + sentence(note)
	}
	return r
}

// IsKnown reports whether the reason describes a real problem in Kafka, and not just a fact that coordsvc could not
// check.
func (r Reason) IsKnown() bool { return r.isFault }

// decide sets the verdict, the cause and the advice from r.Reasons, which must be sorted with the worst reason first.
func (r *Report) decide() {
	r.Verdict = r.Reasons[0].Verdict
	deciding := filter(r.Reasons, func(reason Reason) bool { return reason.Verdict == r.Verdict })
	var messages []string
	for _, reason := range r.reasonsForMessage() {
		messages = union(messages, []string{reason.Message})
	}
	r.Cause = strings.Join(messages, ", and ")
	if r.NotChecked != nil {
		r.Cause += ", and " + notCheckedClause(r.NotChecked)
	}

	lasting := filter(r.Reasons, func(reason Reason) bool { return !reason.WaitingHelps })
	if r.WaitingHelps = lasting == nil; !r.WaitingHelps { // advise only on the problems that waiting won't fix
		deciding = lasting
	}
	const notOnlyWaiting = "Waiting alone will not be enough."
	conclusion := "Waiting will not help."
	switch {
	case r.mayPassSoon():
		conclusion = "" // the advice is to try again first
	case r.advisesTryingAgain():
		conclusion = notOnlyWaiting
	}
	waitsForHost := r.blockedOnHost != nil && r.blockedOnHost.lastsOnlyUnchecked()
	if r.lastsOnlyUnchecked() || waitsForHost {
		deciding = slices.Concat(r.reasonsForMessage(), lasting)
		conclusion = notOnlyWaiting
	}

	var steps []suggest.Advice
	if !r.WaitingHelps || slices.ContainsFunc(deciding, func(reason Reason) bool { return reason.outageFirst }) {
		steps = append(steps, r.outageAdvice)
	}
	if blocked := r.blockedAlone; blocked != nil {
		steps = append(steps, blocked.withoutExceptions(blocked.remedies)...)
		if blocked.WaitingHelps || blocked.lastsOnlyUnchecked() {
			conclusion = notOnlyWaiting
		}
	}
	for _, reason := range deciding {
		steps = append(steps, reason.stepsAmong(deciding)...)
	}

	r.remedies = steps
	if !r.WaitingHelps {
		steps = append(steps, suggest.Say(conclusion))
	} else if r.down != nil {
		steps = append(steps, r.goOnWithout(english.Brokers(r.ignorable)))
	}
	r.Advice = suggest.Join(steps...)
}

// mayPassSoon reports whether each reason either ends with waiting, or may be a false alarm of a few seconds.
func (r *Report) mayPassSoon() bool {
	return !slices.ContainsFunc(r.Reasons, func(reason Reason) bool { return !reason.WaitingHelps && !reason.mayBeBrief })
}

// advisesTryingAgain reports whether any problem may be brief. That includes the problems of a broker that may run on the
// named host, because their advice becomes part of this report's.
func (r *Report) advisesTryingAgain() bool {
	if r.blockedOnHost != nil && r.blockedOnHost.advisesTryingAgain() {
		return true
	}
	return slices.ContainsFunc(r.Reasons, func(reason Reason) bool { return reason.mayBeBrief })
}

// lastsOnlyUnchecked reports whether Kafka has faults that may pass, while coordsvc also lacks a fact that waiting won't
// bring, as with a missing ACL. The advice about that fact must not displace the advice about the faults.
func (r *Report) lastsOnlyUnchecked() bool {
	lasting := filter(r.Reasons, func(reason Reason) bool { return !reason.WaitingHelps })
	return lasting != nil && !slices.ContainsFunc(lasting, Reason.IsKnown) && r.knowsFault()
}

// reasonsForMessage picks the reasons to mention in the report's message. A fault in Kafka matters more to
// the operator than something that coordsvc could not check, so it picks the most severe faults. If there is
// no fault, it returns all reasons.
func (r *Report) reasonsForMessage() []Reason {
	faults := filter(r.Reasons, func(reason Reason) bool { return reason.isFault })
	if faults == nil {
		return r.Reasons
	}
	return filter(faults, func(reason Reason) bool { return reason.Verdict == faults[0].Verdict })
}

// separator returns the text that links the two halves of the report's message: the answer, such as "It is safe to stop
// broker 3", and the cause.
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

// limits returns the caveats of a Safe verdict as a clause: what coordsvc could not check, and what the --ignore flags
// have excluded. It returns "" if there are none.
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
