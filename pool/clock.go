package pool

import (
	"math"
	"sync/atomic"
	"time"
)

// An instant is a reading of a [clock]. Readings begin at 1, so 0 can mean that something has not happened yet, or is not
// scheduled. Compare instants with the usual operators.
type instant int64

// endOfTime is later than every reading, so whatever is due then doesn't start. Adding to it would overflow.
const endOfTime instant = math.MaxInt64

func (t instant) Add(d time.Duration) instant { return t + instant(d) }

func (t instant) Sub(earlier instant) time.Duration { return time.Duration(t - earlier) }

// scaled returns d multiplied by factor.
func scaled(d time.Duration, factor float64) time.Duration { return time.Duration(float64(d) * factor) }

// An atomicOf is an [atomic.Int64] that holds an instant or a duration.
type atomicOf[T instant | time.Duration] struct{ n atomic.Int64 }

func (a *atomicOf[T]) Load() T { return T(a.n.Load()) }

func (a *atomicOf[T]) Store(value T) { a.n.Store(int64(value)) }

func (a *atomicOf[T]) CompareAndSwap(old, value T) { a.n.CompareAndSwap(int64(old), int64(value)) }

// clock counts nanoseconds since a start time, which is the same throughout a [Cluster].
type clock struct{ start time.Time }

func (c clock) now() instant { return instant(1).Add(time.Since(c.start)) }

func (c clock) at(t time.Time) instant { return instant(1).Add(t.Sub(c.start)) }

// timeOf converts a reading of the clock to a time. It returns the zero time for 0, which means never.
func (c clock) timeOf(at instant) time.Time {
	if at == 0 {
		return time.Time{}
	}
	return c.start.Add(at.Sub(1))
}
