package pool

import (
	"cmp"
	"time"
)

// maxRetestPause is the usual limit on the pause between two tries of a [retest].
const maxRetestPause = 10 * time.Minute

// A retest schedules a test that costs connections, and that keeps giving the same result while some condition lasts. The
// pause grows with the age of the condition, so a passing fault is soon forgotten, and a lasting one causes few logins.
type retest struct{ first, last instant }

func (r *retest) isDue(now instant, minPause, maxPause time.Duration) bool {
	pause := min(max(4*r.last.Sub(cmp.Or(r.first, r.last)), minPause), maxPause)
	return r.last == longAgo || now >= r.last.Add(pause)
}

// noteTry records that the condition still holds.
func (r *retest) noteTry(now instant) { *r = retest{first: cmp.Or(r.first, now), last: now} }
