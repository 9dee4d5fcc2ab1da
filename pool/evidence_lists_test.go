package pool

import (
	"context"
	"net"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
	"github.com/coordsvc/coordsvc/kafkawire"
)

const (
	// alias is a bootstrap address that no broker advertises. It leads to the first broker.
	alias = "bootstrap:9092"
	// noticeWithin is how long a test waits for the pool to notice a change in the cluster. It is enough time to get
	// Metadata from every broker.
	noticeWithin = 3*refreshInterval + pingInterval
)

// behindAlias runs a test on a pool that discovered three brokers ten minutes ago. Its only bootstrap address is [alias],
// which no broker advertises.
func behindAlias(t *testing.T, test func(*testing.T, *Cluster, []*kafkatest.Stub)) {
	t.Helper()
	simulated(t, func(t *testing.T, network *kafkatest.Network) {
		stubs := kafkatest.NewStubs(t, 3, kafkatest.StubConfig{Network: network})
		c := newCluster(t, network, []string{alias}, func(cfg *Config) { cfg.AddressMap = map[string]string{alias: stubs[0].Addr()} })
		c.Start()
		time.Sleep(10 * time.Minute)
		require.Empty(t, c.Outdated())
		test(t, c, stubs)
	})
}

// formCluster makes the brokers list only each other.
func formCluster(stubs ...*kafkatest.Stub) {
	var brokers []kafkawire.MetadataBroker
	for _, s := range stubs {
		brokers = append(brokers, s.Broker())
	}
	for _, s := range stubs {
		s.SetBrokers(brokers...)
	}
}

// When broker 3 stops and disappears from Metadata, [Cluster.Outdated] must report nothing. The bootstrap address here is an
// alias for broker 1, so it still responds. The pool must not mistake those responses for broker 3's.
func TestStoppedBrokerIsNotReportedAsCutOffFromTheCluster(t *testing.T) {
	behindAlias(t, func(t *testing.T, c *Cluster, stubs []*kafkatest.Stub) {
		stubs[2].Down()
		formCluster(stubs[:2]...)
		time.Sleep(noticeWithin)
		require.Empty(t, c.Outdated())

		time.Sleep(10 * time.Minute)
		require.Empty(t, c.Outdated())
		require.Equal(t, 1, stubs[0].Open(), "the extra connection through the alias is closed once it is idle")
	})
}

func TestBootstrapAddressIsAvoidedWhenItsBrokerIsCutOffFromTheCluster(t *testing.T) {
	behindAlias(t, func(t *testing.T, c *Cluster, stubs []*kafkatest.Stub) {
		formCluster(stubs[1:]...)
		time.Sleep(noticeWithin)
		for range 20 {
			require.True(t, isOutdatedAt(t, c, alias))
			lease, err := c.Acquire(t.Context(), Want{Avoid: kafkatest.Addrs(stubs[1:]...)})
			require.NoError(t, err)
			require.Contains(t, kafkatest.Addrs(stubs[1:]...), lease.Addr(), "even a broker in Want.Avoid is better than a cut-off broker")
			lease.Release()
			time.Sleep(time.Minute)
		}

		formCluster(stubs...)
		time.Sleep(noticeWithin)
		require.False(t, isOutdatedAt(t, c, alias))
		require.Empty(t, c.Outdated())
	})
}

// isOutdatedAt reports whether a connection to addr is outdated. It opens one if there is none.
func isOutdatedAt(t *testing.T, c *Cluster, addr string) bool {
	t.Helper()
	lease, err := c.Acquire(t.Context(), Want{Addr: addr})
	require.NoError(t, err)
	defer lease.Release()
	return lease.IsOutdated()
}

func TestStaleMetadataDoesNotMakeARestartedBrokerLookIsolated(t *testing.T) {
	behindAlias(t, func(t *testing.T, c *Cluster, stubs []*kafkatest.Stub) {
		stubs[2].Down()
		formCluster(stubs[:2]...)
		time.Sleep(time.Minute)
		stubs[2].Up()
		formCluster(stubs[1:]...) // stubs[0] is now cut off, so its Metadata never shows that stubs[2] is back
		time.Sleep(time.Minute)
		for range 100 {
			require.True(t, isOutdatedAt(t, c, alias))
			require.Equal(t, []string{alias}, c.Outdated())
			time.Sleep(200 * time.Millisecond)
		}
	})
}

func TestPoolStopsReportingABrokerAsUnresponsiveOnceItLeavesTheCluster(t *testing.T) {
	simulated(t, func(t *testing.T, network *kafkatest.Network) {
		stubs := kafkatest.NewStubs(t, 3, kafkatest.StubConfig{Network: network})
		c := newCluster(t, network, kafkatest.Addrs(stubs...))
		c.Start()
		time.Sleep(time.Minute)
		stubs[2].Down()
		time.Sleep(noticeWithin)
		require.Len(t, c.Lost(), 1, "Kafka still lists the broker")

		formCluster(stubs[:2]...)
		time.Sleep(noticeWithin)
		require.Empty(t, c.Outdated())
		require.Empty(t, c.Lost())
	})
}

// withCutOffBroker runs a test on a pool whose third bootstrap address belongs to a broker that has been cut off for a
// minute. New connections to that address go to the stub in target.
func withCutOffBroker(t *testing.T, test func(t *testing.T, c *Cluster, stubs []*kafkatest.Stub, target *atomic.Pointer[kafkatest.Stub])) {
	t.Helper()
	simulated(t, func(t *testing.T, network *kafkatest.Network) {
		stubs := kafkatest.NewStubs(t, 4, kafkatest.StubConfig{Network: network})
		formCluster(stubs[:3]...)
		var target atomic.Pointer[kafkatest.Stub]
		target.Store(stubs[2])
		c := newCluster(t, network, kafkatest.Addrs(stubs[:3]...), func(cfg *Config) {
			cfg.Dial = func(ctx context.Context, protocol, addr string) (net.Conn, error) {
				if addr == stubs[2].Addr() {
					addr = target.Load().Addr()
				}
				return network.DialContext(ctx, protocol, addr)
			}
		})
		c.Start()
		time.Sleep(time.Minute)
		formCluster(stubs[:2]...)
		time.Sleep(time.Minute)
		require.Equal(t, []string{stubs[2].Addr()}, c.Outdated())
		test(t, c, stubs, &target)
	})
}

func TestLookupsGoToTheReplacementOfACutOffBroker(t *testing.T) {
	withCutOffBroker(t, func(t *testing.T, c *Cluster, stubs []*kafkatest.Stub, target *atomic.Pointer[kafkatest.Stub]) {
		old := stubs[2]
		replacement := stubs[3]
		held, err := c.Acquire(t.Context(), Want{Addr: old.Addr()})
		require.NoError(t, err)

		replacement.SetBrokers(stubs[0].Broker(), stubs[1].Broker(), old.Broker())
		target.Store(replacement)
		formCluster(stubs[:3]...)
		time.Sleep(noticeWithin)
		require.Empty(t, c.Outdated())
		_, err = lookup(t.Context(), held, "orders")
		require.NoError(t, err, "a lookup in progress must not fail")
		held.Release()
		time.Sleep(time.Second)
		require.Zero(t, old.Open())

		// Spread the lookups over time, because at any one instant, the pool may be checking the replacement's connections.
		for range 30 {
			_, err = acquireAndLookup(t.Context(), c, "orders")
			require.NoError(t, err)
			time.Sleep(10 * time.Millisecond)
		}
		require.GreaterOrEqual(t, replacement.Count(kafkawire.APIKeyFindCoordinator), 5, "the replacement gets about a third")
	})
}

func TestPoolReconnectsOnlyOnceToACutOffBrokerThatReturns(t *testing.T) {
	withCutOffBroker(t, func(t *testing.T, c *Cluster, stubs []*kafkatest.Stub, _ *atomic.Pointer[kafkatest.Stub]) {
		require.Zero(t, c.Stats().Retired["reset"])

		formCluster(stubs[:3]...)
		time.Sleep(noticeWithin)
		require.Empty(t, c.Outdated())
		closed := c.Stats().Retired["reset"]
		require.Positive(t, closed)

		time.Sleep(10 * time.Minute)
		require.Equal(t, closed, c.Stats().Retired["reset"])
	})
}

// The old machine has missed that broker 4 has joined.
func TestOldConnectionsDoNotMakeANewBrokerLookCutOff(t *testing.T) {
	withCutOffBroker(t, func(t *testing.T, c *Cluster, stubs []*kafkatest.Stub, _ *atomic.Pointer[kafkatest.Stub]) {
		c.mu.Lock()
		for _, cn := range c.byAddr[stubs[2].Addr()].conns {
			cn.opened = c.clock.now().Add(time.Hour) // too young to be replaced
		}
		c.mu.Unlock()

		all := []kafkawire.MetadataBroker{stubs[0].Broker(), stubs[1].Broker(), stubs[2].Broker(), stubs[3].Broker()}
		for _, i := range []int{0, 1, 3} {
			stubs[i].SetBrokers(all...)
		}

		require.Never(t, func() bool { return slices.Contains(c.Outdated(), stubs[3].Addr()) }, time.Minute, 100*time.Millisecond)
	})
}

// Brokers 1 and 2 disagree about broker 3, so nearly every Metadata response sets or ends the mark.
func TestMarkThatComesAndGoesCausesNoFloodOfLogins(t *testing.T) {
	withCutOffBroker(t, func(t *testing.T, c *Cluster, stubs []*kafkatest.Stub, _ *atomic.Pointer[kafkatest.Stub]) {
		const duration = 10 * time.Minute
		stubs[0].SetBrokers(stubs[0].Broker(), stubs[1].Broker(), stubs[2].Broker())
		time.Sleep(duration)
		require.LessOrEqual(t, c.Stats().Retired["reset"], int64(duration/reconnectPause)+1)

		formCluster(stubs[:3]...)
		time.Sleep(reconnectPause + noticeWithin)
		require.Empty(t, c.Outdated())
	})
}
