package service

import (
	"time"

	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/pool"
)

// pending has the keys of one type that no batch has taken yet, and starts the batches.
// At most one batch at a time waits for a connection to take keys. So keys gather while
// all connections are busy, and the pool's queue stays short.
type pending struct {
	f          *Finder
	keyType    kafkawire.KeyType
	minVersion kafkawire.Version // of FindCoordinator, for keyType

	// Guarded by Finder.mu:
	fresh     line
	suspects  line // see isolate.go
	isolation isolation
	taking    bool // a batch is about to take keys from fresh
	isolating bool // a batch of suspects is under way
	// batches wait for a connection or a response. The keys of hedged ones were sent
	// elsewhere, too, so other batches do not linger for them.
	batches, hedged int
	gathered        chan struct{} // closing it ends a batch's linger; nil if none lingers
	single          bool          // the last broker takes one key per request
}

const (
	// A batch lingers before it takes its keys, so that more calls share its request. It does
	// so only if another batch is in flight, calls wait for more than lingerAbove keys, and
	// fewer than lingerBelow are pending. So a lone call waits for nobody.
	linger                   = 500 * time.Microsecond
	lingerAbove, lingerBelow = 16, 100
	// maxBatchBytes is how many bytes of keys end a batch. Group ids have a few dozen bytes,
	// but may have 32,767, and a broker closes the connection if a request exceeds its
	// socket.request.max.bytes.
	maxBatchBytes = 256 << 10
)

func newPending(f *Finder, t kafkawire.KeyType) *pending {
	minVersion, _ := t.MinVersion()
	return &pending{
		f: f, keyType: t, minVersion: minVersion,
		fresh: line{keys: map[string]*lookup{}}, suspects: line{keys: map[string]*lookup{}},
		isolation: isolation{timeout: minSilence},
	}
}

// add adds the keys of a call. If another call has asked for a key, and no batch has taken
// it yet, both calls share the lookup. Otherwise the key gets a new one, since a response
// that is under way may be older than this call. Finder.mu is held.
func (p *pending) add(c *call) {
	lookups := make([]lookup, len(c.results)) // one allocation, also if some are not needed
	long := len(c.results) > longCall
	for i := range c.results {
		key, in := c.results[i].Key, &p.suspects
		l := in.keys[key]
		if l == nil {
			in = &p.fresh
			l = in.keys[key]
		}
		if l == nil {
			l = &lookups[i]
			l.key, l.long = key, long
			in.enqueue(l)
		}
		l.join(slot{c, i})
		l.sample = l.sample || c.sample
		l.opinions = 0 // the new call has not had any of its second opinions
		if l.long && !long {
			in.advance(l)
		}
	}
	p.dispatch()
}

// addAgain adds a lookup for its next batch, together with the calls that have asked for
// the key meanwhile. Finder.mu is held.
func (p *pending) addAgain(l *lookup) {
	if held := p.suspects.keys[l.key]; l.held && held != nil && !held.queued {
		l.join(held.slots...)
		p.suspects.remove(held)
	}
	l.held = false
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
	default: // another batch with the key is in flight
		l.join(same.slots...)
		to.remove(same)
		to.enqueue(l)
	}
}

// addLater adds lookups after a pause. Until then new calls do not join them.
func (p *pending) addLater(pause time.Duration, lookups []*lookup) {
	p.f.work.Go(func() {
		p.f.wait(pause, nil)
		p.f.mu.Lock()
		defer p.f.mu.Unlock()
		for _, l := range lookups {
			p.addAgain(l)
		}
		p.dispatch()
	})
}

// dispatch starts the batches for which keys are pending. Finder.mu is held.
func (p *pending) dispatch() {
	if p.f.closed {
		return
	}
	if p.fresh.queued >= lingerBelow {
		p.endLinger()
	}
	if p.fresh.queued > 0 && !p.taking {
		p.taking = true
		p.batches++
		p.f.work.Go(func() { p.send(&p.fresh) })
	}
	if p.suspects.queued > 0 && !p.isolating {
		p.isolating = true
		p.batches++
		p.f.work.Go(func() { p.send(&p.suspects) })
	}
}

// gather waits until a batch should look for a connection. It returns the brokers that the
// first key avoids.
func (p *pending) gather(from *line) (avoid []string) {
	p.f.mu.Lock()
	defer p.f.mu.Unlock()
	switch {
	case from == &p.suspects:
		pause := p.isolation.pause()
		p.f.mu.Unlock()
		p.f.wait(pause, nil)
		p.f.mu.Lock()
	case p.batches-p.hedged > 1 && !p.single && p.fresh.queued < min(lingerBelow, p.f.cfg.ChunkKeys) && p.f.waiting.Load() > lingerAbove:
		gathered := make(chan struct{})
		p.gathered = gathered
		p.f.mu.Unlock()
		p.f.wait(linger, gathered)
		p.f.mu.Lock()
		p.gathered = nil
	}
	if l := from.first(); l != nil {
		return l.tried
	}
	return nil
}

func (p *pending) endLinger() {
	if p.gathered != nil {
		close(p.gathered)
		p.gathered = nil
	}
}

// capacity is the number of keys for a batch on this connection. If a broker takes one key
// per request, the keys spread over all connections, since they are answered one after the
// other. A few stay together, because a connection costs more than they save.
func (p *pending) capacity(from *line, lease *pool.Lease) int {
	p.single = lease.FindCoordinatorVersion() < kafkawire.FirstBatched
	if !p.single {
		return p.f.cfg.ChunkKeys
	}
	const few = 4
	connections := max(1, p.f.cluster.Connections())
	return min(p.f.cfg.PipelineWindow, max(few, (from.queued+connections-1)/connections))
}
