package inspect

import (
	"context"
	"sync"
	"time"
)

// shared makes concurrent calls share a read, because the groups of a busy broker and the topics of
// a large cluster have megabytes and take seconds. It runs one read for each ID at a time. A call
// never gets a result that was requested before the call began.
type shared[ID comparable, T any] struct {
	mu      sync.Mutex
	pending map[ID]*sharedRead[T] // not requested yet, so every call may join
	latest  map[ID]*sharedRead[T] // requested last: calls that began before that may join
	running map[ID]chan struct{}  // a message ends the linger
}

type sharedRead[T any] struct {
	requested time.Time     // guarded by shared.mu
	done      chan struct{} // closed when the result is set
	value     T
	err       error
}

const (
	// linger is the time for which a request waits for further calls to share it. Ten
	// commands that a script starts together arrive within this time.
	linger = 50 * time.Millisecond
	// keepFor is how long a result remains for calls that began before its request and are
	// still reading the partitions.
	keepFor = 5 * time.Second
)

type noLingerKey struct{}

// WithoutLinger returns a context whose calls do not wait for others to share a request.
func WithoutLinger(ctx context.Context) context.Context {
	return context.WithValue(ctx, noLingerKey{}, true)
}

// get returns a result that was requested after a call began, with read if there is none yet.
// Several calls may get it, so none may change it.
func (s *shared[ID, T]) get(ctx context.Context, id ID, began time.Time, read func() (T, error)) (value T, err error) {
	r := s.join(id, began, read)
	if ctx.Value(noLingerKey{}) != nil {
		s.endLinger(id, r)
	}
	select {
	case <-r.done:
		return r.value, r.err
	case <-ctx.Done():
		return value, ctx.Err()
	}
}

func (s *shared[ID, T]) join(id ID, began time.Time, read func() (T, error)) *sharedRead[T] {
	s.mu.Lock()
	defer s.mu.Unlock()
	if latest := s.latest[id]; latest != nil && latest.requested.After(began) {
		return latest
	}
	if r := s.pending[id]; r != nil {
		return r
	}
	if s.pending == nil {
		s.pending, s.latest, s.running = map[ID]*sharedRead[T]{}, map[ID]*sharedRead[T]{}, map[ID]chan struct{}{}
	}
	r := &sharedRead[T]{done: make(chan struct{})}
	s.pending[id] = r
	if s.running[id] == nil {
		s.running[id] = make(chan struct{}, 1)
		go s.run(id, s.running[id], read)
	}
	return r
}

func (s *shared[ID, T]) endLinger(id ID, r *sharedRead[T]) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.pending[id] == r && len(s.running[id]) == 0 {
		s.running[id] <- struct{}{}
	}
}

// run reads until no call waits.
func (s *shared[ID, T]) run(id ID, now <-chan struct{}, read func() (T, error)) {
	for {
		select {
		case <-time.After(linger):
		case <-now:
		}
		r := s.next(id)
		if r == nil {
			return
		}
		r.value, r.err = read()
		close(r.done)
		if r.err != nil {
			s.forget(id, r) // another attempt may succeed
		} else {
			time.AfterFunc(keepFor, func() { s.forget(id, r) })
		}
	}
}

// next returns the read to begin now, or nil if no call waits for one.
func (s *shared[ID, T]) next(id ID) *sharedRead[T] {
	s.mu.Lock()
	defer s.mu.Unlock()
	r := s.pending[id]
	if r == nil {
		delete(s.running, id)
		return nil
	}
	delete(s.pending, id)
	r.requested = time.Now()
	s.latest[id] = r
	return r
}

func (s *shared[ID, T]) forget(id ID, r *sharedRead[T]) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.latest[id] == r {
		delete(s.latest, id)
	}
}
