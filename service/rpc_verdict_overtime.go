package service

import (
	"context"
	"errors"
	"time"
)

const minOvertime = time.Second

// overtime returns how long a verdict may go on after the timeout of its call, to compute and to look again. A silent
// broker uses up the whole timeout, and the caller must still get the verdict. Package remote waits that much longer.
func overtime(timeout time.Duration) time.Duration { return max(minOvertime, timeout/5) }

// endOfOvertime returns when the overtime of a call that begins now is over.
func endOfOvertime(timeout time.Duration) time.Time {
	return time.Now().Add(timeout + overtime(timeout))
}

// withOvertime returns the context for the second look, which lasts until the given time, or until shortly before the
// caller's own deadline. Call it when the call begins: the second look then gets half of the margin that the first leaves.
func withOvertime(caller context.Context, end time.Time) (context.Context, context.CancelFunc) {
	limit := time.Until(end)
	if deadline, ok := caller.Deadline(); ok {
		left := time.Until(deadline)
		margin := left - withMargin(left)
		limit = min(limit, left-margin/2)
	}

	return context.WithTimeout(caller, limit)
}

// interruption returns a function for long computations. The function returns a status once the caller
// has canceled ctx, or after the given time.
func interruption(ctx context.Context, end time.Time) func() error {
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
