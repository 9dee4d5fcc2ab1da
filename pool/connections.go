package pool

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/jackc/puddle/v2"

	"github.com/coordsvc/coordsvc/internal/dns"
	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/pool/internal/kafkaconn"
)

// This file makes connections, takes them back from callers, and closes them. It and queue.go call each other:
// each change here may serve a waiter, and waiters need dials.

// connectSteps times DialTimeout limits a whole dial. It is more than [kafkaconn.Dialer.Connect] can need for all its steps.
const connectSteps = 20

// hedgeAfter is how long callers wait for a dial before the pool dials another broker, too. Otherwise, a host that
// drops packets would delay them for a whole dial timeout.
const hedgeAfter = 250 * time.Millisecond

// dial begins a dial in the background. The first waiter that the connection suits gets it. c.mu is held, and
// the cluster is not closed.
func (c *Cluster) dial(b *broker) {
	b.dialing++
	c.dialing++
	c.work.Add(1)
	go c.runDial(b, b.epoch)
}

func (c *Cluster) runDial(b *broker, epoch int64) {
	defer c.work.Done()
	slow, done := false, false // under c.mu
	markSlowIf := func(isSlow func() bool) {
		c.mu.Lock()
		defer c.mu.Unlock()
		if !done && !slow && isSlow() {
			slow = true
			b.slow++
			c.slow++
			c.serveQueueAt(b.node.Load())
		}
	}
	hedge := time.AfterFunc(hedgeAfter, func() { markSlowIf(func() bool { return true }) })
	hasSlowName := func() bool { return b.bootstrap && b.slowName() != nil }
	defer time.AfterFunc(hedgeSlowNameAfter, func() { markSlowIf(hasSlowName) }).Stop()
	opened := c.clock.now()
	cn, err := c.connect(b.base, b)
	hedge.Stop()
	c.count.dial(err)

	c.mu.Lock()
	defer c.mu.Unlock()
	done = true
	if slow {
		b.slow--
		c.slow--
	}
	b.dialing--
	c.dialing--
	switch {
	case err == nil && (b.removed || c.closed):
		c.count.closed[c.whyRemoved()].Add(1)
		cn.Close()
	case err == nil:
		cn.epoch = epoch
		c.put(b, cn)
	case b.removed || c.closed:
	default:
		now := c.clock.now()
		c.dialFailed(b, err, now)
		c.noteStall(b, opened, err)
		if b.health.failedDials == 1 {
			c.discovery.refreshSoon(now)
		}
		if kafkaconn.WantsRebootstrap(err) {
			c.discovery.startOver = "a broker asked for it: " + err.Error()
		}
	}
	c.serveQueueAt(b.node.Load())
	c.wake()
}

// connect makes a connection ready. It recovers from panics in the functions of the configuration.
func (c *Cluster) connect(ctx context.Context, b *broker) (cn *conn, err error) {
	defer func() {
		if p := recover(); p != nil {
			cn, err = nil, kafkaconn.Panicked(b.addr, p)
		}
	}()
	ctx, cancel := dns.WithTimeout(b.activity.resolving.Attach(ctx), connectSteps*c.cfg.DialTimeout)
	defer cancel()
	created := c.clock.now()
	undo := b.activity.dialing()
	ready, err := b.dialer.Connect(ctx)

	c.mu.Lock()
	c.noteLogin(b, b.dialer, err)
	c.mu.Unlock()

	if errors.Is(ctx.Err(), context.Canceled) || isLocalFailure(err) {
		undo()
	}
	if err != nil {
		return nil, err
	}
	b.activity.connectingAt.Store(0)
	c.dialTook.Store(c.clock.now() - created)
	cn = &conn{Conn: ready, accepted: ready.Accepted(), opened: created, idle: c.clock.now(), respondedAt: c.clock.now(),
		expires: created + int64((0.9+0.1*rand.Float64())*float64(c.cfg.MaxLifetime))}
	if ready.Versions().Guessed {
		cn.expires = min(cn.expires, c.clock.now()+int64(kafkaconn.GuessedFor))
	}
	cn.session.Store(newSession(ready.Session(), c.clock))
	return cn, nil
}

// put adds a ready connection to the idle ones of b. c.mu is held.
func (c *Cluster) put(b *broker, cn *conn) {
	b.dialSucceeded(cn)
	if err := b.pool.CreateResource(context.Background()); err != nil { // the constructor returns b.newest, which is now cn
		panic("pool: " + err.Error()) // only if the puddle pool is closed or full, which we have ruled out
	}
	b.idle++
	c.idle++
	c.open[cn] = struct{}{}
	c.noteRenewal(cn)
	if c.discovery.starved {
		c.discovery.starved, c.discovery.due = false, 0
	}
}

// giveBack makes a connection idle again, or closes it if it must not be reused. If the argument used is true, its idle
// time restarts.
func (c *Cluster) giveBack(b *broker, res *puddle.Resource[*conn], used bool) {
	cn := res.Value()
	now := c.clock.now()
	if used {
		cn.idle = now
	}
	c.mu.Lock()
	b.released(cn)
	b.endLoan(cn)
	if why := c.mustClose(b, cn, now); why != keep {
		c.mu.Unlock()
		c.closeInUse(b, res, why)
		return
	}
	defer c.mu.Unlock()
	if rest := time.Until(cn.ThrottledUntil()); rest > 0 {
		c.rest(b, res, rest)
		return
	}
	if cn.session.Load().due(now) {
		c.beginRenewal(b, res)
		return
	}
	c.noteRenewal(cn)
	b.inUse--
	b.idle++
	c.idle++
	if used {
		res.Release()
	} else {
		res.ReleaseUnused()
	}
	if c.waiters.Len() > 0 {
		c.handOut(b.node.Load())
	}
}

// rest keeps a connection from callers while a quota throttles it. It counts as in use meanwhile. c.mu is held.
func (c *Cluster) rest(b *broker, res *puddle.Resource[*conn], d time.Duration) {
	b.logThrottle(d, c.cfg.ClientID, c.clock.now())
	c.count.throttled.Add(1)
	c.resting++
	c.work.Add(1)
	go func() {
		defer c.work.Done()
		timer := time.NewTimer(d)
		defer timer.Stop()
		select {
		case <-timer.C:
		case <-c.base.Done():
		}
		c.mu.Lock()
		c.resting--
		c.mu.Unlock()
		c.giveBack(b, res, false)
	}()
}

func (c *Cluster) mustClose(b *broker, cn *conn, now int64) closeReason {
	switch {
	case cn.Broken():
		return closedBroken
	case c.closed:
		return closedClosed
	case b.removed:
		return closedRemoved
	case cn.epoch != b.epoch:
		return closedReset
	case cn.closeOnRelease:
		return closedSession
	case now > cn.expires:
		return closedLifetime
	default:
		return keep
	}
}

// closeInUse closes a connection that is in use and frees its place.
func (c *Cluster) closeInUse(b *broker, res *puddle.Resource[*conn], why closeReason) {
	cn := res.Value()
	if !cn.awaited {
		cn.Close()
	}
	c.count.closed[why].Add(1)

	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.open, cn)
	b.endLoan(cn)
	res.Hijack() // unlike Destroy, it frees the place in puddle immediately
	b.inUse--
	if b.open() == 0 {
		c.wake()
	}
	c.serveQueue()
}

// destroy is puddle's destructor, for connections that were idle when their pool was closed. Puddle runs it in
// goroutines that do not recover.
func (c *Cluster) destroy(cn *conn) {
	defer func() {
		if p := recover(); p != nil {
			c.cfg.Logger.Error("closing a connection panicked", "broker", cn.Addr(), "panic", fmt.Sprint(p))
		}
	}()
	cn.Close()
	c.count.closed[c.whyRemoved()].Add(1)
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.open, cn)
}

// whyRemoved returns why the pool of a broker was closed.
func (c *Cluster) whyRemoved() closeReason {
	if c.base.Err() != nil {
		return closedClosed
	}
	return closedRemoved
}

// lookupFailed handles a failed exchange of a caller. It calls exchangeFailed, and counts the failure for lookupBackoff.
func (c *Cluster) lookupFailed(b *broker, cn *conn, err error) {
	if !c.exchangeFailed(b, cn, err) {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	since, _ := cn.Waited()
	b.health.lookupFailed(c.clock.at(since), KindOf(err) == Unreachable, c.clock.now())
}

// exchangeFailed changes the health of a broker after a failed exchange. It reports false if the failure says
// nothing about the broker: the request could not be encoded, the pool was closed, the caller's deadline was
// short, or one of our limits ended the exchange.
func (c *Cluster) exchangeFailed(b *broker, cn *conn, err error) bool {
	kind := KindOf(err)
	_, silence := cn.Waited()
	silent := silence >= b.health.lateAfter
	gaveUpEarly := (kind == 0 || kind == Timeout) && !silent
	isClosing := kind == Closed || c.base.Err() != nil
	hitOwnLimit := kind == Exhausted || errors.Is(err, ErrListTooLarge)
	if cn.Err() == nil || gaveUpEarly || isClosing || hitOwnLimit {
		return false
	}
	if kind == Unreachable && cn.Versions().Assumed {
		b.dialer.Forget()
	}

	noted := err
	if errors.Is(err, context.Canceled) { // other callers get this error, and they have canceled nothing
		noted = &Error{Kind: Timeout, Addr: b.addr, Err: errors.New("the broker left a request unanswered")}
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	now := c.clock.now()
	b.note(noted)
	c.noteStall(b, cn.opened, err)
	b.log.Debug("exchange failed", "error", err.Error())
	if kind == Unreachable {
		c.reset(b, cn)
		if b.health.rejected() {
			b.logTrouble("broker closes connections at the first request", err, now)
		}
	} else {
		b.health.requestFailed(now)
	}
	c.discovery.refreshSoon(now)
	c.serveQueue()
	c.wake()
	return true
}

// sessionLost closes the idle connections of a broker that has forgotten an authentication.
func (c *Cluster) sessionLost(b *broker, cn *conn) {
	c.mu.Lock()
	defer c.mu.Unlock()
	b.note(cn.Err())
	c.reset(b, cn)
	c.serveQueue()
	c.wake()
}

// reset closes all connections to a broker after one was lost: idle connections now, and those in use when they come
// back. They are most likely dead too, and each would make one caller fail. c.mu is held.
func (c *Cluster) reset(b *broker, lost *conn) {
	if lost.epoch != b.epoch || b.removed || c.closed {
		return // the connections have been reset or drained already
	}
	b.epoch++
	for _, res := range c.takeAll(b) {
		b.inUse--
		res.Hijack() // as in closeInUse
		c.count.closed[closedReset].Add(1)
		res.Value().Close()
		delete(c.open, res.Value())
	}
	b.health.connectionLost()
}

// noteRenewal schedules the background goroutine for when the connection's SASL session must be renewed. c.mu is held.
func (c *Cluster) noteRenewal(cn *conn) {
	s := cn.session.Load()
	if s == nil || s.renewAt == 0 || c.renewalAt != 0 && c.renewalAt <= s.renewAt {
		return
	}
	c.renewalAt = s.renewAt
	c.wake()
}

// beginRenewal re-authenticates a connection. It counts as in use meanwhile. c.mu is held.
func (c *Cluster) beginRenewal(b *broker, res *puddle.Resource[*conn]) {
	c.renewing++
	c.work.Add(1)
	go c.runRenewal(b, res)
}

func (c *Cluster) runRenewal(b *broker, res *puddle.Resource[*conn]) {
	defer c.work.Done()
	cn := res.Value()
	err := cn.Authenticate(c.base)

	c.mu.Lock()
	c.renewing--
	c.mu.Unlock()
	if err == nil {
		cn.session.Store(newSession(cn.Session(), c.clock))
		c.count.renewals.Add(1)
		c.giveBack(b, res, true)
		return
	}
	// No caller is affected. A new connection shows whether the credentials still work.
	if c.base.Err() == nil {
		c.count.failedRenewals.Add(1)
		b.log.Warn("re-authentication failed, the connection is replaced", "error", err.Error())
		c.exchangeFailed(b, cn, err)
	}
	c.closeInUse(b, res, closedSession)
}

// drain closes the idle connections of a broker, and waits in the background for those in use to come back. c.mu is held.
func (c *Cluster) drain(b *broker) {
	c.idle -= b.idle
	b.idle = 0
	c.work.Add(1)
	go func() {
		defer c.work.Done()
		b.pool.Close()
	}()
}

func (c *Cluster) newBroker(host string, port int32) *broker {
	b := &broker{addr: joinAddr(host, port), host: host, port: port, lanes: map[kafkawire.APIKey]*lane{}}
	b.node.Store(kafkawire.NoNode)
	b.activity = &activity{clock: c.clock, cluster: &c.respondedAt, requests: &c.count.requests}
	b.health = newHealth(b.activity, c.cfg.RequestTimeout)
	b.dialer = kafkaconn.NewDialer(c.connections, b.addr, b.activity)
	b.log = c.cfg.Logger.With("broker", b.addr)
	b.base, b.leave = context.WithCancel(c.base)
	pool, err := puddle.NewPool(&puddle.Config[*conn]{
		Constructor: func(context.Context) (*conn, error) { return b.newest, nil }, // see [Cluster.put]
		Destructor:  func(cn *conn) { c.destroy(cn) },
		MaxSize:     int32(c.cfg.MaxConnectionsPerBroker),
	})
	if err != nil {
		panic("pool: " + err.Error()) // only for a size below 1, which Validate refuses
	}
	b.pool = pool
	return b
}
