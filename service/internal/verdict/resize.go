package verdict

import (
	"strings"

	"github.com/coordsvc/coordsvc/internal/text/english"
	"github.com/coordsvc/coordsvc/internal/text/suggest"
	"github.com/coordsvc/coordsvc/service/internal/inspect"
	"github.com/coordsvc/coordsvc/service/internal/partitions"
)

// resizes returns what coordsvc has found out about changes to the partition counts of the internal topics. Restarting a
// broker after such a change loses offsets or transaction state. The result is nil if the verdict doesn't need this check.
func (s *Stop) resizes() []inspect.Resize {
	// An operator who passes --ignore-topic agrees that a topic may be unavailable for a while. Losing offsets or
	// transaction state is worse, because it is permanent. So skipping this check takes a separate flag,
	// --ignore-partition-count.
	if s.IgnorePartitionCount || !s.readsTopics() {
		return nil
	}
	return s.facts.Resizes
}

func partitionsChanged(s *Stop) *Reason {
	var clauses, advice, topics, costs []string
	for _, r := range s.resizes() {
		if r.Changed {
			clauses = append(clauses, "the number of partitions of "+r.Topic.Name+" has probably changed, so "+partitions.RestartCost(r.Topic.KeyType))
			topics = append(topics, r.Topic.Name)
			costs = append(costs, partitions.RestartCost(r.Topic.KeyType))
			advice = append(advice, partitions.ResizeAdvice(r.Topic.KeyType))
		}
	}
	if clauses == nil {
		return nil
	}
	advice = append(advice, partitions.ResizeManual, partitions.ResizeDoubt)
	return &Reason{
		Message: strings.Join(clauses, ", and "),
		Advice:  suggest.Say(strings.Join(advice, " "), " In that case, or when you are ready to restart, add ", suggest.IgnorePartitionCount, "."),
		cause:   "partitions seem to have been added to an internal topic",
		effects: append([]string{"the partition count of " + english.And(topics) + " has probably changed"}, costs...),
		action: suggest.Say("Don't restart any broker before you have followed ", partitions.ResizePage, ". ",
			"Then run this check again with ", suggest.IgnorePartitionCount, ". If a proxy adds a prefix to your ids and the partition count has never changed, this is a false alarm, so just add it."),
	}
}

// resizeGaps returns a gap (a fact that coordsvc could not check) for each internal topic whose partition count could not
// be verified.
func (s *Stop) resizeGaps() (gaps []inspect.Gap) {
	for _, r := range s.resizes() {
		if r.NotSeen != (inspect.Cause{}) {
			r.NotSeen = r.NotSeen.For(s.IAM)
			gaps = append(gaps, r.Gap())
		}
	}
	return gaps
}

// hasFixableCause reports whether the verdict should mention that coordsvc could not check a topic's partition count. A
// mention is useful only if the operator can fix the cause, by trying again or by granting an ACL. Other causes are
// permanent, and would clutter the message of every verdict.
func hasFixableCause(gap inspect.Gap) bool {
	return gap.Cause.Failed || lacksACL(gap)
}

// resizeDoubts returns a [doubt] for each internal topic that coordsvc could not check for added partitions, if the cause
// is a failed request or a missing ACL. Both make the verdict Unknown, but with --no-strict, a missing ACL is only
// mentioned in the message.
func (s *Stop) resizeDoubts() (doubts []doubt) {
	for _, gap := range filter(s.resizeGaps(), hasFixableCause) {
		doubts = append(doubts, doubt{Gap: gap, makesUnknown: gap.Cause.Failed || s.Strict})
	}
	return doubts
}
