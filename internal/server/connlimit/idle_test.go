package connlimit

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/stats"

	"github.com/coordsvc/coordsvc/internal/testkit/testenv"
)

// The tests in this file check which connection gives way. They use fake sockets and simulated time.

type fakeSocket struct {
	net.Conn
	remote *net.TCPAddr
	closed bool
	ctx    context.Context // the context of its gRPC calls
}

func (s *fakeSocket) LocalAddr() net.Addr  { return &net.TCPAddr{} }
func (s *fakeSocket) RemoteAddr() net.Addr { return s.remote }

func (s *fakeSocket) Close() error {
	s.closed = true
	return nil
}

// SyscallConn lets isClosed see whether the socket is closed.
func (s *fakeSocket) SyscallConn() (syscall.RawConn, error) {
	if s.closed {
		return nil, net.ErrClosed
	}
	return openFile{}, nil
}

type openFile struct{ syscall.RawConn }

func (openFile) Control(func(uintptr)) error { return nil }

// fakePorts plays the listeners and the servers. Its hosts are numbers: host 1 is 10.0.0.1.
type fakePorts struct {
	*Limiter
	t       *testing.T
	log     testenv.Buffer
	sockets []*fakeSocket
}

func withFakePorts(t *testing.T, limit int, test func(*testing.T, *fakePorts)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		p := &fakePorts{t: t}
		p.Limiter = New(limit, limit, slog.New(slog.NewTextHandler(&p.log, nil)))
		test(t, p)
	})
}

// dial offers a new socket, a millisecond after the previous event.
func (p *fakePorts) dial(host byte, port Port) (*fakeSocket, decision) {
	time.Sleep(time.Millisecond)
	s := &fakeSocket{remote: &net.TCPAddr{IP: net.IPv4(10, 0, 0, host), Port: len(p.sockets)}}
	p.sockets = append(p.sockets, s)
	return s, p.admit(s, port)
}

func (p *fakePorts) requireDecision(want decision, host byte, port Port) *fakeSocket {
	p.t.Helper()
	s, got := p.dial(host, port)
	require.Equal(p.t, want, got)
	return s
}

// leakREST opens a REST connection and makes one call on it.
func (p *fakePorts) leakREST(host byte) *fakeSocket {
	p.t.Helper()
	s := p.requireDecision(serveConnection, host, RESTPort)
	p.callREST(s)
	return s
}

func (p *fakePorts) callREST(s *fakeSocket) {
	p.ConnState(s, http.StateActive)
	p.ConnState(s, http.StateIdle)
}

// openChannel opens a gRPC connection and finishes its handshake.
func (p *fakePorts) openChannel(host byte) *fakeSocket {
	p.t.Helper()
	s := p.requireDecision(serveConnection, host, GRPCPort)
	s.ctx = grpcEvents{conns: p.Limiter}.TagConn(p.t.Context(), &stats.ConnTagInfo{LocalAddr: s.LocalAddr(), RemoteAddr: s.remote})
	return s
}

func (p *fakePorts) reportCall(s *fakeSocket, events ...stats.RPCStats) {
	handler := p.StatsHandler(func(string) bool { return true })
	ctx := handler.TagRPC(s.ctx, &stats.RPCTagInfo{})
	for _, event := range events {
		handler.HandleRPC(ctx, event)
	}
}

func (p *fakePorts) requireClosed(want ...*fakeSocket) {
	p.t.Helper()
	var closed []*fakeSocket
	for _, s := range p.sockets {
		if s.closed {
			closed = append(closed, s)
		}
	}
	require.ElementsMatch(p.t, want, closed)
}

func TestTheHostWithTheMostIdleConnectionsLosesItsLongestIdleOne(t *testing.T) {
	withFakePorts(t, 12, func(t *testing.T, p *fakePorts) {
		of := map[byte][]*fakeSocket{}
		for _, host := range []byte{1, 2, 3, 4, 5, 6, 6, 7, 7, 7, 7, 6} {
			of[host] = append(of[host], p.leakREST(host))
		}
		p.callREST(of[7][0])
		time.Sleep(time.Hour)
		p.requireClosed()
		require.Empty(t, p.log.String())

		p.requireDecision(serveConnection, 1, GRPCPort)
		p.requireClosed(of[7][1])
		require.Contains(t, p.log.String(), "host=10.0.0.7 limit=12")

		// Hosts 6 and 7 now have three each, so the older connection goes first.
		p.requireDecision(serveConnection, 1, AdminPort)
		p.requireClosed(of[7][1], of[6][0])
		require.Equal(t, 1, strings.Count(p.log.String(), "level=WARN"))

		time.Sleep(time.Minute)
		p.requireDecision(serveConnection, 1, RESTPort)
		p.requireClosed(of[7][1], of[6][0], of[7][2])
		require.Equal(t, 2, strings.Count(p.log.String(), "level=WARN"))
	})
}

func TestOnlyHostsWithFewConnectionsShareTheHigherLimit(t *testing.T) {
	for _, c := range []struct {
		name        string
		hosts, want byte
		isSuspect   bool
	}{
		{"Pods", 150, 150, false},
		{"Pods behind the addresses of their nodes", 15, 150, true},
		{"a leak", 1, 100, true},
		{"a leak in five replicas", 5, 100, true},
	} {
		withFakePorts(t, 100, func(t *testing.T, p *fakePorts) {
			p.fleetLimit = 150
			for i := range c.want {
				p.openChannel(i % c.hosts)
			}
			require.Empty(t, p.log.String(), c.name)

			time.Sleep(firstCallTime)
			p.requireDecision(refuseConnection, 0, GRPCPort)
			p.requireClosed()
			require.Contains(t, p.log.String(), "refuses new gRPC channels")
			require.Equal(t, c.isSuspect, strings.Contains(p.log.String(), "host="), c.name)
		})
	}
}

func TestALeakLeavesRoomForOtherHosts(t *testing.T) {
	withFakePorts(t, 10, func(_ *testing.T, p *fakePorts) {
		p.fleetLimit = 15
		leaked := p.leakREST(1)
		p.countExtra(p.open[leaked], 9)
		time.Sleep(minIdleTime)

		p.leakREST(2)
		p.requireClosed()
		p.leakREST(1)
		p.requireClosed(leaked)
	})
}

func TestABusyHostAtTheLimitReplacesOnlyOneConnectionOfOtherHosts(t *testing.T) {
	withFakePorts(t, 10, func(_ *testing.T, p *fakePorts) {
		p.fleetLimit = 15
		first := p.leakREST(2)
		p.leakREST(3)
		for range 10 {
			p.ConnState(p.leakREST(1), http.StateActive)
		}
		time.Sleep(minIdleTime)

		p.leakREST(1)
		p.requireClosed(first)
	})
}

func TestAFastLeakWaitsInsteadOfClosingAnotherHostsConnection(t *testing.T) {
	withFakePorts(t, 3, func(_ *testing.T, p *fakePorts) {
		p.leakREST(1)
		time.Sleep(time.Hour)
		first := p.leakREST(2)
		p.leakREST(2)
		p.requireDecision(delayConnection, 2, RESTPort)
		p.requireClosed()

		time.Sleep(minIdleTime)
		p.leakREST(2)
		p.requireClosed(first)
	})
}

func TestAHostThatKeepsUsingAllItsConnectionsDoesNotDelayOthers(t *testing.T) {
	withFakePorts(t, 6, func(_ *testing.T, p *fakePorts) {
		proxy := []*fakeSocket{p.leakREST(1), p.leakREST(1), p.leakREST(1)}
		p.leakREST(2)
		spare := p.leakREST(3)
		p.leakREST(3)
		time.Sleep(time.Hour)
		for _, s := range proxy {
			p.callREST(s)
		}

		p.leakREST(4)
		p.requireClosed(spare)
	})
}

func TestOnlyProbesGetInWhileAllConnectionsHaveCalls(t *testing.T) {
	withFakePorts(t, 2, func(t *testing.T, p *fakePorts) {
		p.ConnState(p.leakREST(1), http.StateActive)
		channel := p.openChannel(1)
		p.reportCall(channel, &stats.Begin{}, &stats.Begin{}, &stats.End{})
		time.Sleep(time.Hour)

		p.requireDecision(delayConnection, 2, RESTPort)
		p.requireDecision(delayConnection, 2, GRPCPort)
		require.Contains(t, p.log.String(), "all connections are in use")
		for range probeConnections {
			p.ConnState(p.requireDecision(serveConnection, 2, AdminPort), http.StateActive)
		}
		p.requireDecision(delayConnection, 2, AdminPort)
		p.requireClosed()

		p.reportCall(channel, &stats.End{})
		time.Sleep(minIdleTime)
		p.leakREST(2)
		p.requireClosed(channel)
	})
}

func TestANewConnectionIsNotClosedBeforeAnOlderIdleOne(t *testing.T) {
	withFakePorts(t, 3, func(_ *testing.T, p *fakePorts) {
		older := p.leakREST(1)
		silent := p.requireDecision(serveConnection, 2, RESTPort)
		p.requireDecision(serveConnection, 2, GRPCPort)
		time.Sleep(minIdleTime)
		p.leakREST(2)
		p.requireClosed(older)

		// Now the silent connections are the oldest and the most, but they still have time for their first call.
		time.Sleep(minIdleTime)
		p.requireDecision(delayConnection, 2, RESTPort)
		time.Sleep(firstCallTime)
		p.requireDecision(serveConnection, 2, GRPCPort)
		p.requireClosed(older, silent)
	})
}

func TestSilentConnectionsGiveWayAndGetNobodyRefused(t *testing.T) {
	withFakePorts(t, 2, func(_ *testing.T, p *fakePorts) {
		first := p.requireDecision(serveConnection, 1, GRPCPort)
		p.requireDecision(serveConnection, 1, GRPCPort)
		time.Sleep(firstCallTime)
		p.openChannel(1)
		p.requireClosed(first)
	})
}

func TestASlowHandshakeSurvivesALeak(t *testing.T) {
	withFakePorts(t, 3, func(_ *testing.T, p *fakePorts) {
		p.requireDecision(serveConnection, 1, GRPCPort)
		leaked := p.leakREST(1)
		p.leakREST(1)
		time.Sleep(2 * firstCallTime)
		p.leakREST(1)
		p.requireClosed(leaked)
	})
}

func TestUnusedChannelsGetOnlyTheirOwnHostsChannelsRefused(t *testing.T) {
	withFakePorts(t, 6, func(_ *testing.T, p *fakePorts) {
		var unused []*fakeSocket
		for range 6 {
			unused = append(unused, p.openChannel(1))
		}
		time.Sleep(firstCallTime)
		p.requireDecision(refuseConnection, 1, GRPCPort)
		p.requireClosed()

		p.leakREST(1)
		p.requireDecision(serveConnection, 1, AdminPort)
		p.openChannel(2)
		p.requireClosed(unused[:3]...)
	})
}

func TestTwoHostsWithUnusedChannelsDoNotTakeTurns(t *testing.T) {
	withFakePorts(t, 5, func(_ *testing.T, p *fakePorts) {
		for _, host := range []byte{1, 1, 1, 2, 2} {
			p.openChannel(host)
		}
		time.Sleep(firstCallTime)
		p.requireDecision(refuseConnection, 1, GRPCPort)
		p.requireDecision(refuseConnection, 2, GRPCPort)
	})
}

func TestOneUnusedChannelDoesNotGetItsHostRefused(t *testing.T) {
	withFakePorts(t, 3, func(_ *testing.T, p *fakePorts) {
		unused := p.openChannel(1)
		p.reportCall(p.openChannel(1), &stats.Begin{}, &stats.End{})
		p.reportCall(p.openChannel(1), &stats.Begin{}, &stats.End{})
		time.Sleep(firstCallTime)
		p.openChannel(1)
		p.requireClosed(unused)
	})
}

func TestAmongHostsWithOneChannelEachANewOneIsRefusedOnlyIfMostAreUnused(t *testing.T) {
	const hosts = 4
	for unused, want := range map[byte]decision{1: serveConnection, 3: refuseConnection} {
		withFakePorts(t, 2*hosts, func(_ *testing.T, p *fakePorts) {
			for host := range byte(hosts) {
				channel := p.openChannel(host)
				p.countTwice(p.open[channel]) // so that the limit differs from the number of connections
				if host >= unused {
					p.reportCall(channel, &stats.Begin{}, &stats.End{})
				}
			}
			time.Sleep(time.Minute)
			p.requireDecision(want, hosts, GRPCPort)
		})
	}
}

func TestAChannelStaysOpenWhileItMayBeSendingALargeResponse(t *testing.T) {
	withFakePorts(t, 1, func(_ *testing.T, p *fakePorts) {
		channel := p.openChannel(1)
		p.reportCall(channel, &stats.Begin{}, &stats.OutPayload{WireLength: 10 * slowReadRate}, &stats.End{})
		time.Sleep(9 * time.Second)
		p.requireDecision(delayConnection, 1, RESTPort)

		time.Sleep(2 * time.Second)
		p.leakREST(1)
		p.requireClosed(channel)
	})
}

func TestAConnectionThatCountsTwiceMakesTheNextOneReplaceTwo(t *testing.T) {
	withFakePorts(t, 3, func(t *testing.T, p *fakePorts) {
		leaked := []*fakeSocket{p.leakREST(1), p.leakREST(1), p.leakREST(1)}
		p.countTwice(p.open[leaked[2]])
		p.countTwice(p.open[leaked[2]])
		time.Sleep(minIdleTime)
		p.leakREST(1)
		p.requireClosed(leaked[:2]...)

		p.leakREST(1)
		p.requireClosed(leaked...)
		require.Equal(t, 2, p.total)
	})
}

func TestANewConnectionReplacesAsManyAsTheLimitNeeds(t *testing.T) {
	withFakePorts(t, 6, func(_ *testing.T, p *fakePorts) {
		leaked := []*fakeSocket{p.leakREST(1), p.leakREST(1), p.leakREST(1), p.leakREST(1), p.leakREST(1)}
		p.countExtra(p.open[leaked[4]], 3)
		time.Sleep(minIdleTime)
		p.leakREST(1)
		p.requireClosed(leaked[:3]...)
	})
}

func TestANewConnectionReplacesNoneThatHasJustHadACall(t *testing.T) {
	withFakePorts(t, 3, func(_ *testing.T, p *fakePorts) {
		old := p.leakREST(1)
		time.Sleep(minIdleTime)
		recent := p.leakREST(1)
		p.countExtra(p.open[recent], 3)

		p.leakREST(1)
		p.requireClosed(old)
	})
}

func TestAConnectionKeepsCountingForItsLargestRequest(t *testing.T) {
	withFakePorts(t, 10, func(t *testing.T, p *fakePorts) {
		c := p.open[p.leakREST(1)]
		p.countExtra(c, 3)
		p.countTwice(c)
		require.Equal(t, 4, p.total)

		p.countExtra(c, 5)
		require.Equal(t, 6, p.total)
	})
}

// A load balancer's TCP checks of the gRPC port leave many failed handshakes behind.
func TestAllFailedHandshakesAreForgottenAtOnce(t *testing.T) {
	const limit = 4 * handshakesToCheck
	withFakePorts(t, limit, func(t *testing.T, p *fakePorts) {
		p.openChannel(1)
		p.requireDecision(serveConnection, 1, GRPCPort) // its handshake is still in progress
		for range limit - 2 {
			p.requireDecision(serveConnection, 2, GRPCPort).closed = true
		}

		p.leakREST(3)
		require.Equal(t, 3, p.total)
		require.Empty(t, p.log.String())
	})
}

func TestAChannelIsIdleOnlyAfterItsLastCall(t *testing.T) {
	withFakePorts(t, 1, func(_ *testing.T, p *fakePorts) {
		channel := p.openChannel(1)
		p.reportCall(channel, &stats.Begin{}, &stats.Begin{}, &stats.End{})
		time.Sleep(time.Minute)
		p.requireDecision(delayConnection, 1, RESTPort)

		p.reportCall(channel, &stats.End{})
		time.Sleep(minIdleTime)
		p.leakREST(1)
		p.requireClosed(channel)
	})
}

func TestAChannelThatEndsDuringACallDoesNotBecomeIdle(t *testing.T) {
	withFakePorts(t, 1, func(t *testing.T, p *fakePorts) {
		channel := p.openChannel(1)
		p.reportCall(channel, &stats.Begin{})
		grpcEvents{conns: p.Limiter}.HandleConn(channel.ctx, &stats.ConnEnd{})
		p.reportCall(channel, &stats.End{})

		require.Nil(t, p.idle.nextToClose())
	})
}

func TestAChannelThatWasReplacedDuringItsHandshakeIsNotCountedAgain(t *testing.T) {
	withFakePorts(t, 1, func(t *testing.T, p *fakePorts) {
		late := p.requireDecision(serveConnection, 1, GRPCPort)
		time.Sleep(firstCallTime)
		p.leakREST(2)
		p.requireClosed(late)

		late.ctx = grpcEvents{conns: p.Limiter}.TagConn(t.Context(), &stats.ConnTagInfo{LocalAddr: late.LocalAddr(), RemoteAddr: late.remote})
		p.reportCall(late, &stats.Begin{}, &stats.End{})

		require.Equal(t, 1, p.total)
		require.Len(t, p.idle.byHost, 1)
	})
}

func TestEndedHTTPConnectionsLeaveNothingBehind(t *testing.T) {
	for _, state := range []http.ConnState{http.StateClosed, http.StateHijacked} {
		withFakePorts(t, 2, func(t *testing.T, p *fakePorts) {
			p.ConnState(p.leakREST(1), state)
			p.ConnState(p.requireDecision(serveConnection, 1, RESTPort), state)

			require.Zero(t, p.total, state)
			require.Nil(t, p.idle.nextToClose())
			require.Empty(t, p.idle.byHost)
			require.Empty(t, p.byHost)
			require.Zero(t, p.crowded)
		})
	}
}

// BenchmarkReplaceConnection measures accepting a connection at the limit, with one call on it.
func BenchmarkReplaceConnection(b *testing.B) {
	for _, hosts := range []int{1, 30_000} {
		b.Run(fmt.Sprint(hosts, " hosts"), func(b *testing.B) {
			l := New(30_000, 30_000, slog.New(slog.DiscardHandler))
			n := 0
			leak := func() {
				n++
				host := n % hosts
				s := &fakeSocket{remote: &net.TCPAddr{IP: net.IPv4(10, 0, byte(host>>8), byte(host))}}
				l.admit(s, RESTPort)
				l.ConnState(s, http.StateActive)
				l.ConnState(s, http.StateIdle)
				l.open[s].idleSince = l.open[s].idleSince.Add(-minIdleTime)
			}
			for range l.limit {
				leak()
			}
			for b.Loop() {
				leak()
			}
		})
	}
}
