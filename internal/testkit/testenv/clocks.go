package testenv

import (
	"testing"
	"time"
	"unsafe"
)

// AfterSleep returns how a time that was computed from [time.Now] looks after the machine has slept for d: it is that
// much nearer on the wall clock, and unchanged on the monotonic clock.
func AfterSleep(tb testing.TB, t time.Time, d time.Duration) time.Time {
	tb.Helper()
	return moveMonotonic(tb, t.Add(-d), d)
}

// AfterClockSetBack returns how a time that was computed from [time.Now] looks after d has passed, and the wall clock
// has been set back by d: it is that much nearer on the monotonic clock, and unchanged on the wall clock.
func AfterClockSetBack(tb testing.TB, t time.Time, d time.Duration) time.Time {
	tb.Helper()
	return moveMonotonic(tb, t, -d)
}

// moveMonotonic changes only the monotonic reading of t. Go has no function for that, so moveMonotonic writes to a
// private field, and fails the test if that doesn't have the expected effect.
func moveMonotonic(tb testing.TB, t time.Time, d time.Duration) time.Time {
	tb.Helper()

	moved := t
	fields := (*struct {
		_         uint64
		monotonic time.Duration
	})(unsafe.Pointer(&moved))
	fields.monotonic += d

	if moved.Sub(t) != d || !moved.Round(0).Equal(t.Round(0)) {
		tb.Fatalf("%v has no monotonic reading, or the layout of time.Time has changed", t)
	}

	return moved
}
