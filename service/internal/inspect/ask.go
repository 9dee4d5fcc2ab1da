package inspect

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/coordsvc/coordsvc/pool"
	"github.com/coordsvc/coordsvc/service/internal/reads"
)

const (
	// maxAttempts is how many times askInTurn tries a request before it returns the error.
	maxAttempts = 5
	retryPause  = 100 * time.Millisecond
	// hedgeAfter is how long one broker may take before a second one gets the request, too.
	hedgeAfter = time.Second
)

// A request is a function that queries a broker on a leased connection, and returns the result.
type request[T any] func(context.Context, *pool.Lease) (T, error)

// askNode sends a request to one broker. If the connection breaks during the request, it tries once more, because the
// broker may be fine: a proxy may just have closed that connection.
func askNode[T any](ctx context.Context, cluster *pool.Cluster, node int32, ask request[T]) (T, error) {
	connected := false
	value, err := askAt(ctx, cluster, pool.Want{Node: &node}, func(ctx context.Context, lease *pool.Lease) (T, error) {
		connected = true
		return ask(ctx, lease)
	})
	if connected && pool.KindOf(err) == pool.Unreachable {
		return askAt(ctx, cluster, pool.Want{Node: &node}, ask)
	}
	return value, err
}

// orZero returns value, or the zero value if err is not nil. It is the way to ignore an error in this package, where the
// linter forbids assigning one to _. Ignoring an error must never hide a problem in the cluster, so explain at each call
// why it is safe.
func orZero[T any](value T, err error) T {
	if err != nil {
		var zero T
		return zero
	}

	return value
}

// askAt sends a request to a broker that matches the [pool.Want].
func askAt[T any](ctx context.Context, cluster *pool.Cluster, want pool.Want, ask request[T]) (value T, err error) {
	lease, err := cluster.Acquire(ctx, want)
	if err != nil {
		return value, err
	}
	defer lease.Release()
	return ask(ctx, lease)
}

// askShared is like askNode, but concurrent calls that pass the same id share one request. Use it for large
// responses. To keep the response fresh, it never joins a request that started before the given time, which
// is usually the start of the call.
func askShared[ID comparable, T any](ctx context.Context, cluster *pool.Cluster, node int32, shared *reads.Shared[ID, T], id ID, began time.Time, ask request[T]) (T, error) {
	value, err := shared.Get(ctx, id, began, func(ctx context.Context, _ *reads.Account) (T, error) { return askNode(ctx, cluster, node, ask) })
	return value, cluster.NameQuota(err, pool.Want{Node: &node})
}

// each calls f for all elements of a list at the same time, and returns the results in the order of the list.
func each[E, R any](list []E, f func(E) R) []R {
	results := make([]R, len(list))
	var wait sync.WaitGroup
	for n, element := range list {
		wait.Go(func() { results[n] = f(element) })
	}
	wait.Wait()
	return results
}

// askAny sends a request to one of the brokers in sources, or to any broker if sources is empty. Callers usually pass
// [View.sources], the brokers whose metadata is up to date.
//
// If the request fails and a retry may help, for example because the broker is starting or stopping, askAny tries the next
// broker. If a broker is slow and another is available, askAny asks that one too, and the first success wins. Even with an
// error, the returned value may hold details about the failure.
func askAny[T any](ctx context.Context, cluster *pool.Cluster, sources []int32, ask request[T]) (T, error) {
	requests := 1
	if cluster.Known() > 1 && len(sources) != 1 {
		requests = 2
	}
	return askHedged(ctx, cluster, sources, requests, hedgeAfter, ask)
}

// askHedged is like [askAny], but the caller chooses how soon to try more brokers when one is slow. It starts up to
// maxCopies copies of the request, one per interval. For example, with an interval of 1s and a maxCopies of 3, they start
// at 0s, 1s and 2s. The first success wins. Each copy retries on its own (see askInTurn). Once a copy has failed for good,
// askHedged starts no more copies, but still waits for the running ones.
func askHedged[T any](ctx context.Context, cluster *pool.Cluster, sources []int32, maxCopies int, interval time.Duration, ask request[T]) (T, error) {
	type result struct {
		value T
		err   error
	}

	var running sync.WaitGroup
	defer running.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	results := make(chan result, maxCopies)
	brokers := &attempts{sources: sources}
	try := func() {
		value, err := askInTurn(ctx, cluster, brokers, ask)
		results <- result{value, err}
	}

	hedge := time.NewTicker(interval)
	defer hedge.Stop()
	running.Go(try)

	var failures []result
	for sent := 1; len(failures) < sent; {
		select {
		case r := <-results:
			if r.err == nil {
				return r.value, nil
			}
			failures = append(failures, r)
		case <-hedge.C:
			if sent < maxCopies && failures == nil {
				running.Go(try)
				sent++
			}
		}
	}

	return failures[0].value, failures[0].err
}

// askInTurn asks one broker after another until the request succeeds, a retry can't help, or maxAttempts is reached.
func askInTurn[T any](ctx context.Context, cluster *pool.Cluster, brokers *attempts, ask request[T]) (value T, err error) {
	for attempt := 1; ; attempt++ {
		var lease *pool.Lease
		lease, err = cluster.Acquire(ctx, brokers.next())
		if err != nil && len(brokers.sources) < 2 { // the pool has tried every allowed broker, so a retry won't help
			return value, err
		}
		if err == nil {
			brokers.note(lease.Addr())
			value, err = ask(ctx, lease)
			lease.Release()
		}
		if err == nil || attempt == maxAttempts || isFinal(err) || pause(ctx, retryPause) != nil {
			return value, err
		}
	}
}

// An attempts value chooses the broker for each attempt of askInTurn.
type attempts struct {
	sources []int32

	mu    sync.Mutex
	count int
	tried []string // the addresses of the brokers that were asked
}

func (a *attempts) next() pool.Want {
	a.mu.Lock()
	defer a.mu.Unlock()
	if len(a.sources) == 0 {
		return pool.Want{Avoid: slices.Clone(a.tried)}
	}
	a.count++
	return pool.Want{Node: &a.sources[(a.count-1)%len(a.sources)]}
}

func (a *attempts) note(addr string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.tried = append(a.tried, addr)
}
