// Package calllimit has the limits of one call that the settings, the server and the RPCs must agree on.
package calllimit

import (
	"context"
	"time"
)

// These are the defaults of lookup.max-keys, lookup.default-timeout and lookup.max-timeout.
const (
	MaxKeys        = 10_000
	DefaultTimeout = 5 * time.Second
	MaxTimeout     = 30 * time.Second
)

// Timeout returns how long a call may take: until the requested timeout or the deadline of ctx, whichever comes first, and
// never longer than longest. A call with neither gets byDefault.
func Timeout(ctx context.Context, requested, byDefault, longest time.Duration) time.Duration {
	if ends, ok := ctx.Deadline(); ok {
		longest = min(longest, time.Until(ends))
		byDefault = longest
	}
	if requested > 0 {
		return min(requested, longest)
	}
	return min(byDefault, longest)
}
