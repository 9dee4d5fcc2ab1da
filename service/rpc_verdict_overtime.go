package service

import (
	"context"
	"errors"
	"time"
)

const minOvertime = time.Second

// overtime returns how long a verdict may continue after the timeout of its call, to compute and to take the second
// look. A silent broker uses up the whole timeout, and the caller must still get the verdict. The client in package
// remote extends its own wait to match.
func overtime(timeout time.Duration) time.Duration { return max(minOvertime, timeout/5) }

// endOfOvertime returns when the overtime of a call that begins now is over.
func endOfOvertime(timeout time.Duration) time.Time {
	return time.Now().Add(timeout + overtime(timeout))
}

// withOvertime returns the context for the second look. It lasts until end, or until shortly before the caller's own
// deadline if that is earlier. Call it when the call begins. The first reads stop a margin before the caller's deadline
// (see withMargin), and the second look may then use half of that margin.
func withOvertime(caller context.Context, end time.Time) (context.Context, context.CancelFunc) {
	limit := time.Until(end)
	if deadline, ok := caller.Deadline(); ok {
		left := time.Until(deadline)
		margin := left - withMargin(left)
		limit = min(limit, left-margin/2)
	}

	return context.WithTimeout(caller, limit)
}

// interruption returns a function that long computations call to find out whether they must stop. The function returns
// a gRPC status once the caller has canceled ctx or the time end has passed, and nil until then.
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
