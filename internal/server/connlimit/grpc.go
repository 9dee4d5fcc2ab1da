package connlimit

import (
	"context"
	"net"
	"syscall"

	"google.golang.org/grpc/credentials"
	healthv1 "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/peer"
	"google.golang.org/grpc/stats"
)

// handshakesToCheck is how many unfinished handshakes forgetFailedHandshakes looks at for each new connection.
const handshakesToCheck = 32

// endpoints identifies a gRPC connection, because grpc-go reports only its addresses.
type endpoints struct{ local, remote string }

func endpointsOf(socket net.Conn) endpoints {
	return endpoints{socket.LocalAddr().String(), socket.RemoteAddr().String()}
}

// expectHandshake lets TagConn find c. The caller holds l.mu.
func (l *Limiter) expectHandshake(c *connection) {
	key := endpointsOf(c.socket)
	if failed := l.handshakes[key]; failed != nil { // the client has reused its port
		l.forget(failed)
	}
	l.handshakes[key] = c
}

// endHandshake undoes expectHandshake. The caller holds l.mu.
func (l *Limiter) endHandshake(c *connection) {
	if key := endpointsOf(c.socket); l.handshakes[key] == c {
		delete(l.handshakes, key)
	}
}

// forgetFailedHandshakes looks for the connections whose handshake has failed or timed out, because grpc-go closes those
// without reporting it. If there are many handshakes, a sample is enough to find room. The caller holds l.mu.
func (l *Limiter) forgetFailedHandshakes() {
	checked := 0
	for _, c := range l.handshakes {
		if isClosed(c.socket) {
			l.forget(c)
			continue
		}
		checked++
		if checked == handshakesToCheck {
			return
		}
	}
}

// isClosed reports whether this process has closed socket. It makes no system call.
func isClosed(socket net.Conn) bool {
	file, ok := socket.(syscall.Conn)
	if !ok {
		return false
	}
	raw, err := file.SyscallConn()
	return err != nil || raw.Control(func(uintptr) {}) != nil
}

// StatsHandler returns the handler through which the gRPC server must report its connections and calls. A stream keeps its
// connection open only if isCall accepts its method.
func (l *Limiter) StatsHandler(isCall func(fullMethod string) bool) stats.Handler {
	return grpcEvents{conns: l, isCall: isCall}
}

type grpcEvents struct {
	conns  *Limiter
	isCall func(fullMethod string) bool
}

// TagConn makes a connection idle once it has finished its handshakes, and lets its calls find it.
func (e grpcEvents) TagConn(ctx context.Context, info *stats.ConnTagInfo) context.Context {
	e.conns.mu.Lock()
	defer e.conns.mu.Unlock()
	c := e.conns.handshakes[endpoints{info.LocalAddr.String(), info.RemoteAddr.String()}]
	if c == nil { // we have closed it
		return ctx
	}

	e.conns.endHandshake(c)
	e.conns.idle.add(c)
	return context.WithValue(ctx, connectionKey{}, c)
}

// HandleConn forgets a connection that has ended.
func (grpcEvents) HandleConn(ctx context.Context, event stats.ConnStats) {
	if _, ok := event.(*stats.ConnEnd); ok {
		updateConnection(ctx, (*Limiter).forget)
	}
}

// notACallKey is the context key that marks a stream that doesn't count as a call.
type notACallKey struct{}

// TagRPC marks the health and reflection streams, because even a leaked channel keeps its health stream open.
func (e grpcEvents) TagRPC(ctx context.Context, info *stats.RPCTagInfo) context.Context {
	if e.isCall(info.FullMethodName) || info.FullMethodName == healthv1.Health_Check_FullMethodName {
		return ctx
	}
	return context.WithValue(ctx, notACallKey{}, true)
}

// HandleRPC counts the calls of a connection.
func (grpcEvents) HandleRPC(ctx context.Context, event stats.RPCStats) {
	if header, ok := event.(*stats.InHeader); ok { // a large token is sent on health streams too
		noteHTTP2Headers(ctx, headersSize(header.Header))
	}
	if ctx.Value(notACallKey{}) != nil {
		return
	}

	switch event := event.(type) {
	case *stats.Begin:
		updateConnection(ctx, (*Limiter).beginCall)
	case *stats.OutPayload:
		keepOpenToSend(ctx, event.WireLength)
	case *stats.End:
		updateConnection(ctx, (*Limiter).endCall)
	}
}

// NoteGRPCRequest tells the connection of ctx about a message of the given size, in bytes. The stats handler
// doesn't see the messages of calls, because the server reads them itself.
func NoteGRPCRequest(ctx context.Context, size int64) {
	if size <= largeRequestBytes {
		return
	}
	caller, ok := peer.FromContext(ctx)
	if !ok {
		return
	}
	if _, hasTLS := caller.AuthInfo.(credentials.TLSInfo); hasTLS {
		updateConnection(ctx, (*Limiter).countTwice)
	}
}
