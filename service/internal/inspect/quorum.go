package inspect

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/pool"
	"github.com/coordsvc/coordsvc/service/internal/partitions"
	"github.com/coordsvc/coordsvc/service/internal/reads"
)

// A Quorum is the state of the KRaft controllers. It has no voters with ZooKeeper, or if NotSeen says why.
type Quorum struct {
	Leader int32
	// Voters are sorted. Lagging are those that are down or behind their leader.
	Voters, Lagging []int32
	// ByOffsets reports that the release has no times, so a dead voter of an idle cluster looks current.
	ByOffsets bool
	// NotSeen is Failed if the request failed. That is a fact about Kafka only if Silent is true.
	NotSeen Cause
	// Silent reports that the quorum has no leader, or did not respond although it had enough time.
	Silent    bool
	ZooKeeper bool
	// Replaced are lagging voters that follow the quorum as observers, because they have a new disk.
	Replaced []int32

	current, behind partitions.Nodes // voters and observers
	observers       []int32          // current ones: brokers, and controllers without a vote
	addresses       []kafkawire.MetadataBroker
}

const (
	// controllerTimeout bounds a request that a broker forwards. Without a quorum, the broker would
	// respond after a minute.
	controllerTimeout = 5 * time.Second
	// maxVoterLag is the default of controller.quorum.fetch.timeout.ms.
	maxVoterLag = 2 * time.Second
)

// Works reports whether the quorum can still change anything. known is false if coordsvc cannot tell.
func (q *Quorum) Works() (works, known bool) {
	hasMajority := len(q.Voters)-len(q.Lagging) > len(q.Voters)/2
	return hasMajority, q.Silent || q.Voters != nil
}

// addQuorum adds a quorum to the view and its evidence. q may be nil.
func (view *View) addQuorum(q *Quorum) {
	view.Quorum = q
	if q == nil {
		return
	}
	if q.NotSeen == missing(describeCluster) { // the view may show that coordsvc has this permission
		view.Quorum = &Quorum{NotSeen: view.refusal("describe the quorum")}
	}
	if works, known := q.Works(); known && !works {
		view.Evidence.Frozen = true
		return
	}
	view.Evidence.Current = q.current
	view.Evidence.Behind = q.behind
}

// quickQuorum is how long a list of keys waits for the quorum, in addition to twice the time of the first request.
const quickQuorum = 200 * time.Millisecond

// quorumFor waits for at most half of the remaining time. It returns nil if it does not ask.
func (i *Inspector) quorumFor(ctx context.Context, use quorumUse, first firstResponse, roll *rollCall, began time.Time) *Quorum {
	wouldBeDenied := first.view != nil && (!first.view.SeesAllGroups || first.view.Redpanda) // both need DESCRIBE on CLUSTER
	if wouldBeDenied && use != quorumAlways {
		return nil
	}
	ctx, cancel := halfOf(reads.WithoutLinger(ctx))
	defer cancel()
	if use == quorumIfQuick {
		ctx, cancel = context.WithTimeout(ctx, quickQuorum+2*first.took)
		defer cancel()
	}
	sources := rotate(roll.sources, 1) // so that it needs no second connection to a broker
	enough := roll.pace.enoughForRequest()
	q, err := i.quorums.Get(ctx, struct{}{}, began, func(ctx context.Context, _ *reads.Account) (*Quorum, error) {
		ctx, cancel := context.WithTimeout(ctx, controllerTimeout)
		defer cancel()
		// One broker may be cut off, or a proxy may lose one response, so a second request must have had time as well.
		hedge := time.After(enough / 3)
		return askHedged(ctx, i.cluster, sources, hedge, i.quorumWait.timed(readQuorum))
	})
	if err == nil {
		return q
	}
	err = i.cluster.NameQuota(err, pool.Want{})
	hasNoLeader := errors.Is(err, errNoLeader) || errors.As(err, new(codeError))
	hadTime := isPlainTimeout(err) && i.quorumWait.duration() >= enough
	if hadTime {
		return &Quorum{NotSeen: Cause{Text: "it does not respond", Failed: true}, Silent: true}
	}
	return &Quorum{NotSeen: failed(err), Silent: hasNoLeader}
}

// A quorumWait measures how long requests for the quorum have been in flight without a response. It leaves out the time
// in which coordsvc waits for a connection. Calls share their reads, so it spans requests that follow each other.
type quorumWait struct {
	mu           sync.Mutex
	open         int
	since, ended time.Time
}

// timed returns a request that counts for w.
func (w *quorumWait) timed(ask request[*Quorum]) request[*Quorum] {
	return func(ctx context.Context, lease *pool.Lease) (*Quorum, error) {
		w.mu.Lock()
		if w.isIdle() {
			w.since = time.Now()
		}
		w.open++
		w.mu.Unlock()
		q, err := ask(ctx, lease)
		w.mu.Lock()
		defer w.mu.Unlock()
		w.open--
		w.ended = time.Now()
		if !timedOut(err) {
			w.since = w.ended
		}
		return q, err
	}
}

func (w *quorumWait) duration() time.Duration {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.isIdle() {
		return 0
	}
	return time.Since(w.since)
}

// isIdle reports whether no request is in flight or has just timed out. The caller holds w.mu.
func (w *quorumWait) isIdle() bool {
	return w.open == 0 && (w.since.Equal(w.ended) || time.Since(w.ended) > minSilence)
}

var errNoLeader = errors.New("it has no leader")

func readQuorum(ctx context.Context, lease *pool.Lease) (*Quorum, error) {
	var resp kafkawire.DescribeQuorumResponse
	switch err := lease.Do(ctx, new(kafkawire.DescribeQuorumRequest), &resp); {
	case pool.KindOf(err) == pool.Unsupported && showsZooKeeper(lease):
		return &Quorum{ZooKeeper: true}, checkMigration(ctx, lease)
	case pool.KindOf(err) == pool.Unsupported:
		return &Quorum{ZooKeeper: lease.UsesZooKeeper(), NotSeen: Cause{Text: "the brokers do not offer DescribeQuorum"}}, nil
	case err != nil:
		return nil, err
	case resp.ErrorCode == kafkawire.ErrClusterAuthorizationFailed:
		return &Quorum{NotSeen: missing(describeCluster)}, nil
	case resp.ErrorCode != kafkawire.ErrNone:
		return nil, codeError(resp.ErrorCode)
	}
	return NewQuorum(&resp)
}

// showsZooKeeper is stricter than [pool.Lease.UsesZooKeeper], which assumes ZooKeeper behind every old version of
// Metadata. Other servers speak these versions too. Kafka with ZooKeeper offers LeaderAndIsr, or it has no ApiVersions.
func showsZooKeeper(lease *pool.Lease) bool {
	const leaderAndIsr = 4
	return lease.Offers(leaderAndIsr) || !lease.Offers(kafkawire.APIKeyAPIVersions)
}

// checkMigration returns an error if the cluster is on its way to KRaft, and its quorum is down. A broker with ZooKeeper
// does not describe that quorum, but it forwards this request to it. Without a migration, it responds by itself.
func checkMigration(ctx context.Context, lease *pool.Lease) error {
	if !lease.Offers(kafkawire.APIKeyDescribeTransactions) { // before Kafka 3.0, which cannot migrate
		return nil
	}
	var resp kafkawire.ListPartitionReassignmentsResponse
	switch err := lease.Do(ctx, &kafkawire.ListPartitionReassignmentsRequest{TimeoutMillis: int32(controllerTimeout.Milliseconds())}, &resp); {
	case pool.KindOf(err) == pool.Unsupported:
		return nil
	case err == nil && resp.ErrorCode == kafkawire.ErrRequestTimedOut:
		return codeError(resp.ErrorCode)
	default:
		return err
	}
}

// NewQuorum reads a response without an error code at its top.
func NewQuorum(resp *kafkawire.DescribeQuorumResponse) (*Quorum, error) {
	p := resp.Partition
	if p == nil || p.ErrorCode != kafkawire.ErrNone {
		return nil, errNoLeader
	}
	leader := slices.IndexFunc(p.Voters, func(r kafkawire.QuorumReplica) bool { return r.NodeID == p.Leader })
	if leader < 0 {
		return nil, errNoLeader
	}
	now := p.Voters[leader].LastCaughtUpMillis // our clock may differ from the leader's
	q := &Quorum{Leader: p.Leader, ByOffsets: now < 0}
	current := func(r kafkawire.QuorumReplica) bool {
		if q.ByOffsets {
			return r.LogEndOffset >= p.HighWatermark
		}
		return r.LastCaughtUpMillis >= 0 && now-r.LastCaughtUpMillis <= maxVoterLag.Milliseconds()
	}
	for _, voter := range p.Voters {
		q.Voters = append(q.Voters, voter.NodeID)
		if voter.NodeID != p.Leader && !current(voter) {
			q.Lagging = append(q.Lagging, voter.NodeID)
		}
	}
	for _, observer := range p.Observers {
		if current(observer) && !q.ByOffsets {
			q.observers = append(q.observers, observer.NodeID)
		}
	}
	for _, node := range resp.Nodes {
		for _, l := range node.Listeners {
			q.addresses = append(q.addresses, kafkawire.MetadataBroker{NodeID: node.NodeID, Host: l.Host, Port: int32(l.Port)})
		}
	}
	slices.Sort(q.Voters)
	slices.Sort(q.Lagging)
	if q.ByOffsets {
		return q, nil
	}
	q.Replaced = partitions.NodesOf(q.Lagging).Where(partitions.NodesOf(q.observers).Has)
	for _, r := range slices.Concat(p.Voters, p.Observers) {
		if current(r) {
			q.current = append(q.current, r.NodeID)
		} else {
			q.behind = append(q.behind, r.NodeID)
		}
	}
	q.current = partitions.NodesOf(q.current)
	q.behind = partitions.NodesOf(q.behind).Without(q.current) // a node with a new disk is in both lists
	return q, nil
}
