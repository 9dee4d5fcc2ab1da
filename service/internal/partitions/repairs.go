package partitions

import "github.com/coordsvc/coordsvc/internal/text/english"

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
)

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
	if e.ZooKeeperDown {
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
