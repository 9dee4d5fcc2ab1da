package service

import (
	"context"
	"errors"
	"time"
)

// overtime returns how long a verdict may compute after the timeout of its call. A silent broker uses up the
// whole timeout, and the caller must still get the verdict that names this broker.
func overtime(timeout time.Duration) time.Duration { return max(time.Second, timeout/5) }

// interruption returns a function for long computations. The function returns a status once the caller
// has canceled ctx, or once the timeout and the overtime have passed.
func interruption(ctx context.Context, timeout time.Duration) func() error {
	end := time.Now().Add(timeout + overtime(timeout))
	return func() error {
		switch {
		case errors.Is(ctx.Err(), context.Canceled):
			return cancelled(ctx.Err())
		case time.Now().After(end):
			late := failure(ReasonDeadlineExceeded, "")
			late.Happened = "coordsvc did not finish the check before the timeout"
			late.Do = "retry with a longer timeout, or give coordsvc more CPU"
			return errorStatus(late, wholeMessage(late), nil)
		default:
			return nil
		}
	}
}
