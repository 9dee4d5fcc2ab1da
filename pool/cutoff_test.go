package pool

import (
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
		require.Empty(t, c.CutOff())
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

// When broker 3 stops and disappears from Metadata, [Cluster.CutOff] must report nothing. The bootstrap address here is an
// alias for broker 1, so it still responds. The pool must not mistake those responses for broker 3's.
func TestStoppedBrokerIsNotReportedAsCutOffFromTheCluster(t *testing.T) {
	behindAlias(t, func(t *testing.T, c *Cluster, stubs []*kafkatest.Stub) {
		stubs[2].Down()
		formCluster(stubs[:2]...)
		time.Sleep(noticeWithin)
		require.Empty(t, c.CutOff())

		time.Sleep(10 * time.Minute)
		require.Empty(t, c.CutOff())
		require.Equal(t, 1, stubs[0].Open(), "the extra connection through the alias is closed once it is idle")
	})
}

func TestBootstrapAddressIsAvoidedWhenItsBrokerIsCutOffFromTheCluster(t *testing.T) {
	behindAlias(t, func(t *testing.T, c *Cluster, stubs []*kafkatest.Stub) {
		formCluster(stubs[1:]...)
		time.Sleep(noticeWithin)
		for range 20 {
			require.Equal(t, []string{alias}, c.CutOff())
			lease, err := c.AcquireFor(t.Context(), Want{Avoid: kafkatest.Addrs(stubs[1:]...)})
			require.NoError(t, err)
			require.Contains(t, kafkatest.Addrs(stubs[1:]...), lease.Addr(), "even a broker in Want.Avoid is better than a cut-off broker")
			lease.Release()
			time.Sleep(time.Minute)
		}

		formCluster(stubs...)
		time.Sleep(noticeWithin)
		require.Empty(t, c.CutOff())
	})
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
			require.Equal(t, []string{alias}, c.CutOff())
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
		require.Empty(t, c.CutOff())
		require.Empty(t, c.Lost())
	})
}
