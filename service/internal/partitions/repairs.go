package partitions

import "github.com/coordsvc/coordsvc/internal/text/english"

// Messages give the web address of the manual, because most users have no clone.
const (
	troubleshooting = "https://github.com/coordsvc/coordsvc/blob/main/docs/troubleshooting.md"
	replacePage     = troubleshooting + "#replace-a-permanently-lost-broker"
	// ResizePage has the repair after partitions were added to an internal topic.
	ResizePage = troubleshooting + "#partitions-were-added-to-an-internal-topic"
	// OneReplicaAdvice points to the repair for a partition of an internal topic that has one replica.
	OneReplicaAdvice = "To add replicas, see " + troubleshooting + "#add-replicas-to-an-internal-topic."
)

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
	return "If " + english.Brokers(nodes) + english.Form(len(nodes), " is", " are") + " permanently lost"
}

// GoneAdvice returns the remedy for brokers that are permanently lost. If a partition has no leader, an empty broker with
// the same id could become its leader, and erase the other replicas.
func GoneAdvice(nodes []int32, leaderless bool) string {
	replace := english.Form(len(nodes), "the broker", "the brokers") + " as described at " + replacePage + "."
	if leaderless {
		return "Try to recover " + english.Form(len(nodes), "its", "their") + " data first, because no other broker has a complete copy of the offline partitions. Then replace " + replace
	}
	return "Replace " + replace
}
