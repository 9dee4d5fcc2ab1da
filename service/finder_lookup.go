package service

import (
	"context"
	"slices"
	"time"
)

// A lookup is one key in one batch, with the calls that wait for it. A retry is a
// new lookup, so a key may be in several batches at a time. Its first final result
// counts. All fields are guarded by Finder.mu.
type lookup struct {
	key   string
	slots []slot
	first [1]slot // saves an allocation: most keys are in one call
	left  int     // calls that left since the last look at slots, at least

	queued bool // waits in a line for a batch
	long   bool // only long calls wait for it
	held   bool // a suspect in flight: new calls for the key wait for its next batch
	sample bool // the key stands for its partition in one of the calls

	// What earlier batches found:
	retries  int      // after errors
	opinions int      // see attempt
	tried    []string // brokers to avoid: they had no final result
	failed   []string // brokers that stopped speaking Kafka, TLS or SASL
	suspicion
}

// A slot is the position of a key in the results of a call.
type slot struct {
	call  *call
	index int
}

// A call is one Find. Its fields are guarded by Finder.mu until done is closed or
// the call has left.
type call struct {
	results  []Result
	missing  int // results that are not final
	deadline time.Time
	done     chan struct{} // closed when all results are final
	left     bool
	sample   bool            // its keys stand for their partitions, see byPartition
	traced   context.Context //nolint:containedctx // the caller's, for spans; nil if it is not traced
}

func newCall(ctx context.Context, keys []string) *call {
	c := &call{results: make([]Result, len(keys)), missing: len(keys), done: make(chan struct{})}
	c.deadline, _ = ctx.Deadline()
	for i, key := range keys {
		c.results[i].Key = key
	}
	return c
}

// wait waits until all results are final. It returns false if ctx ends or the call's
// deadline comes before.
func (c *call) wait(ctx context.Context) bool {
	var deadline <-chan time.Time
	if !c.deadline.IsZero() {
		timer := time.NewTimer(time.Until(c.deadline))
		defer timer.Stop()
		deadline = timer.C
	}
	select {
	case <-c.done:
		return true
	case <-ctx.Done():
	case <-deadline:
	}
	return false
}

func (s slot) waits() bool { return !s.call.left && !s.call.results[s.index].final }

func (s slot) put(r Result) {
	r.Key = s.call.results[s.index].Key
	s.call.results[s.index] = r
}

func (l *lookup) join(slots ...slot) {
	if l.slots == nil {
		l.slots = l.first[:0]
	}
	l.slots = append(l.slots, slots...)
}

// deliver gives a final result to all calls that wait for it.
func (l *lookup) deliver(r Result) {
	r.final = true
	for _, s := range l.slots {
		if !s.waits() {
			continue
		}
		s.put(r)
		s.call.missing--
		if s.call.missing == 0 {
			close(s.call.done)
		}
	}
	l.slots = nil
}

// note keeps an error for calls whose deadline ends the retries.
func (l *lookup) note(e Result) {
	for _, s := range l.slots {
		if !s.waits() {
			continue
		}
		if last := s.call.results[s.index].Err; last != nil && last.Kafka && e.Err.Reason == ReasonDeadlineExceeded {
			continue // the words of a broker say more than the silence of another
		}
		s.put(e)
	}
}

// wanted forgets the calls that have left, and reports whether any call still waits.
func (l *lookup) wanted() bool {
	l.left = 0
	l.slots = slices.DeleteFunc(l.slots, func(s slot) bool { return !s.waits() })
	return len(l.slots) > 0
}

// leave notes that a call has left, and reports whether it was the last. It looks at
// the slots only if half of them may be free, since a key may have a million.
func (l *lookup) leave() (last bool) {
	l.left++
	return 2*l.left >= len(l.slots) && !l.wanted()
}
