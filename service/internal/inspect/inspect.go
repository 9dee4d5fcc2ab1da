// Package inspect reads what a Kafka cluster knows about its partitions, its quorum and its keys. Its requests never
// create a topic. A result says what coordsvc could not check, and never treats "not allowed to look" as "nothing there".
//
// Every answer starts from a [View], which view_current.go builds. To add a fact to a verdict:
//
//  1. Write a request: a function that takes a lease, calls [pool.Lease.Do], and returns the fact. readFenced is a short
//     example. Use [speaks] to skip brokers that are too old for the API, and return a codeError if the response has an
//     error code. If the API is new to coordsvc, add it to kafkawire, and give it a row in pool/kinds.go for its lane.
//  2. Send it from [Inspector.Complete], which serves ok-to-stop, is-whole and partitions. The last two pass all
//     brokers as those that may stop. Start the request with survey.Go, so that it runs beside the others. Pass on the
//     context, which has the call's deadline and counts the response against the memory limit. Use askAny with
//     f.sources() for a fact about the cluster, so that it comes from a broker that is up to date. Use askNode for a
//     fact about one broker, and [each] for many brokers.
//  3. Store the result in [Facts]. If the request fails, append a [Gap] with failed(err) to f.Gaps, after survey.Wait.
//     Any such gap makes the verdict UNKNOWN. The fields that end in NotSeen are only for facts that a rule may do
//     without. Use GapCluster as the kind, or add a kind to gap.go and describe it at Gap.kind in the .proto. If every broker
//     gets the request, pass each failure to [View.noteUnread] instead. Only [orZero] may drop a failure.
//  4. Judge the fact with a rule in package verdict.
package inspect

// The start of a file's name says which feature it belongs to:
//
//	view*.go     the view: which brokers respond and are up to date, their states, the quorum and the internal topics
//	facts*.go    everything else that a verdict needs, with one file per fact
//	explain*.go  the findings of explain
//	keys*.go     the groups and transactional ids of each broker and partition
//	serving*.go  whether the leaders serve their partitions, for calls and for the metrics
//	topic*.go    whether an internal topic exists, and what a lookup may do while it doesn't
//	roster*.go   for the list of brokers: those that are down and still have replicas, and the states of all
//
// All features send their requests through ask.go. failure.go, gap.go and acl.go turn a failed request into a fact that
// coordsvc could not check, with the permission that would show it.

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/coordsvc/coordsvc/pool"
	"github.com/coordsvc/coordsvc/service/internal/reads"
)

// An Inspector reads from the brokers of one cluster. It is safe for concurrent use. It
// never answers a call with what it read before the call began.
type Inspector struct {
	cluster     *pool.Cluster
	lastLearned atomic.Pointer[learned]
	searches    searches
	quorumWait  quorumWait

	memory    *reads.Memory
	lists     *reads.Shared[listID, *keyList]
	snapshots *reads.Shared[struct{}, *snapshot]
	quorums   *reads.Shared[struct{}, *Quorum]
	stored    *reads.Shared[int32, storedTopics] // by broker
}

// New returns an Inspector. The caller still owns the cluster, and must close it.
func New(cluster *pool.Cluster) *Inspector { return NewWithin(cluster, reads.Unlimited()) }

// NewWithin is like New, but counts the responses that calls share against the memory limit m.
func NewWithin(cluster *pool.Cluster, m *reads.Memory) *Inspector {
	return &Inspector{
		cluster:   cluster,
		memory:    m,
		lists:     reads.NewShared[listID, *keyList](m),
		snapshots: reads.NewShared[struct{}, *snapshot](m),
		quorums:   reads.NewShared[struct{}, *Quorum](m),
		stored:    reads.NewShared[int32, storedTopics](m),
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
	if d <= 0 { // a select could prefer the timer to a context that has ended
		return ctx.Err()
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
