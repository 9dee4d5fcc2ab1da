// Package partitions models the internal topics in which Kafka stores groups,
// transactional ids and share partitions. Every key lives in one partition of such
// a topic, and the leader of this partition coordinates the key.
//
// The package does no I/O. It computes the partition of a key, reads partitions from a Metadata response, judges the
// health of partitions and brokers, and predicts what happens if brokers stop. It uses these terms:
//
//   - Evidence is what one call has observed of the brokers and controllers, as opposed to what Metadata claims.
//   - The health of a partition says whether its keys work right now.
//   - The fate of a partition is what would happen to it if certain brokers stopped.
//   - A remedy is what the operator should do about a failing broker, such as starting or restarting it.
//   - A silent broker doesn't respond, although Kafka still lists it.
//   - A failing broker is known to be down or silent.
//   - A cluster is frozen while its controller quorum or ZooKeeper is down, because no leader or ISR can change then.
//   - "The quorum hears a broker" means that the broker keeps up with the controller quorum's metadata log.
package partitions

import (
	"cmp"
	"slices"

	"github.com/coordsvc/coordsvc/kafkawire"
)

// A Partition is one partition of a topic, as a broker describes it.
type Partition struct {
	Index int32
	// Leader is [kafkawire.NoNode] if Metadata names no leader.
	Leader int32
	// Hidden reports that the partition has a leader, but that Metadata doesn't name it, because the leader lacks the
	// listener that coordsvc uses.
	Hidden bool
	// Replicas are in assignment order: Kafka prefers the first one as leader.
	Replicas []int32
	InSync   []int32
	// Offline lists the replicas that are unavailable, because their broker is down or their log directory has failed. With
	// KRaft, a replica also counts as offline if its broker lacks the listener that coordsvc uses.
	Offline []int32
	// OnFailedDisk are the replicas that are offline although their brokers are running. That normally means that their log
	// directory has failed. With ZooKeeper, the broker may instead be starting or shutting down.
	OnFailedDisk []int32

	release Release
}

// A Release holds the differences between Kafka versions that matter for interpreting a partition.
type Release struct {
	// Metadata is the API version of the Metadata response.
	Metadata kafkawire.Version
	// CapsMinInSync reports that Kafka caps min.insync.replicas at a partition's number of replicas. Brokers before 3.7
	// don't.
	CapsMinInSync bool
}

// Read returns the partitions of a topic, sorted by index.
func Read(m *kafkawire.MetadataResponse, r Release, topic string) (list []Partition, code kafkawire.ErrorCode) {
	i := slices.IndexFunc(m.Topics, func(t kafkawire.MetadataTopic) bool { return t.Name == topic })
	if i < 0 {
		return nil, kafkawire.ErrUnknownTopicOrPartition
	}
	reader := Reader{r, IDs(m.Brokers)}
	for j := range m.Topics[i].Partitions {
		list = append(list, reader.Read(&m.Topics[i].Partitions[j]))
	}
	slices.SortFunc(list, func(a, b Partition) int { return cmp.Compare(a.Index, b.Index) })
	return list, m.Topics[i].ErrorCode
}

// A Reader converts each partition of one Metadata response into a [Partition]. Its field Running holds the ids of the
// brokers to treat as running, such as those that the response lists.
type Reader struct {
	Release

	Running []int32
}

// Read converts one partition of the response.
func (r *Reader) Read(m *kafkawire.MetadataPartition) Partition {
	p := Partition{Index: m.Partition, Leader: m.Leader, Replicas: m.Replicas, InSync: m.ISR, Offline: m.OfflineReplicas, release: r.Release}
	if p.Leader < 0 {
		p.Leader = kafkawire.NoNode
	}
	if r.Metadata < 5 {
		// Metadata before v5 doesn't list offline replicas, so treat a replica as offline if its broker isn't listed.
		p.Offline = without(m.Replicas, r.Running)
	}
	if p.Leader == kafkawire.NoNode && m.ErrorCode == kafkawire.ErrListenerNotFound {
		// LISTENER_NOT_FOUND should mean that the leader is alive but lacks coordsvc's listener. But Kafka 2.0 to 2.6 also
		// returns this error for a dead leader. So set p.Hidden only if something else suggests a live leader. One such sign
		// is Metadata v10 or later, which those releases lack. Another is an in-sync replica that is online.
		p.Hidden = r.Metadata >= 10 || len(without(p.InSync, p.Offline)) > 0
	}
	p.OnFailedDisk = p.onFailedDisks(r.Running)
	return p
}

// electable returns the in-sync replicas in the order in which Kafka elects them. The order is only a guess if
// [Partition.OrderUnknown] is true.
func (p *Partition) electable() []int32 {
	if p.release.Metadata == 0 || p.OrderUnknown() { // v0 means Kafka before 0.10, which elects in ISR order
		return p.InSync
	}
	return both(p.Replicas, p.InSync)
}

// OrderUnknown reports whether coordsvc can only guess the partition's next leader. Kafka 0.10 (Metadata v1 and v2) elects
// leaders in assignment order, but doesn't reveal that order in Metadata (KAFKA-5329). coordsvc uses the ISR's order
// instead. That guess may be wrong if a replica has left and rejoined the ISR.
func (p *Partition) OrderUnknown() bool { return p.release.Metadata == 1 || p.release.Metadata == 2 }

// IDs returns the node ids of the brokers in a Metadata response, in the same order.
func IDs(brokers []kafkawire.MetadataBroker) []int32 {
	ids := make([]int32, len(brokers))
	for i := range brokers {
		ids[i] = brokers[i].NodeID
	}
	return ids
}

// A Fate is what happens to a partition if brokers stop.
type Fate int

const (
	// Stays means that the leader keeps running and can commit.
	Stays Fate = iota + 1
	// Moves means that another broker becomes the leader, and has enough in-sync replicas to accept writes.
	Moves
	// CommitsFail means that the partition would have a leader, but could not accept writes such as offset commits. Either
	// too few replicas would be in sync, or Kafka could not remove a stopped follower from the ISR (see [Evidence.Frozen]).
	CommitsFail
	// NoCoordinator means that the partition would have no usable leader after the stop. Either no broker can lead it, or
	// the broker that leads it lacks the listener that coordsvc uses.
	NoCoordinator
)

// IfStopped predicts what happens to the partition if the given brokers stop together. It returns the partition's leader
// after the stop, and the partition's [Fate]. The leader is [kafkawire.NoNode] if there is none or if it is not known.
// minInSync is the topic's min.insync.replicas, or 0 if that value is not known.
//
// IfStopped assumes that the cluster has a working controller, and that no unclean election happens. If the controller may
// be down, use [Partition.IfStoppedNow]. On Kafka 0.10, the next leader is only a guess (see [Partition.OrderUnknown]).
func (p *Partition) IfStopped(stopping []int32, minInSync int32) (leader int32, fate Fate) {
	if p.Leader == kafkawire.NoNode {
		return kafkawire.NoNode, NoCoordinator
	}
	left := without(p.electable(), stopping)
	leader, fate = p.Leader, Stays
	if slices.Contains(stopping, leader) {
		leader, fate = kafkawire.NoNode, Moves
		if len(left) > 0 {
			leader = left[0]
		}
	}
	switch {
	case leader == kafkawire.NoNode, leader != p.Leader && slices.Contains(p.Offline, leader):
		return leader, NoCoordinator
	case len(left) < p.Required(minInSync):
		return leader, CommitsFail
	}
	return leader, fate
}

// IfStoppedNow is like IfStopped, but is also correct while the controller quorum or ZooKeeper is down (see
// [Evidence.Frozen]). During such an outage, Kafka can't elect a new leader or shrink the ISR.
func (p *Partition) IfStoppedNow(stopping []int32, minInSync int32, e *Evidence) (leader int32, fate Fate) {
	switch {
	case !e.Frozen:
	case slices.Contains(stopping, p.Leader), e.Broker(p.Leader).Fails():
		return kafkawire.NoNode, NoCoordinator
	case p.Leader != kafkawire.NoNode && (len(both(p.InSync, stopping)) > 0 || p.Blocking(e) != nil):
		return p.Leader, CommitsFail
	}
	return p.IfStopped(stopping, minInSync)
}

// Required returns how many replicas must be in sync for a commit. minInSync is the topic's
// min.insync.replicas.
func (p *Partition) Required(minInSync int32) int {
	if p.release.CapsMinInSync {
		return min(int(minInSync), len(p.Replicas))
	}
	return int(minInSync)
}

// Hosts reports whether one of the brokers has a replica of the partition.
func (p *Partition) Hosts(brokers []int32) bool { return len(both(p.Replicas, brokers)) > 0 }

// Lagging returns the replicas that are not in sync.
func (p *Partition) Lagging() []int32 { return without(p.Replicas, p.InSync) }

// AwaitsPreferredLeader reports whether a preferred leader election would move the partition to another broker.
func (p *Partition) AwaitsPreferredLeader(e *Evidence) bool {
	if len(p.Replicas) == 0 || p.OrderUnknown() || e.Frozen {
		return false
	}
	preferred := p.Replicas[0]
	return p.Leader != preferred && slices.Contains(p.InSync, preferred) && e.Broker(preferred).State == BrokerUp
}

// ToStart returns the brokers to start so that a leaderless partition gets a leader again. The best choice is an offline
// member of the ISR. There may be none, because some Kafka versions, such as 4.1 and later, empty the ISR when its last
// member stops. ToStart then returns other replicas, which may be missing the latest records.
func (p *Partition) ToStart() []int32 {
	if offline := both(p.InSync, p.Offline); len(offline) > 0 {
		return offline
	}
	if len(p.Offline) > 0 {
		return p.Offline
	}
	return p.Replicas
}

// without returns the elements of list that are not in others, in their order.
func without(list, others []int32) []int32 {
	return Nodes(list).Where(func(n int32) bool { return !slices.Contains(others, n) })
}

// both returns the elements of list that are also in others. It keeps the order of list.
func both(list, others []int32) []int32 {
	return slices.DeleteFunc(slices.Clone(list), func(n int32) bool { return !slices.Contains(others, n) })
}
