package reads

import (
	"context"
	"errors"
	"sync"
)

// A call has the memory that one call of the API uses: its own, and that of shared results. A nil call
// counts nothing.
type call struct {
	Account
	cancel context.CancelFunc

	mu      sync.Mutex
	held    map[any]use // nil after the end
	refusal *MemoryError
}

// A use is the part of one call in a shared result.
type use struct {
	*Account
	leave func()
}

type (
	callKey     struct{}
	optionalKey struct{}
)

// BeginCall returns the context for one call. Its requests yield to lookups, and their responses count until end.
// If a response does not fit into the memory, the context ends, and end returns why. The result of the call is
// then worthless.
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

// Optional returns a context for reads that the call can do without.
func Optional(ctx context.Context) context.Context {
	return context.WithValue(ctx, optionalKey{}, true)
}

// hold keeps one result of a read until the end of the call, instead of the previous one. It reports false
// if there is no call that could keep it.
func (c *call) hold(read any, u use) bool {
	if c == nil {
		return false
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.held == nil {
		return false
	}
	if previous, ok := c.held[read]; ok {
		previous.leave()
	}
	c.held[read] = u
	return true
}

// Reserve counts memory that the call of ctx allocates itself. An error ends the call.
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

// refuse ends the call because more memory was not free, unless the call can do without the request of ctx.
func (c *call) refuse(ctx context.Context, more *MemoryError) {
	isOptional := ctx.Value(optionalKey{}) != nil
	isAbandoned := errors.Is(ctx.Err(), context.Canceled) // such as the slower of two hedged requests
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

	// Other calls change the order of this call's reads, and thus its peak. So the sum counts only if the call is alone.
	c.refusal = &MemoryError{Need: more.Need, Max: more.Max}
	if own >= more.held {
		c.refusal.Need += own
	}

	c.cancel()
}
