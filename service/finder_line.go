package service

import "slices"

// A line has the lookups of one key type that wait for a batch. Short and long calls
// take turns, so that one key does not wait for 10,000 keys of another call. All fields
// are guarded by Finder.mu.
type line struct {
	keys map[string]*lookup // that calls can join
	// calls has the queued lookups of short calls, then those of long ones. A lookup that
	// has left the line may still stand there: then its queued is false.
	calls  [2][]*lookup
	turn   int
	queued int
}

// longCall is the number of keys above which a call is long.
const longCall = 100

func (n *line) enqueue(l *lookup) {
	n.keys[l.key] = l
	l.queued = true
	n.queued++
	n.calls[l.turn()] = append(n.calls[l.turn()], l)
}

func (l *lookup) turn() int {
	if l.long {
		return 1
	}
	return 0
}

// advance moves a lookup to the short calls.
func (n *line) advance(l *lookup) {
	l.long = false
	if l.queued { // its old place is skipped
		n.calls[0] = append(n.calls[0], l)
	}
}

func (n *line) remove(l *lookup) {
	if n.keys[l.key] == l {
		delete(n.keys, l.key)
	}
	if l.queued {
		l.queued = false
		n.queued--
	}
	if n.queued == 0 {
		n.calls = [2][]*lookup{} // what stands there has left
	}
}

// leave removes the lookups that only this call has waited for.
func (n *line) leave(results []Result) {
	for i := range results {
		if results[i].final {
			continue
		}
		if l := n.keys[results[i].Key]; l != nil && l.leave() && l.queued {
			n.remove(l)
		}
	}
}

// first is the lookup that the next batch begins with, or nil.
func (n *line) first() *lookup {
	for range n.calls {
		calls := n.calls[n.turn]
		for i, l := range calls {
			if l.queued && l.turn() == n.turn {
				n.calls[n.turn] = calls[i:]
				return l
			}
		}
		n.calls[n.turn] = nil
		n.turn = 1 - n.turn
	}
	return nil
}

// take removes up to so many lookups from the calls whose turn it is, and returns them. It
// leaves those that avoid the broker, and stops after maxBatchBytes bytes of keys.
func (n *line) take(most int, broker string) []*lookup {
	if n.first() == nil {
		return nil
	}
	taken := make([]*lookup, 0, min(most, n.queued))
	var skipped []*lookup
	calls, turn, bytes, read := n.calls[n.turn], n.turn, 0, 0
	for read < len(calls) && len(taken) < most && bytes < maxBatchBytes {
		l := calls[read]
		read++
		switch {
		case !l.queued || l.turn() != turn:
		case slices.Contains(l.tried, broker), l.atMost > 0 && len(taken) >= l.atMost:
			skipped = append(skipped, l)
		default:
			taken = append(taken, l)
			bytes += len(l.key)
			if l.atMost > 0 {
				most = min(most, l.atMost)
			}
		}
	}
	// The skipped lookups stay in front, in the place of taken ones: a copy of the line would
	// cost more than the batch if 100,000 keys wait.
	clear(calls[:read]) // or they would stay in memory
	calls = calls[read-len(skipped):]
	copy(calls, skipped)
	n.calls[turn], n.turn = calls, 1-turn
	for _, l := range taken {
		n.remove(l)
	}
	return taken
}

// takeAll removes and returns all lookups.
func (n *line) takeAll() []*lookup {
	taken := make([]*lookup, 0, n.queued)
	for _, l := range n.keys {
		if l.queued {
			taken = append(taken, l)
		}
	}
	for _, l := range taken {
		n.remove(l)
	}
	return taken
}
