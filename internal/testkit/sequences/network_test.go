package sequences

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
	"github.com/coordsvc/coordsvc/internal/testkit/routes"
	"github.com/coordsvc/coordsvc/kafkawire"
)

// A diversion is where a bootstrap address leads instead of its broker.
type diversion string

const (
	notDiverted diversion = ""
	refusing    diversion = "refusing:9092"
	silent      diversion = "silent:9092"
	toSecond    diversion = "the second cluster"
)

const secondHostPrefix = "other-"

func secondHost(node int32) string { return fmt.Sprint(secondHostPrefix, node) }

// A link is a connection of a coordsvc process. [world.mu] guards the fields below isClosed.
type link struct {
	net.Conn
	process    *process
	addr       string
	machine    *machine
	opened     time.Time
	wasHealthy bool // the machine was healthy when the link was opened
	firewall   kafkatest.Firewall
	login      time.Duration // how long the next request after ApiVersions waits; only Write uses it
	isClosed   atomic.Bool

	isCut       bool      // an event has reset the link, or drops its traffic
	established time.Time // the first response after the handshake and the login
}

// Write delays the first request after ApiVersions, which is the login if there is one.
func (l *link) Write(request []byte) (int, error) {
	key := kafkawire.APIKey(binary.BigEndian.Uint16(request[4:]))
	if l.login == 0 || key == kafkawire.APIKeyAPIVersions {
		return l.Conn.Write(request)
	}
	late := bytes.Clone(request)
	time.AfterFunc(l.login, func() { _, _ = l.Conn.Write(late) })
	l.login = 0
	return len(request), nil
}

// Close notes that the process has closed the connection.
func (l *link) Close() error {
	l.isClosed.Store(true)
	return l.Conn.Close()
}

func (l *link) works() bool { return !l.isClosed.Load() && !l.isCut && l.machine.responds() }

// A response records what a broker has told a process.
type response struct {
	link  *link
	asked time.Time // when the request arrived
	at    time.Time
	keys  []string // of a FindCoordinator request; nil for ApiVersions
	view  view
	truth view
}

// machinesAt returns the machines that a new connection to addr can lead to. The caller holds w.mu.
func (w *world) machinesAt(addr string) []*machine {
	var candidates []*machine
	node, isReachable := w.route.LeadsTo(addr)
	switch {
	case w.diversions[addr] == toSecond:
		candidates = w.second.machines[:1]
	case w.diversions[addr] != notDiverted:
	case addr == routes.BalancerAddr:
		candidates = w.first.machines
	case !isReachable:
	case strings.HasPrefix(addr, secondHostPrefix):
		candidates = append(candidates, w.second.machine(node))
	default:
		candidates = append(candidates, w.first.machine(node))
	}
	return filter(candidates, (*machine).isUp)
}

// choose returns the machine that gets the next connection to addr. If there is none, it returns how the dial fails.
func (w *world) choose(addr string) (*machine, diversion) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if candidates := w.machinesAt(addr); len(candidates) > 0 {
		return pick(w.balancing, candidates...), notDiverted
	}

	_, isReachable := w.route.LeadsTo(addr)
	hitsFirewall := w.route.Hangs && !isReachable && w.diversions[addr] == notDiverted
	if hitsFirewall || w.diversions[addr] == silent {
		return nil, silent
	}
	return nil, refusing
}

// dial connects the process to whatever addr leads to now.
func (p *process) dial(ctx context.Context, network, addr string) (net.Conn, error) {
	w := p.world
	m, failure := w.choose(addr)
	if m == nil {
		return w.network.DialContext(ctx, network, string(failure))
	}

	l := &link{process: p, addr: addr, machine: m, opened: time.Now(), login: p.pace.logins[m.node]}
	conn, err := l.firewall.Pass(w.network.DialContext(ctx, network, m.Addr()))
	if err != nil {
		return nil, err
	}
	l.Conn = conn

	w.mu.Lock()
	defer w.mu.Unlock()
	l.wasHealthy = m.isHealthy()
	w.links[conn.LocalAddr().String()] = l
	p.links = append(p.links, l)

	hasChangedMeanwhile := !slices.Contains(w.machinesAt(addr), m)
	if hasChangedMeanwhile {
		l.isCut = true
		conn.Close()
	}
	return l, nil
}

// noteAccepted remembers the broker's end of a connection, so that an event can reset it.
func (w *world) noteAccepted(c *kafkatest.Conn) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.accepted[c.RemoteAddr().String()] = c
}

// noteResponse returns the view from which m responds to r, and records what the process learns from the response.
func (w *world) noteResponse(m *machine, r *kafkatest.Request) view {
	w.mu.Lock()
	defer w.mu.Unlock()
	l := w.links[r.Conn.RemoteAddr().String()]
	if l.isCut || l.isClosed.Load() {
		return m.view()
	}

	if l.established.IsZero() && r.Key != kafkawire.APIKeyAPIVersions {
		l.established = time.Now()
	}
	told := response{link: l, asked: r.Arrived, at: time.Now(), keys: r.Keys, view: m.view(), truth: m.cluster.truth}
	switch {
	case r.Key == kafkawire.APIKeyFindCoordinator:
		l.process.lookups = append(l.process.lookups, told)
	case r.Key == kafkawire.APIKeyAPIVersions && w.release == withKRaft && r.Version >= 3: // older versions have no offset
		l.process.offsets = append(l.process.offsets, told)
	}
	return told.view
}

// divert changes where addr leads, and cuts its connections. The caller holds w.mu.
func (w *world) divert(addr string, to diversion) {
	w.diversions[addr] = to
	for client, l := range w.links {
		if l.addr != addr {
			continue
		}
		if brokerEnd := w.accepted[client]; brokerEnd != nil && to != silent {
			l.isCut = true
			brokerEnd.Reset()
		} else {
			l.dropTraffic()
		}
	}
}

func (l *link) dropTraffic() {
	l.isCut = true
	l.firewall.Forget()
}
