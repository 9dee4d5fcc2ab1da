// Package expiry measures the lifetime of tokens and tickets by both of the machine's clocks, because neither is enough
// alone. The monotonic clock stops while the machine sleeps, and the wall clock can be set back.
package expiry

import "time"

// Until returns the time left until t. It measures by both the wall clock and the monotonic clock, and returns the
// smaller result. If t has no monotonic reading, only the wall clock counts.
func Until(t time.Time) time.Duration {
	byWallClock := time.Until(t.Round(0))
	return min(time.Until(t), byWallClock)
}

// HasPassed reports whether the wall clock or the monotonic clock has reached t.
func HasPassed(t time.Time) bool { return Until(t) <= 0 }
