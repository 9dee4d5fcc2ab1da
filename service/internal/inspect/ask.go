package inspect

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/pool"
	"github.com/coordsvc/coordsvc/service/internal/reads"
)

const (
	// maxAttempts bounds how many brokers get a request before its error is final.
	maxAttempts = 5
	retryPause  = 100 * time.Millisecond
	// hedgeAfter is how long one broker may take before a second one gets the request, too.
	hedgeAfter = time.Second
)

// anyBroker calls ask with a connection to any broker that the context allows (withSources). If ask fails, it tries another
// broker, because the first one may be starting or stopping. If ask is slow, it runs a second
// time meanwhile, and the first success counts. An error comes with the last value of ask.
func anyBroker[T any](ctx context.Context, cluster *pool.Cluster, ask func(context.Context, *pool.Lease) (T, error)) (T, error) {
	type result struct {
		value T
		err   error
	}
	var running sync.WaitGroup
	defer running.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	results := make(chan result, 2)
	brokers := &attempts{cluster: cluster, sources: sourcesOf(ctx)}
	try := func() {
		var r result
		r.err = brokers.inTurn(ctx, func(lease *pool.Lease) (err error) {
			r.value, err = ask(ctx, lease)
			return err
		})
		results <- r
	}
	running.Go(try)
	var hedge <-chan time.Time
	if cluster.Known() > 1 && len(sourcesOf(ctx)) != 1 {
		hedge = time.After(hedgeAfter)
	}
	var r result
	select {
	case r = <-results:
	case <-hedge:
		running.Go(try)
		if r = <-results; r.err != nil {
			if other := <-results; other.err == nil {
				r = other
			}
		}
	}
	return r.value, r.err
}

// attempts remembers which brokers have got a request.
type attempts struct {
	cluster *pool.Cluster
	mu      sync.Mutex
	tried   []string
	sources []int32 // the next one comes first; empty for all brokers
}

// inTurn calls ask with one broker after the other, until it succeeds.
func (a *attempts) inTurn(ctx context.Context, ask func(*pool.Lease) error) error {
	for attempt := 1; ; attempt++ {
		lease, err := a.acquire(ctx)
		if err != nil && len(sourcesOf(ctx)) < 2 { // the pool has tried all brokers that may be used
			return err
		}
		if err == nil {
			err = ask(lease)
			lease.Release()
		}
		if err == nil || attempt == maxAttempts || isFinal(err) || pause(ctx, retryPause) != nil {
			return err
		}
	}
}

// isFinal reports whether another broker would not help: the release cannot serve the request, the response does
// not fit, or the request needs ZooKeeper.
func isFinal(err error) bool {
	unsupported := pool.KindOf(err) == pool.Unsupported || errors.Is(err, kafkawire.ErrNotExpressible)
	return unsupported || errors.As(err, new(*reads.MemoryError)) || waitsForZooKeeper(err)
}

func (a *attempts) acquire(ctx context.Context) (*pool.Lease, error) {
	want := a.next()
	lease, err := a.cluster.AcquireFor(ctx, want)
	if err == nil && !slices.Contains(want.Avoid, lease.Addr()) {
		a.mu.Lock()
		defer a.mu.Unlock()
		a.tried = append(a.tried, lease.Addr())
	}
	return lease, err
}

func (a *attempts) next() pool.Want {
	a.mu.Lock()
	defer a.mu.Unlock()
	if len(a.sources) == 0 {
		return pool.Want{Avoid: slices.Clone(a.tried)}
	}
	node := a.sources[0]
	a.sources = rotate(a.sources, 1)
	return pool.Want{Node: &node}
}
