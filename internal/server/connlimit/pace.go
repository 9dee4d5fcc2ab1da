package connlimit

import (
	"context"
	"crypto/tls"
	"net"
	"runtime"
	"runtime/metrics"
	"sync/atomic"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/grpc/tap"
)

// A Pacer slows down the HTTP/2 connections, for gRPC and for REST, while calls pile up. Such a connection starts a
// goroutine for each call that it reads. Clients that retry at once would start calls faster than we refuse them, and
// thousands would wait in memory, where no limit counts them. HTTP/1 needs no pacing, because it carries one call at a time.
//
// While the server is busy, a connection lets other calls run before it reads more, and waits if too many are being refused.
// That would starve a proxy's connection, so one with credit ([AddCredit]) is paced only when the calls fill the limit.
type Pacer struct {
	// MaxCalls is the limit on calls in flight. The Pacer lets more calls than that begin, so that the callers of a storm
	// are refused, and learn of the overload. It must not change while the server runs.
	MaxCalls int

	calls atomic.Int64
	// surplusEnded is closed when there are few enough calls again. It is nil unless a connection has been waiting for that.
	surplusEnded atomic.Pointer[chan struct{}]
}

const (
	// maxRunnable is how many goroutines may be waiting for a CPU before a connection without credit is paced.
	maxRunnable = 200
	// maxCredit limits a connection's credit and its debt, so that only its recent calls count.
	maxCredit = 32
	// stormReadBytes limits a read while the server is busy, because a compressed request takes only a few bytes.
	stormReadBytes = 256
	// Up to fewCalls calls at once are no storm, and so not worth a system call each.
	fewCalls = 100
	// maxSurplus is how many calls beyond MaxCalls may be on their way to a refusal.
	maxSurplus = 200
	// maxPause limits each wait for those calls, so that no connection stands still if they are stuck. It must be short,
	// because a gRPC connection doesn't finish its responses either while it waits.
	maxPause = 100 * time.Millisecond
)

// Begin counts a call whose goroutine is running, until the matching call of End.
func (p *Pacer) Begin() { p.calls.Add(1) }

// End undoes [Pacer.Begin].
func (p *Pacer) End() {
	if p.calls.Add(-1) != p.mostCalls() {
		return
	}
	if ended := p.surplusEnded.Swap(nil); ended != nil {
		close(*ended)
	}
}

func (p *Pacer) mostCalls() int64 { return int64(p.MaxCalls + maxSurplus) }

// AddCredit changes the credit of the connection of ctx, which starts at 0. Losing a concurrent change is harmless.
func AddCredit(ctx context.Context, change int64) {
	if c, ok := ctx.Value(connectionKey{}).(*connection); ok {
		c.credit.Store(min(max(c.credit.Load()+change, -maxCredit), maxCredit))
	}
}

// isBusy reports whether the limit on calls is reached, or whether too many calls are waiting for a CPU. A nil c has no credit.
func (p *Pacer) isBusy(c *connection) bool {
	if p.calls.Load() >= int64(p.MaxCalls) {
		return true
	}
	runnable := []metrics.Sample{{Name: "/sched/goroutines/runnable:goroutines"}}
	metrics.Read(runnable)
	if c != nil && c.credit.Load() > 0 {
		return runnable[0].Value.Uint64() > uint64(p.mostCalls())
	}
	return runnable[0].Value.Uint64() > maxRunnable
}

// pause lets other calls run first, and returns how long that took.
func (p *Pacer) pause() time.Duration {
	start := time.Now()
	runtime.Gosched()
	p.awaitSurplus()
	return time.Since(start)
}

// awaitSurplus waits for the surplus calls to end. It never waits for a call in flight, which may need its body from the
// same connection.
func (p *Pacer) awaitSurplus() {
	if p.calls.Load() <= p.mostCalls() {
		return
	}

	p.surplusEnded.CompareAndSwap(nil, new(make(chan struct{})))
	ended := p.surplusEnded.Load()
	if ended == nil || p.calls.Load() <= p.mostCalls() { // the surplus has ended meanwhile
		return
	}
	select {
	case <-*ended:
	case <-time.After(maxPause):
	}
}

var errClientGone = status.Error(codes.Canceled, "the client has closed the connection")

// Tap is the tap handle of the gRPC server, which calls it for each new call before it reads on.
//
// If a client goes away in a storm, many of its calls are still unread. Tap drops them, because grpc-go would keep each one
// in memory until it has read the last.
func (p *Pacer) Tap(ctx context.Context, _ *tap.Info) (context.Context, error) {
	c, hasConnection := ctx.Value(connectionKey{}).(*connection)
	mayBeStorm := p.calls.Load() > fewCalls || p.isBusy(nil) // credit is no reason to keep the calls of a client that has gone
	if hasConnection && mayBeStorm && isReset(c.socket) {
		return ctx, errClientGone
	}
	if !mayBeStorm || !p.isBusy(c) { // unlike a read, a call is too frequent to pause each time
		return ctx, nil
	}
	paused := p.pause()
	if hasConnection {
		c.paused.Add(int64(paused))
	}
	return ctx, nil
}

// paceIfHTTP2 turns on the pacing in [lingeringSocket.Read] if socket uses HTTP/2. The TLS handshake must be complete.
func paceIfHTTP2(socket net.Conn, c *connection) {
	secured, ok := socket.(*tls.Conn)
	if !ok {
		return
	}
	s, ok := secured.NetConn().(*lingeringSocket)
	if ok && secured.ConnectionState().NegotiatedProtocol == "h2" {
		s.paced.Store(c)
	}
}

// Read implements [net.Conn].
func (s *lingeringSocket) Read(p []byte) (int, error) {
	if c := s.paced.Load(); c != nil {
		pacer := &c.owner.Pacer
		if pacer.isBusy(c) {
			c.paused.Add(int64(pacer.pause()))
			p = p[:min(len(p), stormReadBytes)]
		}
		if c.credit.Load() <= 0 { // one read may start many calls, so let those of the last read run first
			runtime.Gosched()
		}
	}
	return s.TCPConn.Read(p)
}

// Paused returns how long in all the [Pacer] has kept the connection of ctx from reading because the server was busy.
func Paused(ctx context.Context) time.Duration {
	c, ok := ctx.Value(connectionKey{}).(*connection)
	if !ok {
		return 0
	}
	return time.Duration(c.paused.Load())
}
