// Package partitions knows the internal topics in which Kafka stores groups,
// transactional ids and share partitions. Every key lives in one partition of such
// a topic, and the leader of this partition coordinates the key.
//
// The package is pure: it computes the partition of a key, reads the partitions from a Metadata response, judges their
// health and that of the brokers, and predicts what happens to them if brokers stop.
package partitions

import (
	"cmp"
	"slices"

	"github.com/coordsvc/coordsvc/kafkawire"
)

// A Partition is one partition of a topic, as a broker describes it.
type Partition struct {
	Index int32
	// Leader is [kafkawire.NoNode] if no leader is visible.
	Leader int32
	// Hidden reports that a leader exists, but lacks the listener of our connection.
	// Metadata then does not name it.
	Hidden bool
	// Replicas are in assignment order: Kafka prefers the first one as leader.
	Replicas []int32
	InSync   []int32
	// Offline are replicas that are down or, with KRaft, lack the listener of our
	// connection.
	Offline []int32
	// OnFailedDisk are the offline replicas whose brokers run. Their log directory has failed.
	OnFailedDisk []int32

	release Release
}

// A Release has the traits of a release of Kafka that decide how to read its partitions.
type Release struct {
	// Metadata is the version of the response.
	Metadata kafkawire.Version
	// CapsMinInSync reports that Kafka never requires more in-sync replicas than a partition has
	// replicas. Brokers before 3.7 do.
	CapsMinInSync bool
}

// Read returns the partitions of a topic, sorted by index.
func Read(m *kafkawire.MetadataResponse, r Release, topic string) (list []Partition, code kafkawire.ErrorCode) {
	i := slices.IndexFunc(m.Topics, func(t kafkawire.MetadataTopic) bool { return t.Name == topic })
	if i < 0 {
		return nil, kafkawire.ErrUnknownTopicOrPartition
	}
	reader := Reader{r, nodes(m.Brokers)}
	for j := range m.Topics[i].Partitions {
		list = append(list, reader.Read(&m.Topics[i].Partitions[j]))
	}
	slices.SortFunc(list, func(a, b Partition) int { return cmp.Compare(a.Index, b.Index) })
	return list, m.Topics[i].ErrorCode
}

// A Reader reads the partitions of one Metadata response, which lists the Running brokers.
type Reader struct {
	Release

	Running []int32
}

// Read returns one partition.
func (r *Reader) Read(m *kafkawire.MetadataPartition) Partition {
	p := Partition{Index: m.Partition, Leader: m.Leader, Replicas: m.Replicas, InSync: m.ISR, Offline: m.OfflineReplicas, release: r.Release}
	if p.Leader < 0 {
		p.Leader = kafkawire.NoNode
	}
	if r.Metadata < 5 {
		// These versions do not list offline replicas, but a broker that is down is not in the list of brokers.
		p.Offline = without(m.Replicas, r.Running)
	}
	if p.Leader == kafkawire.NoNode && m.ErrorCode == kafkawire.ErrListenerNotFound {
		// Brokers from 2.0 to 2.6 return this code for a dead leader, too. They all speak versions below 10.
		p.Hidden = r.Metadata >= 10 || len(without(p.InSync, p.Offline)) > 0
	}
	p.OnFailedDisk = p.onFailedDisks(r.Running)
	return p
}

// electable returns the in-sync replicas in the order in which Kafka elects them.
func (p *Partition) electable() []int32 {
	if p.release.Metadata == 0 || p.OrderUnknown() { // only brokers before 0.10 speak nothing higher than v0
		return p.InSync
	}
	return both(p.Replicas, p.InSync)
}

// OrderUnknown reports that the next leader is a guess. Kafka 0.10 elects in the order of the assignment, but its Metadata
// loses this order (KAFKA-5329). The in-sync replicas have it until one of them falls behind.
func (p *Partition) OrderUnknown() bool { return p.release.Metadata == 1 || p.release.Metadata == 2 }

func nodes(brokers []kafkawire.MetadataBroker) []int32 {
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
	// Moves means that another broker takes over and can commit.
	Moves
	// CommitsFail means that the partition keeps a leader, but too few replicas are in
	// sync to store anything. The coordinator then returns errors for offset commits.
	CommitsFail
	// NoCoordinator means that no broker can lead the partition, or that the next
	// leader lacks the listener of our connection.
	NoCoordinator
)

// IfStopped returns the leader of the partition and its fate after the given brokers
// have stopped together. The leader is [kafkawire.NoNode] if there is none or if it is
// not known. minInSync is the topic's min.insync.replicas, or 0 if it is not known.
//
// The result is exact for the state that Metadata shows, if the cluster has a
// controller and the order is not unknown. It assumes that no unclean election happens.
// Answers show [Partition.IfStoppedNow], which also holds without a controller.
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

// IfStoppedNow is like IfStopped, but allows for a cluster without a quorum, in which no leader moves and no ISR shrinks.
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

// ToStart returns the brokers that can lead a partition without a leader once they run:
// the in-sync replicas that are offline. From Kafka 4.1 on, no replica is in sync after the
// last one has stopped. Then it returns all replicas that are offline, of which only some may be complete.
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
func without(list, others []int32) (kept []int32) {
	for _, n := range list {
		if !slices.Contains(others, n) {
			kept = append(kept, n)
		}
	}
	return kept
}

// both returns the elements of list that are also in others, in their order.
func both(list, others []int32) []int32 {
	return slices.DeleteFunc(slices.Clone(list), func(n int32) bool { return !slices.Contains(others, n) })
}
