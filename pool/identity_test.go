package pool

import (
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
	"github.com/coordsvc/coordsvc/kafkawire"
)

// An address can be reassigned to a broker of another cluster. That broker would answer lookups with the wrong
// coordinators.
func TestBrokerWithAnotherClusterIDGetsNoLookups(t *testing.T) {
	simulated(t, func(t *testing.T, network *kafkatest.Network) {
		stubs := kafkatest.NewStubs(t, 3, kafkatest.StubConfig{Network: network})
		logger, log := newLogRecorder()
		c := newCluster(t, network, kafkatest.Addrs(stubs...), func(cfg *Config) { cfg.Logger = logger })
		c.Start()
		synctest.Wait()
		stranger := stubs[2]
		for len(log.messages) > 0 {
			<-log.messages
		}

		stranger.Down()
		time.Sleep(20 * time.Second)
		stranger.SetClusterID("another")
		stranger.SetBrokers(stranger.Broker())
		stranger.Up()
		stranger.Forget()

		_, _ = acquireAndLookup(t.Context(), c, "group") // this first lookup may fail on a closed connection
		for range 300 {
			time.Sleep(time.Second)
			addr, err := acquireAndLookup(t.Context(), c, "group")
			require.NoError(t, err)
			require.NotEqual(t, stranger.Addr(), addr)
		}

		require.Zero(t, stranger.Count(findCoordinator))
		require.Len(t, log.messages, 2, "one message when the broker goes down, and one when the cause changes")
		require.Len(t, c.Brokers(), 3)
		for _, b := range c.Brokers() {
			require.Equal(t, b.NodeID != 3, b.Reachable)
			if b.NodeID == 3 {
				require.Contains(t, b.LastError.Message, `the broker belongs to another cluster, "another" and not "stub"`)
			}
		}

		// The whole cluster is recreated with a new id, as happens in test environments. The pool switches to it by itself.
		for _, s := range stubs {
			s.Down()
			s.SetClusterID("anew")
			s.SetBrokers(stubs[0].Broker(), stubs[1].Broker(), stubs[2].Broker())
			s.Up()
		}
		time.Sleep(30 * time.Second)
		for range 6 {
			_, err := acquireAndLookup(t.Context(), c, "group")
			require.NoError(t, err)
		}
	})
}

// A broker that is cut off from the cluster may list only itself. The pool must not drop the other brokers
// because of that list alone.
func TestBrokerThatListsOnlyItselfDoesNotMakeThePoolDropTheOthers(t *testing.T) {
	simulated(t, func(t *testing.T, network *kafkatest.Network) {
		stubs := kafkatest.NewStubs(t, 3, kafkatest.StubConfig{Network: network})
		for _, s := range stubs {
			s.On(findCoordinator, kafkatest.After(20*time.Millisecond, kafkatest.Default))
		}
		c := newCluster(t, network, kafkatest.Addrs(stubs...), oneConnection)
		c.Start()
		time.Sleep(time.Second)

		stubs[1].SetBrokers(stubs[1].Broker())
		until := time.Now().Add(5 * time.Minute)
		var callers sync.WaitGroup
		for range 6 { // the callers keep all connections busy, so a Metadata refresh can't choose which broker to ask
			callers.Go(func() {
				for time.Now().Before(until) {
					_, err := acquireAndLookup(t.Context(), c, "group")
					assert.NoError(t, err)
					assert.Len(t, brokersByNode(c), 3)
				}
			})
		}
		callers.Wait()
	})
}

// An address starts leading to another cluster while callers are busy. The pool must notice this when it reconnects.
func TestBusyPoolStopsUsingAnAddressThatMovesToAnotherCluster(t *testing.T) {
	t.Parallel()
	simulated(t, func(t *testing.T, network *kafkatest.Network) {
		stubs := kafkatest.NewStubs(t, 3, kafkatest.StubConfig{Network: network})
		for _, s := range stubs {
			s.On(findCoordinator, kafkatest.After(5*time.Millisecond, kafkatest.Default))
		}
		c := newCluster(t, network, kafkatest.Addrs(stubs...))
		c.Start()
		time.Sleep(time.Second)

		var moved, servedAfterMove atomic.Bool
		until := time.Now().Add(30 * time.Second)
		var callers sync.WaitGroup
		for range 32 {
			callers.Go(func() {
				for time.Now().Before(until) {
					already := moved.Load()
					addr, err := acquireAndLookup(t.Context(), c, "group")
					if err != nil {
						time.Sleep(time.Millisecond)
						continue
					}
					assert.False(t, already && addr == stubs[2].Addr(), "a lookup was answered by the other cluster")
					if already {
						servedAfterMove.Store(true)
					}
				}
			})
		}

		time.Sleep(time.Second)
		stubs[2].SetClusterID("another")
		stubs[2].Disconnect()
		time.Sleep(10 * time.Millisecond)
		moved.Store(true)
		callers.Wait()
		require.True(t, servedAfterMove.Load())
	})
}

func TestPoolNoticesWhenAnotherBrokerTakesOverAnAddress(t *testing.T) {
	simulated(t, func(t *testing.T, network *kafkatest.Network) {
		stubs := kafkatest.NewStubs(t, 2, kafkatest.StubConfig{Network: network})
		c := newCluster(t, network, kafkatest.Addrs(stubs...), withoutDiscovery)
		c.Start()
		require.NoError(t, c.locate(t.Context(), 1))
		time.Sleep(time.Second)

		requireNodes := func(want map[string]int32) {
			time.Sleep(2 * pingInterval)
			for _, b := range c.Brokers() {
				require.Equal(t, want[b.Host], b.NodeID, b.Host)
			}
		}

		stubs[1].Down()
		advertise(stubs, "broker-1")
		requireNodes(map[string]int32{"broker-1": 1, "broker-2": 2})

		advertise(stubs, "elsewhere", "broker-1")
		requireNodes(map[string]int32{"broker-1": 2, "broker-2": -1})
	})
}

// After an outage, Cluster.MaySwitch normally stays true until the pool has read the cluster id, which shows whether it is
// still connected to the same cluster. A broker without the Metadata API never reports a cluster id. The pool must not
// wait for one, or MaySwitch would stay true forever.
func TestPoolDoesNotWaitForAClusterIDIfTheBrokerLacksTheMetadataAPI(t *testing.T) {
	simulated(t, func(t *testing.T, network *kafkatest.Network) {
		stub := kafkatest.NewStub(t, kafkatest.StubConfig{Network: network})
		stub.RemoveAPI(metadata)
		c := newCluster(t, network, kafkatest.Addrs(stub))
		c.Start()
		time.Sleep(10 * time.Second)

		stub.Down()
		time.Sleep(time.Minute)
		stub.Up()
		time.Sleep(10 * time.Second)

		require.True(t, c.Ready())
		require.False(t, c.MaySwitch())
	})
}

// Until the pool knows its cluster's id, two concurrent responses can both pass the check of that id.
func TestPoolIgnoresTheBrokersOfAClusterThatRespondedSecond(t *testing.T) {
	simulated(t, func(t *testing.T, network *kafkatest.Network) {
		c := newCluster(t, network, []string{alias})
		addressAfter := func(clusterID, host string) string {
			c.mu.Lock()
			defer c.mu.Unlock()
			brokers := []kafkawire.MetadataBroker{{NodeID: 1, Host: host, Port: 9092}}
			c.applyMetadata(&kafkawire.MetadataResponse{ClusterID: clusterID, Brokers: brokers}, alias)
			return c.byNode[1][0].addr
		}

		require.Equal(t, "a:9092", addressAfter("first", "a"))
		require.Equal(t, "a:9092", addressAfter("second", "b"))
		require.Equal(t, "c:9092", addressAfter("first", "c"))
		require.Equal(t, "d:9092", addressAfter("", "d"), "a broker before Kafka 0.10.1 reports no id")
	})
}
