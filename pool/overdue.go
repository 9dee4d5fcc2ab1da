package pool

import (
	"context"
	"sync"
	"time"

	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/pool/internal/kafkaconn"
)

// This file keeps requests from piling up at a sick broker. A broker has only a few threads for all of its clients. If a
// request waits for ZooKeeper, a disk or a lock, it holds its thread even after its connection has closed.
//
//  1. Each such request passes a lane, which admits one request at a time. kinds.go says which requests these are.
//  2. If the caller leaves before the response, the request keeps its lane. Its connection leaves the pool and
//     waits for the response, without a time limit. The next callers get an [OverdueError]. A lost response
//     looks the same as a blocked thread, so the error says how the user can end the wait.
//  3. If that connection is lost, the request may still hold its thread. So the lane pauses, longer after each loss.
//
// All other requests simply end with their caller's deadline or RequestTimeout, and can be repeated at once.

const (
	// slowAfter is how long a request may go unanswered before we assume that it is blocked inside the broker.
	slowAfter = 300 * time.Millisecond
	// overdueAfter is how long a request that needs ZooKeeper may go unanswered before the callers behind it get an
	// error. Other requests may simply be large, so they become overdue only after their own caller has given up, too.
	overdueAfter = time.Second
	// After a lost connection, a lane pauses for firstPause. Each further loss multiplies the pause by pauseFactor, until a
	// request succeeds. So even a day-long outage blocks fewer than eight threads, which is what one broker has.
	firstPause  = 30 * time.Second
	pauseFactor = 4
)

// An OverdueError says that a broker has not responded to an earlier request, so the pool holds back other requests of
// the same kind. The [Error] that wraps it has the kind [Timeout].
type OverdueError struct {
	// ZooKeeper reports that the request needs ZooKeeper and had enough time, so ZooKeeper is probably down.
	ZooKeeper bool
	// Final reports that waiting will not help this caller, because [Config.OneHandler] rules out a retry after a pause.
	Final bool

	text string
}

func (e *OverdueError) Error() string { return e.text }

// A lane lets one request pass at a time. That request is called the open request until its response arrives.
type lane struct {
	zooKeeper bool
	stuck     string        // the error text for an overdue request
	wayOut    string        // follows stuck while the request's connection is open, and says how to end the wait
	turn      chan struct{} // has an element while a request is open

	mu        sync.Mutex
	broker    *broker         // the broker that got the last request; nil if it has left the cluster since
	lookup    *SentLookup     // the last request, if it was a lookup
	conn      *kafkaconn.Conn // carries the open request
	sent      time.Time       // when the open request was sent; zero if there is none
	allowance time.Duration   // extra time for the network round trip, which matters on a slow link
	work      time.Duration   // extra time for a large request, see expectedWork
	overdue   chan struct{}   // closed while the open request is overdue
	isOverdue bool            // the channel overdue is closed
	timer     *time.Timer     // closes the channel overdue
	abandon   func()          // closes the connection of the open request if its caller has left; else nil

	// Since the last success:
	lostAt  time.Time        // when a connection was last lost before its response
	lostAPI kafkawire.APIKey // the request on that connection
	pause   time.Duration    // the current backoff, set when a slow request loses its connection
	retryAt time.Time
	wasLate bool // a lost request was late even with its allowance
}

func newLane(stuck string) *lane {
	return &lane{stuck: stuck, turn: make(chan struct{}, 1), overdue: make(chan struct{})}
}

// enter waits until the lane is free, and takes it for the lease. If the argument once is true, the lease obeys
// [Config.OneHandler]. After a success, the caller must call [lane.leave] or [Cluster.awaitResponse].
func (ln *lane) enter(ctx context.Context, l *Lease, req kafkawire.Request, once bool) error {
	if err := l.awaitThrottle(ctx); err != nil { // wait here, or throttling would make the request look overdue
		return err
	}
	ln.mu.Lock()
	overdue := ln.overdue
	ln.mu.Unlock()
	select {
	case ln.turn <- struct{}{}:
	case <-overdue:
		ln.mu.Lock()
		defer ln.mu.Unlock()
		return ln.stuckError()
	case <-l.conn.Aborted():
		return l.conn.Break(Exhausted, "exchange", errRecalled)
	case <-ctx.Done():
		return ln.explain(canceledWait(ctx.Err()))
	}
	ln.mu.Lock()
	defer ln.mu.Unlock()
	if err := ln.refusal(once); err != nil {
		<-ln.turn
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

// startTimer makes the open request overdue when it is old enough. The caller holds ln.mu.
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

// markOverdue turns away the callers behind the open request. The caller holds ln.mu.
func (ln *lane) markOverdue(b *broker) {
	b.log.Warn("a request is overdue, so coordsvc holds back further requests of this type", "cause", ln.stuck+ln.wayOut)
	ln.isOverdue = true
	close(ln.overdue)
}

// refusal returns an error if a lost request keeps the lane closed. The caller holds ln.mu.
func (ln *lane) refusal(once bool) error {
	e := &OverdueError{ZooKeeper: ln.zooKeeper && ln.wasLate, text: ln.stuck + ", and its connection was lost"}
	if ln.zooKeeper && !ln.wasLate {
		e.text = "coordsvc is holding the request back, because a connection was lost during a request that needs ZooKeeper (" + ln.lostAPI.String() + ")"
	}
	until := ln.retryAt
	if once { // wait after any loss: the broker has probably stopped, and [lane.forget] then reopens the lane
		until = ln.lostAt.Add(firstPause)
	}
	switch {
	case once && ln.pause > 0:
		e.Final = true
	case time.Now().Before(until):
		e.text += "; coordsvc tries again after " + until.UTC().Format(time.DateTime) + " UTC"
	default:
		return nil
	}
	return &Error{Kind: Timeout, Err: e}
}

// stuckError returns an error that says why the open request has no response. If the broker responds to nothing at all, the
// error names both possible causes: the broker hangs, or all of its threads wait for ZooKeeper. The caller holds ln.mu.
func (ln *lane) stuckError() error {
	if b := ln.broker; ln.zooKeeper && b != nil && b.activity.silentFor(b.activity.clock.now()) > lateAfter {
		return ln.overdueError("the broker at " + b.addr + " does not respond at all, so either it is hung, or ZooKeeper is probably down")
	}
	return ln.overdueError(ln.stuck + ln.wayOut)
}

func (ln *lane) overdueError(text string) error {
	return &Error{Kind: Timeout, Err: &OverdueError{ZooKeeper: ln.zooKeeper, text: text}}
}

// explain replaces a timeout if ZooKeeper is its likely cause. It returns other errors unchanged.
func (ln *lane) explain(err error) error {
	ln.mu.Lock()
	defer ln.mu.Unlock()
	if ln.zooKeeper && KindOf(err) == Timeout && ln.isLate() {
		return ln.stuckError()
	}
	return err
}

// isSlow reports whether the open request has waited at least slowAfter beyond its expected work. The caller holds ln.mu.
func (ln *lane) isSlow() bool { return !ln.sent.IsZero() && time.Since(ln.sent) >= slowAfter+ln.work }

// isLate reports whether the open request is still slow after allowing for network latency. A slow request may hold a
// thread, but only a late request is evidence of an outage. The caller holds ln.mu.
func (ln *lane) isLate() bool {
	return ln.isSlow() && time.Since(ln.sent) >= slowAfter+ln.work+ln.allowance
}

// leave ends the open request and admits the next one. If the argument recovered is true, it also ends the pause after
// lost connections.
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
	<-ln.turn
}

// stopClock keeps the open request from counting as slow or overdue. The caller holds ln.mu.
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

// clearLosses ends the pause after lost connections. The caller holds ln.mu.
func (ln *lane) clearLosses() {
	ln.lostAt = time.Time{}
	ln.pause = 0
	ln.retryAt = time.Time{}
	ln.wasLate = false
}

// noteEnd records the outcome of a request that its caller had given up on, and reports whether the broker has
// recovered. If the connection was lost, the lane pauses. It doesn't pause for a request that had only just been sent,
// because every restart of a broker cuts off some of those.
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
		b.log.Warn("an overdue request lost its connection, and may still be blocking a request handler thread on the broker", "cause", ln.stuck, "pause", ln.pause.String())
	}
	return false
}

// forget reopens the lane if it is blocked by a request to b, which has left the cluster. A thread of that broker no
// longer matters to anyone. And Kafka can only drop a broker while ZooKeeper is up, so it is safe to ask again.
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

// lose closes the connection of a slow request to b. Call it after a firewall has dropped the connections to b, because
// the response can then never arrive.
func (ln *lane) lose(b *broker) {
	ln.mu.Lock()
	defer ln.mu.Unlock()
	if ln.broker == b && ln.isSlow() {
		ln.conn.Close()
	}
}

// awaitResponse keeps the lane and the connection of a request whose caller has left, until the broker responds.
func (c *Cluster) awaitResponse(ln *lane, b *broker, cn *conn, api kafkawire.APIKey) {
	ctx, abandon := context.WithCancel(c.base)
	context.AfterFunc(ctx, cn.Close)
	cn.awaited = true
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
