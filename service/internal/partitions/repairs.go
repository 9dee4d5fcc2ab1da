package partitions

import "github.com/coordsvc/coordsvc/internal/text/english"

// OneReplicaAdvice points to the repair for a partition of an internal topic that has one replica.
const OneReplicaAdvice = `See "Add replicas to an internal topic" in docs/troubleshooting.md.`

// SeveralBrokers reports whether a cluster has more than one broker. A stopped broker counts if it has a replica in the list.
func SeveralBrokers(running []int32, list []Partition) bool {
	several := len(running) > 1
	for i := range list {
		several = several || without(list[i].Replicas, running) != nil
	}
	return several
}

// GoneCondition returns the condition of GoneAdvice.
func GoneCondition(nodes []int32) string {
	return "If " + english.Brokers(nodes) + english.Form(len(nodes), " is", " are") + " gone for good"
}

// GoneAdvice returns the remedy for brokers that are gone for good. If a partition has no leader, an empty broker with
// the same id could become its leader, and erase the other replicas.
func GoneAdvice(nodes []int32, leaderless bool) string {
	const manual = `See "Replace a broker that is gone for good" in docs/troubleshooting.md.`
	if leaderless {
		return "Rescue " + english.Form(len(nodes), "its disk", "their disks") + " first, because a partition without a leader has no other complete copy. " + manual
	}
	return "--ignore-broker restores no replica. " + manual
}
