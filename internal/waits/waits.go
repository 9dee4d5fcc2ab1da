// Package waits records what a call waits for, so that its log line, its span and its timeout error can name the longest
// wait. Use [Begin] before an operation that may block. Begin costs almost nothing unless the context has a [Record].
// Plain coordinator lookups get no Record, so that they stay cheap. For the same reason, their deadline is a [Limit].
package waits

import (
	"context"
	"fmt"
	"sync"
	"time"
)

// A Cause says what a call waits for.
type Cause string

// These are the causes of a wait. Each text completes the phrase "waited for".
const (
	Turn       Cause = "its turn" // the server limits how many calls run at once
	SharedRead Cause = "a read shared with other calls"
	Memory     Cause = "memory"
	Connection Cause = "a connection"
	Ping       Cause = "a ping"             // the pool checks that a connection still works
	Quota      Cause = "a quota"            // the broker is throttling the connection
	Lane       Cause = "an earlier request" // the pool limits concurrent requests that can block a broker's thread
	Response   Cause = "a response"
)

// A Wait is a period during which part of a call was blocked. Broker and API are empty if they don't apply.
type Wait struct {
	Cause       Cause
	Broker, API string
	Took        time.Duration
}

// String returns words such as "2.4s for a response (DescribeLogDirs, broker 2)".
func (w Wait) String() string {
	text := fmt.Sprintf("%s for %s", w.Took.Round(time.Millisecond), w.Cause)
	switch {
	case w.API != "":
		return text + " (" + w.API + ", " + w.Broker + ")"
	case w.Broker != "":
		return text + " (" + w.Broker + ")"
	default:
		return text
	}
}

// A Record keeps the longest wait of one call. It is safe for concurrent use, and a nil Record records nothing.
type Record struct {
	mu      sync.Mutex
	longest Wait
	open    map[*Wait]time.Time // waits in progress, and when they began
}

type recordKey struct{}

// With returns a context whose waits are recorded in r.
func With(ctx context.Context, r *Record) context.Context {
	return context.WithValue(ctx, recordKey{}, r)
}

// Of returns the [Record] stored in ctx, or nil if there is none.
func Of(ctx context.Context) *Record {
	r, _ := ctx.Value(recordKey{}).(*Record)
	return r
}

// Begin records the start of a wait in the Record of ctx, if there is one. The caller must call end when the wait is
// over.
func Begin(ctx context.Context, w Wait) (end func()) { return Of(ctx).Begin(w) }

// Begin records the start of a wait. The caller must call end when the wait is over.
func (r *Record) Begin(w Wait) (end func()) {
	if r == nil {
		return func() {}
	}
	began, key := time.Now(), new(w)
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.open == nil {
		r.open = map[*Wait]time.Time{}
	}
	r.open[key] = began
	return func() {
		ended := *key
		ended.Took = time.Since(began)
		r.Add(ended)
		r.mu.Lock()
		defer r.mu.Unlock()
		delete(r.open, key)
	}
}

// Add records a wait that has ended.
func (r *Record) Add(w Wait) {
	if r == nil {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if w.Took > r.longest.Took {
		r.longest = w
	}
}

// Longest returns the longest wait so far, including those in progress. It is zero if there was none.
func (r *Record) Longest() Wait {
	if r == nil {
		return Wait{}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	longest := r.longest
	for w, began := range r.open {
		if took := time.Since(began); took > longest.Took {
			longest = *w
			longest.Took = took
		}
	}
	return longest
}
