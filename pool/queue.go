package pool

import (
	"container/list"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/jackc/puddle/v2"

	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/pool/internal/kafkaconn"
)

// This file has the queue of callers that wait for a connection: who gets which connection, when the pool
// dials, and who gets an error.

// A waiter is a caller that is waiting in the queue for a connection. The granted channel is buffered, so sending the
// result to a waiter never blocks.
type waiter struct {
	want    Want
	node    int32 // the only broker that the caller accepts, or NoNode
	granted chan grant
	place   *list.Element
	served  bool // the caller has received a connection; guarded by Cluster.mu
	paced   bool // the pool may put off dialing for this caller, see [Cluster.defersDial]; guarded by Cluster.mu
}

// needsOtherBroker reports whether w is waiting for one specific broker other than node. It returns false if node is
// NoNode, which stands for all brokers.
func (w *waiter) needsOtherBroker(node int32) bool {
	return node != kafkawire.NoNode && w.node != kafkawire.NoNode && w.node != node
}

// A grant is the result of asking for a connection: either the connection or an error.
type grant struct {
	b    *broker
	res  *puddle.Resource[*conn]
	when instant // when the connection was granted
	err  error
}

// take gives the caller an idle connection, or else a place in the queue (a [waiter]). It fails if the queue is full or
// the pool is closed. Set isRetry if the caller's last connection was unusable. Such a caller may join even a full queue,
// and goes ahead of the other callers of its priority.
func (c *Cluster) take(want Want, maxWaiters int, isRetry bool) (grant, *waiter) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed {
		return grant{err: errClosed()}, nil
	}

	// Taking an idle connection doesn't jump the queue. The pool has already offered each idle connection to the queued
	// callers. None of them could use it, for example because they need other brokers.
	if c.idle > 0 {
		now := c.clock.now()
		if b := c.nextIdle(&want, now); b != nil {
			return c.takeFrom(b, &want, now), nil
		}
	}

	firstYielding, waiting := c.yieldingWaiters()
	if want.yields { // low-priority callers send several requests per broker, so their limit grows with the cluster
		const brokersPerQueue = 100
		waiting /= 1 + len(c.brokers)/brokersPerQueue
	} else {
		waiting = c.waiters.Len() - waiting
	}
	// A caller that is retrying after an unusable connection may join even a full queue.
	if !isRetry && waiting >= maxWaiters {
		c.count.exhausted.Add(1)
		return grant{err: c.exhausted(ErrTooManyWait)}, nil
	}

	w := &waiter{want: want, node: kafkawire.NoNode, granted: make(chan grant, 1), paced: c.mayPace(&want)}
	if want.Node != nil {
		w.node = *want.Node
	}
	// Ordinary callers queue ahead of low-priority ones (see [Yielding]). Within each group, a caller that is
	// retrying goes first.
	switch {
	case isRetry && !want.yields:
		w.place = c.waiters.PushFront(w)
	case firstYielding != nil && (isRetry || !want.yields):
		w.place = c.waiters.InsertBefore(w, firstYielding)
	default:
		w.place = c.waiters.PushBack(w)
	}

	c.count.waited.Add(1)
	c.serveQueueAt(w.node)
	return grant{}, w
}

// tryTake takes an idle connection without waiting. It returns false if the pool is closed, or if no suitable connection
// is idle (see [Cluster.nextIdle]).
func (c *Cluster) tryTake(want Want) (grant, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed || c.idle == 0 {
		return grant{}, false
	}
	now := c.clock.now()
	b := c.nextIdle(&want, now)
	if b == nil {
		return grant{}, false
	}
	g := c.takeFrom(b, &want, now)
	return g, g.err == nil
}

// wait blocks until the waiter gets a connection or an error. A connection that arrives just as the wait times out is
// still accepted.
func (c *Cluster) wait(ctx context.Context, w *waiter, until time.Time) grant {
	timeout := time.NewTimer(time.Until(until))
	defer timeout.Stop()

	// If the caller is still waiting after lateAfter, try again to find a connection for it.
	reconsider := time.AfterFunc(lateAfter+time.Millisecond, func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		w.paced = false

		// Check whether another broker can serve the caller now. The caller may be waiting for a preferred
		// broker that has hung, and whose connections are therefore all busy. The pool stops preferring a broker
		// that has not responded for lateAfter.
		c.serveQueueAt(w.node)

		// As a last resort, try to free a connection by aborting a low-priority request.
		c.preemptFor(w)
	})
	defer reconsider.Stop()

	for {
		select {
		case g := <-w.granted:
			return g
		case <-ctx.Done():
		case <-timeout.C:
		}
		if g, ends := c.giveUp(ctx, w); ends {
			return g
		}
		timeout.Reset(c.cfg.AcquireTimeout)
	}
}

// giveUp decides what happens to the waiter w when its timer fires or ctx ends. Normally the wait is over, and giveUp
// returns w's result and true. It returns false if w should keep waiting.
func (c *Cluster) giveUp(ctx context.Context, w *waiter) (g grant, ends bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	select {
	case g := <-w.granted:
		return g, true
	default:
	}
	err, isAtLimit := ctx.Err(), c.waitsForYieldingLimit(&w.want)

	// Low-priority callers share a limited number of connections per broker (see [Yielding]). If isAtLimit is true, this
	// caller is waiting for its turn within that limit. It keeps waiting until its context ends, even past AcquireTimeout.
	if err == nil && isAtLimit {
		return grant{}, false
	}
	if err == nil { // [Cluster.wait] calls preemptFor only after lateAfter, and AcquireTimeout may be shorter
		c.preemptFor(w)
	}
	c.waiters.Remove(w.place)
	isOverloaded := isAtLimit && c.dialing == 0 // if dials are still running, blame a slow link, not overload
	if err == nil || isOverloaded && errors.Is(err, context.DeadlineExceeded) {
		return grant{err: c.waitTimedOut(&w.want)}, true
	}
	return grant{err: canceledWait(c.addDNSCause(err, &w.want))}, true
}

// waitTimedOut returns the error for a wait that timed out. It distinguishes three causes: all connections are busy, the
// connected brokers have all stopped responding, or no connection is open.
func (c *Cluster) waitTimedOut(want *Want) error {
	now := c.clock.now()
	var silent kafkaconn.Causes
	for _, b := range c.brokers {
		if b.open() == 0 || !want.accepts(b) {
			continue
		}
		silence := b.activity.silentFor(now)
		if silence <= b.health.lateAfter {
			c.count.exhausted.Add(1)
			return c.exhausted(fmt.Errorf("no connection became free within %s", c.acquireTimeout(want).Round(time.Millisecond)))
		}
		silent = append(silent, fmt.Errorf("%s has not answered for %s", b.addr, silence.Round(100*time.Millisecond)))
	}
	if len(silent) > 0 {
		return &Error{Kind: Timeout, Op: "acquire", Err: silent}
	}
	return c.noBrokerError(want)
}

// canceledWait returns the error for a caller whose own context ended.
func canceledWait(err error) error {
	if errors.Is(err, context.DeadlineExceeded) {
		return &Error{Kind: Timeout, Op: "acquire", Err: fmt.Errorf("no connection before the caller's deadline: %w", err)}
	}
	return fmt.Errorf("acquire: the caller gave up: %w", err)
}

func errClosed() error {
	return &Error{Kind: Closed, Op: "acquire", Err: errors.New("the pool is closed")}
}

// ErrTooManyWait means that the queue of callers waiting for a connection is full. The limit is MaxWaiters. Low-priority
// callers have a separate limit, which grows with the number of brokers (see [Yielding]).
var ErrTooManyWait = errors.New("too many requests are waiting for a connection")

// exhausted returns the error that says that no connection is free. It has the kind Exhausted, and wraps the
// given cause. Its text shows the pool's connection counts, or blames a client quota if a connection is
// being throttled. The caller holds c.mu.
func (c *Cluster) exhausted(what error) error {
	inUse := 0
	for _, b := range c.brokers {
		inUse += b.inUse
	}
	err := fmt.Errorf("%w: %d connections in use, %d idle, %d being opened, %d callers waiting", what, inUse, c.idle, c.dialing, c.waiters.Len())
	if c.throttled > 0 {
		err = kafkaconn.Advise(fmt.Errorf("the brokers are throttling coordsvc because of a client quota (%w)", what),
			fmt.Sprintf("raise the quota for its user or for client id %q only if the brokers have spare capacity, or send fewer calls", c.cfg.ClientID))
	}
	return &Error{Kind: Exhausted, Op: "acquire", Err: err}
}

// The ranks order the brokers from best to worst. Among the connected brokers that suit a caller's [Want], the pool uses
// only those with the best rank. If their connections are all busy, the caller waits rather than getting a worse broker.
const (
	rankServing              = iota // Metadata lists the broker, or no broker has been discovered
	rankCallerAvoids                // the caller has asked to avoid the broker, in [Want.Avoid]
	rankFallback                    // a bootstrap address that Metadata does not list
	rankCallerAvoidsFallback        // such a bootstrap address, which the caller has also asked to avoid
	rankMayBeReplaced               // the broker is no longer cut off, but its connections may still lead to an old machine
	rankCutOff                      // the broker still responds, but it is cut off or stale
	rankAvoided                     // the pool itself avoids the broker, see [health.avoid]
	rankNone                        // worse than any broker; a search starts with this rank
)

func (c *Cluster) rank(b *broker, want *Want, now instant) int {
	callerAvoids := slices.Contains(want.Avoid, b.addr)
	switch {
	case b.health.avoid(now):
		return rankAvoided
	case b.membership.isCutOff(), c.mayBeStale(b):
		return rankCutOff
	case !b.membership.isTrusted():
		return rankMayBeReplaced
	case callerAvoids && c.isFallback(b):
		return rankCallerAvoidsFallback
	case callerAvoids:
		return rankCallerAvoids
	case c.isFallback(b):
		return rankFallback
	default:
		return rankServing
	}
}

// isFallback reports whether the pool has discovered brokers, and b is not one of them. The caller holds c.mu.
func (c *Cluster) isFallback(b *broker) bool { return c.discovered > 0 && !b.discovered }

// nextIdle chooses the broker whose idle connection a caller should get, or returns nil if the caller must
// wait. Among the connected brokers that suit want, it considers only those with the best rank (see
// [Cluster.rank]). The caller holds c.mu.
func (c *Cluster) nextIdle(want *Want, now instant) *broker {
	c.rotation++
	var next *broker
	best := rankNone
	brokers := c.candidates(want)
	for i := range brokers {
		b := brokers[(c.rotation+i)%len(brokers)]
		if b.open() == 0 || !want.accepts(b) {
			continue
		}
		rank := c.rank(b, want, now)

		// A lower rank is better (see [Cluster.rank]), and only the best brokers may serve the caller. So when
		// the loop finds a better rank, it discards the broker chosen so far. If no broker of that rank has an
		// idle connection, the caller waits.
		if rank < best {
			best, next = rank, nil
		}

		isCandidate := rank == best && b.idle > 0 && !c.isAtYieldingLimit(want, b)
		if isCandidate && (next == nil || want.prefers(b, next, b.cost() < next.cost())) {
			next = b
		}
	}
	return next
}

// takeFrom takes one of b's idle connections. There must be at least one. The caller holds c.mu.
func (c *Cluster) takeFrom(b *broker, want *Want, now instant) grant {
	res, err := b.pool.Acquire(context.Background())
	if err != nil {
		return grant{err: errClosed()} // puddle fails here only if it is closed
	}
	b.idle--
	c.idle--
	b.inUse++
	if want.yields {
		b.yielding = append(b.yielding, res.Value())
	}
	return grant{b: b, res: res, when: now}
}

// takeAll takes all idle connections of b. The caller holds c.mu.
func (c *Cluster) takeAll(b *broker) []*puddle.Resource[*conn] {
	all := b.pool.AcquireAllIdle()
	c.idle -= b.idle
	b.idle = 0
	b.inUse += len(all)
	return all
}

// serveQueue hands out idle connections, begins the dials that waiters need, and fails the waiters that no broker can
// serve. Call it after each change to brokers or connections. The caller holds c.mu.
func (c *Cluster) serveQueue() { c.serveQueueAt(kafkawire.NoNode) }

// serveQueueAt is like serveQueue, for a change that concerns only the broker with the given id. To save time, it skips
// the callers that are waiting for other brokers. In a large cluster, the ok-to-stop command queues thousands of such
// callers. Given NoNode, serveQueueAt skips nobody.
func (c *Cluster) serveQueueAt(node int32) {
	if c.closed || c.waiters.Len() == 0 {
		return
	}
	c.handOut(node)
	c.dialForWaiters(node)
	c.failUnservable(node)
}

// handOut gives each idle connection to the first waiter that can use it. If node is a broker's id, handOut skips the
// waiters that need a different broker. Pass NoNode to consider all waiters.
func (c *Cluster) handOut(node int32) {
	now := c.clock.now()
	for e := c.waiters.Front(); e != nil && c.idle > 0; {
		w, next := e.Value.(*waiter), e.Next()
		e = next
		if w.needsOtherBroker(node) {
			continue
		}
		if b := c.nextIdle(&w.want, now); b != nil {
			c.waiters.Remove(w.place)
			w.served = true
			w.granted <- c.takeFrom(b, &w.want, now)
		}
	}
}

// dialForWaiters starts dials for the callers in the queue, aiming for one connection per caller.
func (c *Cluster) dialForWaiters(node int32) {
	now := c.clock.now()

	// Work out how many new connections the waiters need. Subtract the connections that will soon be ready: those being
	// dialed or re-authenticated. Slow dials (see hedgeAfter) are not subtracted, because a new dial to another broker may
	// finish sooner.
	missing := c.dialForSpecificBrokers(node, now) - (c.dialing - c.slowDials) - c.renewing
	noneFrom := kafkawire.Version(math.MaxInt16) // the lowest FindCoordinator version for which nextDial found no broker
	for e := c.waiters.Front(); e != nil && missing > 0; e = e.Next() {
		want := &e.Value.(*waiter).want
		if want.oneBroker() || want.FindCoordinator >= noneFrom {
			continue
		}
		b := c.nextDial(want, now)
		if b == nil {
			noneFrom = want.FindCoordinator
			continue
		}
		c.dial(b)
		missing--
	}
}

// dialForSpecificBrokers starts dials for the waiters that each need a particular broker. It returns the number of waiters
// that accept any broker, for [Cluster.dialForWaiters]. The parameter node is a filter: waiters that ask for another
// broker id are skipped. With NoNode, no waiter is skipped.
func (c *Cluster) dialForSpecificBrokers(node int32, now instant) (others int) {
	for e := c.waiters.Front(); e != nil; e = e.Next() {
		w := e.Value.(*waiter)
		if w.needsOtherBroker(node) {
			continue
		}
		want := &w.want
		if !want.oneBroker() {
			others++
			continue
		}

		b := c.nextDial(want, now)
		needsDial := b != nil && !want.noDial && b.dialing == b.slowDials && !c.isAtYieldingLimit(want, b)
		if needsDial && !c.defersDial(w, b) {
			c.dial(b)
		}
	}
	return others
}

// nextDial returns the broker to dial for a waiter, or nil. The caller holds c.mu.
func (c *Cluster) nextDial(want *Want, now instant) *broker {
	connectedRank := rankNone // the best rank among the brokers that have an open connection
	brokers := c.candidates(want)
	for _, b := range brokers {
		if b.open() > 0 && want.accepts(b) {
			connectedRank = min(connectedRank, c.rank(b, want, now))
		}
	}

	var next *broker
	best := rankNone
	c.rotation++
	for i := range brokers {
		b := brokers[(c.rotation+i)%len(brokers)]
		if !want.accepts(b) || !c.mayDial(b, now) {
			continue
		}
		rank := c.rank(b, want, now)
		if rank > connectedRank {
			continue
		}
		if rank < best || rank == best && want.prefers(b, next, b.open()+b.dialing < next.open()+next.dialing) {
			best, next = rank, b
		}
	}
	return next
}

// failUnservable returns an error to each queued caller that no broker can serve, so that the caller doesn't wait until
// its deadline. For example, the caller may need a broker that is down. It checks the callers that could have used the
// given node, or all callers if node is NoNode.
func (c *Cluster) failUnservable(node int32) {
	now := c.clock.now()
	for e := c.waiters.Front(); e != nil; {
		w, next := e.Value.(*waiter), e.Next()
		if !w.needsOtherBroker(node) && !c.canBeServed(&w.want, now) {
			c.waiters.Remove(e)
			w.granted <- grant{err: c.noBrokerError(&w.want)}
		}
		e = next
	}
}

func (c *Cluster) canBeServed(want *Want, now instant) bool {
	for _, b := range c.candidates(want) {
		if want.accepts(b) && (b.open() > 0 || b.dialing > 0 || c.mayDial(b, now)) {
			return true
		}
	}
	return false
}

// noBrokerError returns an error that says why no broker can serve the caller. The caller holds c.mu.
func (c *Cluster) noBrokerError(want *Want) error {
	var tried kafkaconn.Causes
	var highest *broker // of the brokers that are too old, the one with the highest FindCoordinator version
	capable := false    // some unconnected broker might support the required version
	for _, b := range c.brokers {
		switch {
		case !want.matchesNodeAndAddr(b):
		case want.accepts(b):
			tried = append(tried, b.whyUnconnected())
			capable = capable || c.maySupport(b, want.FindCoordinator)
		case highest == nil || b.version() > highest.version():
			highest = b
		}
	}

	if highest != nil && !capable {
		return tooOld(highest.newest, want.FindCoordinator)
	}
	if len(tried) == 0 {
		return c.notListed(want)
	}

	e := &Error{Kind: tried.CommonKind(), Op: "acquire", Err: fmt.Errorf("no broker is reachable: %w", tried)}
	if Advised(tried) {
		e.Err = tried
	}
	if want.oneBroker() {
		e.Err = fmt.Errorf("%s is not reachable: %w", want, tried)
	}
	var first *Error
	if e.Kind == Unsupported && errors.As(tried[0], &first) {
		e.Have, e.Want = first.Have, first.Want
	}

	if Advised(e) {
		return e // no need for NamedError: [Config.SettingNames] has already rewritten the errors in tried
	}
	return c.connections.NamedError(e)
}

// maySupport reports whether the unconnected broker b might support version v of FindCoordinator. If it might, a failed
// Acquire should report that b is down, rather than that the cluster is too old for v. The caller holds c.mu.
//
// The pool learns a broker's FindCoordinator versions only by connecting to it.
func (c *Cluster) maySupport(b *broker, v kafkawire.Version) bool {
	// The dial in progress may yet show that the broker's version is new enough.
	if b.dialing > 0 {
		return true
	}
	// The pool was connected to b earlier, so use the version from that connection.
	if b.newest != nil {
		return b.version() >= v
	}

	// We have never connected to b, so its FindCoordinator versions are unknown. Return true only if b may be a cluster
	// member that is down. Such a broker might support v when it comes back.
	kind := KindOf(b.whyUnconnected())
	// An address that Metadata omits doesn't count as a member, unless the pool has discovered no brokers at all.
	mayBeMember := b.discovered || c.discovered == 0
	// An address that failed with a TLS or SASL error doesn't count as down.
	return mayBeMember && (kind == Unreachable || kind == Timeout)
}

func tooOld(highest *conn, least kafkawire.Version) error {
	return &Error{Kind: Unsupported, Op: "acquire", Have: highest.Versions().Offered(kafkawire.APIKeyFindCoordinator),
		Want: kafkawire.VersionRange{Min: least, Max: kafkawire.Supported(kafkawire.APIKeyFindCoordinator).Max},
		Err: fmt.Errorf("FindCoordinator v%d or later is needed; the highest version that a reachable broker supports is v%d (%s)",
			least, highest.Versions().FindCoordinator, highest.Addr())}
}

// notListed returns the error for a broker that Metadata does not list. If want has a node id that the pool remembers from
// earlier Metadata, the error says that the broker is down. Otherwise it wraps [ErrUnknownBroker]. The caller holds c.mu.
func (c *Cluster) notListed(want *Want) error {
	if want.Node != nil {
		if d, ok := c.departed[*want.Node]; ok {
			return &Error{Kind: Unreachable, Addr: d.addr, Op: "acquire",
				Err: fmt.Errorf("%s is down; %w since %s", want, ErrDropped, d.since.UTC().Format(time.TimeOnly))}
		}
	}
	why := "the cluster does not list it"
	if !c.cfg.DiscoverBrokers {
		why = "it has no bootstrap address, and broker discovery is off"
	}
	return &Error{Kind: Unreachable, Op: "acquire", Err: fmt.Errorf("%w: %s: %s", ErrUnknownBroker, want, why)}
}

// mayDial reports whether a new dial to b may start now. It enforces MaxConnectionsPerBroker and the backoff
// after failed dials.
//
// A dial can take a long time if b is down or hung. Starting more dials would then only add to the stuck ones. So while a
// dial to b is in progress, another may start only in the cases below.
func (c *Cluster) mayDial(b *broker, now instant) bool {
	const few = 3

	hasRoom := b.open()+b.dialing < c.cfg.MaxConnectionsPerBroker
	switch {
	case !hasRoom || !b.health.mayDial(now):
		return false
	case b.dialing == 0:
		return true
	case b.open() > 0:
		return b.slowDials == 0
	default:
		// No connection is open yet. Allow an extra dial if all dials in progress are slow, but the address has
		// responded recently. The address may be a load balancer with one hung broker behind it, and the extra
		// dial may reach a healthy one.
		allAreSlow := b.slowDials == b.dialing

		// With SASL, allow no extra dial. The broker may just be slow to check the password, and another dial would be another
		// login attempt.
		return allAreSlow && b.dialing < few && b.dialer.SpokeRecently() && c.cfg.SASL == nil
	}
}
