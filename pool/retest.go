package pool

import (
	"cmp"
	"time"
)

// maxRetestPause is the usual limit on the pause between two tries of a [retest].
const maxRetestPause = 10 * time.Minute

// A retest schedules a test that costs connections, and that keeps giving the same result while some condition lasts. The
// pause grows with the age of the condition, so a passing fault is soon forgotten, and a lasting one causes few logins.
type retest struct{ since, due instant }

func (r *retest) isDue(now instant) bool { return now >= r.due }

// postpone records that the condition still holds. The first time, the next try is due at once.
func (r *retest) postpone(now instant, maxPause time.Duration) {
	r.since = cmp.Or(r.since, now)
	r.due = now.Add(min(4*now.Sub(r.since), maxPause))
}
