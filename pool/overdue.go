package pool

import (
	"context"
	"sync"
	"time"

	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/pool/internal/kafkaconn"
)

// This file keeps requests from piling up at a sick broker. A broker has only a few request handler threads for all of
// its clients. A request that waits for ZooKeeper, a disk or a lock blocks its thread even after its connection has
// closed.
//
//  1. Each such request passes through a lane, a queue that admits one request at a time. kinds.go lists these requests.
//  2. If the caller gives up before the response arrives, the request stays in the lane. Its connection leaves the pool
//     and waits for the response without a time limit, and later callers get an [OverdueError]. The pool can't know
//     whether a thread is blocked or the response was lost, so the error also says what to do about a lost response.
//  3. If that connection is lost, the request may still be blocking its thread. So if the request was already slow (see
//     slowAfter), the lane pauses, which means that it refuses requests for a while. Each further such loss makes the
//     pause longer.
//
// A request that needs no lane simply times out at its caller's deadline or after RequestTimeout, and can be
// repeated at once.

const (
	// slowAfter is how long a request may go unanswered before we assume that it is blocked inside the broker. A large
	// request gets extra time (see [lane.isSlow]).
	slowAfter = 300 * time.Millisecond
	// overdueAfter is how long a request may go unanswered before it is overdue, and the callers behind it in its lane get
	// an error. Large requests and slow links get extra time (see [lane.startTimer]). A request that doesn't need ZooKeeper
	// may be slow just because it is large, so it is never overdue while its own caller is still waiting.
	overdueAfter = time.Second
	// firstPause is how long a [lane] refuses requests after a slow request has lost its connection. The pause is multiplied
	// by pauseFactor with each further lost connection, until a response shows that the problem is over. It grows quickly
	// because each retry can block one more broker thread. A broker has eight threads by default, and even the retries of a
	// whole day can't block them all.
	firstPause  = 30 * time.Second
	pauseFactor = 4
)

// An OverdueError means one of two things. Either the pool has not sent a request, because an earlier, similar request has
// gone unanswered for too long or has lost its connection. Or the pool has sent the request, and it timed out, probably
// because of ZooKeeper. An OverdueError is wrapped in an [Error] whose Kind is [Timeout].
type OverdueError struct {
	// ZooKeeper is true if ZooKeeper is probably down: the earlier request needs ZooKeeper, and went unanswered for longer
	// than a healthy broker would take.
	ZooKeeper bool
	// Final is true if the pool is holding back such requests with no time limit, so waiting and retrying won't help. The
	// reason is that the earlier request lost its connection but may still be blocking a broker thread, and a retry could
	// block a second one. Final is set only with [Config.OneHandler], or for a context from the function [OneHandler].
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
	broker    *broker         // the broker that got the last request; nil if it has left the cluster since
	lookup    *SentLookup     // the last request, if it was a lookup
	conn      *kafkaconn.Conn // the connection of the request in the lane
	sent      time.Time       // when the request in the lane was sent; zero if the lane is empty
	allowance time.Duration   // time for the network round trip, which isLate and startTimer add to their limits
	work      time.Duration   // extra time before a large request counts as slow, see expectedWork
	overdue   chan struct{}   // closed while the request in the lane is overdue
	isOverdue bool            // whether ln.overdue is closed
	timer     *time.Timer     // closes ln.overdue when the time is up
	abandon   func()          // stops waiting for the response; nil unless the request's caller has given up

	// These fields describe the connections that were lost during a request. After such a loss, the lane may refuse requests
	// (see [lane.refusal]). [lane.clearLosses] ends the refusal.
	lostAt  time.Time        // when a connection was last lost before its response
	lostAPI kafkawire.APIKey // the API of the request on that connection
	pause   time.Duration    // the current backoff, set when a slow request loses its connection
	retryAt time.Time        // when the pause ends
	wasLate bool             // a lost request had waited long enough to blame ZooKeeper, see isLate
}

func newLane(overdueText string) *lane {
	return &lane{overdueText: overdueText, slot: make(chan struct{}, 1), overdue: make(chan struct{})}
}

// enter waits until the lane is free, and then occupies it with req. It fails if the request ahead becomes overdue, or
// while the lane refuses requests after a lost connection (see [lane.refusal], which also explains oneHandler). If enter
// returns nil, the caller must call [lane.leave] or [Cluster.awaitResponse].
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

	ln.mu.Lock()
	defer ln.mu.Unlock()
	if err := ln.refusal(oneHandler); err != nil {
		<-ln.slot
		return err
	}

	ln.broker = l.broker
	ln.conn = l.conn.Conn
	ln.sent = time.Now()
	ln.lookup = lookupOf(l, req)
	ln.work = expectedWork(req)
	ln.allowance = 2 * time.Duration(l.broker.activity.latency.Load())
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
	b.log.Warn("a request is overdue, so coordsvc holds back further requests of this type", "cause", ln.overdueText+ln.advice)
	ln.isOverdue = true
	close(ln.overdue)
}

// refusal returns an error while the lane holds back requests after a lost connection. The lost request may still be
// blocking a broker thread, and each new request could block another. If oneHandler is true, the lane is stricter (see
// [OneHandler]). The caller holds ln.mu.
func (ln *lane) refusal(oneHandler bool) error {
	e := &OverdueError{ZooKeeper: ln.zooKeeper && ln.wasLate, text: ln.overdueText + ", and its connection was lost"}
	if ln.zooKeeper && !ln.wasLate {
		e.text = "coordsvc is holding the request back, because a connection was lost during a request that needs ZooKeeper (" + ln.lostAPI.String() + ")"
	}
	until := ln.retryAt
	if oneHandler { // be extra careful: pause even if the lost request wasn't slow
		until = ln.lostAt.Add(firstPause)
	}
	switch {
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

// isLate reports whether the request in the lane is slow (see isSlow) even after allowing for the network round trip. An
// error blames ZooKeeper for a timeout or a lost connection only if the request was late. The caller holds ln.mu.
func (ln *lane) isLate() bool {
	return ln.isSlow() && time.Since(ln.sent) >= slowAfter+ln.work+ln.allowance
}

// leave frees the lane for the next request. The argument "recovered" is true if a response has shown that the broker is
// not blocked. In that case, leave also ends any pause after a lost connection (see [lane.refusal]).
func (ln *lane) leave(recovered bool) {
	ln.mu.Lock()
	defer ln.mu.Unlock()
	if recovered {
		ln.clearLosses()
	}
	if recovered && ln.isOverdue && ln.broker != nil {
		ln.broker.log.Info("the broker has responded to the overdue request")
	}
	ln.stopClock()
	ln.conn = nil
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
	ln.sent = time.Time{}
}

// clearLosses lets the lane accept requests again, by forgetting the lost connections that made it pause (see
// [lane.refusal]). The caller holds ln.mu.
func (ln *lane) clearLosses() {
	ln.lostAt = time.Time{}
	ln.pause = 0
	ln.retryAt = time.Time{}
	ln.wasLate = false
}

// noteEnd records how a request ended after its caller had given up. It returns true if a slow request (see isSlow)
// finally got its response. If a slow request lost its connection instead, noteEnd pauses the lane (see [lane.refusal]).
// Other losses normally cause no pause, because every broker restart interrupts some requests.
func (ln *lane) noteEnd(b *broker, api kafkawire.APIKey, err error) (recovered bool) {
	ln.mu.Lock()
	defer ln.mu.Unlock()
	if err == nil {
		return ln.isSlow()
	}
	ln.lostAt = time.Now()
	ln.lostAPI = api
	ln.wasLate = ln.wasLate || ln.isLate()
	if ln.isSlow() {
		ln.pause = max(firstPause, pauseFactor*ln.pause)
		ln.retryAt = ln.lostAt.Add(ln.pause)
		b.log.Warn("an overdue request lost its connection, and may still be blocking a request handler thread on the broker", "cause", ln.overdueText, "pause", ln.pause.String())
	}
	return false
}

// forget is called when b has left the cluster. If the lane's last request went to b, that request no longer holds back
// others, because a blocked thread on b doesn't matter anymore. This is safe even for requests that need ZooKeeper: Kafka
// could not have removed b if ZooKeeper were down.
func (ln *lane) forget(b *broker) {
	ln.mu.Lock()
	defer ln.mu.Unlock()
	if ln.broker != b {
		return
	}
	ln.broker = nil
	ln.clearLosses()
	if ln.abandon != nil {
		ln.abandon()
	}
}

// closeIfSlow closes the connection of the lane's current request, if that request went to broker b and has long gone
// unanswered (see [lane.isSlow]). Call closeIfSlow after a firewall has dropped the connections to b, because the response
// can then never arrive.
func (ln *lane) closeIfSlow(b *broker) {
	ln.mu.Lock()
	defer ln.mu.Unlock()
	if ln.broker == b && ln.isSlow() {
		ln.conn.Close()
	}
}

// awaitResponse takes over a request whose caller has given up. It keeps the lane occupied and the connection open in
// the background, until the broker responds or the connection ends.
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
		ln.leave(ctx.Err() == nil && ln.noteEnd(b, api, err))
	})
}
