package inspect

import (
	"context"
	"fmt"
	"sync"
)

// Calls that begin at different times get different results of the same read. If a silent broker delays
// these calls, their results pile up in memory. So a read waits while calls use maxLargeResults large
// results of it. The calls that arrive meanwhile share that read.
const maxLargeResults = 2

// errBusy ends a call whose time ran out during that wait. It is not the fault of a broker.
var errBusy = fmt.Errorf("%s: %w", busyText, context.DeadlineExceeded)

const busyText = "coordsvc did not ask in time, because other calls use the memory for the response"

// isLarge reports whether a result has more than about a megabyte.
func isLarge(result any) bool {
	const manyRows = 10_000
	rows := 0
	switch r := result.(type) {
	case *keyList:
		rows = len(r.keys)
	case *snapshot:
		for i := range r.Topics {
			rows += len(r.Topics[i].Partitions)
		}
	}
	return rows > manyRows
}

// users counts the calls that use a result.
type users struct {
	mu    sync.Mutex
	count int
	last  func()
}

func (u *users) add(n int) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.count += n; u.count == 0 && u.last != nil {
		u.last()
		u.last = nil
	}
}

// afterLast calls f once, as soon as no call uses the result.
func (u *users) afterLast(f func()) {
	u.mu.Lock()
	u.last = f
	u.mu.Unlock()
	u.add(0)
}

// A call has the results that one call of the API uses. A nil call counts nothing.
type call struct {
	mu   sync.Mutex
	held map[any]*users // nil after the end
}

type callKey struct{}

// BeginCall returns a context whose results count as in use until end is called.
func BeginCall(ctx context.Context) (_ context.Context, end func()) {
	c := &call{held: map[any]*users{}}
	return context.WithValue(ctx, callKey{}, c), func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		for _, u := range c.held {
			u.add(-1)
		}
		c.held = nil
	}
}

func callOf(ctx context.Context) *call {
	c, _ := ctx.Value(callKey{}).(*call)
	return c
}

// hold counts the call as a user of one result of a read, instead of the previous one.
func (c *call) hold(read any, u *users) {
	if c == nil {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.held == nil {
		return
	}
	u.add(1)
	if previous := c.held[read]; previous != nil {
		previous.add(-1)
	}
	c.held[read] = u
}
