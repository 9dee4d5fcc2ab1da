package partitions

import (
	"math"
	"slices"

	"github.com/coordsvc/coordsvc/internal/text/english"
	"github.com/coordsvc/coordsvc/kafkawire"
)

// Health says whether the keys of a partition work now. Every answer of coordsvc takes it from
// [Partition.Health]. The values are those of KeyPartition.health in the API, which describes them.
type Health string

// The first one that is true counts.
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

// A Response is what the leader of a partition said when coordsvc asked it for a key of the partition.
type Response int

// The responses.
const (
	NotAsked Response = iota // or it may not tell
	Serves
	Loads
	Refuses
	HasLeft // it no longer leads the partition
	NoResponse
	NotReached // by a fault of its address, or of coordsvc
	Invalid    // coordsvc cannot decode its response
	Throttled  // the time ran out while its quota throttled coordsvc
	CannotTell // its release has no request that shows it, or the request waits for a commit
)

// Evidence is what brokers and controllers show by themselves. Metadata is only their claim: it can be old or frozen.
type Evidence struct {
	// Silent are the brokers that Metadata lists, but that did not respond.
	Silent []int32
	// Unreached are the brokers that coordsvc could not ask, for example because it has never reached their address.
	Unreached []int32
	// Current are the nodes that keep up with the quorum, and Behind those that do not. Other nodes are not known.
	Current, Behind []int32
	// Frozen reports that the quorum or ZooKeeper does not work, so that no leader and no in-sync replica can change.
	Frozen bool
}

// silent also has the unreached brokers if Metadata is frozen. Otherwise Kafka would drop them if they were dead.
func (e *Evidence) silent() []int32 {
	if e.Frozen {
		return slices.Concat(e.Silent, e.Unreached)
	}
	return e.Silent
}

// Health returns the health of a partition. minInSync is the topic's min.insync.replicas, or 0 if it is not known.
func (p *Partition) Health(minInSync int32, leader Response, e *Evidence) Health {
	notReached := leader == NotReached || leader == Invalid || leader == Throttled
	noWord := leader == NotAsked || leader == CannotTell || notReached
	leaderIsSilent := leader == NoResponse || noWord && slices.Contains(e.silent(), p.Leader)
	leaderNotSeen := leader == HasLeft || notReached || noWord && slices.Contains(e.Unreached, p.Leader)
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
	case leaderNotSeen, e.Frozen, p.SilentFollowers(e) != nil, mayHaveTooFew:
		return NotChecked
	default:
		return Healthy
	}
}

// SilentFollowers returns the in-sync followers that show no sign of life. If the quorum still hears a broker, only
// the way from coordsvc to the broker is broken.
func (p *Partition) SilentFollowers(e *Evidence) []int32 {
	return without(both(p.InSync, e.silent()), append([]int32{p.Leader}, e.Current...))
}

// Blocking returns the silent followers that are dead as far as anybody can tell. A commit waits for every in-sync replica.
func (p *Partition) Blocking(e *Evidence) []int32 {
	silent := p.SilentFollowers(e)
	if e.Frozen {
		return silent
	}
	return without(silent, without(silent, e.Behind))
}

// onFailedDisks returns the offline replicas of running brokers. With ZooKeeper, Metadata may still have the list of a
// moment at which the broker was down, but not if the replica is back in sync.
func (p *Partition) onFailedDisks(running []int32) (nodes []int32) {
	for _, node := range p.Offline {
		works := p.Leader != kafkawire.NoNode && slices.Contains(p.InSync, node)
		if slices.Contains(running, node) && !works {
			nodes = append(nodes, node)
		}
	}
	return nodes
}

// DiskProblem returns a clause about brokers with a failed log directory.
func DiskProblem(nodes []int32) string {
	return english.Brokers(nodes) + english.Form(len(nodes), " runs, but one of its log directories has", " run, but one log directory of each has") + " failed"
}

// DiskAdvice returns the remedy for DiskProblem.
func DiskAdvice(nodes []int32) string {
	return "Repair the disk that the log of " + english.Brokers(nodes) + " names, and restart " + english.Form(len(nodes), "the broker", "one broker at a time") +
		". Do not erase the disk while a partition has no leader."
}

// NotServedProblem returns a clause about leaders that refuse the keys of the named partitions.
func NotServedProblem(leaders []int32, names string) string {
	return english.Brokers(leaders) + english.Form(len(leaders), " leads but does not serve ", " lead but do not serve ") + names
}

// NotServedAdvice returns the remedy for NotServedProblem.
func NotServedAdvice(leaders []int32) string {
	return "Search the log of " + english.Brokers(leaders) + " for the partition. If it could not be loaded, remove the cause, and restart the broker."
}
