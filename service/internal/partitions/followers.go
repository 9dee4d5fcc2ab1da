package partitions

import (
	"maps"
	"slices"

	"github.com/coordsvc/coordsvc/internal/text/english"
)

// LostLeaders helps to find the broker at fault when followers are out of sync. It maps each running follower to the
// leaders of the partitions in which it is out of sync. For example, if brokers 2 and 3 are out of sync only in partitions
// that broker 1 leads, then broker 1 is the likely cause.
type LostLeaders map[int32]Nodes

// Add records the running followers that have left the ISR of a partition. The argument "adding" lists the replicas that a
// reassignment is still copying. Add skips these replicas, because they have never been in the ISR.
func (l LostLeaders) Add(p *Partition, adding []int32, e *Evidence) {
	if p.Leader < 0 || len(p.InSync) == len(p.Replicas) {
		return
	}

	for _, node := range p.Replicas { // avoid allocations here, because Add runs for every partition of the cluster
		hasLeft := !slices.Contains(p.InSync, node) && !slices.Contains(adding, node)
		if !hasLeft || l[node].Has(p.Leader) {
			continue
		}

		if !slices.Contains(p.Offline, node) && e.Broker(node).State == BrokerUp {
			l[node] = l[node].With(p.Leader)
		}
	}
}

// Advice returns a hint about a leader that may be causing the given brokers to lag. It returns "" if there is none.
// Suppose that brokers 2 and 3 are out of sync, and broker 1 leads all the affected partitions. The hint then says to
// check that they can connect to broker 1.
func (l LostLeaders) Advice(lagging []int32) string {
	all := NodesOf(slices.Collect(maps.Keys(l)))
	for _, node := range lagging {
		lost := l[node]
		alike := all.Where(func(other int32) bool { return slices.Equal(l[other], lost) })
		// Suspect a leader only if at least two followers lag behind that leader and no other.
		if len(lost) != 1 || len(alike) < 2 {
			continue
		}

		leader := english.Brokers(lost)
		// Begin with a space, so that the hint can be appended to other advice.
		return " " + english.Capitalized(english.Brokers(alike)) + " lag only in partitions that " + leader + " leads. " +
			"If they don't catch up, check that they can connect to " + leader + "."
	}

	return ""
}
