package partitions

import (
	"math"
	"slices"

	"github.com/coordsvc/coordsvc/internal/text/english"
	"github.com/coordsvc/coordsvc/kafkawire"
)

// Health says whether a partition of an internal topic can serve its keys, such as groups, right now. [Partition.Health]
// computes it. The values match KeyPartition.health in the API, which documents them.
type Health string

// If several of these values apply to a partition, the first in this list is its health.
const (
	ListenerMissing Health = "LISTENER_MISSING"
	NoLeader        Health = "NO_LEADER"
	LeaderSilent    Health = "LEADER_SILENT"
	Loading         Health = "LOADING"
	NotServed       Health = "NOT_SERVED"
	CannotCommit    Health = "COMMITS_FAIL"
	NotChecked      Health = "NOT_CHECKED"
	Healthy         Health = "HEALTHY"
)

// A Response is how the leader of a partition answered when coordsvc sent it a request about a key in that partition.
type Response int

// These are the possible responses.
const (
	NotAsked Response = iota // also used if the response says nothing about the partition
	Serves
	Loads
	Refuses
	HasLeft // the broker no longer leads the partition
	NoResponse
	NotReached // the request failed for a cause that says nothing about the leader
	CannotTell // coordsvc can't test the partition, for example because this Kafka version has no suitable request
)

// Health returns the health of a partition. minInSync is the topic's min.insync.replicas, or 0 if it is not known.
func (p *Partition) Health(minInSync int32, leader Response, e *Evidence) Health {
	noWord := leader == NotAsked || leader == CannotTell || leader == NotReached
	leaderIsSilent := leader == NoResponse || noWord && e.Broker(p.Leader).Fails()
	leaderNotSeen := leader == HasLeft || leader == NotReached || noWord && e.Broker(p.Leader).State == BrokerNotChecked
	mayHaveTooFew := minInSync == 0 && len(p.InSync) < p.Required(math.MaxInt32)

	switch {
	case p.Hidden:
		return ListenerMissing
	case p.Leader == kafkawire.NoNode:
		return NoLeader
	case leaderIsSilent:
		return LeaderSilent
	case leader == Loads:
		return Loading
	case leader == Refuses:
		return NotServed
	case len(p.InSync) < p.Required(minInSync), p.Blocking(e) != nil:
		return CannotCommit
	case leaderNotSeen, e.MayBeFrozen(), p.SilentFollowers(e) != nil, mayHaveTooFew:
		return NotChecked
	default:
		return Healthy
	}
}

// LacksLeader reports whether the partition has no leader, or a leader that is down or not responding. It is false if the
// leader is merely slow, or merely lacks the listener that coordsvc uses.
func (p *Partition) LacksLeader(e *Evidence) bool {
	if p.Leader == kafkawire.NoNode {
		return !p.Hidden
	}
	leader := e.Broker(p.Leader)
	return leader.Fails() && leader.Remedy != TryLonger
}

// SilentFollowers returns the in-sync followers that don't respond to coordsvc. It leaves out followers that are known
// to keep up with the controller quorum, because those are alive.
func (p *Partition) SilentFollowers(e *Evidence) Nodes {
	return NodesOf(p.InSync).Where(func(node int32) bool {
		return node != p.Leader && e.Broker(node).Fails() && !e.Current.Has(node)
	})
}

// Blocking returns the followers that seem to be dead but are still in the ISR. One such follower holds up every write
// with acks=all, such as an offset commit, because the write waits for the whole ISR.
func (p *Partition) Blocking(e *Evidence) Nodes {
	// A follower that doesn't respond to coordsvc may still be alive. It counts as dead if it is also behind on the KRaft
	// metadata log, unless it has answered other requests. While the quorum or ZooKeeper is down (Frozen), that second sign
	// is unavailable, so not responding is enough.
	return p.SilentFollowers(e).Where(func(node int32) bool {
		seemsDead := e.Behind.Has(node) && e.Broker(node).Remedy != TryLonger
		return e.Frozen || seemsDead
	})
}

// onFailedDisks returns the replicas that are offline although their brokers are running. A replica in the ISR doesn't
// count if the partition has a leader, because a ZooKeeper cluster may still list a replica as offline after its broker
// has restarted and rejoined the ISR.
func (p *Partition) onFailedDisks(running []int32) (nodes []int32) {
	for _, node := range p.Offline {
		works := p.Leader != kafkawire.NoNode && slices.Contains(p.InSync, node)
		if slices.Contains(running, node) && !works {
			nodes = append(nodes, node)
		}
	}
	return nodes
}

// DiskProblem returns a clause such as "broker 2 is up, but one of its log directories has failed", for use in a message.
func DiskProblem(nodes []int32) string {
	return english.Brokers(nodes) + english.Form(len(nodes), " is up, but one of its log directories has", " are up, but a log directory of each has") + " failed"
}

// DiskAdvice returns the advice that goes with DiskProblem.
func DiskAdvice(nodes []int32) string {
	return "Check the server log of " + english.Brokers(nodes) + " to see which disk failed. Repair the disk, and restart " + english.Form(len(nodes), "the broker", "one broker at a time") +
		". If any partition is offline, don't wipe the disk, because it may hold that partition's only complete copy."
}

// NotServedProblem returns a clause such as "broker 2 is rejecting requests for 3 partitions that it leads". names is the
// phrase for the partitions, here "3 partitions".
func NotServedProblem(leaders []int32, names string) string {
	return english.Brokers(leaders) + english.Form(len(leaders), " is rejecting requests for ", " are rejecting requests for ") + names + english.Form(len(leaders), " that it leads", " that they lead")
}

// NotServedAdvice returns the advice that goes with NotServedProblem. names is the phrase for the partitions, such as
// "these partitions". Nothing may be wrong: when Kafka creates an internal topic, for example, its leaders reject
// requests for a few seconds.
func NotServedAdvice(leaders []int32, names string) string {
	return "Try again in a few seconds, because a healthy broker also rejects requests while it takes over a partition. " +
		"If this persists, search the server log of " + english.Brokers(leaders) + " for errors about " + names + ". " +
		"If you find any, fix the cause and restart the broker."
}

// ListenerAdvice returns the advice for brokers that don't advertise the listener that coordsvc uses.
func ListenerAdvice(nodes []int32) string {
	return "Configure " + english.Brokers(nodes) + " with the listener that coordsvc uses, or point coordsvc at a listener that every broker has."
}
