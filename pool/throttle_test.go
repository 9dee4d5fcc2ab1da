package pool

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
	"github.com/coordsvc/coordsvc/kafkawire"
)

// throttles answers a lookup with a throttle time, and reads nothing more from the connection meanwhile (KIP-219).
func throttles(d time.Duration) kafkatest.Handler {
	return func(r *kafkatest.Request) {
		resp := r.DefaultAnswer().(*kafkawire.FindCoordinatorResponse)
		resp.ThrottleMillis = int32(d.Milliseconds())
		r.Reply(resp)
		time.Sleep(d)
	}
}

func TestThrottledConnectionIsNotLent(t *testing.T) {
	simulated(t, func(t *testing.T, network *kafkatest.Network) {
		stub := kafkatest.NewStub(t, kafkatest.StubConfig{Network: network})
		logger, log := newLogged()
		c := newCluster(t, network, kafkatest.Addrs(stub), withoutDiscovery, oneConnection, func(cfg *Config) {
			cfg.Logger, cfg.AcquireTimeout = logger, 10*time.Second
		})
		c.Start()
		synctest.Wait()
		stub.On(findCoordinator, throttles(3*time.Second))
		_, err := use(t.Context(), c, "group")
		require.NoError(t, err)
		require.True(t, c.Brokers()[0].Reachable, "a quota is not a failure")
		stats := c.Stats()
		require.Equal(t, 1, stats.Throttled)
		require.Zero(t, stats.InUse)
		require.EqualValues(t, 1, stats.Throttles)
		require.Contains(t, <-log.messages, "quota")

		began := time.Now()
		_, err = use(t.Context(), c, "group")
		require.NoError(t, err)
		require.InDelta(t, 3*time.Second, time.Since(began), float64(10*time.Millisecond))
		require.Equal(t, 1, stub.Accepted(), "the same connection")
		require.True(t, c.Brokers()[0].Reachable)
		require.Empty(t, log.messages, "one warning is enough")
	})
}

func TestWaitForAQuotaSaysSo(t *testing.T) {
	simulated(t, func(t *testing.T, network *kafkatest.Network) {
		stub := kafkatest.NewStub(t, kafkatest.StubConfig{Network: network})
		stub.On(findCoordinator, throttles(8*time.Second))
		c := newCluster(t, network, kafkatest.Addrs(stub), withoutDiscovery, oneConnection)
		_, err := use(t.Context(), c, "group")
		require.NoError(t, err)
		_, err = use(t.Context(), c, "group")
		requireKind(t, err, Exhausted, `the brokers are throttling coordsvc because of a client quota (no connection became free within 2s); raise the quota for its user or for client id "coordsvc" only if the brokers have spare capacity`)
	})
}

// Each broker has its own quota.
func TestOtherBrokersArePreferredToAThrottledOne(t *testing.T) {
	simulated(t, func(t *testing.T, network *kafkatest.Network) {
		stubs := kafkatest.NewStubs(t, 2, kafkatest.StubConfig{Network: network})
		c := newCluster(t, network, kafkatest.Addrs(stubs[0]))
		c.Start()
		synctest.Wait()
		held := acquireNode(t, c, 1)
		stubs[0].On(findCoordinator, throttles(5*time.Second))
		second := acquireNode(t, c, 1)
		_, err := lookup(t.Context(), second, "group")
		require.NoError(t, err)
		held.Release()
		second.Release()
		for range 10 {
			addr, err := use(t.Context(), c, "group")
			require.NoError(t, err)
			require.Equal(t, stubs[1].Addr(), addr)
		}
	})
}

// Requests in flight behind a throttled response come later. That is not silence.
func TestPipelineThatIsThrottled(t *testing.T) {
	simulated(t, func(t *testing.T, network *kafkatest.Network) {
		stub := kafkatest.NewStub(t, kafkatest.StubConfig{Network: network, Release: "2.8.2"})
		stub.On(findCoordinator, throttles(3*time.Second))
		c := newCluster(t, network, kafkatest.Addrs(stub), withoutDiscovery, func(cfg *Config) { cfg.RequestTimeout = 2 * time.Second })
		lease := acquire(t, c)
		reqs, resps := single("a", "b")
		done, err := lease.Exchange(t.Context(), reqs, resps, lease.FindCoordinatorVersion(), 2)
		require.NoError(t, err)
		require.Equal(t, 2, done)
		lease.Release()
		require.True(t, c.Brokers()[0].Reachable)
	})
}
