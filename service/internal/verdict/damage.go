package verdict

import (
	"slices"

	"github.com/coordsvc/coordsvc/internal/text/english"
	"github.com/coordsvc/coordsvc/service/internal/inspect"
)

// A damage sorts the partitions that are not in order now, whatever stops, by what their clients notice.
type damage struct {
	onlyReplica, leaderless, noListener, refusing, lagging tally
	// Metadata doesn't show these yet, or can't without a quorum.
	internal, user stalled
}

// stalled has the partitions that wait for a broker that fails, although Kafka still lists it.
type stalled struct {
	byLeader, byFollower tally
}

// noteStalled counts a partition if it is stalled, and reports whether it is.
func (s *Stop) noteStalled(topic string, p *placement) bool {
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

// noteDamage counts a partition whose effect is Lagging or AlreadyFailing.
func (s *Stop) noteDamage(topic string, p *placement) {
	inSync := 0
	for _, node := range p.InSync {
		if s.inSync(p, node) {
			inSync++
		}
	}
	var t *tally
	switch {
	case p.Hidden:
		t = &s.damage.noListener
	case p.leaderless() && len(p.Replicas) == 1:
		t = &s.damage.onlyReplica
	case p.leaderless():
		t = &s.damage.leaderless
	case inSync < p.needed():
		t = &s.damage.refusing
	default:
		t = &s.damage.lagging
	}
	s.addTo(t, topic)
	if t == &s.damage.onlyReplica {
		t.awaited = union(t.awaited, p.Replicas)
	} else {
		t.awaited = union(t.awaited, s.awaited(p))
	}
}

// damageClauses returns one clause for each kind of damage, worst first.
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
	host := english.Form(len(d.onlyReplica.awaited), "broker ", "one of brokers ") + english.And(distinct(d.onlyReplica.awaited))
	add(&d.onlyReplica, "has no leader, because its only replica is on "+host, "have no leader, because each has its only replica on "+host)
	add(&d.leaderless, "has no leader", "have no leader")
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
	if d.lagging.topics.Count >= maxNamed { // a broker that is down lags in all its topics, so names do not help
		d.lagging.topics.Names = nil
	}
	if d.lagging.partitions > 0 {
		list = append(list, d.lagging.String()+english.Form(d.lagging.partitions, " is", " are")+when+"under-replicated"+where)
	}
	return list
}
