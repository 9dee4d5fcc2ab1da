package pool

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
	"github.com/coordsvc/coordsvc/kafkawire"
)

// throttles returns a handler that answers a lookup with the throttle time d, and then reads nothing from the connection
// for that long, as Kafka does (KIP-219).
func throttles(d time.Duration) kafkatest.Handler {
	return func(r *kafkatest.Request) {
		resp := r.DefaultAnswer().(*kafkawire.FindCoordinatorResponse)
		resp.ThrottleMillis = int32(d.Milliseconds())
		r.Reply(resp)
		time.Sleep(d)
	}
}

func TestThrottledConnectionIsNotReusedUntilTheThrottleTimeEnds(t *testing.T) {
	simulated(t, func(t *testing.T, network *kafkatest.Network) {
		stub := kafkatest.NewStub(t, kafkatest.StubConfig{Network: network})
		logger, log := newLogRecorder()
		c := newCluster(t, network, kafkatest.Addrs(stub), withoutDiscovery, oneConnection, func(cfg *Config) {
			cfg.Logger, cfg.AcquireTimeout = logger, 10*time.Second
		})
		c.Start()
		synctest.Wait()
		stub.On(findCoordinator, throttles(3*time.Second))
		_, err := acquireAndLookup(t.Context(), c, "group")
		require.NoError(t, err)
		require.True(t, c.Brokers()[0].Reachable, "a quota is not a failure")
		stats := c.Stats()
		require.Equal(t, 1, stats.Throttled)
		require.Zero(t, stats.InUse)
		require.EqualValues(t, 1, stats.Throttles)
		require.Contains(t, <-log.messages, "quota")

		began := time.Now()
		_, err = acquireAndLookup(t.Context(), c, "group")
		require.NoError(t, err)
		require.InDelta(t, 3*time.Second, time.Since(began), float64(10*time.Millisecond))
		require.Equal(t, 1, stub.Accepted(), "both lookups use the same connection")
		require.True(t, c.Brokers()[0].Reachable)
		require.Empty(t, log.messages, "one warning is enough")
	})
}

func TestErrorMentionsTheQuotaWhenAllConnectionsAreThrottled(t *testing.T) {
	simulated(t, func(t *testing.T, network *kafkatest.Network) {
		stub := kafkatest.NewStub(t, kafkatest.StubConfig{Network: network})
		stub.On(findCoordinator, throttles(8*time.Second))
		c := newCluster(t, network, kafkatest.Addrs(stub), withoutDiscovery, oneConnection)
		_, err := acquireAndLookup(t.Context(), c, "group")
		require.NoError(t, err)
		_, err = acquireAndLookup(t.Context(), c, "group")
		requireKind(t, err, Exhausted, `the brokers are throttling coordsvc because of a client quota (no connection became free within 2s); raise the quota for its user or for client id "coordsvc" only if the brokers have spare capacity`)
	})
}

// Each broker enforces quotas separately, so a lookup at another broker is not delayed.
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
			addr, err := acquireAndLookup(t.Context(), c, "group")
			require.NoError(t, err)
			require.Equal(t, stubs[1].Addr(), addr)
		}
	})
}

// After a throttled response, the broker delays the requests that are already in flight. That delay must not cause a
// timeout.
func TestThrottleTimeExtendsTheTimeoutOfPipelinedRequests(t *testing.T) {
	simulated(t, func(t *testing.T, network *kafkatest.Network) {
		stub := kafkatest.NewStub(t, kafkatest.StubConfig{Network: network, Release: "2.8.2"})
		stub.On(findCoordinator, throttles(3*time.Second))
		c := newCluster(t, network, kafkatest.Addrs(stub), withoutDiscovery, func(cfg *Config) { cfg.RequestTimeout = 2 * time.Second })
		lease := acquire(t, c)
		reqs, resps := singleKeyRequests("a", "b")
		done, err := lease.Exchange(t.Context(), reqs, resps, lease.FindCoordinatorVersion(), 2)
		require.NoError(t, err)
		require.Equal(t, 2, done)
		lease.Release()
		require.True(t, c.Brokers()[0].Reachable)
	})
}
