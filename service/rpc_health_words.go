package service

import (
	"fmt"
	"slices"
	"strings"

	"github.com/coordsvc/coordsvc/internal/text/english"
	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/service/internal/inspect"
	"github.com/coordsvc/coordsvc/service/internal/partitions"
)

const (
	frozenProblem = "The quorum of the controllers or ZooKeeper does not respond"
	frozenAdvice  = "Start the controllers that are down, until a majority runs. With ZooKeeper, bring it back."
)

// healthWords returns what is wrong with a partition and what to do, as sentences. They do not name the partition, so
// partitions with the same trouble have the same words.
func healthWords(t *inspect.Topic, p *partitions.Partition, health partitions.Health) (problem, advice string) {
	problem, advice = stateWords(t, p, health)
	if disks := slices.Sorted(slices.Values(p.OnFailedDisk)); disks != nil {
		problem += " " + english.Capitalized(partitions.DiskProblem(disks)) + "."
		advice += " " + partitions.DiskAdvice(disks)
	}
	return strings.TrimSpace(problem), strings.TrimSpace(advice)
}

// replicaWarning returns "" once the outage has begun. The problem of the partition then names the only replica.
func replicaWarning(t *inspect.Topic, p *partitions.Partition) string {
	if !t.LacksReplicas(p) || p.Leader == kafkawire.NoNode {
		return ""
	}
	return "The partition has only one replica, so its keys have no coordinator while that broker is down. " + partitions.OneReplicaAdvice
}

// stateWords leaves failed disks to healthWords.
func stateWords(t *inspect.Topic, p *partitions.Partition, health partitions.Health) (problem, advice string) {
	leader := english.Brokers([]int32{p.Leader})
	switch health {
	case partitions.ListenerMissing:
		return "The leader lacks the listener that coordsvc uses.",
			fmt.Sprintf("Add this listener to %s, or connect coordsvc to a listener that every broker has.", anyOf(p.ToStart()))
	case partitions.NoLeader:
		start := slices.Sorted(slices.Values(without(p.ToStart(), p.OnFailedDisk)))
		if start == nil {
			return "", ""
		}
		return whyNoLeader(start, p), noLeaderAdvice(start, p.InSync)
	case partitions.LeaderSilent:
		return "The leader, " + leader + ", does not respond.", silentAdvice(t.Evidence)
	case partitions.Loading:
		return english.Capitalized(leader) + " is still loading the partition.", "Wait until the partition is loaded. This can take minutes."
	case partitions.NotServed:
		leaders := []int32{p.Leader}
		return english.Capitalized(partitions.NotServedProblem(leaders, "the partition")) + ".", partitions.NotServedAdvice(leaders)
	case partitions.CannotCommit:
		return commitsFailWords(t, p)
	case partitions.NotChecked:
		return doubtWords(p, t.Evidence)
	default:
		return "", ""
	}
}

func silentAdvice(e *partitions.Evidence) string {
	if e.Frozen {
		return frozenProblem + ", so Kafka cannot choose another broker. " + frozenAdvice
	}
	return "Wait 20 seconds, until Kafka has noticed this and chosen another broker. If this persists, check that the cluster has a controller and that coordsvc can reach the broker."
}

func commitsFailWords(t *inspect.Topic, p *partitions.Partition) (problem, advice string) {
	blocking := slices.Sorted(slices.Values(p.Blocking(t.Evidence)))
	if blocking == nil {
		return fmt.Sprintf("The partition has %s and needs %d (min.insync.replicas).", english.Count(len(p.InSync), "in-sync replica"), p.Required(t.MinInSync)), tooFewAdvice(t.Name, p)
	}
	problem = "Commits wait for " + english.Brokers(blocking) + english.Form(len(blocking), ", which is in sync but does", ", which are in sync but do") + " not respond."
	advice = "Start " + english.Brokers(blocking) + "."
	if t.Evidence.Frozen {
		return problem + " " + frozenProblem + ", so Kafka cannot change the in-sync replicas.", advice + " " + frozenAdvice
	}
	return problem, advice + " Otherwise Kafka changes the in-sync replicas within a minute."
}

// doubtWords returns nothing if coordsvc only lacks a fact. A gap or a problem of an address says that.
func doubtWords(p *partitions.Partition, e *partitions.Evidence) (problem, advice string) {
	silent := slices.Sorted(slices.Values(p.SilentFollowers(e)))
	switch {
	case e.Frozen:
		return frozenProblem + ", so commits fail as soon as one in-sync replica does.", frozenAdvice
	case silent != nil:
		return "The in-sync replica on " + english.Brokers(silent) + " does not respond to coordsvc. If it is down, commits fail until Kafka drops it.",
			"Check " + english.Brokers(silent) + " and the controllers."
	default:
		return "", ""
	}
}

func tooFewAdvice(topic string, p *partitions.Partition) string {
	lagging := slices.Sorted(slices.Values(p.Lagging()))
	if len(lagging) == 0 {
		return "Give " + topic + " more replicas. A lower min.insync.replicas helps too, but a failed broker may then lose commits."
	}
	lagging = without(lagging, p.OnFailedDisk)
	if len(lagging) == 0 {
		return ""
	}
	if down := slices.DeleteFunc(slices.Clone(lagging), func(n int32) bool { return !slices.Contains(p.Offline, n) }); len(down) > 0 {
		return "Start " + english.Brokers(down) + "."
	}
	return "Wait until " + english.Brokers(lagging) +
		english.Form(len(lagging), " is back in sync, or start it if it is down.", " are back in sync, or start them if they are down.")
}

// noLeaderAdvice names all brokers if no replica is in sync. Metadata then does not show which ones can lead: the
// eligible leader replicas from Kafka 4.1 on, or the last in-sync replica up to Kafka 1.0.
func noLeaderAdvice(start, inSync []int32) string {
	if len(start) > 1 && len(inSync) == 0 {
		return "Start " + english.Brokers(start) + ". Kafka waits for a replica that has all records, so one broker may not be enough."
	}
	return "Start " + anyOf(start) + "."
}

// whyNoLeader says what the partition waits for.
func whyNoLeader(start []int32, p *partitions.Partition) string {
	who := english.Capitalized(english.Brokers(start))
	switch {
	case len(p.Replicas) == 1:
		return who + " has its only replica and is down."
	case len(start) > 1 && len(p.InSync) > 0:
		return who + " have the only in-sync replicas and are down."
	case len(start) > 1:
		return who + " are down, and no other replica is complete."
	case len(p.InSync) > 0:
		return who + " has the only in-sync replica and is down."
	default:
		return who + " is down, and no other replica is complete."
	}
}
