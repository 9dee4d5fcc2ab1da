package verdict

import (
	"cmp"
	"slices"
	"strings"

	"github.com/coordsvc/coordsvc/internal/text/english"
	"github.com/coordsvc/coordsvc/internal/text/suggest"
	"github.com/coordsvc/coordsvc/service/internal/inspect"
	"github.com/coordsvc/coordsvc/service/internal/partitions"
)

// A Summary is the short form of a report: a headline, the harm, and what to do next. The protobuf message Summary in the
// API documents the fields.
type Summary struct {
	Headline, Cause string
	Effects         []string
	Action          suggest.Advice
	// IfLost and Repair say what to do as a last resort. IfLost is the condition, such as "If broker 3 is permanently
	// lost", and Repair is the advice. Both are empty unless the verdict depends on a broker that has stopped.
	IfLost, Repair string

	steps []suggest.Advice // the parts of Action
}

// maxHeadline keeps a headline readable at a glance. If the cause would make the headline longer than this many bytes, the
// headline leaves it out.
const maxHeadline = 120

// Summary condenses the report into a headline with the cause, a list of effects, and one action.
func (r *Report) Summary() Summary {
	if r.Verdict == Safe {
		s := r.goodSummary()
		s.addEffects(r.safeStopNotes())
		return s
	}

	lead := r.lead()
	down := r.facts.Evidence.DownClause(r.down)
	alsoDown := r.down != nil && lead.toStart == nil && lead.urgency() > urgencyOfStart

	var s Summary
	var said []string // clauses that are already in the summary, and must not be repeated as effects
	switch crash := slices.IndexFunc(r.Reasons, func(reason Reason) bool { return reason.suspects != nil }); {
	case alsoDown:
		said = append(said, down)
		s = r.headline(", because ", down+", and "+lead.cause)
		if s.Cause == "" { // the headline has no room for both causes
			s = r.headline(", because ", down)
			s.addEffects([]string{lead.cause})
		}
	case r.facts.Evidence.Frozen && lead.toStart != nil:
		s = r.frozenHeadline(lead)
		said = append(said, r.facts.Evidence.FrozenClause())
	case crash >= 0 && lead.isFault && lead.urgency() == urgencyOfWait && r.outageAdvice.Text == "": // report a likely crash before lag
		lead = r.Reasons[crash]
		link := ", because "
		if r.whole { // the cluster is unhealthy whether or not the suspicion is right
			link = ", and "
		}
		s = r.headline(link, english.Brokers(lead.suspects)+" may have just failed")
		s.addEffects(lead.effects)
	case crash >= 0 && !lead.isFault: // report a likely crash before anything else that coordsvc could not check
		lead = r.Reasons[crash]
		s = r.headline(", because ", lead.cause)
		s.addEffects(lead.effects)
	default:
		s = r.headline(", because ", lead.cause)
	}

	// Losing a quorum voter doesn't hurt clients by itself, so list it after the harm to partitions.
	isVoter := func(reason Reason) bool { return reason.Name == votersLaggingName }
	others := filter(r.Reasons, func(reason Reason) bool { return !isVoter(reason) })
	for _, reason := range slices.Concat(others, filter(r.Reasons, isVoter)) {
		if !r.isShownAsDenial(reason) {
			s.addEffects(reason.effects, append(said, lead.cause)...)
		}
	}
	if r.down != nil && lead.toStart == nil {
		s.addEffects([]string{down}, said...)
	}
	s.addNotChecked(r.NotChecked)

	s.steps = r.nextSteps(lead)
	if lead.urgency() > urgencyOfStart {
		s.steps = append([]suggest.Advice{r.outageAdvice}, s.steps...)
	}
	s.Action = suggest.Join(s.steps...)

	if stopped := r.facts.Evidence.Stopped(r.down); stopped != nil {
		loss := partitions.Loss{Brokers: stopped, Leaderless: r.hasLeaderless()}
		s.IfLost = loss.Condition()
		s.Repair = loss.Repair(r.facts.Evidence)
	}
	return s
}

// frozenHeadline returns the headline for a cluster whose controller quorum or ZooKeeper is down. The headline names that
// outage first, because the brokers that are down can't start until it is over.
func (r *Report) frozenHeadline(lead Reason) Summary {
	frozen := r.facts.Evidence.FrozenClause()
	both := r.headline(", because ", frozen+", and "+lead.cause)
	if both.Cause != "" && r.remaining(lead.toStart) != nil {
		return both
	}

	s := r.headline(", because ", frozen)
	s.addEffects([]string{lead.cause})
	return s
}

// goodSummary returns the summary of a Safe verdict. Such a verdict may have caveats: facts that could not be checked, or
// that an --ignore flag has excluded. If the caveats don't fit into the headline, they are listed in Effects.
func (r *Report) goodSummary() Summary {
	s := r.headline(r.separator(), r.Cause)
	if s.Cause != "" || r.limits() == "" {
		return s
	}
	limit := "coordsvc could not check everything"
	if r.NotChecked == nil {
		limit = "exceptions limited this check"
	}
	s = Summary{Headline: r.answer(r.clusterName()) + ", but " + limit + "."}
	s.addNotChecked(r.NotChecked)
	if ignored := r.ignoredClause(); ignored != "" {
		s.addEffects([]string{ignored})
	}
	return s
}

func (s *Summary) addNotChecked(gaps []inspect.Gap) {
	for gap := range slices.Chunk(gaps, 1) {
		s.addEffects([]string{notCheckedClause(gap)})
	}
}

// headline returns a Summary whose headline is the verdict in words, followed by the separator and the cause. If that line
// is longer than maxHeadline bytes, even after dropping the cluster id where that is allowed, the cause goes into
// Summary.Effects instead.
func (r *Report) headline(separator, cause string) Summary {
	answer := r.answer(r.clusterName())
	if cause == "" {
		return Summary{Headline: answer + "."}
	}
	answers := []string{answer}
	if r.Verdict != Safe && r.Cluster == "" { // unless the verdict is Safe, the cluster id may be dropped to make room
		answers = append(answers, r.answer(""))
	}
	for _, answer := range answers {
		if line := answer + separator + cause + "."; len(line) <= maxHeadline {
			return Summary{Headline: line, Cause: cause}
		}
	}
	return Summary{Headline: answer + ".", Effects: []string{sentence(cause)}}
}

// answer returns the verdict in words, such as "It is safe to stop broker 3", without a cause or a period.
func (r *Report) answer(cluster string) string {
	if r.whole {
		subject := "the cluster"
		if cluster != "" {
			subject = "cluster " + cluster
		}
		switch {
		case r.knowsFault():
			return english.Capitalized(subject) + " is not healthy"
		case r.Verdict == Safe:
			return english.Capitalized(subject) + " is healthy"
		default:
			return "coordsvc cannot tell whether " + subject + " is healthy"
		}
	}

	subject := english.Nodes(r.Nodes, r.Controllers)
	if slices.ContainsFunc(r.Reasons, Reason.stopsTooMany) {
		subject += " together"
	}
	if cluster != "" {
		subject += " in cluster " + cluster
	}

	switch {
	case r.facts.Mixed != nil:
		return "coordsvc cannot tell whether it is safe to stop any broker"
	case r.Verdict == Safe:
		return "It is safe to stop " + subject
	case r.Verdict == Wait, r.Verdict == Unknown && r.knowsFault():
		return "Do not stop " + subject + " yet"
	case r.Verdict == Unknown:
		return "coordsvc cannot tell whether it is safe to stop " + subject
	default:
		return "It is not safe to stop " + subject
	}
}

// addEffects turns each clause into a sentence and appends it to s.Effects. It skips empty clauses, the clauses in except,
// and sentences that s.Effects already has.
func (s *Summary) addEffects(clauses []string, except ...string) {
	for _, clause := range clauses {
		line := sentence(clause)
		if rest, found := strings.CutPrefix(line, "It could not "); found { // in a list, "it" would seem to mean a broker
			line = "coordsvc could not " + rest
		}
		if clause != "" && !slices.Contains(except, clause) && !slices.Contains(s.Effects, line) {
			s.Effects = append(s.Effects, line)
		}
	}
}

// lead picks the problem that the summary normally names in its headline. If several problems are candidates (see
// [Report.reasonsForMessage]), it picks the one that the operator must deal with first.
func (r *Report) lead() Reason {
	return slices.MinFunc(r.reasonsForMessage(), func(a, b Reason) int { return cmp.Compare(a.urgency(), b.urgency()) })
}

const (
	urgencyOfStart = 1
	urgencyOfWait  = 3
)

// urgency ranks the reason r. The lower the number, the sooner the operator must deal with r.
func (r Reason) urgency() int {
	switch {
	case r.Name == partitionsChangedName: // first, because other advice may lead to a restart, which would lose offsets
		return 0
	case r.stopsTooMany(), r.toStart != nil:
		return urgencyOfStart
	case !r.WaitingHelps:
		return 2
	default:
		return urgencyOfWait
	}
}

// nextSteps returns the part of the summary that tells the operator what to do next. The advice is normally about the
// argument `lead`, which is the problem in the summary's headline.
func (r *Report) nextSteps(lead Reason) []suggest.Advice {
	lasting := filter(r.Reasons, func(reason Reason) bool { return !reason.WaitingHelps })
	switch {
	case r.ignorable != nil && slices.Equal(r.ignorable, lead.toStart):
		return []suggest.Advice{lead.action, r.goOnWithout(english.Form(len(r.ignorable), "it", "them"))}
	case lead.stopsTooMany():
		return r.stepsForTooMany()
	case lead.toStart != nil, lasting == nil:
		return []suggest.Advice{lead.action}
	case r.lastsOnlyUnchecked(), lead.suspects != nil:
		return []suggest.Advice{lead.action, lasting[0].action}
	// Waiting will solve the main problem, but not all the others. Give advice about the first problem that needs the
	// operator's action.
	case lead.WaitingHelps:
		lead = lasting[0]
	}
	if lead.choice.exception != nil {
		return lead.stepsAmong(lasting)
	}
	return []suggest.Advice{lead.action}
}

// stepsForTooMany returns the next steps if too many nodes would stop together. It advises stopping them one at a time only
// if each of them may stop on its own. Otherwise the operator must first deal with what blocks a single node.
func (r *Report) stepsForTooMany() []suggest.Advice {
	blocked := r.blockedAlone
	if blocked == nil {
		return []suggest.Advice{suggest.Say("Stop them one at a time, and run this check before each stop.")}
	}

	name := english.Nodes(blocked.Nodes, blocked.Controllers)
	steps := blocked.withoutExceptions(blocked.Summary().steps)
	if steps == nil {
		steps = append(steps, suggest.Say("Check ", name, " on its own to find out what else prevents its stop."))
	}
	return slices.Insert(steps, 0, suggest.Say(english.Capitalized(name), " alone doesn't pass this check either."))
}

// withoutExceptions turns steps from the report about a single node into steps for the check of all nodes. It offers no
// exception, because the operator would add it to that check, where it doesn't help.
func (r *Report) withoutExceptions(steps []suggest.Advice) []suggest.Advice {
	kept := filter(steps, func(step suggest.Advice) bool {
		return step.Text != "" && !slices.ContainsFunc(step.Suggests, suggest.Suggestion.AcceptsRisk)
	})
	for _, reason := range r.Reasons {
		if reason.choice.exception != nil { // its remedy was part of a step that offers the exception
			kept = append(kept, suggest.Say(reason.choice.remedy, "."))
		}
	}
	return kept
}

// hasLeaderless reports whether a partition that counts against the verdict has no leader now. The partition may belong to
// an internal topic or a user topic.
func (r *Report) hasLeaderless() bool {
	return r.damage.hasLeaderless() || slices.ContainsFunc(r.failing, Partition.reallyLeaderless)
}

// sentence turns a clause into a sentence.
func sentence(clause string) string { return english.Capitalized(clause) + "." }
