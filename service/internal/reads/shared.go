package reads

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/coordsvc/coordsvc/internal/waits"
)

// Shared lets concurrent calls share one expensive read from Kafka. For example, listing a busy broker's groups returns
// megabytes and takes seconds. The ID says what to read, such as the groups of broker 3, and reads with the same ID
// normally run one at a time. To get fresh data, a call shares only a read that started after the call began.
type Shared[ID comparable, T any] struct {
	memory *Memory
	// bypass is a second Shared, for urgent calls such as ok-to-stop. To limit memory, a Shared starts no new read of an ID
	// while calls still hold maxLargeResults large results for that ID. List calls (see [ForList]) can reach this limit,
	// because they keep their results while they wait for a hung broker. bypass counts its results separately, so list calls
	// can't block the urgent ones.
	bypass *Shared[ID, T]

	mu        sync.Mutex
	pending   map[ID]*sharedRead[T] // the read that has not started yet, which any call may join
	latest    map[ID]*sharedRead[T] // the read that started last; a call may join it only if the call began earlier
	running   map[ID]chan struct{}  // set while [Shared.run] is active for the ID; a send ends its wait for more calls
	slots     map[ID]chan struct{}  // a semaphore with one element per running read or large result in use
	listSlots map[ID]int            // how many of the large results in use were read for list calls
}

type sharedRead[T any] struct {
	requested time.Time     // guarded by Shared.mu
	read      Reader[T]     // each call that joins before the start replaces this, as later calls have newer information
	done      chan struct{} // closed when the result is set
	value     T
	err       error
	users     int // the calls that use the read, plus one until it has finished; guarded by Shared.mu
	account   Account
	waits     waits.Record
	forList   bool // a list call joined before the read started
	large     bool // the result is large, so it keeps its element in Shared.slots
}

// NewShared returns a Shared whose results are charged to m.
func NewShared[ID comparable, T any](m *Memory) *Shared[ID, T] {
	s := newShared[ID, T](m)
	s.bypass = newShared[ID, T](m)
	return s
}

func newShared[ID comparable, T any](m *Memory) *Shared[ID, T] {
	return &Shared[ID, T]{
		memory:    m,
		pending:   map[ID]*sharedRead[T]{},
		latest:    map[ID]*sharedRead[T]{},
		running:   map[ID]chan struct{}{},
		slots:     map[ID]chan struct{}{},
		listSlots: map[ID]int{},
	}
}

// Timeout limits one shared read, regardless of the deadlines of the calls that are waiting for it.
const Timeout = 30 * time.Second

const (
	// linger is how long a read waits for more calls to join before it starts. It is long enough for ten commands that a
	// script starts together to share one read.
	linger = 50 * time.Millisecond
	// keepFor is the longest time that a result can still be shared after its read has finished. This helps when two calls
	// begin together, but other requests delay one of them. The delayed call can still use the result, instead of asking
	// Kafka again.
	keepFor = 5 * time.Second

	// maxLargeResults limits how many large copies of the same data, such as one broker's groups, a [Shared] keeps in
	// memory. A call keeps its copy until it ends, so copies would pile up while calls wait for a hung broker. At the limit,
	// the next read waits until a copy is released.
	maxLargeResults = 2
	largeResult     = 1 << 20 // bytes
)

// A Reader sends the requests of a shared read. Several calls may be waiting for the result, so ctx doesn't belong to any
// of them. The responses are charged to the given Account.
type Reader[T any] func(ctx context.Context, a *Account) (T, error)

type noLingerKey struct{}

// WithoutLinger returns a context in which a [Shared] starts a read without its usual brief wait for more calls to join.
func WithoutLinger(ctx context.Context) context.Context {
	return context.WithValue(ctx, noLingerKey{}, true)
}

type listKey struct{}

// ForList marks ctx as belonging to ListKeys or ListPartitions. A [Shared] limits how many large results it keeps per id,
// and these calls can hold such a result for a long time. While a list call holds one, [Shared.Get] counts the other
// calls' results against a separate limit, so that those calls aren't blocked.
func ForList(ctx context.Context) context.Context { return context.WithValue(ctx, listKey{}, true) }

// IsForList reports whether [ForList] has marked ctx.
func IsForList(ctx context.Context) bool { return ctx.Value(listKey{}) != nil }

// Get returns the value for id, fresh from Kafka. It shares another call's request if it can, and otherwise runs the
// given [Reader]. It never uses a request that started earlier than notBefore, which is usually the start of the calling
// RPC. Callers must not modify the value, because other calls may have it too.
func (s *Shared[ID, T]) Get(ctx context.Context, id ID, notBefore time.Time, read Reader[T]) (value T, err error) {
	type resultID struct {
		of *Shared[ID, T]
		id ID
	}

	isList := IsForList(ctx)
	// List calls may keep their large results for a long time, which can delay new reads. Send other calls to s.bypass, so
	// that they avoid this delay.
	if !isList && s.heldByLists(id) {
		return s.bypass.Get(ctx, id, notBefore, read)
	}

	r := s.join(id, notBefore, isList, read)
	if leave := func() { s.leave(id, r) }; !callOf(ctx).hold(resultID{s, id}, resultRef{&r.account, leave}) {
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

// noteWait records in ctx how long a call has waited for the shared read r, and what caused the wait.
func (r *sharedRead[T]) noteWait(ctx context.Context, since time.Time) {
	took := time.Since(since)
	w := r.waits.Longest()

	// Blame the shared read for the delay. But if that read spent at least half of the time waiting for something else, such
	// as memory, blame that instead.
	if w.Took < took/2 {
		w = waits.Wait{Cause: waits.SharedRead}
	}
	w.Took = took
	waits.Of(ctx).Add(w)
}

// leave records that one user of the shared read r is done with it. If the result counts against the memory limit, the
// last user to leave frees its memory, and new calls can no longer share it.
func (s *Shared[ID, T]) leave(id ID, r *sharedRead[T]) {
	s.mu.Lock()
	defer s.mu.Unlock()

	// There is nothing to free if the result still has users, or if no memory is charged for it. In the second case, calls
	// can go on sharing the result until [Shared.forget] removes it.
	if r.users--; r.users > 0 || r.account.size() == 0 {
		return
	}
	if s.latest[id] == r {
		delete(s.latest, id)
	}
	r.account.Release()
	if r.large {
		<-s.slots[id]
	}
	if r.large && r.forList {
		s.listSlots[id]--
	}
}

func (s *Shared[ID, T]) heldByLists(id ID) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.listSlots[id] > 0
}

// waitsForMemory reports whether the read r is waiting only for memory, because too many large copies of the same data are
// in use (see maxLargeResults). It returns false while an earlier read is running, because r must then wait for that read.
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
	return s.pending[id] == r && len(s.slots[id]) == maxLargeResults
}

// join returns the shared read from which a call will get the data for id, and counts the call as one of its users. It
// schedules a new read if no existing one is suitable.
func (s *Shared[ID, T]) join(id ID, began time.Time, isList bool, read Reader[T]) *sharedRead[T] {
	s.mu.Lock()
	defer s.mu.Unlock()

	// The call needs fresh data, so it may share the latest read only if that read started after the call began.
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
	if s.slots[id] == nil {
		s.slots[id] = make(chan struct{}, maxLargeResults)
	}
	if s.running[id] == nil {
		s.running[id] = make(chan struct{}, 1)
		go s.run(id, s.running[id], s.slots[id])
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

// run performs the reads for one ID, one after another, until no read is pending.
func (s *Shared[ID, T]) run(id ID, now <-chan struct{}, slots chan struct{}) {
	for {
		select {
		case <-time.After(linger):
		case <-now:
		}
		if !s.keepRunning(id) {
			return
		}

		// Wait until fewer than maxLargeResults large results are in use. If memory is tight, the limit drops to one.
		slots <- struct{}{}
		if s.memory.isTight() { // wait until no earlier large result is in use, by briefly taking the second slot too
			slots <- struct{}{}
			<-slots
		}

		r := s.startPending(id)
		ctx, cancel := context.WithTimeout(context.Background(), Timeout)
		r.value, r.err = r.read(r.account.Yielding(waits.With(ctx, &r.waits)), &r.account)
		r.read = nil // r outlives the read, and must not keep alive what the function has captured
		cancel()

		s.freeSlotIfSmall(id, r)
		s.leave(id, r)
		close(r.done)

		requested := r.requested // if the timer captured r, it would keep every result in memory for keepFor
		if r.err != nil {
			s.forget(id, requested) // another attempt may succeed
		} else {
			time.AfterFunc(keepFor, func() { s.forget(id, requested) })
		}
	}
}

// freeSlotIfSmall gives back a finished read's slot in the semaphore s.slots, unless the result is large. A large result
// keeps its slot until the last call has stopped using it, which limits how many large results are in memory.
func (s *Shared[ID, T]) freeSlotIfSmall(id ID, r *sharedRead[T]) {
	s.mu.Lock()
	defer s.mu.Unlock()
	r.large = r.account.size() > largeResult
	switch {
	case !r.large:
		<-s.slots[id]
	case r.forList:
		s.listSlots[id]++
	}
}

// keepRunning reports whether the goroutine in [Shared.run] has another read to perform for id. If not, keepRunning
// records the goroutine as stopped, so the goroutine must return.
func (s *Shared[ID, T]) keepRunning(id ID) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.pending[id] == nil {
		delete(s.running, id)
	}
	return s.pending[id] != nil
}

// startPending marks the pending read as started now, and returns it.
func (s *Shared[ID, T]) startPending(id ID) *sharedRead[T] {
	s.mu.Lock()
	defer s.mu.Unlock()
	r := s.pending[id]
	delete(s.pending, id)
	r.requested = time.Now()
	s.latest[id] = r
	return r
}

// forget stops sharing the result of the read for id that started at the given time. If a newer read has taken its place,
// forget does nothing.
func (s *Shared[ID, T]) forget(id ID, requested time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if latest := s.latest[id]; latest != nil && latest.requested.Equal(requested) {
		delete(s.latest, id)
	}
}
