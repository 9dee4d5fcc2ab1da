package outage

import (
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"sync"
	"time"
)

const (
	// The pause is minPause after the first failure. Each further pause is twice as long, up to maxPause.
	minPause = time.Second
	maxPause = 10 * time.Second
	// maxRetryAfter limits the pause that a service can ask for, because coordsvc can't notice a recovery while it pauses.
	maxRetryAfter = 2 * time.Minute
)

// A Backoff spaces out the requests to a credential service during an outage. All connections to a cluster share one,
// so that more brokers don't mean more requests. The zero value is ready to use, and it is safe for concurrent use.
type Backoff struct {
	mu    sync.Mutex
	err   error         // why the last attempt failed; nil outside an outage
	pause time.Duration // the length of the last pause, not counting any extension by Retry-After
	until time.Time
}

// Err returns nil if the caller may send a request to the service now. During the pause that follows a failed attempt (see
// [Backoff.Fail]), it returns that attempt's error.
func (b *Backoff) Err() error {
	b.mu.Lock()
	defer b.mu.Unlock()
	if time.Now().Before(b.until) {
		return b.err
	}
	return nil
}

// InOutage reports whether Fail has been called since the last Reset, even if the pause is over.
func (b *Backoff) InOutage() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.err != nil
}

// Fail records a failed attempt, and pauses further requests. Pass the delay that the server requested (see [RetryAfter]),
// or 0 for none. The pause lasts at least that long. Fail returns err, with an explanation appended if the server asked
// for more than the Backoff's own pause.
func (b *Backoff) Fail(err error, retryAfter time.Duration) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	now := time.Now()
	if !now.Before(b.until) { // attempts that fail during a pause don't double it again
		b.pause = min(max(2*b.pause, minPause), maxPause)
		b.until = now.Add(b.pause)
	}
	if asked := now.Add(retryAfter); asked.After(b.until) {
		b.until = asked
	}
	if retryAfter > b.pause {
		err = fmt.Errorf("%w (because of its Retry-After header, coordsvc pauses for %s)", err, retryAfter.Round(time.Second))
	}
	b.err = err
	return err
}

// Reset forgets the failures and ends any pause, so that requests may be sent again.
func (b *Backoff) Reset() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.err = nil
	b.pause = 0
	b.until = time.Time{}
}

// RetryAfter returns the pause that a response's Retry-After header asks for (RFC 9110, section 10.2.3), up to
// maxRetryAfter. It returns 0 if the header is missing or invalid.
func RetryAfter(header http.Header) time.Duration {
	value := header.Get("Retry-After")
	if seconds, err := strconv.ParseUint(value, 10, 32); err == nil || errors.Is(err, strconv.ErrRange) {
		return min(time.Duration(seconds)*time.Second, maxRetryAfter)
	}
	end, err := http.ParseTime(value)
	if err != nil {
		return 0
	}
	now, err := http.ParseTime(header.Get("Date")) // the clock of the service may differ from ours
	if err != nil {
		now = time.Now()
	}
	return min(max(end.Sub(now), 0), maxRetryAfter)
}
