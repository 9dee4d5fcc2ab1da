//go:build linux

package test

import (
	"context"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	coordsvcv1 "github.com/coordsvc/coordsvc/api/gen/coordsvc/v1"
	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
)

var attacks = []struct {
	name        string
	connections int
	port        string
	attack      func(address string) error
}{
	{"HTTP/2 rapid reset", 4, "gRPC", rapidReset},
	{"CONTINUATION without end", 4, "gRPC", endlessContinuation},
	{"header that unpacks to much", 4, "gRPC", headerBomb},
	{"PING flood", 4, "gRPC", pingFlood},
	{"SETTINGS flood, unread", 4, "gRPC", settingsFlood},
	{"calls without a message", 4, "gRPC", callsWithoutMessage},
	{"answers that are not read", 10, "gRPC", unreadAnswers},
	{"REST: answers that are not read", 10, "REST", unreadRESTAnswers},
	{"REST: odd requests", 1, "REST", oddRequests},
	{"REST: headers that trickle", 200, "REST", trickle},
	{"admin: headers that trickle", 200, "admin", trickle},
	{"gRPC: a preface that trickles", 200, "gRPC", trickle},
	{"admin: large headers", 20, "admin", largeHeaders},
}

var attackKeys = sync.OnceValue(func() []string { return kafkatest.WellFormedKeys(0, "attack", 10_000) })

// TestAttacks does to the three ports what no decent client does, and looks at what
// is left of it: the server answers, and has no goroutine, no descriptor and no call
// more than before.
func TestAttacks(t *testing.T) {
	t.Parallel()
	fake := kafkatest.Fake(t, 3)
	service := serve(t, fake.ListenAddrs(), "--admin-pprof", "--log-level", "info")
	service.ready(t)
	client := service.client(t)
	ask := func() error {
		ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
		defer cancel()
		_, err := client.GetCoordinator(ctx, &coordsvcv1.GetCoordinatorRequest{Key: "orders"})
		return err
	}
	for range 50 {
		require.NoError(t, ask())
	}
	before := service.left(t)
	const brokerConnections = 3 * 4 // that the attacks may have the pool open

	for _, c := range attacks {
		t.Run(c.name, func(t *testing.T) {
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
					t.Errorf("a decent caller meanwhile: %v", err)
				}
			}
			attacking.Wait()
			t.Logf("%d MiB of memory at the most so far", service.peakRSS(t)>>20)
			require.NoError(t, ask())
			var after leftovers
			for range 100 {
				if after = service.left(t); after.goroutines <= before.goroutines+3 && after.descriptors <= before.descriptors+brokerConnections && after.calls == 0 {
					return
				}
				time.Sleep(100 * time.Millisecond)
			}
			t.Errorf("left are %+v; before there were %+v", after, before)
		})
	}
	if len(buildFlags) == 0 {
		require.Less(t, service.peakRSS(t), 600<<20)
	}
}

// leftovers are what an attack must not leave behind.
type leftovers struct{ goroutines, descriptors, calls int }

func (p *process) left(t *testing.T) leftovers {
	t.Helper()
	return leftovers{
		goroutines:  p.adminNumber(t, "/debug/pprof/goroutine?debug=1", `total (\d+)`),
		descriptors: descriptors(t, p),
		calls:       p.adminNumber(t, "/metrics", `(?m)^coordsvc_calls_in_flight (\d+)`),
	}
}
