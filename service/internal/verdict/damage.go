package verdict

import (
	"fmt"
	"slices"

	"github.com/coordsvc/coordsvc/internal/text/english"
	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/service/internal/inspect"
)

// A damage value counts the partitions that are already failing or under-replicated, before any broker is stopped. It has
// a separate count for each symptom, such as a missing leader.
type damage struct {
	failures // of user topics

	noListener, lagging tally
	// These fields count the stuck partitions, separately for internal topics and user topics. A partition is stuck if its
	// leader or an in-sync follower has failed, but Metadata doesn't show the failure yet. This can last as long as the
	// controller quorum is down, because Kafka then can't record the failure.
	internal, user stuckPartitions
	// coordinators holds the failures of each internal topic, by key type.
	coordinators [kafkawire.KeyTypeShare + 1]failures
	// unelected reports that a partition has no leader although all its replicas are online.
	unelected bool
}

// failures counts the partitions that Metadata shows as failing. Each partition counts in one of these tallies:
//   - onlyReplica: the partition has a single replica, which is offline.
//   - leaderless: the partition has no leader for another reason.
//   - refusing: the partition has too few in-sync replicas to accept a write.
type failures struct {
	onlyReplica, leaderless, refusing tally
}

func (d *damage) hasLeaderless() bool {
	count := d.onlyReplica.partitions + d.leaderless.partitions
	for _, c := range d.coordinators {
		count += c.onlyReplica.partitions + c.leaderless.partitions
	}

	return count > 0
}

// fails reports whether clients can't use some partition.
func (d *damage) fails() bool {
	failing := []tally{d.noListener, d.refusing, d.internal.byLeader, d.internal.byFollower, d.user.byLeader, d.user.byFollower}
	for _, c := range d.coordinators {
		failing = append(failing, c.refusing)
	}

	return d.hasLeaderless() || slices.ContainsFunc(failing, func(t tally) bool { return t.partitions > 0 })
}

// IsOutage reports whether coordsvc knows of a current failure that matters to this check: a partition that doesn't work,
// or a controller quorum or ZooKeeper that is down. Failures that an --ignore flag excludes don't count.
func (r *Report) IsOutage() bool {
	// In two cases, a failure doesn't count as an outage:
	//   - The verdict is Safe, which means that the failure is irrelevant to this check, or the operator chose to ignore it.
	//   - The bootstrap addresses lead to different clusters (Mixed). The failure may then be in a cluster other than the
	//     one that the operator means.
	if r.Verdict == Safe || r.facts.Mixed != nil {
		return false
	}

	// If coordsvc has lost contact with the whole cluster during the call, its own network may be at fault. The silence of
	// the brokers then doesn't show that their partitions are stuck.
	known := r.damage
	responding := r.facts.Brokers.Where(func(node int32) bool { return r.facts.Evidence.Broker(node).Responds() })
	if responding == nil && r.facts.Quorum.NotSeen.Failed {
		known.internal = stuckPartitions{}
		known.user = stuckPartitions{}
	}

	return r.facts.Evidence.Frozen || known.fails() || r.unserved != nil
}

// stuckPartitions counts the partitions that are waiting for a failed broker. For example, broker 2 has crashed, but
// Metadata still shows it as a partition's leader or in-sync follower.
type stuckPartitions struct {
	byLeader, byFollower tally
}

// noteStuck reports whether partition p is stuck, and if so, records it in s.damage. A partition is stuck if its leader or
// an in-sync follower has failed, and Kafka hasn't noticed yet.
func (s *Stop) noteStuck(topic string, p *placement) bool {
	if p.leaderless() || !slices.ContainsFunc(p.InSync, s.failingBrokers.Has) {
		return false
	}
	d := &s.damage.user
	if inspect.IsInternal(topic) {
		d = &s.damage.internal
	}
	switch {
	case p.LacksLeader(s.facts.Evidence):
		s.addTo(&d.byLeader, topic)
	case p.Blocking(s.facts.Evidence) != nil:
		s.addTo(&d.byFollower, topic)
	default:
		return false
	}
	return true
}

// noteDamage counts a partition that is already under-replicated or failing. It adds the partition to the tally in
// s.damage for its symptom, such as a missing leader or refused writes.
func (s *Stop) noteDamage(topic string, p *placement) {
	inSync := 0
	for _, node := range p.InSync {
		if s.inSync(p, node) {
			inSync++
		}
	}

	f := &s.damage.failures
	if n := slices.IndexFunc(s.facts.Topics, func(t inspect.Topic) bool { return t.Name == topic }); n >= 0 {
		f = &s.damage.coordinators[s.facts.Topics[n].KeyType]
	}

	var t *tally
	switch {
	case p.Hidden:
		t = &s.damage.noListener
	case p.leaderless() && len(p.Replicas) == 1:
		t = &f.onlyReplica
	case p.leaderless():
		t = &f.leaderless
	case inSync < p.needed():
		t = &f.refusing
	default:
		t = &s.damage.lagging
	}
	s.addTo(t, topic)
	s.damage.unelected = s.damage.unelected || p.MayNeedUncleanElection(s.facts.Evidence)
	if t == &f.onlyReplica {
		t.awaited = union(t.awaited, p.Replicas)
	} else {
		t.awaited = union(t.awaited, s.awaited(p))
	}
}

// damageClauses describes the partitions that are already failing or under-replicated. It returns one clause for each
// kind of problem, worst first.
func (s *Stop) damageClauses() (list []string) {
	d := s.damage
	when := " already "
	if s.whole {
		when = " "
	}
	add := func(t *tally, singular, plural string) {
		if t.partitions > 0 {
			list = append(list, t.String()+when+english.Form(t.partitions, singular, plural))
		}
	}

	for n := range s.facts.Topics {
		topic := &s.facts.Topics[n]
		list = append(list, d.coordinators[topic.KeyType].coordinatorClauses(topic, when)...)
	}

	host := english.AnyBroker(distinct(d.onlyReplica.awaited))
	add(&d.onlyReplica, "has no leader, because its only replica is on "+host, "have no leader, because each has its only replica on "+host)
	add(&d.leaderless, "has no leader, so clients can't read or write it", "have no leader, so clients can't read or write them")
	add(&d.noListener, "has no leader on this listener", "have no leader on this listener")
	if n := d.internal.byLeader.partitions; n > 0 {
		list = append(list, "the groups and transactions in "+english.Count(n, "partition")+" of the internal topics"+when+"have no working coordinator")
	}
	add(&d.user.byLeader, "has no working leader, so clients can't read or write it", "have no working leader, so clients can't read or write them")
	if n := d.internal.byFollower.partitions; n > 0 {
		list = append(list, "commits"+when+"fail in "+english.Count(n, "partition")+" of the internal topics")
	}
	if d.user.byFollower.partitions > 0 {
		list = append(list, "writes with acks=all"+when+"fail in "+d.user.byFollower.String())
	}
	const tooFew = " fewer in-sync replicas than min.insync.replicas, so writes with acks=all fail"
	add(&d.refusing, "has"+tooFew, "have"+tooFew)

	where := ""
	if nodes := distinct(d.lagging.awaited); nodes != nil {
		where = ", with " + english.Brokers(nodes) + " out of the ISR"
	}
	if d.lagging.topics.Count >= maxNamed { // a broker that is down lags in all its topics, so naming a few is useless
		d.lagging.topics.Names = nil
	}
	if d.lagging.partitions > 0 {
		list = append(list, d.lagging.String()+english.Form(d.lagging.partitions, " is", " are")+when+"under-replicated"+where)
	}
	return list
}

// coordinatorWords holds two phrases for each internal topic. The first says what happens to the topic's keys if their
// partition has no leader. The second says what happens to them if their partition rejects writes.
var coordinatorWords = map[kafkawire.KeyType]struct{ withoutLeader, withoutWrites string }{
	kafkawire.KeyTypeGroup:       {"they can't join or commit", "can't commit"},
	kafkawire.KeyTypeTransaction: {"their transactions can't begin or end", "can't commit"},
	kafkawire.KeyTypeShare:       {"their consumers are stalled", "can't store acknowledgments"},
}

// coordinatorClauses describes how the failing partitions of an internal topic affect clients, for example that groups
// can't commit. beforeVerb is the text between the subject and the verb of each clause: either " already " or a single
// space.
func (f *failures) coordinatorClauses(topic *inspect.Topic, beforeVerb string) (list []string) {
	words := coordinatorWords[topic.KeyType]
	subject := func(count int) string {
		return fmt.Sprintf("the %s in %d of %s of %s%s", inspect.Plural(topic.KeyType), count, english.Count(len(topic.Partitions), "partition"), topic.Name, beforeVerb)
	}

	if count := f.leaderless.partitions + f.onlyReplica.partitions; count > 0 {
		clause := subject(count) + "have no coordinator, so " + words.withoutLeader
		if f.leaderless.partitions == 0 {
			clause += english.Form(count, ". That partition", ". Each of these partitions") + " has its only replica on " + english.AnyBroker(distinct(f.onlyReplica.awaited))
		}
		list = append(list, clause)
	}

	if count := f.refusing.partitions; count > 0 {
		list = append(list, subject(count)+words.withoutWrites+", because fewer replicas than min.insync.replicas are in sync")
	}

	return list
}
