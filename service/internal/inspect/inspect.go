// Package inspect reads what a Kafka cluster knows about its partitions, its quorum and its keys.
// It sends requests that never create a topic.
//
//	metadata.go             the requests for Metadata
//	rollcall.go             which brokers respond, and which of them are up to date
//	view.go                 the partitions behind keys, and the settings and permissions that matter for them
//	exists.go               whether an internal topic exists, even if Metadata does not show it
//	creation.go             keeps lookups from piling up while Kafka cannot create an internal topic
//	keys.go                 groups and transactional ids of one broker
//	listkeys.go, listing.go the keys of all brokers as one sorted list
//	probe.go                whether a broker serves a key
//	serving.go              whether the leaders serve their partitions
//	watch.go                the same again and again, for the metrics
//	count.go                the number of keys in each partition
//	explain.go              the findings of explain, also from the next nine files
//	explain_missing.go      why an internal topic does not exist
//	explain_coordinator.go  what the coordinators say about the keys
//	describe.go             the state and the members of a key
//	explain_members.go      which members keep a group from working, and its topics
//	explain_transactions.go transactions that do not end
//	explain_offsets.go      the offsets that such a transaction holds
//	explain_other_type.go   a key of the other type with the same name
//	share_groups.go         the second internal topic of share groups
//	similar.go              a close name for a key that does not exist
//	facts.go                everything that a verdict needs, from the files below
//	nodes.go                brokers and controllers by id, host and rack
//	hosts.go                which nodes have replicas, and which have a failed disk
//	quorum.go               the voters of KRaft
//	survey.go               which brokers respond, and which are loading
//	topics.go               the partitions of users' topics, and their reassignments
//	settings.go             min.insync.replicas of these topics
//	defaults.go             the brokers' defaults for it
//	resized.go              internal topics whose number of partitions has changed
//	visibility.go           topics that ACLs hide
//	gap.go, acl.go          facts that coordsvc could not see, and the permissions that show them
//	down.go                 brokers that are down and still have replicas
//	addresses.go            addresses that lead to another broker or cluster
//
// A result says what coordsvc could not see. It never treats "not allowed to look" as
// "nothing there".
package inspect

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/pool"
	"github.com/coordsvc/coordsvc/service/internal/reads"
)

// An Inspector reads from the brokers of one cluster. It is safe for concurrent use. It
// never answers a call with what it read before the call began.
type Inspector struct {
	cluster  *pool.Cluster
	seen     seen
	mayProbe [kafkawire.KeyTypeShare + 1]atomic.Bool // Kafka allowed the last made-up key
	kraft    atomic.Bool                             // a broker does not use ZooKeeper
	searches searches

	lists     *reads.Shared[listID, *keyList]
	snapshots *reads.Shared[struct{}, *snapshot]
	quorums   *reads.Shared[struct{}, *Quorum]
	stored    *reads.Shared[int32, []string] // names of topics, by broker
}

// New returns an Inspector. The cluster remains the caller's.
func New(cluster *pool.Cluster) *Inspector { return NewWithin(cluster, reads.Unlimited()) }

// NewWithin is New with a limit for the responses of shared reads.
func NewWithin(cluster *pool.Cluster, m *reads.Memory) *Inspector {
	return &Inspector{
		cluster:   cluster,
		lists:     reads.NewShared[listID, *keyList](m),
		snapshots: reads.NewShared[struct{}, *snapshot](m),
		quorums:   reads.NewShared[struct{}, *Quorum](m),
		stored:    reads.NewShared[int32, []string](m),
	}
}

// errStarting means that a broker has just started and does not know the cluster yet.
var errStarting = errors.New("the broker has just started and does not list any broker yet")

// halfOf returns a context with half of the remaining time, for a request that must not starve the next one.
func halfOf(ctx context.Context) (context.Context, context.CancelFunc) {
	if deadline, ok := ctx.Deadline(); ok {
		return context.WithTimeout(ctx, time.Until(deadline)/2)
	}
	return context.WithCancel(ctx)
}

// pause waits for d. It returns an error if ctx ends first, or has no time left for d.
func pause(ctx context.Context, d time.Duration) error {
	if deadline, ok := ctx.Deadline(); ok && time.Until(deadline) <= d {
		return context.DeadlineExceeded
	}
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
