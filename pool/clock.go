package pool

import (
	"math"
	"sync/atomic"
	"time"
)

// An instant is a reading of a [clock]. Readings begin at 1. Compare instants with the usual operators.
type instant int64

const (
	// longAgo, the zero value, is earlier than every reading. Work that is due then starts at once, and a pause that ends
	// then is over. As the time of the last event of some kind, it means that there has been none.
	longAgo instant = 0
	// endOfTime is later than every reading, so work that is due then doesn't start. Adding to it would overflow.
	endOfTime instant = math.MaxInt64
)

func (t instant) Add(d time.Duration) instant { return t + instant(d) }

func (t instant) Sub(earlier instant) time.Duration { return time.Duration(t - earlier) }

// nextMultipleOf returns the first instant after t that is a whole number of periods from the start. Work that is scheduled
// like this comes in rounds, which wake the pool only once.
func (t instant) nextMultipleOf(period time.Duration) instant {
	return longAgo.Add(t.Sub(longAgo).Truncate(period) + period)
}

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

// timeOf converts a reading of the clock to a time. It returns the zero time for longAgo.
func (c clock) timeOf(at instant) time.Time {
	if at == longAgo {
		return time.Time{}
	}
	return c.start.Add(at.Sub(1))
}
