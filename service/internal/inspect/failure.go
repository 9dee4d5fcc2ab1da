package inspect

import (
	"context"
	"errors"
	"time"

	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/pool"
	"github.com/coordsvc/coordsvc/service/internal/partitions"
	"github.com/coordsvc/coordsvc/service/internal/reads"
)

// This file decides what the error of a request means.

// failed returns the cause of a gap that a failed request leaves.
func failed(err error) Cause {
	cause := Cause{Text: reason(err), Failed: true, Responds: isInvalid(err) || isThrottled(err)}
	if overdue, ok := errors.AsType[*pool.OverdueError](err); ok {
		cause.Overdue = true
		cause.ZooKeeper, cause.Final = overdue.ZooKeeper, overdue.Final
	}
	return cause
}

// reason returns the text of an error, without the name of the pool's operation.
func reason(err error) string {
	var e *pool.Error
	var overdue *pool.OverdueError
	var quota *pool.QuotaError
	switch {
	case errors.As(err, &overdue):
		return overdue.Error()
	case errors.As(err, &quota):
		return quota.Error()
	case errors.Is(err, context.DeadlineExceeded), pool.KindOf(err) == pool.Timeout:
		return lateText
	case errors.As(err, &e):
		return e.Err.Error()
	default:
		return err.Error()
	}
}

const lateText = "it did not respond in time"

// waitsForZooKeeper reports whether a request failed because it needs ZooKeeper.
func waitsForZooKeeper(err error) bool { return err != nil && failed(err).ZooKeeper }

func timedOut(err error) bool {
	return errors.Is(err, context.DeadlineExceeded) || pool.KindOf(err) == pool.Timeout
}

func isInvalid(err error) bool { return pool.KindOf(err) == pool.InvalidAnswer }

func isThrottled(err error) bool { return errors.As(err, new(*pool.QuotaError)) }

// isFinal reports whether another broker would not help: the release cannot serve the request, the response does
// not fit, or the request needs ZooKeeper.
func isFinal(err error) bool {
	unsupported := pool.KindOf(err) == pool.Unsupported || errors.Is(err, kafkawire.ErrNotExpressible)
	return unsupported || errors.As(err, new(*reads.MemoryError)) || waitsForZooKeeper(err)
}

// fairWait is how long a broker must be silent before coordsvc calls it unreachable.
const fairWait = time.Second

// blame returns the finding for keys whose request failed. A timeout is not the fault of a broker
// that is excused: it answered other requests, or had too little time.
func blame(err error, excused bool) (Finding, Trouble) {
	if isThrottled(err) {
		return NotChecked, Trouble{Text: reason(err)}
	}
	ranOutOfTime := excused && timedOut(err) && !failed(err).Overdue
	if pool.KindOf(err) == pool.Exhausted || ranOutOfTime {
		return NotChecked, Trouble{}
	}
	trouble := Trouble{Text: reason(err), NoAddress: errors.Is(err, pool.ErrUnknownBroker), Invalid: isInvalid(err)}
	errors.As(err, &trouble.Problem)
	return Unreachable, trouble
}

// isSilence reports whether an error is the fault of the broker, and not of its address or of coordsvc.
func isSilence(err error, excused bool) bool {
	finding, trouble := blame(err, excused)
	return finding == Unreachable && !trouble.NoAddress && !trouble.Invalid && trouble.Problem == nil
}

// responseAfter returns what a failed request says about a leader. excused is that of blame.
func responseAfter(err error, excused bool) partitions.Response {
	switch {
	case isInvalid(err):
		return partitions.Invalid
	case isThrottled(err):
		return partitions.Throttled
	case isSilence(err, excused):
		return partitions.NoResponse
	default:
		return partitions.NotReached
	}
}

// whyNotDescribed returns the cause for a request about keys that has failed.
func whyNotDescribed(err error) Cause {
	cause := failed(err)
	if timedOut(err) && !cause.Overdue && !isThrottled(err) {
		cause.Text = "the call ran out of time"
	}
	return cause
}
