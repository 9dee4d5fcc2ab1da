package service

import (
	"context"
	"errors"
	"time"
)

const minOvertime = time.Second

// overtime returns how much extra time OkToStop, IsWhole and ListPartitions get after their timeout. They need it to
// compute the verdict and to confirm it with LookAgain, because one silent broker can use up the whole timeout. The
// client in package remote waits longer to match.
func overtime(timeout time.Duration) time.Duration { return max(minOvertime, timeout/5) }

// endOfOvertime returns the time by which a call that begins now should have its verdict: after its timeout, plus the
// extra time that overtime allows.
func endOfOvertime(timeout time.Duration) time.Time {
	return time.Now().Add(timeout + overtime(timeout))
}

// withOvertime returns the context for confirming a verdict with LookAgain, which may run after the call's timeout. Call
// it when the call begins. The context expires at end, or shortly before the caller's own deadline if that is earlier.
// The call's other reads stop a safety margin before that deadline (see withMargin), and this context lasts halfway into
// the margin.
func withOvertime(caller context.Context, end time.Time) (context.Context, context.CancelFunc) {
	limit := time.Until(end)
	if deadline, ok := caller.Deadline(); ok {
		left := time.Until(deadline)
		margin := left - withMargin(left)
		limit = min(limit, left-margin/2)
	}

	return context.WithTimeout(caller, limit)
}

// interruption returns a function that long computations call to find out whether they must stop. The function returns a
// gRPC status once ctx is canceled or the deadline in the argument end has passed, and nil until then.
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
