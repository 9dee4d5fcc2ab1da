package reads

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/coordsvc/coordsvc/internal/waits"
)

// Shared makes concurrent calls share a read, because the groups of a busy broker and the topics of
// a large cluster have megabytes and take seconds. It runs one read for each ID at a time. A call
// never gets a result that was requested before the call began.
type Shared[ID comparable, T any] struct {
	memory *Memory
	// apart reads for the other calls while lists hold large results. If a broker hangs, lists hold the
	// results of the other brokers until their timeout, and a verdict must not wait for that.
	apart *Shared[ID, T]

	mu      sync.Mutex
	pending map[ID]*sharedRead[T] // not requested yet, so every call may join
	latest  map[ID]*sharedRead[T] // requested last: calls that began before that may join
	running map[ID]chan struct{}  // a message ends the linger
	inUse   map[ID]chan struct{}  // has an element for each large result that calls use
	listed  map[ID]int            // the number of these results that lists use
}

type sharedRead[T any] struct {
	requested time.Time     // guarded by Shared.mu
	read      Reader[T]     // of the call that joined last, because it knows most
	done      chan struct{} // closed when the result is set
	value     T
	err       error
	users     int // calls, and the reader until it is done; guarded by Shared.mu
	account   Account
	waits     waits.Record
	forList   bool // a list has joined before the request
	large     bool // it has an element in Shared.inUse
}

// NewShared returns a Shared whose results count for m.
func NewShared[ID comparable, T any](m *Memory) *Shared[ID, T] {
	s := newShared[ID, T](m)
	s.apart = newShared[ID, T](m)
	return s
}

func newShared[ID comparable, T any](m *Memory) *Shared[ID, T] {
	return &Shared[ID, T]{
		memory:  m,
		pending: map[ID]*sharedRead[T]{},
		latest:  map[ID]*sharedRead[T]{},
		running: map[ID]chan struct{}{},
		inUse:   map[ID]chan struct{}{},
		listed:  map[ID]int{},
	}
}

// Timeout bounds one read, whoever waits for it.
const Timeout = 30 * time.Second

const (
	// linger is the time for which a request waits for further calls to share it. Ten
	// commands that a script starts together arrive within this time.
	linger = 50 * time.Millisecond
	// keepFor is how long a result remains for calls that began before its request and are
	// still reading the partitions.
	keepFor = 5 * time.Second

	// Calls that begin at different times get different results of the same read. If a silent broker delays
	// these calls, their results pile up in memory. So a read waits while calls use maxLargeResults large
	// results of it, or one if memory is tight. The calls that arrive meanwhile share that read.
	maxLargeResults = 2
	largeResult     = 1 << 20 // bytes
)

// A Reader sends the requests of a read. Several calls may wait for the result, so ctx is not the context of one of
// them. The responses count for the account.
type Reader[T any] func(ctx context.Context, a *Account) (T, error)

type noLingerKey struct{}

// WithoutLinger returns a context whose calls do not wait for others to share a request.
func WithoutLinger(ctx context.Context) context.Context {
	return context.WithValue(ctx, noLingerKey{}, true)
}

type listKey struct{}

// ForList returns the context for a call that only lists or counts. Other calls do not wait for its results to be freed.
func ForList(ctx context.Context) context.Context { return context.WithValue(ctx, listKey{}, true) }

// Get returns a result that was requested after a call began, with read if there is none yet.
// Several calls may get it, so none may change it.
func (s *Shared[ID, T]) Get(ctx context.Context, id ID, began time.Time, read Reader[T]) (value T, err error) {
	type resultID struct {
		of *Shared[ID, T]
		id ID
	}
	isList := ctx.Value(listKey{}) != nil
	if !isList && s.heldByLists(id) {
		return s.apart.Get(ctx, id, began, read)
	}
	r := s.join(id, began, isList, read)
	if leave := func() { s.leave(id, r) }; !callOf(ctx).hold(resultID{s, id}, use{&r.account, leave}) {
		defer leave()
	}
	if ctx.Value(noLingerKey{}) != nil {
		s.endLinger(id, r)
	}
	defer r.noteWait(ctx, time.Now())
	select {
	case <-r.done:
		value, err = r.value, r.err
	case <-ctx.Done():
		if err = ctx.Err(); errors.Is(err, context.DeadlineExceeded) && s.waitsForMemory(id, r) {
			err = &MemoryError{Max: s.memory.max}
		}
	}
	if refusal, ok := errors.AsType[*MemoryError](err); ok {
		callOf(ctx).refuse(ctx, refusal)
	}
	return value, err
}

// noteWait records how long a call has waited for the read. If the read itself mostly waited for one thing, the call
// names that.
func (r *sharedRead[T]) noteWait(ctx context.Context, since time.Time) {
	took := time.Since(since)
	w := r.waits.Longest()
	if w.Took < took/2 {
		w = waits.Wait{Cause: waits.SharedRead}
	}
	w.Took = took
	waits.Of(ctx).Add(w)
}

// leave ends one use of a result. After the last one, a result that counts for the memory is gone.
func (s *Shared[ID, T]) leave(id ID, r *sharedRead[T]) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if r.users--; r.users > 0 || r.account.size() == 0 {
		return
	}
	if s.latest[id] == r {
		delete(s.latest, id)
	}
	r.account.Release()
	if r.large {
		<-s.inUse[id]
	}
	if r.large && r.forList {
		s.listed[id]--
	}
}

func (s *Shared[ID, T]) heldByLists(id ID) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.listed[id] > 0
}

// waitsForMemory reports whether r has not begun only because calls use earlier results.
func (s *Shared[ID, T]) waitsForMemory(id ID, r *sharedRead[T]) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if latest := s.latest[id]; latest != nil {
		select {
		case <-latest.done:
		default:
			return false
		}
	}
	return s.pending[id] == r && len(s.inUse[id]) == maxLargeResults
}

func (s *Shared[ID, T]) join(id ID, began time.Time, isList bool, read Reader[T]) *sharedRead[T] {
	s.mu.Lock()
	defer s.mu.Unlock()
	if latest := s.latest[id]; latest != nil && latest.requested.After(began) {
		latest.users++
		return latest
	}
	if r := s.pending[id]; r != nil {
		r.users++
		r.forList = r.forList || isList
		r.read = read
		return r
	}
	r := &sharedRead[T]{done: make(chan struct{}), users: 2, read: read, forList: isList, account: Account{memory: s.memory}}
	s.pending[id] = r
	if s.inUse[id] == nil {
		s.inUse[id] = make(chan struct{}, maxLargeResults)
	}
	if s.running[id] == nil {
		s.running[id] = make(chan struct{}, 1)
		go s.run(id, s.running[id], s.inUse[id])
	}
	return r
}

func (s *Shared[ID, T]) endLinger(id ID, r *sharedRead[T]) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.pending[id] == r && len(s.running[id]) == 0 {
		s.running[id] <- struct{}{}
	}
}

// run reads until no call waits.
func (s *Shared[ID, T]) run(id ID, now <-chan struct{}, inUse chan struct{}) {
	for {
		select {
		case <-time.After(linger):
		case <-now:
		}
		if !s.isWanted(id) {
			return
		}
		inUse <- struct{}{}
		if s.memory.isTight() { // wait for the other place, too
			inUse <- struct{}{}
			<-inUse
		}
		r := s.next(id)
		ctx, cancel := context.WithTimeout(context.Background(), Timeout)
		r.value, r.err = r.read(r.account.Yielding(waits.With(ctx, &r.waits)), &r.account)
		r.read = nil // the result remains for a while, and must not keep all that its reader refers to
		cancel()
		s.weigh(id, r)
		s.leave(id, r)
		close(r.done)
		requested := r.requested // a timer with r would keep each result in memory, not only the latest
		if r.err != nil {
			s.forget(id, requested) // another attempt may succeed
		} else {
			time.AfterFunc(keepFor, func() { s.forget(id, requested) })
		}
	}
}

// weigh frees the place of a finished read, unless its result is large.
func (s *Shared[ID, T]) weigh(id ID, r *sharedRead[T]) {
	s.mu.Lock()
	defer s.mu.Unlock()
	r.large = r.account.size() > largeResult
	switch {
	case !r.large:
		<-s.inUse[id]
	case r.forList:
		s.listed[id]++
	}
}

// isWanted reports whether a read is pending. If none is, the caller must stop running.
func (s *Shared[ID, T]) isWanted(id ID) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.pending[id] == nil {
		delete(s.running, id)
	}
	return s.pending[id] != nil
}

// next returns the pending read, which begins now.
func (s *Shared[ID, T]) next(id ID) *sharedRead[T] {
	s.mu.Lock()
	defer s.mu.Unlock()
	r := s.pending[id]
	delete(s.pending, id)
	r.requested = time.Now()
	s.latest[id] = r
	return r
}

// forget drops the latest result if it is still the one requested at that time.
func (s *Shared[ID, T]) forget(id ID, requested time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if latest := s.latest[id]; latest != nil && latest.requested.Equal(requested) {
		delete(s.latest, id)
	}
}
