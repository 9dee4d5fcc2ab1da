package dns

import (
	"context"
	"slices"
	"sync"
	"time"
)

// A Watch records how long an operation waits for DNS. [Watch.Attach] puts it into a context, and [Query] then reports to
// it. The zero value is ready to use, and is safe for concurrent use.
type Watch struct {
	onChange func(waiting bool) // may be nil; called with mu held

	mu        sync.Mutex // lock it before the mu of any Watch in followers
	names     []string   // the names that are being resolved, oldest first
	since     time.Time  // when the current wait began
	total     time.Duration
	followers []*Watch // the Watches that get this one's queries too; see ShareWith
}

type watchKey struct{}

// Attach returns a context whose queries report to w, instead of to the Watch in ctx.
func (w *Watch) Attach(ctx context.Context) context.Context {
	return context.WithValue(ctx, watchKey{}, w)
}

func watchOf(ctx context.Context) *Watch {
	if w, ok := ctx.Value(watchKey{}).(*Watch); ok {
		return w
	}

	return new(Watch)
}

// ShareWith makes the caller's own Watch in ctx see each DNS wait that w records, until stop is called. Use it when w
// watches shared work, such as a token fetch, so that the caller's timeout can pause while that work waits for DNS. Don't
// pass a ctx that holds w itself.
func (w *Watch) ShareWith(ctx context.Context) (stop func()) {
	follower := watchOf(ctx)

	w.mu.Lock()
	defer w.mu.Unlock()

	w.followers = append(w.followers, follower)
	for _, name := range w.names {
		follower.add(1, name)
	}

	return sync.OnceFunc(func() {
		w.mu.Lock()
		defer w.mu.Unlock()

		w.followers = withoutOne(w.followers, follower)
		for _, name := range w.names {
			follower.add(-1, name)
		}
	})
}

// Pending returns the host name of the oldest running query, and the time when the current wait for DNS began. Overlapping
// queries count as one wait. The name is "" if no query is running.
func (w *Watch) Pending() (name string, since time.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()

	if len(w.names) == 0 {
		return "", time.Time{}
	}

	return w.names[0], w.since
}

// Total returns the total time spent waiting for DNS so far. Time in which several queries overlap counts once.
func (w *Watch) Total() time.Duration {
	w.mu.Lock()
	defer w.mu.Unlock()

	if len(w.names) == 0 {
		return w.total
	}

	return w.total + time.Since(w.since)
}

// add notes the start of a query if delta is 1, and its end if delta is -1.
func (w *Watch) add(delta int, name string) {
	w.mu.Lock()
	defer w.mu.Unlock()

	for _, follower := range w.followers {
		follower.add(delta, name)
	}

	wasWaiting := len(w.names) > 0
	if delta > 0 {
		w.names = append(w.names, name)
	} else {
		w.names = withoutOne(w.names, name)
	}

	isWaiting := len(w.names) > 0
	switch {
	case isWaiting == wasWaiting:
		return
	case isWaiting:
		w.since = time.Now()
	default:
		w.total += time.Since(w.since)
	}

	if w.onChange != nil {
		w.onChange(isWaiting)
	}
}

// withoutOne removes the first occurrence of element from list. It panics if the element isn't there.
func withoutOne[E comparable](list []E, element E) []E {
	at := slices.Index(list, element)
	return slices.Delete(list, at, at+1)
}
