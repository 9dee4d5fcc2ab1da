package pool

import (
	"context"
	"sync"
	"time"

	"github.com/jackc/puddle/v2"

	"github.com/coordsvc/coordsvc/kafkawire"
)

// This file keeps requests from piling up at a sick broker. A broker has only a few request handler threads for all of
// its clients. A request that waits for ZooKeeper, a disk or a lock blocks its thread even after its connection has
// closed.
//
//  1. The pool sends requests that can block a thread (see kinds.go) one at a time, through a queue called a lane.
//  2. A request keeps blocking its thread after the caller has given up. So the lane stays occupied until the response
//     arrives, however long that takes, and later callers get an [OverdueError].
//  3. If the connection of a slow request breaks (see slowAfter), the pool can't learn when the thread is free again. So
//     the lane pauses: it refuses requests for a while, and for longer each time this happens.
//
// A request that needs no lane simply times out at its caller's deadline or after RequestTimeout, and can be
// repeated at once.

const (
	// slowAfter is how long a request may go unanswered before we assume that it is blocked inside the broker. A large
	// request gets extra time (see [lane.isSlow]).
	slowAfter = 300 * time.Millisecond
	// overdueAfter is how long a request may go unanswered before it can be marked as overdue. The callers queued behind it
	// then fail, instead of waiting for a stuck request. Large requests and slow links get extra time (see
	// [lane.startTimer]).
	overdueAfter = time.Second
	// firstPause is how long a [lane] refuses new requests after a slow request has lost its connection. Later
	// losses cause longer pauses. The lost request may still be blocking a broker thread, and each new request
	// could block another thread.
	firstPause = 30 * time.Second
	// pauseFactor multiplies a lane's pause each time another slow request loses its connection: 30 s, 2 min, 8 min and so
	// on. Each such request may leave one of the broker's request handler threads blocked. The growing pause allows only
	// seven attempts in a day, which is fewer than the eight threads that a broker has by default.
	pauseFactor = 4
)

// An OverdueError means that a request may be stuck inside a broker, for example because ZooKeeper is down. It is wrapped
// in an [Error] whose Kind is [Timeout]. A caller gets it in two situations:
//   - The caller's request was not sent, because an earlier request is taking too long or has lost its connection.
//   - The caller's request was sent and timed out, and ZooKeeper is the likely cause.
type OverdueError struct {
	// ZooKeeper is true if ZooKeeper is probably down: the stuck request needs ZooKeeper, and went unanswered for longer
	// than a healthy broker would take. The stuck request may be the caller's own, or an earlier one.
	ZooKeeper bool
	// Backoff is true if the request needs ZooKeeper, and was held back because an earlier one has lost its connection, or
	// may have. The pool then doesn't know whether ZooKeeper is up, so the field ZooKeeper is false.
	Backoff bool
	// Final is true if waiting and retrying won't help, because the pool will keep refusing the request. That happens only
	// with [OneHandler] or [Config.OneHandler], after a slow request has lost its connection while it waited for ZooKeeper.
	// That request's response will never arrive, and its broker thread may stay blocked. A retry could block a second
	// thread, which those options forbid.
	Final bool

	text string
}

func (e *OverdueError) Error() string { return e.text }

// A lane lets one request at a time through to Kafka, and makes the others wait. A request occupies the lane until its
// response arrives or its connection is lost.
type lane struct {
	zooKeeper   bool
	overdueText string        // the error text for an overdue request
	advice      string        // appended to overdueText while the request's connection is open; says how to end the wait
	slot        chan struct{} // a semaphore that is full while a request is in the lane

	mu        sync.Mutex
	broker    *broker                 // the broker that got the last request; nil if it has left the cluster since
	lookup    *SentLookup             // the last request, if it was a lookup
	marker    marker                  // tells other processes about the last request
	res       *puddle.Resource[*conn] // the connection of the request in the lane
	sent      time.Time               // when the request in the lane was sent; zero if the lane is empty
	allowance time.Duration           // time for the network round trip, which isLate and startTimer add to their limits
	work      time.Duration           // extra time before a large request counts as slow, see expectedWork
	overdue   chan struct{}           // closed while the request in the lane is overdue
	isOverdue bool                    // whether ln.overdue is closed
	timer     *time.Timer             // closes ln.overdue when the time is up
	abandon   func()                  // stops waiting for the response; nil unless the request's caller has given up
	suspicion *suspicion              // nil unless the request may have been lost, see lost_request.go

	// These fields describe the connections that were lost during a request. After such a loss, the lane may refuse requests
	// (see [lane.refusal]). [lane.clearLosses] ends the refusal.
	lostAt  time.Time        // when a connection was last lost before its response
	lostAPI kafkawire.APIKey // the API of the request on that connection
	pause   time.Duration    // the current backoff, set when a slow request loses its connection
	retryAt time.Time        // when the pause ends
}

func newLane(overdueText string) *lane {
	return &lane{overdueText: overdueText, slot: make(chan struct{}, 1), overdue: make(chan struct{})}
}

// enter waits for req's turn in the [lane], which lets one request through at a time. It returns an error if an earlier
// request seems to be stuck inside a broker. After a nil result, the caller must call [lane.leave] or
// [Cluster.awaitResponse], so that the lane becomes free again.
func (ln *lane) enter(ctx context.Context, l *Lease, req kafkawire.Request, oneHandler bool) error {
	if err := l.awaitThrottle(ctx); err != nil { // wait here, or throttling would make the request look overdue
		return err
	}

	ln.mu.Lock()
	overdue := ln.overdue
	ln.mu.Unlock()
	select {
	case ln.slot <- struct{}{}:
	case <-overdue:
		ln.mu.Lock()
		defer ln.mu.Unlock()
		return ln.stuckError()
	case <-l.conn.Aborted():
		return l.conn.Break(Exhausted, "exchange", errPreempted)
	case <-ctx.Done():
		return ln.explain(canceledWait(ctx.Err()))
	}

	// The lane is free, but may still refuse req if the previous request lost its connection. That request may still be
	// blocking a broker thread, for example by waiting for ZooKeeper, so req could block a second one.
	ln.mu.Lock()
	err := ln.refusal(oneHandler)
	ln.mu.Unlock()
	var placed marker
	if err == nil && ln.zooKeeper && l.cluster.cfg.PauseDir != nil {
		placed, err = l.placeMarker(ctx)
	}
	if err != nil {
		<-ln.slot
		return err
	}

	ln.mu.Lock()
	defer ln.mu.Unlock()
	ln.marker = placed
	ln.broker = l.broker
	ln.res = l.res
	ln.sent = time.Now()
	ln.lookup = lookupOf(l, req)
	ln.work = expectedWork(req)
	ln.allowance = 2 * l.broker.activity.latency.Load()

	// A timer marks the request as overdue if it stays unanswered, and everyone waiting for the lane then gets an error. If
	// the request needs ZooKeeper, a delay suggests an outage, so start the timer now. Any other request may be slow just
	// because it is large, so its timer starts only when its sender gives up (see [Cluster.awaitResponse]).
	if ln.zooKeeper {
		ln.startTimer(l.broker)
	}
	return nil
}

// startTimer sets a timer that calls [lane.markOverdue] if the current request of the [lane] stays unanswered for too
// long. The caller holds ln.mu.
func (ln *lane) startTimer(b *broker) {
	sent := ln.sent
	left := time.Until(sent.Add(overdueAfter + ln.work + ln.allowance))
	if left <= 0 { // in simulated time, a timer with no delay can crash the race detector (Go issue 78156)
		ln.markOverdue(b)
		return
	}

	ln.timer = time.AfterFunc(left, func() {
		ln.mu.Lock()
		defer ln.mu.Unlock()

		if ln.sent.Equal(sent) {
			ln.markOverdue(b)
		}
	})
}

// markOverdue records that the lane's current request has gone unanswered for too long. The callers that are waiting to
// enter the lane then get an error. The caller of markOverdue holds ln.mu.
func (ln *lane) markOverdue(b *broker) {
	if ln.isOverdue {
		return
	}
	b.log.Warn("a request is overdue, so coordsvc holds back further requests of this type", "cause", ln.overdueText+ln.advice)
	ln.isOverdue = true
	close(ln.overdue)
}

// refusal returns an error if a new request must be held back because an earlier one lost its connection, and otherwise
// nil. The earlier request may still be blocking a broker thread, and each new request could block another. The caller
// holds ln.mu.
func (ln *lane) refusal(oneHandler bool) error {
	e := &OverdueError{Backoff: ln.zooKeeper, text: ln.overdueText + ", and its connection was lost"}
	if ln.zooKeeper {
		e.text = "coordsvc is holding back requests that need ZooKeeper, because a connection was lost during an earlier one (" + ln.lostAPI.String() + ")"
	}
	until := ln.retryAt
	if oneHandler { // be extra careful: pause even if the lost request wasn't slow
		until = ln.lostAt.Add(firstPause)
	}
	switch {
	// ln.pause is set when a slow request loses its connection. That request may still be blocking a broker thread, and
	// [OneHandler] forbids blocking a second one. So refuse the new request, however much time has passed.
	case oneHandler && ln.pause > 0:
		e.Final = true
	case time.Now().Before(until):
		e.text += "; coordsvc tries again after " + until.UTC().Format(time.DateTime) + " UTC"
	default:
		return nil
	}
	return &Error{Kind: Timeout, Err: e}
}

// stuckError returns an error that names the likely reason why the lane's request has no response, such as a hung broker
// or a ZooKeeper outage. The caller holds ln.mu.
func (ln *lane) stuckError() error {
	if ln.zooKeeper && ln.suspicion != nil { // a firewall explains it just as well, so this is no news about ZooKeeper
		const text = "coordsvc is holding back requests that need ZooKeeper, because an earlier one may have lost its connection"
		return &Error{Kind: Timeout, Err: &OverdueError{Backoff: true, text: text}}
	}
	if b := ln.broker; ln.zooKeeper && b != nil && b.activity.silentFor(b.activity.clock.now()) > lateAfter {
		return ln.overdueError("the broker at " + b.addr + " does not respond at all, so either it is hung, or ZooKeeper is probably down")
	}
	return ln.overdueError(ln.overdueText + ln.advice)
}

func (ln *lane) overdueError(text string) error {
	return &Error{Kind: Timeout, Err: &OverdueError{ZooKeeper: ln.zooKeeper, text: text}}
}

// explain turns a timeout into an [OverdueError] if ZooKeeper is the likely cause. It returns other errors unchanged.
func (ln *lane) explain(err error) error {
	ln.mu.Lock()
	defer ln.mu.Unlock()
	if ln.zooKeeper && KindOf(err) == Timeout && ln.isLate() {
		return ln.stuckError()
	}
	return err
}

// isSlow reports whether the request in the lane has gone unanswered for so long that it may be blocking a broker thread.
// A large request gets extra time (ln.work) before it counts as slow. The caller holds ln.mu.
func (ln *lane) isSlow() bool { return !ln.sent.IsZero() && time.Since(ln.sent) >= slowAfter+ln.work }

// isLate reports whether the current request has gone unanswered for so long that error messages may name ZooKeeper as the
// cause. It allows more time than isSlow does, so that a slow network isn't mistaken for a ZooKeeper outage. The caller
// holds ln.mu.
func (ln *lane) isLate() bool {
	return ln.isSlow() && time.Since(ln.sent) >= slowAfter+ln.work+ln.allowance
}

// leave frees the [lane] for the next request. Set recovered if a response has shown that no broker thread is blocked.
// That ends any pause that the lane began when an earlier request lost its connection (see [lane.refusal]). Set done unless
// the request may still be waiting inside the broker.
func (ln *lane) leave(done, recovered bool) {
	ln.mu.Lock()
	defer ln.mu.Unlock()
	if recovered {
		ln.clearLosses()
	} else if done {
		ln.removeMarker()
	}
	if recovered && ln.isOverdue && ln.broker != nil {
		ln.broker.log.Info("the broker has responded to the overdue request")
	}
	ln.stopClock()
	ln.res = nil
	ln.abandon = nil
	<-ln.slot
}

// stopClock stops timing the request in the lane, so that it no longer counts as slow or overdue. The caller holds
// ln.mu.
func (ln *lane) stopClock() {
	if ln.isOverdue {
		ln.isOverdue = false
		ln.overdue = make(chan struct{})
	}
	if ln.timer != nil {
		ln.timer.Stop()
		ln.timer = nil
	}
	if ln.suspicion != nil {
		ln.suspicion.closing.Stop()
		ln.suspicion = nil
	}
	ln.sent = time.Time{}
}

// clearLosses lets the lane accept requests again. The lane pauses when a request that may still block a broker thread
// loses its connection (see [lane.refusal]). The caller holds ln.mu.
func (ln *lane) clearLosses() {
	ln.lostAt = time.Time{}
	ln.pause = 0
	ln.retryAt = time.Time{}
	ln.marker.removeAll()
	ln.marker = "" // another process may use the same path next
}

// noteEnd records the outcome of a request that [Cluster.awaitResponse] has taken over: either the response arrived (err
// is nil), or the connection was lost. It returns true if a request that seemed blocked (see isSlow) got its response
// after all.
func (ln *lane) noteEnd(b *broker, api kafkawire.APIKey, err error) (recovered bool) {
	ln.mu.Lock()
	defer ln.mu.Unlock()
	if err == nil {
		return ln.isSlow()
	}
	ln.lostAt = time.Now()
	ln.lostAPI = api

	// The connection broke before the response arrived. If the request was already slow, it may still be blocking a broker
	// thread, so hold back new requests for a while. If it wasn't slow, the broker may simply have restarted.
	if ln.isSlow() {
		ln.pause = max(firstPause, pauseFactor*ln.pause)
		ln.retryAt = ln.lostAt.Add(ln.pause)
		b.log.Warn("an overdue request lost its connection, and may still be blocking a request handler thread on the broker", "cause", ln.overdueText, "pause", ln.pause.String())
	}
	return false
}

// forget tells the lane that broker b has left the cluster, so a blocked thread on b no longer matters. If the lane's last
// request went to b, the lane stops waiting for a late response, and ends any pause. Otherwise forget does nothing.
func (ln *lane) forget(b *broker) {
	ln.mu.Lock()
	defer ln.mu.Unlock()
	if ln.broker != b {
		return
	}
	ln.broker = nil

	// Kafka needs ZooKeeper to remove a broker from the cluster, so b's removal shows that ZooKeeper works. If the lane was
	// paused because of a suspected ZooKeeper outage, let it accept requests again.
	ln.clearLosses()
	if ln.abandon != nil {
		ln.abandon()
	}
}

// awaitResponse takes over a request that is still unanswered after its exchange has failed, for example because the
// caller gave up or the connection broke. It keeps the lane occupied and the connection open in the background, until the
// broker responds or the connection ends.
func (c *Cluster) awaitResponse(ln *lane, b *broker, cn *conn, api kafkawire.APIKey) {
	ctx, abandon := context.WithCancel(c.base)
	context.AfterFunc(ctx, cn.Close)
	cn.awaitsResponse = true
	ln.mu.Lock()
	defer ln.mu.Unlock()
	ln.abandon = abandon
	if ln.broker == nil {
		abandon()
	}
	if ln.timer == nil {
		ln.startTimer(b)
	}
	c.work.Go(func() {
		defer abandon()
		err := cn.AwaitResponse()
		ln.leave(err == nil, ctx.Err() == nil && ln.noteEnd(b, api, err))
	})
}
