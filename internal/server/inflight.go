package server

import (
	"fmt"
	"sync"
	"time"

	"google.golang.org/grpc/codes"
)

// inFlight counts and limits the calls that the service is working on, over both protocols. After closeAndWait, no call
// can enter. A sync.WaitGroup can't do this job, because it does not allow Add during Wait.
type inFlight struct {
	max int

	mu     sync.Mutex
	calls  int
	closed bool
	empty  chan struct{} // closed when closed is set and calls is 0
}

func newInFlight(maxCalls int) *inFlight {
	return &inFlight{max: maxCalls, empty: make(chan struct{})}
}

var errStopped = newStatus(codes.Unavailable, "STOPPING", "this instance has stopped; retry, or call another instance").Err()

// enter admits a call, or returns the reason for refusing it. An admitted call must call leave when it ends.
func (f *inFlight) enter() error {
	f.mu.Lock()
	defer f.mu.Unlock()
	switch {
	case f.closed:
		return errStopped
	case f.calls >= f.max:
		return overloaded("CALLS", LimitCallsInFlight, int64(f.max), fmt.Sprintf("%d calls are in flight, which is the limit of this instance (setting %s); "+
			"retry in a second; if this persists, check whether Kafka responds slowly, or add instances", f.max, LimitCallsInFlight))
	}
	f.calls++
	return nil
}

func (f *inFlight) leave() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.calls--
	if f.closed && f.calls == 0 {
		close(f.empty)
	}
}

func (f *inFlight) count() int {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.calls
}

// closeAndWait admits no more calls and waits until all have left, at most for timeout.
// It returns the number of remaining calls. Call it once.
func (f *inFlight) closeAndWait(timeout time.Duration) int {
	f.mu.Lock()
	f.closed = true
	if f.calls == 0 {
		close(f.empty)
	}
	f.mu.Unlock()

	select {
	case <-f.empty:
	case <-time.After(timeout):
	}
	return f.count()
}
