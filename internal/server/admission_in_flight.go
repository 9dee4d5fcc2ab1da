package server

import (
	"fmt"
	"sync"
	"time"
)

// inFlight counts and limits the gRPC and REST calls that the service is working on. After closeAndWait, no call can
// enter. A sync.WaitGroup can't do this job, because a new call's Add could race with Wait.
type inFlight struct {
	max     int
	errFull error // built once, because refused calls would pile up behind mu if each of them built its own

	mu     sync.Mutex
	calls  int
	closed bool
	empty  chan struct{} // closed once f.closed is set and f.calls is 0
}

func newInFlight(maxCalls int) *inFlight {
	errFull := overloaded("CALLS", LimitCallsInFlight, int64(maxCalls), fmt.Sprintf("%d calls are in flight, which is the limit of this instance (setting %s); "+
		"retry in a second; if this persists, check whether Kafka responds slowly, or add instances", maxCalls, LimitCallsInFlight))
	return &inFlight{max: maxCalls, errFull: errFull, empty: make(chan struct{})}
}

var errStopped = stoppingError("this instance has stopped; retry, or call another instance")

// enter admits a call, or returns the reason for refusing it. When an admitted call ends, the caller must call f.leave.
func (f *inFlight) enter() error {
	f.mu.Lock()
	defer f.mu.Unlock()
	switch {
	case f.closed:
		return errStopped
	case f.calls >= f.max:
		return f.errFull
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

// closeAndWait stops admitting calls, and waits up to timeout for the calls in flight to end. It returns the number of
// calls that are still running. It must be called only once.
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
