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

// waiter is a caller in the queue. [waiter.granted] is buffered, so sending the result never blocks.
type waiter struct {
	want    Want
	node    int32 // the only broker that it accepts, or NoNode
	granted chan grant
	place   *list.Element
	served  bool // it has got a connection; under Cluster.mu
	paced   bool // see [Cluster.defersDial]; under Cluster.mu
}

// waitsForOther reports whether the waiter accepts only a broker other than node. It is false for NoNode.
func (w *waiter) waitsForOther(node int32) bool {
	return node != kafkawire.NoNode && w.node != kafkawire.NoNode && w.node != node
}

// grant is a connection for one caller, or an error.
type grant struct {
	b    *broker
	res  *puddle.Resource[*conn]
	when int64 // by the clock of the cluster
	err  error
}

// take returns an idle connection, or adds the caller to the queue, where yielding callers wait behind all others. If the
// argument again is true, the caller's previous connection was unusable, so it goes to the front of its part of the
// queue.
func (c *Cluster) take(want Want, maxWaiters int, again bool) (grant, *waiter) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed {
		return grant{err: errClosed()}, nil
	}
	// Taking an idle connection is fair to the waiters: if it suited one of them, it would not be idle.
	if c.idle > 0 {
		now := c.clock.now()
		if b := c.nextIdle(&want, now); b != nil {
			return c.takeFrom(b, &want, now), nil
		}
	}
	firstYielding, alike := c.yieldingWaiters()
	if want.yields { // ok-to-stop sends several requests per broker, so yielding callers get more places in the queue
		const brokersPerQueue = 100
		alike /= 1 + len(c.brokers)/brokersPerQueue
	} else {
		alike = c.waiters.Len() - alike
	}
	if !again && alike >= maxWaiters {
		c.count.exhausted.Add(1)
		return grant{err: c.exhausted(ErrTooManyWait)}, nil
	}
	w := &waiter{want: want, node: kafkawire.NoNode, granted: make(chan grant, 1), paced: c.mayPace(&want)}
	if want.Node != nil {
		w.node = *want.Node
	}
	switch {
	case again && !want.yields:
		w.place = c.waiters.PushFront(w)
	case firstYielding != nil && (again || !want.yields):
		w.place = c.waiters.InsertBefore(w, firstYielding)
	default:
		w.place = c.waiters.PushBack(w)
	}
	c.count.waited.Add(1)
	c.serveQueueAt(w.node)
	return grant{}, w
}

// tryTake takes an idle connection if there is one.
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

// wait blocks until the waiter gets a connection or an error. It still accepts a grant that arrives just as it gives up.
func (c *Cluster) wait(ctx context.Context, w *waiter, until time.Time) grant {
	timeout := time.NewTimer(time.Until(until))
	defer timeout.Stop()
	// After lateAfter, check again: the preferred brokers may have gone silent, so that others can now serve the
	// caller, or a yielding caller may have to give up its connection.
	reconsider := time.AfterFunc(lateAfter+time.Millisecond, func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		w.paced = false
		c.serveQueueAt(w.node)
		c.recallFor(w)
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

// giveUp ends a wait after a timeout, or after ctx has ended. The exception is a yielding caller that waits because the
// yielding share is used up: it keeps waiting until ctx ends.
func (c *Cluster) giveUp(ctx context.Context, w *waiter) (g grant, ends bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	select {
	case g := <-w.granted:
		return g, true
	default:
	}
	err, forShare := ctx.Err(), c.waitsForShare(&w.want)
	if err == nil && forShare {
		return grant{}, false
	}
	if err == nil { // the timer in [Cluster.wait] has not recalled a connection yet if AcquireTimeout is below lateAfter
		c.recallFor(w)
	}
	c.waiters.Remove(w.place)
	isOverloaded := forShare && c.dialing == 0 // while connections are being made, the link is slow, not the pool full
	if err == nil || isOverloaded && errors.Is(err, context.DeadlineExceeded) {
		return grant{err: c.waitTimedOut(&w.want)}, true
	}
	return grant{err: canceledWait(c.blameDNS(err, &w.want))}, true
}

// waitTimedOut returns the error for a wait that timed out. It distinguishes three causes: all connections are busy,
// all of them wait for silent brokers, or no connection is open.
func (c *Cluster) waitTimedOut(want *Want) error {
	now := c.clock.now()
	var silent kafkaconn.Causes
	for _, b := range c.brokers {
		if b.open() == 0 || !want.accepts(b) {
			continue
		}
		owing := b.activity.silentFor(now)
		if owing <= b.health.lateAfter {
			c.count.exhausted.Add(1)
			return c.exhausted(fmt.Errorf("no connection became free within %s", c.acquireTimeout(want).Round(time.Millisecond)))
		}
		silent = append(silent, fmt.Errorf("%s has not answered for %s", b.addr, owing.Round(100*time.Millisecond)))
	}
	if len(silent) > 0 {
		return &Error{Kind: Timeout, Op: "acquire", Err: silent}
	}
	return c.noneServes(want)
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

// ErrTooManyWait says that MaxWaiters callers wait for a connection already.
var ErrTooManyWait = errors.New("too many requests are waiting for a connection")

// exhausted returns an error of kind Exhausted that wraps its argument and adds the pool's connection counts. c.mu is held.
func (c *Cluster) exhausted(what error) error {
	inUse := 0
	for _, b := range c.brokers {
		inUse += b.inUse
	}
	err := fmt.Errorf("%w: %d connections in use, %d idle, %d being opened, %d callers waiting", what, inUse, c.idle, c.dialing, c.waiters.Len())
	if c.resting > 0 {
		err = kafkaconn.Advise(fmt.Errorf("the brokers are throttling coordsvc because of a client quota (%w)", what),
			fmt.Sprintf("raise the quota for its user or for client id %q only if the brokers have spare capacity, or send fewer calls", c.cfg.ClientID))
	}
	return &Error{Kind: Exhausted, Op: "acquire", Err: err}
}

// The ranks of brokers. The pool does not use a broker while one of a lower rank has an open connection.
const (
	rankServing   = iota // Metadata lists the broker, or no broker has been discovered
	rankUnwelcome        // the caller has asked to avoid the broker, in [Want.Avoid]
	rankFallback         // a bootstrap address that Metadata does not list
	rankCutOff           // other brokers no longer list the broker
	rankAvoided          // the pool itself avoids the broker, see [health.avoid]
	rankNone             // worse than any broker; a search starts with this rank
)

func (c *Cluster) rank(b *broker, want *Want, now int64) int {
	switch {
	case b.health.avoid(now):
		return rankAvoided
	case b.cutOff:
		return rankCutOff
	case slices.Contains(want.Avoid, b.addr):
		return rankUnwelcome
	case c.discovered > 0 && !b.discovered:
		return rankFallback
	default:
		return rankServing
	}
}

// nextIdle returns the broker whose idle connection suits the caller best, or nil. c.mu is held.
func (c *Cluster) nextIdle(want *Want, now int64) *broker {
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
		if rank < best {
			best, next = rank, nil
		}

		isCandidate := rank == best && b.idle > 0 && !c.lacksShare(want, b)
		if isCandidate && (next == nil || want.prefers(b, next, b.cost() < next.cost())) {
			next = b
		}
	}
	return next
}

// takeFrom takes an idle connection of b, which must have one. c.mu is held.
func (c *Cluster) takeFrom(b *broker, want *Want, now int64) grant {
	res, err := b.pool.Acquire(context.Background())
	if err != nil {
		return grant{err: errClosed()} // puddle has no other reason
	}
	b.idle--
	c.idle--
	b.inUse++
	if want.yields {
		b.yielding = append(b.yielding, res.Value())
	}
	return grant{b: b, res: res, when: now}
}

// takeAll takes all idle connections of b. c.mu is held.
func (c *Cluster) takeAll(b *broker) []*puddle.Resource[*conn] {
	all := b.pool.AcquireAllIdle()
	c.idle -= b.idle
	b.idle = 0
	b.inUse += len(all)
	return all
}

// serveQueue hands out idle connections, begins the dials that waiters need, and fails the waiters that no broker can
// serve. Call it after each change to brokers or connections. c.mu is held.
func (c *Cluster) serveQueue() { c.serveQueueAt(kafkawire.NoNode) }

// serveQueueAt is serveQueue for a change that concerns only one broker. It skips callers that wait for other brokers,
// because ok-to-stop queues thousands of them in a large cluster. With NoNode, it skips nobody.
func (c *Cluster) serveQueueAt(node int32) {
	if c.closed || c.waiters.Len() == 0 {
		return
	}
	c.handOut(node)
	c.grow(node)
	c.turnAway(node)
}

// handOut gives each idle connection to the first waiter that it suits.
func (c *Cluster) handOut(node int32) {
	now := c.clock.now()
	for e := c.waiters.Front(); e != nil && c.idle > 0; {
		w, next := e.Value.(*waiter), e.Next()
		e = next
		if w.waitsForOther(node) {
			continue
		}
		if b := c.nextIdle(&w.want, now); b != nil {
			c.waiters.Remove(w.place)
			w.served = true
			w.granted <- c.takeFrom(b, &w.want, now)
		}
	}
}

// grow begins dials until there is one in progress for each waiter. Slow dials do not count, because another broker may
// be quicker. A connection that is re-authenticating will soon be free, so it counts as a dial.
func (c *Cluster) grow(node int32) {
	now := c.clock.now()
	missing := c.growForOneBroker(node, now) - (c.dialing - c.slow) - c.renewing
	noneFrom := kafkawire.Version(math.MaxInt16) // no broker can be dialed for this version or a higher one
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

// growForOneBroker begins the dials for waiters that accept only one broker: dials to other brokers
// do not help them. It returns the number of all other waiters.
func (c *Cluster) growForOneBroker(node int32, now int64) (others int) {
	for e := c.waiters.Front(); e != nil; e = e.Next() {
		w := e.Value.(*waiter)
		if w.waitsForOther(node) {
			continue
		}
		want := &w.want
		if !want.oneBroker() {
			others++
			continue
		}

		b := c.nextDial(want, now)
		needsDial := b != nil && b.dialing == b.slow && !c.lacksShare(want, b)
		if needsDial && !c.defersDial(w, b) {
			c.dial(b)
		}
	}
	return others
}

// nextDial returns the broker to dial for a waiter, or nil. c.mu is held.
func (c *Cluster) nextDial(want *Want, now int64) *broker {
	live := rankNone // the best rank that has a connection already
	brokers := c.candidates(want)
	for _, b := range brokers {
		if b.open() > 0 && want.accepts(b) {
			live = min(live, c.rank(b, want, now))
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
		if rank > live {
			continue
		}
		if rank < best || rank == best && want.prefers(b, next, b.open()+b.dialing < next.open()+next.dialing) {
			best, next = rank, b
		}
	}
	return next
}

// turnAway fails each waiter that cannot get a connection: none of the brokers that it accepts is connected, is being
// dialed, or may be dialed now.
func (c *Cluster) turnAway(node int32) {
	now := c.clock.now()
	for e := c.waiters.Front(); e != nil; {
		w, next := e.Value.(*waiter), e.Next()
		if !w.waitsForOther(node) && !c.hopeFor(&w.want, now) {
			c.waiters.Remove(e)
			w.granted <- grant{err: c.noneServes(&w.want)}
		}
		e = next
	}
}

func (c *Cluster) hopeFor(want *Want, now int64) bool {
	for _, b := range c.candidates(want) {
		if want.accepts(b) && (b.open() > 0 || b.dialing > 0 || c.mayDial(b, now)) {
			return true
		}
	}
	return false
}

// noneServes says why no broker can serve the caller. c.mu is held.
func (c *Cluster) noneServes(want *Want) error {
	var tried kafkaconn.Causes
	var highest *broker // the broker with the highest version among those that are too old
	capable := false    // a broker without a connection may support the version
	for _, b := range c.brokers {
		switch {
		case !want.names(b):
		case want.accepts(b):
			tried = append(tried, b.trouble())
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
		return e // SettingNames has already been applied to its causes
	}
	return c.connections.NamedError(e)
}

// maySupport reports whether a broker without a connection may support a version of FindCoordinator. A failed dial says
// nothing about versions, but a dead bootstrap address that Metadata doesn't list is no broker to wait for. The caller
// holds c.mu.
func (c *Cluster) maySupport(b *broker, v kafkawire.Version) bool {
	if b.dialing > 0 {
		return true
	}
	if b.newest != nil {
		return b.version() >= v
	}

	kind := KindOf(b.trouble())
	mayBeMember := b.discovered || c.discovered == 0
	return mayBeMember && (kind == Unreachable || kind == Timeout)
}

func tooOld(highest *conn, least kafkawire.Version) error {
	return &Error{Kind: Unsupported, Op: "acquire", Have: highest.Versions().Offered(kafkawire.APIKeyFindCoordinator),
		Want: kafkawire.VersionRange{Min: least, Max: kafkawire.Supported(kafkawire.APIKeyFindCoordinator).Max},
		Err: fmt.Errorf("FindCoordinator v%d or later is needed; the highest version that a reachable broker supports is v%d (%s)",
			least, highest.Versions().FindCoordinator, highest.Addr())}
}

// notListed returns the error for a broker that Metadata does not list. If Metadata listed the broker earlier, the
// error says that it is down. c.mu is held.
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

// mayDial reports whether a new dial to b may begin. While b has no open connection or a dial is slow, only one dial runs at
// a time, because its result applies to all waiters. The exception is an unconnected broker that responded recently and whose
// dials are all slow: it gets a few dials, because its address may stand for several brokers of which one hangs. With SASL
// there is no exception, so that a broker that is slow to check a password does not get it again.
func (c *Cluster) mayDial(b *broker, now int64) bool {
	const few = 3

	hasRoom := b.open()+b.dialing < c.cfg.MaxConnectionsPerBroker
	switch {
	case !hasRoom || !b.health.mayDial(now):
		return false
	case b.dialing == 0:
		return true
	case b.open() > 0:
		return b.slow == 0
	default:
		allAreSlow := b.slow == b.dialing
		return allAreSlow && b.dialing < few && b.dialer.SpokeRecently() && c.cfg.SASL == nil
	}
}
