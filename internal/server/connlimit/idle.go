package connlimit

import (
	"container/heap"
	"container/list"
	"time"
)

const (
	// minIdleTime is how long a connection stays open after a call, even at the limit. The end of the response may still
	// be in a buffer, and a busy caller is about to send its next call.
	minIdleTime = 250 * time.Millisecond

	// firstCallTime is how long a new connection has for its handshake, and again for its first call, even at the limit.
	firstCallTime = time.Second
)

// idleConnections holds the connections that have no call in progress, and chooses which of them to close. It is not safe
// for concurrent use.
type idleConnections struct {
	// silent has the connections of all hosts that have neither sent a request nor finished an HTTP/2 handshake.
	silent idleQueue
	// byHost has the other connections, and ranking has the same queues as a heap.
	byHost  map[string]*idleQueue
	ranking hostRanking
	// unusedChannels is the sum of that field over all queues.
	unusedChannels int
}

// An idleQueue lists connections, starting with the one that has been idle longest.
type idleQueue struct {
	list.List
	unusedChannels int // how many of them are gRPC connections that have never carried a call
	rank           int // the index in hostRanking
}

func (q *idleQueue) oldest() *connection { return q.Front().Value.(*connection) }

func (q *idleQueue) push(c *connection) {
	c.queue = q
	c.place = q.PushBack(c)
	c.idleSince = time.Now()
}

// outranks reports whether q should lose a connection before other does. Neither may be empty.
func (q *idleQueue) outranks(other *idleQueue) bool {
	if q.Len() != other.Len() {
		return q.Len() > other.Len()
	}
	return q.oldest().idleSince.Before(other.oldest().idleSince)
}

// addSilent adds a connection that has just been accepted.
func (idle *idleConnections) addSilent(c *connection) { idle.silent.push(c) }

// add puts c at the end of its host's queue.
func (idle *idleConnections) add(c *connection) {
	idle.remove(c)

	q := idle.byHost[c.host]
	if q == nil {
		q = &idleQueue{}
		q.push(c)
		idle.byHost[c.host] = q
		heap.Push(&idle.ranking, q)
	} else {
		q.push(c)
		heap.Fix(&idle.ranking, q.rank)
	}

	if c.isUnusedChannel() {
		q.unusedChannels++
		idle.unusedChannels++
	}
}

// remove takes c out of its queue, if it is in one.
func (idle *idleConnections) remove(c *connection) {
	q := c.queue
	if q == nil {
		return
	}
	q.Remove(c.place)
	c.queue = nil
	if q == &idle.silent {
		return
	}

	if c.isUnusedChannel() {
		q.unusedChannels--
		idle.unusedChannels--
	}
	if q.Len() == 0 {
		heap.Remove(&idle.ranking, q.rank)
		delete(idle.byHost, c.host)
	} else {
		heap.Fix(&idle.ranking, q.rank)
	}
}

// nextToClose returns the longest idle connection of the host that has the most, or nil if all connections are in use.
//
// A silent connection is usually about to make its first call, so it is chosen only if it is even older, and if the silent
// connections outnumber that host's idle ones, as during a port scan.
func (idle *idleConnections) nextToClose() *connection {
	most := idle.ranking.firstWithSpare(0)
	hasSilent := idle.silent.Len() > 0
	switch {
	case most == nil && !hasSilent:
		return nil
	case most == nil:
		return idle.silent.oldest()
	case !hasSilent:
		return most.oldest()
	}

	silent := idle.silent.oldest()
	isOlder := silent.idleSince.Before(most.oldest().idleSince)
	if isOlder && idle.silent.Len() > most.Len() {
		return silent
	}
	return most.oldest()
}

// wouldTakeTurns reports whether replacing oldest with a gRPC connection from host would probably never end. With the
// manual's service config, a leaked channel reconnects as soon as we close its connection, and so replaces the next one.
// Such channels show as connections that never carry a call. A host with clearly fewer connections still gets its place.
func (idle *idleConnections) wouldTakeTurns(host string, oldest *connection, allConnections int) bool {
	q := oldest.queue
	if q == &idle.silent || !oldest.isUnusedChannel() {
		return false
	}

	withNew := 1
	if own := idle.byHost[host]; own != nil {
		withNew += own.Len()
	}

	// A single unused channel proves nothing, because each channel looks like that after it has reconnected.
	hasLeak := q.unusedChannels > 1 && 2*q.unusedChannels > q.Len()
	hasTooManyHosts := 2*idle.unusedChannels > allConnections
	return (hasLeak || hasTooManyHosts) && withNew >= q.Len()
}

// mayBeClosed reports whether the idle connection c has had its time to make a call.
func (c *connection) mayBeClosed() bool {
	if c.used {
		return time.Since(c.idleSince) >= minIdleTime
	}
	return time.Since(c.idleSince) >= firstCallTime
}

// isInSteadyUse reports whether the idle connection c is just between two calls of a caller that reuses it. A leaked
// connection that has just had a call is still new.
func (c *connection) isInSteadyUse() bool {
	isNew := time.Since(c.accepted) < firstCallTime
	return c.used && !isNew && !c.mayBeClosed()
}

// A hostRanking is a [heap.Interface] of the hosts' queues, with the longest queue first.
type hostRanking []*idleQueue

// firstWithSpare returns the longest queue at or below index i of the heap, or nil. It skips hosts that keep using all of
// their connections, such as a busy proxy, because a new caller would wait for those connections forever.
func (r *hostRanking) firstWithSpare(i int) *idleQueue {
	if i >= r.Len() {
		return nil
	}
	if q := (*r)[i]; !q.oldest().isInSteadyUse() {
		return q
	}

	left := r.firstWithSpare(2*i + 1)
	right := r.firstWithSpare(2*i + 2)
	if left == nil {
		return right
	}
	if right != nil && right.outranks(left) {
		return right
	}
	return left
}

func (r *hostRanking) Len() int { return len(*r) }

func (r *hostRanking) Less(i, j int) bool { return (*r)[i].outranks((*r)[j]) }

func (r *hostRanking) Swap(i, j int) {
	queues := *r
	queues[i], queues[j] = queues[j], queues[i]
	queues[i].rank = i
	queues[j].rank = j
}

func (r *hostRanking) Push(queue any) {
	q := queue.(*idleQueue)
	q.rank = r.Len()
	*r = append(*r, q)
}

func (r *hostRanking) Pop() any {
	last := r.Len() - 1
	q := (*r)[last]
	*r = (*r)[:last]
	return q
}
