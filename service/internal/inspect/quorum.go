package inspect

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/pool"
	"github.com/coordsvc/coordsvc/service/internal/reads"
)

// A Quorum is the state of the KRaft controllers. It has no voters with ZooKeeper, or if NotSeen says why.
type Quorum struct {
	Leader int32
	// Voters are sorted. Lagging are those that are down or behind their leader.
	Voters, Lagging []int32
	// ByOffsets reports that the release has no times, so a dead voter of an idle cluster looks current.
	ByOffsets bool
	// NotSeen is Failed if the quorum is silent.
	NotSeen   Cause
	ZooKeeper bool
	// Replaced are lagging voters that follow the quorum as observers, because they have a new disk.
	Replaced []int32

	silent          bool    // it had enough time to respond
	current, behind []int32 // voters and observers
	observers       []int32 // current ones: brokers, and controllers without a vote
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
	return hasMajority, q.silent || q.Voters != nil
}

// addQuorum adds a quorum to the view and its evidence. q may be nil.
func (view *View) addQuorum(q *Quorum) {
	if view.Quorum = q; q == nil {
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
func (i *Inspector) quorumFor(ctx context.Context, use quorumUse, first firstResponse, sources []int32, began time.Time) *Quorum {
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
	asked := time.Now()
	q, err := i.quorums.Get(ctx, struct{}{}, began, func(ctx context.Context, _ *reads.Account) (*Quorum, error) {
		ctx, cancel := context.WithTimeout(ctx, controllerTimeout)
		defer cancel()
		return askAny(ctx, i.cluster, sources, readQuorum)
	})
	if err != nil {
		err = i.cluster.NameQuota(err, pool.Want{})
		return &Quorum{NotSeen: failed(err), silent: isSilence(err, time.Since(asked) < fairWait)}
	}
	return q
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
	q.Replaced = slices.DeleteFunc(slices.Clone(q.Lagging), func(node int32) bool { return !slices.Contains(q.observers, node) })
	for _, r := range slices.Concat(p.Voters, p.Observers) {
		if current(r) {
			q.current = append(q.current, r.NodeID)
		} else {
			q.behind = append(q.behind, r.NodeID)
		}
	}
	q.behind = slices.DeleteFunc(q.behind, func(node int32) bool { return slices.Contains(q.current, node) }) // it had another disk
	return q, nil
}
