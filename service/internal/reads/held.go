package reads

import (
	"context"
	"errors"
	"sync"
)

// A callMemory tracks the memory that one call (an RPC or a periodic health check) is using. It covers the call's own
// Kafka responses, and the results that the call gets from a [Shared]. [Memory.BeginCall] creates a callMemory. A nil
// *callMemory is valid, and records nothing.
type callMemory struct {
	Account
	cancel context.CancelFunc

	mu      sync.Mutex
	held    map[any]resultRef // the shared results that the call is using; nil after the call has ended
	refusal *MemoryError
}

// A resultRef is one call's reference to the result of a shared read. Its release function drops the reference.
type resultRef struct {
	*Account
	release func()
}

type (
	callKey     struct{}
	optionalKey struct{}
)

// BeginCall puts one API call under the memory limit. It returns the context for the call's Kafka requests, and a function
// that must run when the call is over, to release the memory. If the call ran out of memory, that function returns a
// MemoryError, and the caller must discard the call's result.
func (m *Memory) BeginCall(ctx context.Context) (_ context.Context, end func() *MemoryError) {
	c := &callMemory{Account: Account{memory: m}, held: map[any]resultRef{}}

	// Coordinator lookups are more urgent than this call, so the call gets lower priority for connections (see
	// [pool.Yielding]). The context is also cancelable, so that [callMemory.refuse] can abort the call when memory runs out.
	ctx, c.cancel = context.WithCancel(c.Yielding(context.WithValue(ctx, callKey{}, c)))
	return ctx, c.end
}

func (c *callMemory) end() *MemoryError {
	c.cancel()
	c.mu.Lock()
	defer c.mu.Unlock()
	c.Release()
	for _, u := range c.held {
		u.release()
	}
	c.held = nil
	return c.refusal
}

func callOf(ctx context.Context) *callMemory {
	c, _ := ctx.Value(callKey{}).(*callMemory)
	return c
}

// Optional returns a context for reads that the call can do without. If their responses don't fit into memory, only these
// reads fail, and the call goes on.
func Optional(ctx context.Context) context.Context {
	return context.WithValue(ctx, optionalKey{}, true)
}

// hold keeps u, the result of a shared read, in memory until c's API call has ended. "key" identifies the read, and a
// later result for the same key replaces the earlier one. If c is nil or the API call is already over, hold keeps nothing
// and returns false. The code that called hold must then run u.release.
func (c *callMemory) hold(key any, u resultRef) bool {
	if c == nil {
		return false
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.held == nil {
		return false
	}

	// If the call has read the same data before, release the older result.
	if previous, ok := c.held[key]; ok {
		previous.release()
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

// refuse aborts an API call that has run out of memory. It cancels the call, and records a MemoryError for the call to
// report. It does nothing if ctx comes from [Optional] or is already canceled.
func (c *callMemory) refuse(ctx context.Context, more *MemoryError) {
	isOptional := ctx.Value(optionalKey{}) != nil
	isAbandoned := errors.Is(ctx.Err(), context.Canceled) // the response is no longer needed, as when another broker was faster

	// Don't fail the whole call over a response that is optional or no longer needed.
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

	// Need estimates how much memory a retry of the call would take. If Need exceeds the limit, the client is told not to
	// retry, so the estimate must not be too high. Start with the size of the allocation that just failed.
	c.refusal = &MemoryError{Need: more.Need, Max: more.Max}

	// Suppose that this call holds 90 MiB, and was denied 20 MiB more. If no other call holds memory, a retry would fail the
	// same way, so report a need of 110 MiB. If other calls hold memory too, report only 20 MiB, because a retry might read
	// in a different order and hold less at once.
	if own >= more.held {
		c.refusal.Need += own
	}

	c.cancel()
}
