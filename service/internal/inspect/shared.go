package inspect

import (
	"context"
	"sync"
	"time"

	"github.com/coordsvc/coordsvc/kafkawire"
)

// A listID names the list of one type of keys on one broker.
type listID struct {
	node    int32
	keyType kafkawire.KeyType
	// loadingOnly is for a list without keys, which only says whether the broker is loading.
	loadingOnly bool
}

// A keyList is the response of one broker to ListGroups or ListTransactions.
type keyList struct {
	keys    []Key
	loading bool // the broker has not loaded all keys yet
	denied  bool // coordsvc may not list keys
}

// lists makes concurrent calls share requests, because the list of a busy broker has
// megabytes and takes seconds. It runs one request for each list at a time. A call never
// gets a list that was requested before the call began.
type lists struct {
	mu      sync.Mutex
	pending map[listID]*sharedList   // not requested yet, so every call may join
	latest  map[listID]*sharedList   // requested last: calls that began before that may join
	running map[listID]chan struct{} // a message ends the linger
}

type sharedList struct {
	requested time.Time     // guarded by lists.mu
	done      chan struct{} // closed when the result is set
	list      *keyList
	err       error
}

const (
	// linger is the time for which a request waits for further calls to share it. Ten
	// commands that a script starts together arrive within this time.
	linger = 50 * time.Millisecond
	// keepFor is how long a list remains for calls that began before its request and are
	// still reading the partitions.
	keepFor = 5 * time.Second
)

type noLingerKey struct{}

// WithoutLinger returns a context whose calls do not wait for others to share a request.
func WithoutLinger(ctx context.Context) context.Context {
	return context.WithValue(ctx, noLingerKey{}, true)
}

// get returns a list that was requested after a call began, with read if there is none yet.
// All calls that get it share the result and must not change it.
func (l *lists) get(ctx context.Context, id listID, began time.Time, read func() (*keyList, error)) (*keyList, error) {
	shared := l.join(id, began, read)
	if ctx.Value(noLingerKey{}) != nil {
		l.endLinger(id, shared)
	}
	select {
	case <-shared.done:
		return shared.list, shared.err
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

func (l *lists) join(id listID, began time.Time, read func() (*keyList, error)) *sharedList {
	l.mu.Lock()
	defer l.mu.Unlock()
	if latest := l.latest[id]; latest != nil && latest.requested.After(began) {
		return latest
	}
	if shared := l.pending[id]; shared != nil {
		return shared
	}
	if l.pending == nil {
		l.pending, l.latest, l.running = map[listID]*sharedList{}, map[listID]*sharedList{}, map[listID]chan struct{}{}
	}
	shared := &sharedList{done: make(chan struct{})}
	l.pending[id] = shared
	if l.running[id] == nil {
		l.running[id] = make(chan struct{}, 1)
		go l.run(id, l.running[id], read)
	}
	return shared
}

func (l *lists) endLinger(id listID, shared *sharedList) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.pending[id] == shared && len(l.running[id]) == 0 {
		l.running[id] <- struct{}{}
	}
}

// run requests the list until no call waits for it.
func (l *lists) run(id listID, now <-chan struct{}, read func() (*keyList, error)) {
	for {
		select {
		case <-time.After(linger):
		case <-now:
		}
		shared := l.next(id)
		if shared == nil {
			return
		}
		shared.list, shared.err = read()
		close(shared.done)
		if shared.err != nil {
			l.forget(id, shared) // another attempt may succeed
		} else {
			time.AfterFunc(keepFor, func() { l.forget(id, shared) })
		}
	}
}

// next returns the list to request now, or nil if no call waits for one.
func (l *lists) next(id listID) *sharedList {
	l.mu.Lock()
	defer l.mu.Unlock()
	shared := l.pending[id]
	if shared == nil {
		delete(l.running, id)
		return nil
	}
	delete(l.pending, id)
	shared.requested = time.Now()
	l.latest[id] = shared
	return shared
}

func (l *lists) forget(id listID, shared *sharedList) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.latest[id] == shared {
		delete(l.latest, id)
	}
}
