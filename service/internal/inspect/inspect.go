// Package inspect reads what a Kafka cluster knows about the partitions behind keys,
// and which keys are in them. It sends requests that never create a topic.
//
//	view.go     partitions, and the settings and permissions that matter for them
//	keys.go     groups and transactional ids of one broker
//	count.go    the number of keys in each partition
//	survey.go   which brokers respond, and which are loading
//	explain.go  the findings of explain
//	gap.go      facts that coordsvc could not see
//	shared.go   concurrent calls share one list of keys
//
// A result says what coordsvc could not see. It never treats "not allowed to look" as
// "nothing there".
package inspect

import (
	"context"
	"errors"
	"time"

	"github.com/coordsvc/coordsvc/pool"
)

// An Inspector reads from the brokers of one cluster. It is safe for concurrent use. It
// never answers a call with what it read before the call began.
type Inspector struct {
	cluster *pool.Cluster
	lists   lists
	seen    seen
}

// New returns an Inspector. The cluster remains the caller's.
func New(cluster *pool.Cluster) *Inspector { return &Inspector{cluster: cluster} }

// errStarting means that a broker has just started and does not know the cluster yet.
var errStarting = errors.New("the broker has just started and does not list any broker yet")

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
