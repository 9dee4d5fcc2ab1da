package verdict

import (
	"github.com/coordsvc/coordsvc/internal/text/english"
)

// A damage sorts the partitions that are not in order now, whatever stops, by what their clients notice.
type damage struct {
	onlyReplica, leaderless, noListener, refusing, lagging tally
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
	add(&d.refusing, "has fewer in-sync replicas than min.insync.replicas", "have fewer in-sync replicas than min.insync.replicas")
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
