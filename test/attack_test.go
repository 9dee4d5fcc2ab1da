//go:build linux

package test

import (
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
)

// An abuse is one way to misuse a port, over several connections at once.
type abuse struct {
	name        string
	connections int
	port        string
	attack      func(address string) error
}

var attacks = []abuse{
	{"HTTP/2 rapid reset", 4, "gRPC", rapidReset},
	{"endless CONTINUATION frames", 4, "gRPC", endlessContinuation},
	{"HPACK bomb", 4, "gRPC", headerBomb},
	{"PING flood", 4, "gRPC", pingFlood},
	{"SETTINGS flood without reading the acks", 4, "gRPC", settingsFlood},
	{"calls without a message", 4, "gRPC", callsWithoutMessage},
	{"responses are never read", 10, "gRPC", unreadAnswers},
	{"REST: responses are never read", 10, "REST", unreadRESTAnswers},
	{"REST: malformed and unusual requests", 1, "REST", oddRequests},
	{"REST: headers arrive slowly", 200, "REST", sendSlowly},
	{"admin: headers arrive slowly", 200, "admin", sendSlowly},
	{"gRPC: the preface arrives slowly", 200, "gRPC", sendSlowly},
	{"admin: large headers", 20, "admin", largeHeaders},
}

var attackKeys = sync.OnceValue(func() []string { return kafkatest.WellFormedKeys(0, "attack", 10_000) })

// The test misuses the gRPC, REST and admin ports in various ways. After each attack, the server must still respond, and
// must not have leaked goroutines, file descriptors or calls.
func TestServerSurvivesAbusiveClientsWithoutLeaks(t *testing.T) {
	t.Parallel()
	_, survive := serveForAttacks(t)
	for _, c := range attacks {
		t.Run(c.name, func(t *testing.T) { survive(t, c) })
	}
}

func BenchmarkMemoryWithAbusiveClients(b *testing.B) {
	service, survive := serveForAttacks(b)
	for b.Loop() {
		for _, c := range attacks {
			survive(b, c)
		}
	}
	reportPeak(b, service.peakRSS(b))
}

// serveForAttacks starts a service. The returned function runs one attack on it, and checks that the service keeps
// responding and leaks nothing.
func serveForAttacks(t testing.TB) (*process, func(testing.TB, abuse)) {
	fake := kafkatest.Fake(t, 3)
	service := serve(t, fake.ListenAddrs(), "--admin-pprof", "--log-level", "info")
	service.ready(t)
	client := service.client(t)
	ask := func() error {
		_, err := client.GetCoordinator(t.Context(), &coordsvcv1.GetCoordinatorRequest{Key: "orders"})
		return err
	}
	for range 50 {
		require.NoError(t, ask())
	}
	before := service.resourcesInUse(t)
	const brokerConnections = 3 * 4 // the attacks may make the pool open 4 connections to each of the 3 brokers

	return service, func(t testing.TB, c abuse) {
		var attacking sync.WaitGroup
		for range c.connections {
			attacking.Go(func() {
				if err := c.attack(service.addresses[c.port]); err != nil {
					t.Error(err)
				}
			})
		}
		for range 20 {
			if err := ask(); err != nil && !strings.Contains(err.Error(), "OVERLOADED") && !strings.Contains(err.Error(), "limits.") {
				t.Errorf("a normal call failed during the attack: %v", err)
			}
		}
		attacking.Wait()
		require.NoError(t, ask())
		var after resourceCounts
		for range 600 {
			if after = service.resourcesInUse(t); after.goroutines <= before.goroutines+3 && after.descriptors <= before.descriptors+brokerConnections && after.calls == 0 {
				return
			}
			time.Sleep(100 * time.Millisecond)
		}
		t.Errorf("in use after the attack: %+v; before the attacks: %+v", after, before)
	}
}

// resourceCounts counts the resources that an attack must not leak.
type resourceCounts struct{ goroutines, descriptors, calls int }

func (p *process) resourcesInUse(t testing.TB) resourceCounts {
	t.Helper()
	return resourceCounts{
		goroutines:  p.adminNumber(t, "/debug/pprof/goroutine?debug=1", `total (\d+)`),
		descriptors: descriptors(t, p),
		calls:       p.adminNumber(t, "/metrics", `(?m)^coordsvc_calls_in_flight (\d+)`),
	}
}
