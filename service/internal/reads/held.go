package reads

import (
	"context"
	"errors"
	"sync"
)

// A call is the memory record of one RPC or one periodic health check. It covers the call's own Kafka
// responses, and the results of the shared reads that the call uses. [Memory.BeginCall] creates it. A nil
// *call is valid, and records nothing.
type call struct {
	Account
	cancel context.CancelFunc

	mu      sync.Mutex
	held    map[any]use // the shared results that the call is using; nil after the call has ended
	refusal *MemoryError
}

// A use is one call's reference to the result of a shared read. Its leave function drops the reference.
type use struct {
	*Account
	leave func()
}

type (
	callKey     struct{}
	optionalKey struct{}
)

// BeginCall returns the context for one API call, and the function "end", which must run when the call is over. The call's
// Kafka requests have a lower priority than coordinator lookups, and their responses count against the memory limit until
// the call ends. If a response does not fit, the context is canceled, "end" returns a MemoryError, and the caller must
// discard the call's result. An [Optional] read fails without canceling the call.
func (m *Memory) BeginCall(ctx context.Context) (_ context.Context, end func() *MemoryError) {
	c := &call{Account: Account{memory: m}, held: map[any]use{}}
	ctx, c.cancel = context.WithCancel(c.Yielding(context.WithValue(ctx, callKey{}, c)))
	return ctx, c.end
}

func (c *call) end() *MemoryError {
	c.cancel()
	c.mu.Lock()
	defer c.mu.Unlock()
	c.Release()
	for _, u := range c.held {
		u.leave()
	}
	c.held = nil
	return c.refusal
}

func callOf(ctx context.Context) *call {
	c, _ := ctx.Value(callKey{}).(*call)
	return c
}

// Optional returns a context for reads that the call can do without. If their responses don't fit into memory, only these
// reads fail, and the call goes on.
func Optional(ctx context.Context) context.Context {
	return context.WithValue(ctx, optionalKey{}, true)
}

// hold keeps the result of a shared read in memory until the API call c ends, and then runs u.leave to release it. The key
// says what was read, and a new result releases the previous one with the same key. If c is nil or has ended, hold returns
// false, and the caller must run u.leave itself.
func (c *call) hold(key any, u use) bool {
	if c == nil {
		return false
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.held == nil {
		return false
	}
	if previous, ok := c.held[key]; ok {
		previous.leave()
	}
	c.held[key] = u
	return true
}

// Reserve charges the call in ctx for memory that the call allocates itself. If that would exceed the memory limit,
// Reserve returns an error. It then also cancels the whole call, unless ctx comes from [Optional].
func Reserve(ctx context.Context, bytes int64) error {
	c := callOf(ctx)
	if c == nil {
		return nil
	}
	if err := c.reserve(ctx, bytes); err != nil {
		c.refuse(ctx, err)
		return err
	}
	return nil
}

// refuse fails the whole API call after one of its requests for memory was denied. It cancels the call's context, and
// records a MemoryError for the call to report.
func (c *call) refuse(ctx context.Context, more *MemoryError) {
	isOptional := ctx.Value(optionalKey{}) != nil
	isAbandoned := errors.Is(ctx.Err(), context.Canceled) // the response is no longer needed, as when another broker was faster

	// The call can succeed without an optional or abandoned read, so let it go on.
	if c == nil || isOptional || isAbandoned {
		return
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	if c.refusal != nil {
		return
	}

	own := c.size()
	for _, u := range c.held {
		own += u.size()
	}

	// A Need above Max tells the client that a retry is pointless, so don't overstate Need. Include the memory that this
	// call already holds only if no other call holds any. Competing calls can change the order of this call's reads, and so
	// how much it holds at once.
	c.refusal = &MemoryError{Need: more.Need, Max: more.Max}
	if own >= more.held {
		c.refusal.Need += own
	}

	c.cancel()
}
