package partitions

import (
	"slices"

	"github.com/coordsvc/coordsvc/internal/text/english"
	"github.com/coordsvc/coordsvc/kafkawire"
)

// Messages link to the manual on the web, because most users don't have a clone of the repository.
const (
	repairs     = "https://github.com/coordsvc/coordsvc/blob/main/docs/repairs.md"
	quorumPage  = repairs + "#restore-the-quorum-first"
	replacePage = repairs + "#replace-a-permanently-lost-broker"
	diskPage    = repairs + "#if-the-disk-is-dead"
	// ResizePage is the URL of the repair steps for an internal topic to which partitions were added.
	ResizePage = repairs + "#partitions-were-added-to-an-internal-topic"
	// OneReplicaAdvice links to the instructions for adding replicas to an internal topic that has only one.
	OneReplicaAdvice = "To add replicas, see " + repairs + "#add-replicas-to-an-internal-topic."
	// ElectionAdvice follows the advice to wait for a leader, if [Partition.MayNeedUncleanElection] is true.
	ElectionAdvice = "If a partition still has no leader after a minute, waiting won't help, and it needs an unclean election, which can lose data. " +
		"See " + repairs + "#elect-a-leader-while-all-brokers-are-up."
)

// AllUp reports whether all the given brokers are up, as far as the call knows.
func (e *Evidence) AllUp(nodes []int32) bool {
	return !slices.ContainsFunc(nodes, func(node int32) bool { return e.Broker(node).State != BrokerUp })
}

// MayNeedUncleanElection reports whether the partition has no leader and an empty ISR, although all its replicas are online
// and the controller quorum hears their brokers. No broker with a better copy is then about to return. This happens if
// Kafka's eligible leader replicas (ELR) are all on brokers that a reassignment has removed from the partition.
func (p *Partition) MayNeedUncleanElection(e *Evidence) bool {
	hasNoCandidate := p.Leader == kafkawire.NoNode && !p.Hidden && len(p.InSync) == 0
	return hasNoCandidate && len(p.Offline) == 0 && !e.MayBeFrozen() && e.AllUp(p.Replicas) && e.HearsAll(p.Replicas)
}

// SeveralBrokers reports whether a cluster has more than one broker. Besides the running brokers, it counts stopped
// brokers that have a replica of one of the given partitions.
func SeveralBrokers(running []int32, list []Partition) bool {
	several := len(running) > 1
	for i := range list {
		several = several || without(list[i].Replicas, running) != nil
	}
	return several
}

// A Loss describes brokers or disks that may never come back. Its methods return the last-resort advice for that case.
type Loss struct {
	Brokers []int32
	// OnlyDisks is true if only disks are lost: each of the Brokers is still running, but has a failed log directory.
	OnlyDisks bool
	// Leaderless reports that a partition has no leader. Replacing a broker is then dangerous: an empty broker with the
	// same id could become the leader, and make the other replicas erase their data.
	Leaderless bool
}

// Condition returns the clause that introduces the advice from [Loss.Repair], such as "If broker 3 is permanently lost".
func (l Loss) Condition() string {
	if l.OnlyDisks {
		return "If the " + l.form("disk", "disks") + " of " + english.Brokers(l.Brokers) + " cannot be repaired"
	}
	return "If " + english.Brokers(l.Brokers) + l.form(" is", " are") + " permanently lost"
}

// Repair returns the advice for lost brokers or disks. It is shown after a clause such as "If broker 3 is permanently
// lost" (see [Loss.Condition]). If the controller quorum or ZooKeeper is down, the advice is to restore it first, because
// no repair works without a controller.
func (l Loss) Repair(e *Evidence) string {
	if e.ZooKeeperInDoubt && e.Frozen {
		return "Restore ZooKeeper first, because no repair works without it. See " + quorumPage + "."
	}
	if e.Frozen {
		return "Restore the controller quorum first, because no repair works without it. Don't touch the disk of a surviving controller. See " + quorumPage + "."
	}

	read := "Read " + replacePage + " before you start a replacement"
	if l.OnlyDisks {
		read = "Read " + diskPage + " before you replace " + l.form("the disk", "the disks")
	}

	if l.Leaderless {
		return "Try to recover " + l.form("its", "their") + " data first, because no other broker has a complete copy of the offline partitions. " +
			read + ", because a wrong step can lose data."
	}
	return read + "."
}

func (l Loss) form(one, several string) string { return english.Form(len(l.Brokers), one, several) }
