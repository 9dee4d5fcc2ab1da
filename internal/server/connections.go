package server

import (
	"log/slog"
	"net"
	"sync"
	"time"

	"github.com/coordsvc/coordsvc/internal/lograte"
)

// probeConnections is how many connections the admin port may open beyond the limit if no other connection can be closed.
const probeConnections = 8

// A portKind says which of the three ports a connection belongs to.
type portKind int

const (
	grpcPort portKind = iota
	restPort
	adminPort
)

// A decision says what a listener does with a connection that it has accepted.
type decision int

const (
	serveConnection  decision = iota
	delayConnection           // nothing can be closed yet, so the listener asks again soon
	refuseConnection          // the listener closes it before the handshake, which makes a gRPC channel back off
)

// connections limits the open connections of all ports together, so that a caller that leaks connections can't use up the
// memory or the file descriptors. At the limit, each new connection replaces an idle one. It is safe for concurrent use.
//
// The servers report what happens to the connections (connections_http.go and connections_grpc.go). A wrapper can't do
// that, because grpc-go sets TCP_USER_TIMEOUT only on a *net.TCPConn.
type connections struct {
	// limit applies to each host, and is where a leak stops. fleetLimit applies to all hosts together, and is never lower.
	limit, fleetLimit int

	logger  *slog.Logger
	logRate lograte.Limiter

	// mu guards the fields below, and the fields of each connection that change.
	mu   sync.Mutex
	open map[net.Conn]*connection
	// extra is the sum of that field over the open connections.
	extra int
	// countByHost has each host's part of the result of count.
	countByHost map[string]int
	// handshakes has the gRPC connections that grpc-go has not reported yet.
	handshakes map[endpoints]*connection
	idle       idleConnections
}

func newConnections(limit int, logger *slog.Logger) *connections {
	return &connections{
		limit:       limit,
		fleetLimit:  limit,
		logger:      logger,
		open:        map[net.Conn]*connection{},
		countByHost: map[string]int{},
		handshakes:  map[endpoints]*connection{},
		idle:        idleConnections{byHost: map[string]*idleQueue{}},
	}
}

// admit decides about a socket that port has accepted, and closes an idle connection if the socket needs its place. If the
// decision is serveConnection, the socket counts against the limit from now on.
func (cs *connections) admit(socket net.Conn, port portKind) decision {
	host, _, _ := net.SplitHostPort(socket.RemoteAddr().String())
	c := &connection{owner: cs, socket: socket, port: port, host: host, accepted: time.Now()}

	cs.mu.Lock()
	result, replaced := cs.makeRoom(c)
	if result == serveConnection {
		cs.add(c)
	}
	cs.mu.Unlock()

	for _, old := range replaced {
		_ = old.socket.Close() // without cs.mu, because Close waits for the socket's reader
	}
	return result
}

// makeRoom decides about the new connection c. It has forgotten the connections that it returns, and the caller must close
// them. The caller holds cs.mu.
func (cs *connections) makeRoom(c *connection) (_ decision, replaced []*connection) {
	if !cs.hasRoom(c.host) {
		cs.forgetFailedHandshakes()
	}
	if cs.hasRoom(c.host) {
		return serveConnection, nil
	}

	oldest := cs.idle.nextToClose()
	if oldest == nil {
		cs.logRate.Warn(cs.logger, "all connections are in use, so new callers must wait; "+connectionLimitAdvice, "limit", cs.fleetLimit)
	}
	if oldest == nil || !oldest.mayBeClosed() {
		hasRoomForProbe := len(cs.open) < cs.fleetLimit+probeConnections
		if c.port == adminPort && hasRoomForProbe {
			return serveConnection, nil
		}
		return delayConnection, nil
	}

	if c.port == grpcPort && cs.idle.wouldTakeTurns(c.host, oldest, len(cs.open)) {
		cs.warn("too many connections, so coordsvc refuses new gRPC channels, and their calls fail", oldest)
		return refuseConnection, nil
	}
	cs.warn("too many connections, so coordsvc closes idle ones", oldest)
	return serveConnection, cs.replace(oldest)
}

// replace forgets oldest, and returns it. Probes and large requests can take the count beyond the limit, so it adds further
// idle connections until the count is back below the limit. The caller holds cs.mu.
func (cs *connections) replace(oldest *connection) (replaced []*connection) {
	for {
		cs.forget(oldest)
		replaced = append(replaced, oldest)

		oldest = cs.idle.nextToClose()
		if oldest == nil || !oldest.mayBeClosed() || cs.hasRoom(oldest.host) {
			return replaced
		}
	}
}

// hasRoom reports whether a new connection from host fits without replacing another one. The caller holds cs.mu.
func (cs *connections) hasRoom(host string) bool {
	return cs.countByHost[host] < cs.limit && cs.count() < cs.fleetLimit
}

// warn logs a problem at the limit. It names the host of oldest only if that host's idle connections take more than a
// hundredth of the limit, because in a large fleet, no host is to blame. The caller holds cs.mu.
func (cs *connections) warn(problem string, oldest *connection) {
	idle := oldest.queue.Len()
	if idle <= max(1, cs.limit/100) {
		cs.logRate.Warn(cs.logger, problem+"; "+connectionLimitAdvice, "limit", cs.fleetLimit)
		return
	}
	cs.logRate.Warn(cs.logger, problem+"; check whether this host leaks them, or "+connectionLimitAdvice,
		"host", oldest.host, "limit", cs.limit, "idle", idle)
}

// count returns how much of the limit is in use. The caller holds cs.mu.
func (cs *connections) count() int { return len(cs.open) + cs.extra }

// isOpen reports whether c still counts against the limit. The caller holds cs.mu.
func (cs *connections) isOpen(c *connection) bool { return cs.open[c.socket] == c }

// add starts to count c. The caller holds cs.mu.
func (cs *connections) add(c *connection) {
	if c.port == grpcPort {
		cs.expectHandshake(c)
	}
	cs.open[c.socket] = c
	cs.countByHost[c.host]++
	cs.idle.addSilent(c)
}

// forget stops counting c. It does nothing if c is already forgotten. The caller holds cs.mu.
func (cs *connections) forget(c *connection) {
	if !cs.isOpen(c) {
		return
	}

	delete(cs.open, c.socket)
	cs.extra -= c.extra
	cs.countByHost[c.host] -= 1 + c.extra
	if cs.countByHost[c.host] == 0 {
		delete(cs.countByHost, c.host)
	}

	cs.idle.remove(c)
	if c.port == grpcPort {
		cs.endHandshake(c)
	}
}
