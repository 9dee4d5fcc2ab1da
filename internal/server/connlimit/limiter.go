// Package connlimit limits the open connections of all ports together, so that a caller that leaks connections can't use up
// the memory or the file descriptors. At the limit, [Limiter.makeRoom] decides whether a new connection replaces an idle one
// (idle.go chooses which), waits, or is refused.
//
// The servers report what happens to the connections (http.go and grpc.go). We can't wrap a gRPC socket for that purpose,
// because grpc-go sets TCP_USER_TIMEOUT only on a *net.TCPConn.
package connlimit

import (
	"log/slog"
	"net"
	"sync"
	"time"

	"github.com/coordsvc/coordsvc/internal/lograte"
)

// probeConnections is how many connections the admin port may open beyond the limit if no other connection can be closed.
const probeConnections = 8

// A Port says which of the three ports a connection belongs to.
type Port int

// These are the ports. Only the REST port lingers before it closes, and only the admin port may exceed the limit.
const (
	GRPCPort Port = iota
	RESTPort
	AdminPort
)

// A decision says what a listener does with a connection that it has accepted.
type decision int

const (
	serveConnection  decision = iota
	delayConnection           // nothing can be closed yet, so the listener asks again soon
	refuseConnection          // the listener closes it before the handshake, which makes a gRPC channel back off
)

// A Limiter counts the connections of its listeners, and keeps them under the limits. It is safe for concurrent use.
type Limiter struct {
	// Pacer slows down the connections in a storm of calls.
	Pacer Pacer

	// limit is where a leak stops. It applies to the sum of the crowded hosts (see isCrowded). fleetLimit applies to all
	// hosts, and is never lower.
	limit, fleetLimit int

	logger  *slog.Logger
	logRate lograte.Limiter

	// mu guards the fields below, and the fields of each connection that change.
	mu   sync.Mutex
	open map[net.Conn]*connection
	// A connection with large buffers counts several times. These fields have the resulting counts for all hosts, for the
	// crowded hosts, and for each host.
	total, crowded int
	byHost         map[string]int
	// handshakes has the gRPC connections that grpc-go has not reported yet.
	handshakes map[endpoints]*connection
	idle       idleConnections
}

// New returns a Limiter without listeners. [Limits] derives the limits from those of the process.
func New(limit, fleetLimit int, logger *slog.Logger) *Limiter {
	return &Limiter{
		limit:      limit,
		fleetLimit: fleetLimit,
		logger:     logger,
		open:       map[net.Conn]*connection{},
		byHost:     map[string]int{},
		handshakes: map[endpoints]*connection{},
		idle:       idleConnections{byHost: map[string]*idleQueue{}},
	}
}

// Counts returns how many connections count against the limits, and the limits themselves.
func (l *Limiter) Counts() (open, limit, fleetLimit int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.total, l.limit, l.fleetLimit
}

// admit decides about a socket that port has accepted, and closes an idle connection if the socket needs its place. If the
// decision is serveConnection, the socket counts against the limit from now on.
func (l *Limiter) admit(socket net.Conn, port Port) decision {
	host, _, _ := net.SplitHostPort(socket.RemoteAddr().String())
	c := &connection{owner: l, socket: socket, port: port, host: host, accepted: time.Now()}

	l.mu.Lock()
	result, replaced := l.makeRoom(c)
	if result == serveConnection {
		l.add(c)
	}
	l.mu.Unlock()

	for _, old := range replaced {
		_ = old.socket.Close() // without l.mu, because Close waits for the socket's reader
	}
	return result
}

// makeRoom decides about the new connection c. It has forgotten the connections that it returns, and the caller must close
// them. The caller holds l.mu.
func (l *Limiter) makeRoom(c *connection) (_ decision, replaced []*connection) {
	if !l.hasRoom(c.host) {
		l.forgetFailedHandshakes()
	}
	if l.hasRoom(c.host) {
		return serveConnection, nil
	}

	oldest := l.idle.nextToClose()
	if oldest == nil {
		l.warn("all connections are in use, so new callers must wait", nil)
	}
	if oldest == nil || !oldest.mayBeClosed() {
		hasRoomForProbe := len(l.open) < l.fleetLimit+probeConnections
		if c.port == AdminPort && hasRoomForProbe {
			return serveConnection, nil
		}
		return delayConnection, nil
	}

	if c.port == GRPCPort && l.idle.wouldTakeTurns(c.host, oldest, len(l.open)) {
		l.warn("too many connections, so coordsvc refuses new gRPC channels, and their calls fail", oldest)
		return refuseConnection, nil
	}
	l.warn("too many connections, so coordsvc closes idle ones", oldest)
	return serveConnection, l.replace(oldest)
}

// replace forgets oldest, and returns it. Probes and large requests can take the count beyond the limit, so it adds further
// idle connections until the count is back below the limit. The caller holds l.mu.
func (l *Limiter) replace(oldest *connection) (replaced []*connection) {
	for {
		l.forget(oldest)
		replaced = append(replaced, oldest)

		oldest = l.idle.nextToClose()
		if oldest == nil || !oldest.mayBeClosed() || l.hasRoom(oldest.host) {
			return replaced
		}
	}
}

// hasRoom reports whether a new connection from host fits without replacing another one. The caller holds l.mu.
func (l *Limiter) hasRoom(host string) bool {
	mayLeak := l.isCrowded(host) && l.crowded >= l.limit
	return !mayLeak && l.total < l.fleetLimit
}

// isCrowded reports whether host has so many connections that it could be a replica of an application that leaks them. The
// caller holds l.mu.
func (l *Limiter) isCrowded(host string) bool { return l.byHost[host] > l.limit/10 }

// count adds n, which may be negative, to the counts of connections. The caller holds l.mu.
func (l *Limiter) count(host string, n int) {
	if l.isCrowded(host) {
		l.crowded -= l.byHost[host]
	}
	l.total += n
	l.byHost[host] += n
	if l.isCrowded(host) {
		l.crowded += l.byHost[host]
	}

	if l.byHost[host] == 0 {
		delete(l.byHost, host)
	}
}

// warn logs a problem at the limit. It names the host of oldest, which may be nil, only if that host's idle connections take
// more than a hundredth of the limit, because in a large fleet, no host is to blame. The caller holds l.mu.
func (l *Limiter) warn(problem string, oldest *connection) {
	advice := connectionLimitAdvice
	details := []any{"limit", l.limit, "fleet_limit", l.fleetLimit}
	if oldest != nil && oldest.queue.Len() > max(1, l.limit/100) {
		advice = "check whether this host leaks them, or " + advice
		details = append([]any{"host", oldest.host}, details...)
	}
	l.logRate.Warn(l.logger, problem+"; "+advice, details...)
}

// isOpen reports whether c still counts against the limit. The caller holds l.mu.
func (l *Limiter) isOpen(c *connection) bool { return l.open[c.socket] == c }

// add starts to count c. The caller holds l.mu.
func (l *Limiter) add(c *connection) {
	if c.port == GRPCPort {
		l.expectHandshake(c)
	}
	l.open[c.socket] = c
	l.count(c.host, 1)
	l.idle.addSilent(c)
}

// forget stops counting c. It does nothing if c is already forgotten. The caller holds l.mu.
func (l *Limiter) forget(c *connection) {
	if !l.isOpen(c) {
		return
	}

	delete(l.open, c.socket)
	l.count(c.host, -1-c.extra)
	l.idle.remove(c)
	if c.port == GRPCPort {
		l.endHandshake(c)
	}
}
