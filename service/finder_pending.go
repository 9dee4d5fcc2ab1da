package service

import (
	"time"

	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/pool"
)

// pending has the keys of one type that no batch has taken yet, and starts the batches for them.
//
// Only one batch at a time waits for a connection, and it takes its keys only once it has one. So while all
// connections are busy, the keys gather into a larger batch, and the pool's own queue stays short.
type pending struct {
	f          *Finder
	keyType    kafkawire.KeyType
	minVersion kafkawire.Version // the first FindCoordinator version that supports keyType

	// Finder.mu guards the fields below.
	fresh     line
	suspects  line // keys that may have broken a request; see finder_isolate.go
	isolation isolation
	taking    bool          // a batch is about to take keys from fresh
	isolating bool          // a batch of suspects is under way
	batches   int           // the batches that are waiting for a connection or a response
	hedged    int           // those of the batches whose keys were also sent to another broker
	inFlight  int           // the number of keys in all batches
	gathered  chan struct{} // closing it ends a linger; nil if no batch is lingering
	single    bool          // the broker of the last batch takes only one key per request
}

const (
	// linger is how long a batch waits for more keys if the Finder is busy. See shouldLinger.
	linger      = 500 * time.Microsecond
	lingerAbove = 16  // waiting keys; up to this number, the Finder is not busy
	lingerBelow = 100 // pending keys; from this number on, the batch is large enough

	// maxBatchBytes limits the total length of the keys in a batch. A group id can have 32,767 bytes, and a broker closes
	// the connection if a request exceeds its socket.request.max.bytes.
	maxBatchBytes = 256 << 10
)

func newPending(f *Finder, t kafkawire.KeyType) *pending {
	minVersion, _ := t.MinVersion()
	return &pending{
		f:          f,
		keyType:    t,
		minVersion: minVersion,
		fresh:      line{keys: map[string]*lookup{}},
		suspects:   line{keys: map[string]*lookup{}},
		isolation:  isolation{timeout: minSilence},
	}
}

// add adds the keys of a call. The call joins an existing lookup only if no batch has taken that lookup yet, because
// the response to an earlier request could be older than the call. The caller holds Finder.mu.
func (p *pending) add(c *call) {
	spare := make([]lookup, len(c.results)) // one allocation for all keys, although some may not need theirs
	long := len(c.results) > longCall
	for i := range c.results {
		key := c.results[i].Key
		l, in := p.joinable(key)
		if l == nil {
			l = &spare[i]
			l.key = key
			l.long = long
			in.enqueue(l)
		}
		l.join(slot{c, i})
		l.sample = l.sample || c.sample
		l.opinions = 0 // the new call is entitled to its own second opinions
		if l.long && !long {
			in.advance(l)
		}
	}
	p.dispatch()
}

// joinable returns the lookup of a key that a new call can join, or nil, and the line in which the key belongs.
func (p *pending) joinable(key string) (*lookup, *line) {
	if suspect := p.suspects.keys[key]; suspect != nil {
		return suspect, &p.suspects
	}
	return p.fresh.keys[key], &p.fresh
}

// addAgain queues a retry, and merges it with the calls that have asked for the same key in the meantime. The caller
// holds Finder.mu.
func (p *pending) addAgain(l *lookup) {
	p.release(l)
	if p.f.closed {
		l.deliver(Result{Err: failure(ReasonShuttingDown, "")})
		return
	}
	if !l.wanted() {
		return
	}
	to := &p.fresh
	if l.suspect() {
		to = &p.suspects
	}
	switch same := to.keys[l.key]; {
	case same == nil:
		to.enqueue(l)
	case same.queued:
		same.join(l.slots...)
	default: // same holds calls back while another batch with this key is in flight
		l.join(same.slots...)
		to.remove(same)
		to.enqueue(l)
	}
}

// addLater queues retries after a pause. New calls don't join them until then, so they don't have to sit out the pause.
func (p *pending) addLater(pause time.Duration, lookups []*lookup) {
	p.f.work.Go(func() {
		p.f.sleep(pause, nil)
		p.f.mu.Lock()
		defer p.f.mu.Unlock()
		for _, l := range lookups {
			p.addAgain(l)
		}
		p.dispatch()
	})
}

// dispatch starts a batch for each line that has keys and no batch of its own yet. The caller holds Finder.mu.
func (p *pending) dispatch() {
	if p.f.closed {
		return
	}
	if p.fresh.queued >= lingerBelow {
		p.endLinger()
	}
	if p.fresh.queued > 0 && !p.taking {
		p.taking = true
		p.startBatch(&p.fresh)
	}
	if p.suspects.queued > 0 && !p.isolating {
		p.isolating = true
		p.startBatch(&p.suspects)
	}
}

func (p *pending) startBatch(from *line) {
	p.batches++
	p.f.work.Go(func() { p.send(from) })
}

// gather waits until a new batch should ask for a connection. It returns the brokers that the batch should avoid,
// which are those that its first key has already tried.
func (p *pending) gather(from *line) (avoid []string) {
	p.f.mu.Lock()
	defer p.f.mu.Unlock()
	switch {
	case from == &p.suspects:
		p.sleepUnlocked(p.isolation.pause(), nil)
	case p.shouldLinger():
		p.gathered = make(chan struct{})
		p.sleepUnlocked(linger, p.gathered)
		p.gathered = nil
	}
	if l := from.first(); l != nil {
		return l.tried
	}
	return nil
}

// sleepUnlocked releases Finder.mu while it sleeps.
func (p *pending) sleepUnlocked(d time.Duration, wake <-chan struct{}) {
	p.f.mu.Unlock()
	defer p.f.mu.Lock()
	p.f.sleep(d, wake)
}

// shouldLinger reports whether a short wait would let more calls share the next request. That is only likely while
// another batch is in flight, so a call to an idle Finder never waits. The caller holds Finder.mu.
func (p *pending) shouldLinger() bool {
	busy := p.activeBatches() > 1 && p.f.waiting.Load() > lingerAbove
	hasRoom := !p.single && p.fresh.queued < min(lingerBelow, p.f.cfg.ChunkKeys)
	return busy && hasRoom
}

// activeBatches leaves out the hedged batches, whose broker may never respond.
func (p *pending) activeBatches() int { return p.batches - p.hedged }

func (p *pending) endLinger() {
	if p.gathered != nil {
		close(p.gathered)
		p.gathered = nil
	}
}

// capacity returns how many keys a batch on this connection should take. An old broker answers the requests of one
// connection one after the other, so their keys are spread over all connections. The caller holds Finder.mu.
func (p *pending) capacity(from *line, lease *pool.Lease) int {
	if !takesOneKey(lease) {
		return p.f.cfg.ChunkKeys
	}

	const minKeys = 4 // for fewer keys, another connection costs more time than it saves
	connections := max(1, p.f.cluster.Connections())
	evenShare := (p.keysToSpread(from, lease) + connections - 1) / connections
	return min(p.f.cfg.PipelineWindow, max(minKeys, evenShare))
}

// keysToSpread returns the number of keys of which a batch on this connection takes its share. The caller holds
// Finder.mu.
//
// If only the queued keys count, each batch is smaller than the one before, and the last keys go to whichever connection
// is free first. That keeps them away from a slow broker, but it costs extra round trips. So the keys in flight count
// too, unless this broker is the slow one, or a round trip costs next to nothing.
func (p *pending) keysToSpread(from *line, lease *pool.Lease) int {
	const fastLink = 2 * time.Millisecond
	if lease.Latency() < fastLink || lease.IsSlower() {
		return from.queued
	}

	return from.queued + p.inFlight
}

// takesOneKey reports whether the broker needs a request for each key, as it does before FindCoordinator v4.
func takesOneKey(lease *pool.Lease) bool {
	return lease.FindCoordinatorVersion() < kafkawire.FirstBatched
}
