package pool

import (
	"context"
	"net"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
)

func dialsTake(delay time.Duration) func(*Config) {
	return wrapConns(func(conn net.Conn) net.Conn {
		time.Sleep(delay)
		return conn
	})
}

func TestLowPriorityCallersOpenAdditionalConnectionsGradually(t *testing.T) {
	const brokers = 100

	for name, tc := range map[string]struct {
		yields bool
		dial   time.Duration
		atOnce int
	}{
		"low-priority callers":                {true, 200 * time.Millisecond, maxBackgroundDials},
		"low-priority callers on a slow link": {true, 400 * time.Millisecond, brokers},
		"other callers":                       {false, 200 * time.Millisecond, brokers},
	} {
		t.Run(name, func(t *testing.T) {
			simulated(t, func(t *testing.T, network *kafkatest.Network) {
				stubs := kafkatest.NewStubs(t, brokers, kafkatest.StubConfig{Network: network})
				c := newCluster(t, network, kafkatest.Addrs(stubs[0]), dialsTake(tc.dial))
				ctx := t.Context()
				if tc.yields {
					ctx = Yielding(ctx, nil)
				}

				began := time.Now()
				holdOneEach(ctx, t, c, stubs).Wait()
				require.LessOrEqual(t, time.Since(began), 2*tc.dial, "the first connection to a broker is never paced")

				began = time.Now()
				second := holdOneEach(ctx, t, c, stubs)
				synctest.Wait()
				c.mu.Lock()
				assert.InDelta(t, tc.atOnce, c.dialing, 1)
				c.mu.Unlock()

				second.Wait()
				require.LessOrEqual(t, time.Since(began), lateAfter+time.Millisecond+tc.dial, "a busy connection delays a caller only briefly")
			})
		})
	}
}

// holdOneEach acquires one connection to each broker in the background, and holds them until the end of the test. The
// returned WaitGroup is done once all of them have been acquired.
func holdOneEach(ctx context.Context, t *testing.T, c *Cluster, stubs []*kafkatest.Stub) *sync.WaitGroup {
	all := new(sync.WaitGroup)
	for _, stub := range stubs {
		all.Go(func() {
			lease, err := c.Acquire(ctx, Want{Node: new(stub.Broker().NodeID)})
			if assert.NoError(t, err) {
				t.Cleanup(lease.Release)
			}
		})
	}

	return all
}
