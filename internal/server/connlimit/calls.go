package connlimit

import (
	"container/list"
	"context"
	"net"
	"sync/atomic"
	"time"
)

// slowReadRate is how many bytes per second we expect even a slow client to read.
const slowReadRate = 64 << 10

// MaxSendTime is how long a client may take to read a response, and so how long a response may keep its connection open.
const MaxSendTime = 20 * time.Second

// A connection is an open connection from a caller.
type connection struct {
	owner    *Limiter
	socket   net.Conn
	port     Port
	host     string
	accepted time.Time
	paused   atomic.Int64 // see [Paused]
	credit   atomic.Int64 // positive if most of its recent calls were served; see [AddCredit]

	// owner.mu guards the remaining fields.
	calls  int  // the calls in progress, and the responses that may still be on their way
	active bool // net/http has a request in progress, which counts as one call
	used   bool // a call has begun at some time
	extra  int  // how many further connections it counts as, because of its large buffers

	mayBeSending bool // the latest request has a long body that we haven't read, see [lingeringSocket.CloseWrite]

	// These fields belong to idleConnections.
	queue     *idleQueue // nil while the connection is not idle
	place     *list.Element
	idleSince time.Time
}

// connectionKey is the context key for the *connection of a call.
type connectionKey struct{}

// updateConnection applies change to the connection of ctx, if it has one.
func updateConnection(ctx context.Context, change func(*Limiter, *connection)) {
	if c, ok := ctx.Value(connectionKey{}).(*connection); ok {
		c.update(change)
	}
}

// update calls change while it holds c.owner.mu.
func (c *connection) update(change func(*Limiter, *connection)) {
	c.owner.mu.Lock()
	defer c.owner.mu.Unlock()
	change(c.owner, c)
}

// isUnusedChannel reports whether c is a gRPC connection that has never carried a call.
func (c *connection) isUnusedChannel() bool { return c.port == GRPCPort && !c.used }

// beginCall keeps c open until the matching endCall. The caller holds l.mu.
func (l *Limiter) beginCall(c *connection) {
	l.idle.remove(c)
	c.calls++
	c.used = true
}

// endCall makes c idle if this was its last call. The caller holds l.mu.
func (l *Limiter) endCall(c *connection) {
	c.calls--
	if c.calls == 0 && l.isOpen(c) {
		l.idle.add(c)
	}
}

// countTwice records that c has read a large request over TLS. The caller holds l.mu.
func (l *Limiter) countTwice(c *connection) { l.countExtra(c, 1) }

// countExtra raises c.extra to the given number. The caller holds l.mu.
func (l *Limiter) countExtra(c *connection, extra int) {
	if extra > c.extra && l.isOpen(c) {
		l.count(c.host, extra-c.extra)
		c.extra = extra
	}
}

// noteHTTP2Headers tells the connection of ctx about headers of the given size, in bytes, including the URL.
func noteHTTP2Headers(ctx context.Context, size int) {
	if size > largeRequestBytes {
		extra := max(1, size/longHeaderBytes)
		updateConnection(ctx, func(l *Limiter, c *connection) { l.countExtra(c, extra) })
	}
}

// keepOpenToSend treats the HTTP/2 connection of ctx as busy while a slow client may still be reading a response of the
// given size, in bytes. We can't know when the response has arrived: grpc-go ends a call once it has queued the response,
// and the kernel drops the unsent data of a closed socket when the client's next WINDOW_UPDATE arrives.
func keepOpenToSend(ctx context.Context, size int) {
	needed := min(time.Duration(size)*time.Second/slowReadRate, MaxSendTime)
	if needed <= minIdleTime {
		return
	}

	if c, ok := ctx.Value(connectionKey{}).(*connection); ok {
		c.update((*Limiter).beginCall)
		time.AfterFunc(needed, func() { c.update((*Limiter).endCall) })
	}
}
