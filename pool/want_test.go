package pool

import (
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/pool/internal/kafkaconn"
)

// acquireNode borrows a connection to the given broker. The lease is released at the end of the test, unless the test does
// so first.
func acquireNode(t testing.TB, c *Cluster, node int32) *Lease {
	t.Helper()
	lease, err := c.Acquire(t.Context(), Want{Node: &node})
	require.NoError(t, err)
	require.Equal(t, node, lease.Node())
	t.Cleanup(func() {
		if lease.res != nil {
			lease.Release()
		}
	})
	return lease
}

func TestPoolReturnsAConnectionToTheBrokerRequestedByNodeIDOrAddress(t *testing.T) {
	for name, start := range map[string]bool{"after Start": true, "before Start": false} {
		t.Run(name, func(t *testing.T) {
			simulated(t, func(t *testing.T, network *kafkatest.Network) {
				stubs := kafkatest.NewStubs(t, 3, kafkatest.StubConfig{Network: network})
				c := newCluster(t, network, kafkatest.Addrs(stubs[0]))
				if start {
					c.Start()
					synctest.Wait()
				}

				for _, s := range stubs {
					lease := acquireNode(t, c, s.Broker().NodeID)
					require.Equal(t, s.Addr(), lease.Addr())
					lease.Release()
					lease, err := c.Acquire(t.Context(), Want{Addr: s.Addr()})
					require.NoError(t, err)
					require.Equal(t, s.Addr(), lease.Addr())
					lease.Release()
				}
			})
		})
	}
}

// One caller waits for broker 2, whose only connection is in use. Meanwhile, a caller that accepts any broker must still
// get a connection. The first caller must get broker 2 in the end, and not the idle broker 3.
func TestWaitingForASpecificBrokerDoesNotBlockCallersThatAcceptAnyBroker(t *testing.T) {
	simulated(t, func(t *testing.T, network *kafkatest.Network) {
		stubs := kafkatest.NewStubs(t, 3, kafkatest.StubConfig{Network: network})
		c := newCluster(t, network, kafkatest.Addrs(stubs[0]), oneConnection)
		c.Start()
		synctest.Wait()
		held := acquireNode(t, c, 2)
		acquireNode(t, c, 1)

		got := make(chan *Lease)
		go func() {
			node := int32(2)
			lease, err := c.Acquire(t.Context(), Want{Node: &node})
			require.NoError(t, err)
			got <- lease
		}()
		synctest.Wait()
		acquire(t, c).Release() // meanwhile, a caller that accepts any broker gets broker 3
		held.Release()
		lease := <-got
		require.EqualValues(t, 2, lease.Node())
		lease.Release()
	})
}

// Each broker of a large cluster can have a caller that waits for its address. The pool serves the queue under its
// lock, so the work for one such caller must not grow with the size of the cluster.
func TestCallerThatWaitsForAnAddressConcernsOnlyThatBroker(t *testing.T) {
	simulated(t, func(t *testing.T, network *kafkatest.Network) {
		stubs := kafkatest.NewStubs(t, 3, kafkatest.StubConfig{Network: network})
		c := newCluster(t, network, kafkatest.Addrs(stubs[0]), oneConnection)
		c.Start()
		synctest.Wait()
		held := acquireNode(t, c, 2)
		want := Want{Addr: strings.ToUpper(held.Addr())}

		got := make(chan *Lease)
		go func() {
			lease, err := c.Acquire(t.Context(), want)
			assert.NoError(t, err)
			got <- lease
		}()
		synctest.Wait()

		c.mu.Lock()
		waiting := c.waiters.Front().Value.(*waiter)
		assert.Len(t, c.candidates(&want), 1)
		assert.True(t, waiting.needsOtherBroker(1))
		assert.False(t, waiting.needsOtherBroker(2))

		held.broker.node.Store(4) // another broker takes over the address
		c.indexNodes()
		assert.False(t, waiting.needsOtherBroker(4))
		c.mu.Unlock()

		held.Release()
		lease := <-got
		require.Equal(t, stubs[1].Addr(), lease.Addr())
		lease.Release()
	})
}

func TestErrorSaysWhyARequestedBrokerIsUnavailable(t *testing.T) {
	simulated(t, func(t *testing.T, network *kafkatest.Network) {
		stubs := kafkatest.NewStubs(t, 3, kafkatest.StubConfig{Network: network})
		c := newCluster(t, network, kafkatest.Addrs(stubs[0]))
		c.Start()
		synctest.Wait()
		two, seven := int32(2), int32(7)

		_, err := c.Acquire(t.Context(), Want{Node: &seven})
		requireKind(t, err, Unreachable, "unknown broker: broker 7: the cluster does not list it")
		require.ErrorIs(t, err, ErrUnknownBroker)
		_, err = c.Acquire(t.Context(), Want{Addr: "elsewhere:9092"})
		requireKind(t, err, Unreachable, "broker elsewhere:9092")
		require.ErrorIs(t, err, ErrUnknownBroker)

		stubs[1].Down()
		time.Sleep(time.Second)
		_, err = c.Acquire(t.Context(), Want{Node: &two})
		requireKind(t, err, Unreachable, "broker 2 is not reachable: "+stubs[1].Addr())
		require.NotErrorIs(t, err, ErrUnknownBroker)

		// Kafka no longer lists a broker that is down.
		stubs[0].SetBrokers(stubs[0].Broker(), stubs[2].Broker())
		stubs[2].SetBrokers(stubs[0].Broker(), stubs[2].Broker())
		time.Sleep(10 * time.Second)
		require.Len(t, c.Brokers(), 2)
		_, err = c.Acquire(t.Context(), Want{Node: &two})
		requireKind(t, err, Unreachable, stubs[1].Addr(), "broker 2 is down; the cluster has not listed it since")
		require.ErrorIs(t, err, ErrDropped)
		require.NotErrorIs(t, err, ErrUnknownBroker)

		// When the broker is back, Acquire finds it at once, without waiting for the next Metadata refresh.
		stubs[1].Up()
		for _, s := range stubs {
			s.SetBrokers(stubs[0].Broker(), stubs[1].Broker(), stubs[2].Broker())
		}
		acquireNode(t, c, 2)
	})
}

func TestPoolUsesOnlyBootstrapBrokersIfDiscoveryIsOff(t *testing.T) {
	simulated(t, func(t *testing.T, network *kafkatest.Network) {
		stubs := kafkatest.NewStubs(t, 3, kafkatest.StubConfig{Network: network})
		c := newCluster(t, network, kafkatest.Addrs(stubs[0], stubs[1]), withoutDiscovery)
		acquireNode(t, c, 2)
		three := int32(3)
		_, err := c.Acquire(t.Context(), Want{Node: &three})
		require.ErrorIs(t, err, ErrUnknownBroker)
		require.ErrorContains(t, err, "broker discovery is off")
		require.Len(t, c.Brokers(), 2)
	})
}

// Broker 2 moves to a new address. The pool must stop using the old address, although a server still responds there.
func TestPoolUsesTheNewAddressOfABrokerThatMoved(t *testing.T) {
	simulated(t, func(t *testing.T, network *kafkatest.Network) {
		stubs := kafkatest.NewStubs(t, 3, kafkatest.StubConfig{Network: network})
		c := newCluster(t, network, kafkatest.Addrs(stubs[0]))
		c.Start()
		synctest.Wait()
		moved := stubs[2].Broker()
		moved.NodeID = 2
		for _, s := range stubs {
			s.SetBrokers(stubs[0].Broker(), moved)
		}
		time.Sleep(4 * time.Second)
		for range 3 {
			require.Equal(t, stubs[2].Addr(), acquireNode(t, c, 2).Addr())
		}
	})
}

func TestConnectionUsesTheHighestCommonAPIVersionOrReportsThatNoneExists(t *testing.T) {
	simulated(t, func(t *testing.T, network *kafkatest.Network) {
		apis, err := kafkatest.ReleaseAPIs("2.8.2")
		require.NoError(t, err)
		const unknown = kafkawire.APIKey(999) // an API that kafkawire doesn't know
		apis[unknown] = kafkawire.VersionRange{Min: 1, Max: 4}
		stub := kafkatest.NewStub(t, kafkatest.StubConfig{Network: network, APIs: apis})
		c := newCluster(t, network, kafkatest.Addrs(stub), withoutDiscovery)
		lease := acquire(t, c)

		var brokers kafkawire.MetadataResponse
		require.NoError(t, lease.Do(t.Context(), &kafkawire.MetadataRequest{}, &brokers))
		require.Equal(t, stub.Broker(), brokers.Brokers[0])
		v, err := lease.Version(metadata)
		require.NoError(t, err)
		require.EqualValues(t, 11, v, "v11 is the highest Metadata version of Kafka 2.8")

		_, err = lease.Version(unknown)
		e := requireKind(t, err, Unsupported, "the broker supports 1-4, and coordsvc supports none")
		require.Equal(t, apis[unknown], e.Have)
		_, err = lease.Version(998)
		e = requireKind(t, err, Unsupported, "the broker doesn't support API 998")
		require.Equal(t, kafkaconn.NoVersions, e.Have)

		var found kafkawire.FindCoordinatorResponse
		require.NoError(t, lease.Do(t.Context(), &kafkawire.FindCoordinatorRequest{Keys: []string{"group"}}, &found))
		require.Len(t, found.Coordinators, 1)
	})
}

func TestRequestForAnUnsupportedAPIFailsAndKeepsTheConnection(t *testing.T) {
	simulated(t, func(t *testing.T, network *kafkatest.Network) {
		stub := kafkatest.NewStub(t, kafkatest.StubConfig{Network: network})
		stub.RemoveAPI(metadata)
		lease := acquire(t, newCluster(t, network, kafkatest.Addrs(stub), withoutDiscovery))
		err := lease.Do(t.Context(), &kafkawire.MetadataRequest{}, &kafkawire.MetadataResponse{})
		requireKind(t, err, Unsupported, "Metadata")
		_, err = lookup(t.Context(), lease, "group") // the connection is still good
		require.NoError(t, err)
	})
}

// The pool normally avoids a broker whose response is overdue. Here both brokers are that slow, and the caller has already
// tried one of them and lists it in Want.Avoid. The pool must choose the other one.
func TestRetryGoesToAnUntriedBrokerEvenIfAllBrokersAreSlow(t *testing.T) {
	for name, idle := range map[string]bool{"with idle connections": true, "with a dial": false} {
		for tried := range 2 {
			t.Run(fmt.Sprint(name, ", ", tried), func(t *testing.T) {
				simulated(t, func(t *testing.T, network *kafkatest.Network) {
					stubs := kafkatest.NewStubs(t, 2, kafkatest.StubConfig{Network: network})
					c := newCluster(t, network, kafkatest.Addrs(stubs...))

					var slow sync.WaitGroup
					defer slow.Wait()
					for _, stub := range stubs {
						stub.On(findCoordinator, kafkatest.After(2*lateAfter, kafkatest.Default))
						lease := acquireNode(t, c, stub.Broker().NodeID)
						if idle {
							acquireNode(t, c, stub.Broker().NodeID).Release()
						}
						slow.Go(func() { _, _ = lookup(t.Context(), lease, "group") })
					}
					time.Sleep(lateAfter + 10*time.Millisecond)

					lease, err := c.Acquire(t.Context(), Want{Avoid: []string{stubs[tried].Addr()}})
					require.NoError(t, err)
					defer lease.Release()
					require.Equal(t, stubs[1-tried].Addr(), lease.Addr())
				})
			})
		}
	}
}
