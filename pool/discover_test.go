package pool

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
	"github.com/coordsvc/coordsvc/kafkawire"
)

// brokersByNode returns the brokers' addresses by node id.
func brokersByNode(c *Cluster) map[int32]string {
	m := map[int32]string{}
	for _, b := range c.Brokers() {
		m[b.NodeID] = fmt.Sprintf("%s:%d", b.Host, b.Port)
	}
	return m
}

func TestPoolDiscoversAllBrokersFromOneBootstrapAddress(t *testing.T) {
	simulated(t, func(t *testing.T, network *kafkatest.Network) {
		stubs := kafkatest.NewStubs(t, 3, kafkatest.StubConfig{Network: network})
		withRack := make([]kafkawire.MetadataBroker, 3)
		for i, s := range stubs {
			withRack[i] = s.Broker()
			withRack[i].Rack = fmt.Sprintf("rack-%d", i)
		}
		stubs[0].SetBrokers(withRack...)

		c := newCluster(t, network, kafkatest.Addrs(stubs[0]))
		require.Equal(t, map[int32]string{-1: stubs[0].Addr()}, brokersByNode(c))

		c.Start()
		synctest.Wait()
		require.Equal(t, map[int32]string{1: stubs[0].Addr(), 2: stubs[1].Addr(), 3: stubs[2].Addr()}, brokersByNode(c),
			"the bootstrap address is the same endpoint as node 1")
		for _, b := range c.Brokers() {
			require.Equal(t, fmt.Sprintf("rack-%d", b.NodeID-1), b.Rack)
			require.EqualValues(t, 6, *b.FindCoordinator)
			require.Equal(t, kafkawire.VersionRange{Min: 0, Max: 6}, *b.FindCoordinatorRange)
			require.NotNil(t, b.APIVersions)
			require.Equal(t, b.Open, b.Idle+b.InUse)
		}
	})
}

func TestDiscoveryIgnoresBrokersWithAnInvalidAddressOrID(t *testing.T) {
	simulated(t, func(t *testing.T, network *kafkatest.Network) {
		stub := kafkatest.NewStub(t, kafkatest.StubConfig{Network: network})
		named := []kafkawire.MetadataBroker{stub.Broker(), {NodeID: 70, Host: "größe.example", Port: 9092}, {NodeID: 71, Host: "fe80::1%eth0", Port: 9092},
			{NodeID: 80, Host: "h", Port: 0}, {NodeID: 81, Host: "h", Port: 70_000}, {NodeID: -1, Host: "h", Port: 9092}, {NodeID: -2, Host: "h", Port: 9093}}
		for i, host := range []string{"", "b\xff", strings.Repeat("h", 256), "two words", "two\nlines", "a\u00a0b", "\x00", "\x1b[31m", "\u202e1.0.0.721"} {
			named = append(named, kafkawire.MetadataBroker{NodeID: int32(90 + i), Host: host, Port: 9092})
		}
		stub.SetBrokers(named...)
		c := newCluster(t, network, kafkatest.Addrs(stub))
		c.Start()
		synctest.Wait()
		require.Equal(t, map[int32]string{stub.Broker().NodeID: stub.Addr(), 70: "größe.example:9092", 71: "fe80::1%eth0:9092"}, brokersByNode(c))
	})
}

func TestPoolWithoutDiscoveryUsesOnlyTheBootstrapAddresses(t *testing.T) {
	simulated(t, func(t *testing.T, network *kafkatest.Network) {
		stubs := kafkatest.NewStubs(t, 3, kafkatest.StubConfig{Network: network})
		c := newCluster(t, network, kafkatest.Addrs(stubs[:2]...), withoutDiscovery)
		c.Start()
		time.Sleep(2 * c.cfg.MaxIdleTime) // checking the bootstrap addresses may open extra connections, so let them expire
		require.Len(t, c.Brokers(), 2)
		require.Zero(t, stubs[2].Accepted())
		require.Equal(t, 1, stubs[0].Open())
		require.Equal(t, 1, stubs[1].Open())
	})
}

func TestLoadBalancerAddressIsNotUsedOnceBrokersAreDiscovered(t *testing.T) {
	simulated(t, func(t *testing.T, network *kafkatest.Network) {
		stubs := kafkatest.NewStubs(t, 3, kafkatest.StubConfig{Network: network})
		front := kafkatest.NewStub(t, kafkatest.StubConfig{Network: network, Addr: "front:9092"})
		front.SetBrokers(stubs[0].Broker(), stubs[1].Broker(), stubs[2].Broker())
		c := newCluster(t, network, kafkatest.Addrs(front))
		c.Start()
		synctest.Wait()
		for range 30 {
			_, err := acquireAndLookup(t.Context(), c, "group")
			require.NoError(t, err)
		}
		require.Zero(t, front.Count(findCoordinator))
		require.Equal(t, 3, c.Known(), "the load balancer does not count as a broker")
		time.Sleep(4 * time.Minute)
		require.Zero(t, front.Open())
		require.Equal(t, map[int32]string{-1: "front:9092", 1: "broker-1:9092", 2: "broker-2:9092", 3: "broker-3:9092"}, brokersByNode(c))
	})
}

// The addresses that brokers advertise may be reachable only from inside the cluster's own network.
func TestBootstrapAddressIsUsedIfNoAdvertisedAddressIsReachable(t *testing.T) {
	for name, silent := range map[string]bool{"refused": false, "packets dropped": true} {
		t.Run(name, func(t *testing.T) {
			simulated(t, func(t *testing.T, network *kafkatest.Network) {
				front := kafkatest.NewStub(t, kafkatest.StubConfig{Network: network, Addr: "front:9092"})
				front.SetBrokers(kafkawire.MetadataBroker{NodeID: 1, Host: "internal-1", Port: 9092},
					kafkawire.MetadataBroker{NodeID: 2, Host: "internal-2", Port: 9092})
				network.SetSilent("internal-1:9092", silent)
				network.SetSilent("internal-2:9092", silent)
				c := newCluster(t, network, kafkatest.Addrs(front))
				c.Start()
				synctest.Wait()

				for range 100 {
					begin := time.Now()
					addr, err := acquireAndLookup(t.Context(), c, "group")
					require.NoError(t, err)
					require.Equal(t, front.Addr(), addr)
					require.LessOrEqual(t, time.Since(begin), hedgeAfter)
					time.Sleep(time.Second)
				}

				require.True(t, c.Ready())
				require.Less(t, network.Dials("internal-1:9092"), 130)
				require.Contains(t, brokersByNode(c), int32(-1), "the bootstrap address is listed, because it serves the lookups")
				require.Equal(t, 3, c.Known())
			})
		})
	}
}

// The pool can't use any advertised address here, so it depends on the bootstrap addresses. It must therefore redial a
// failed bootstrap address, even while the other one works.
func TestPoolReconnectsToABootstrapAddressThatComesBack(t *testing.T) {
	for name, set := range map[string]func(*kafkatest.Stub){
		"the advertised address is unreachable": func(s *kafkatest.Stub) {
			s.SetBrokers(kafkawire.MetadataBroker{NodeID: 1, Host: "internal-1", Port: 9092})
		},
		"no Metadata": func(s *kafkatest.Stub) { s.RemoveAPI(metadata) },
	} {
		t.Run(name, func(t *testing.T) {
			simulated(t, func(t *testing.T, network *kafkatest.Network) {
				stubs := kafkatest.NewStubs(t, 2, kafkatest.StubConfig{Network: network})
				set(stubs[0])
				set(stubs[1])
				c := newCluster(t, network, kafkatest.Addrs(stubs...))
				c.Start()
				time.Sleep(10 * time.Second)

				for _, s := range stubs {
					s.Down()
					time.Sleep(5 * time.Second)
					s.Up()
					time.Sleep(2 * time.Second)
					require.Positive(t, stubs[0].Open())
					require.Positive(t, stubs[1].Open())
				}

				require.Less(t, network.Dials(stubs[0].Addr())+network.Dials(stubs[1].Addr()), 30)
			})
		})
	}
}

// The pool must cancel a pending dial when its broker leaves the cluster. Otherwise there would be two dials to that
// broker if it rejoined.
func TestDialIsCanceledWhenItsBrokerLeavesTheCluster(t *testing.T) {
	simulated(t, func(t *testing.T, network *kafkatest.Network) {
		front := kafkatest.NewStub(t, kafkatest.StubConfig{Network: network, Addr: "front:9092"})
		front.SetBrokers(front.Broker(), kafkawire.MetadataBroker{NodeID: 2, Host: "internal", Port: 9092})
		network.SetSilent("internal:9092", true)
		c := newCluster(t, network, kafkatest.Addrs(front), func(cfg *Config) { cfg.DialTimeout = time.Hour })
		c.Start()
		synctest.Wait()
		require.Equal(t, 1, c.Stats().Dialing)
		front.SetBrokers(front.Broker())
		time.Sleep(40 * time.Second)
		require.Zero(t, c.Stats().Dialing)
		require.Equal(t, 1, network.Dials("internal:9092"))
	})
}

func TestPoolFollowsBrokersThatJoinAndLeaveTheCluster(t *testing.T) {
	simulated(t, func(t *testing.T, network *kafkatest.Network) {
		stubs := kafkatest.NewStubs(t, 3, kafkatest.StubConfig{Network: network})
		for _, s := range stubs {
			s.SetBrokers(stubs[0].Broker(), stubs[1].Broker())
		}
		c := newCluster(t, network, kafkatest.Addrs(stubs[0]))
		c.Start()
		synctest.Wait()
		held := map[string]*Lease{}
		for range 2 {
			l := acquire(t, c)
			held[l.Addr()] = l
		}
		for _, s := range stubs {
			s.SetBrokers(stubs[0].Broker(), stubs[2].Broker())
		}
		time.Sleep(40 * time.Second)
		require.Equal(t, map[int32]string{1: stubs[0].Addr(), 3: stubs[2].Addr()}, brokersByNode(c))
		require.Equal(t, 1, stubs[2].Open())

		gone := held[stubs[1].Addr()]
		_, err := lookup(t.Context(), gone, "group")
		require.NoError(t, err, "a caller that holds a connection can finish its work")
		gone.Release()
		synctest.Wait()
		require.Zero(t, stubs[1].Open())
		// The pool has closed every connection to the removed broker: the borrowed one, and any that a Metadata refresh opened.
		require.EqualValues(t, stubs[1].Accepted(), c.Stats().Retired["removed"])
		for range 30 {
			_, err := acquireAndLookup(t.Context(), c, "group")
			require.NoError(t, err)
		}
		require.Equal(t, 1, stubs[1].Count(findCoordinator))
	})
}

func TestFailedLookupTriggersAnEarlyMetadataRefresh(t *testing.T) {
	simulated(t, func(t *testing.T, network *kafkatest.Network) {
		stubs := kafkatest.NewStubs(t, 3, kafkatest.StubConfig{Network: network})
		for _, s := range stubs {
			s.SetBrokers(stubs[0].Broker(), stubs[1].Broker())
		}
		c := newCluster(t, network, kafkatest.Addrs(stubs[0]))
		c.Start()
		time.Sleep(2 * time.Second)
		for _, s := range stubs {
			s.SetBrokers(stubs[0].Broker(), stubs[2].Broker())
		}
		leases := []*Lease{acquire(t, c), acquire(t, c)}
		stubs[1].Down()
		for _, l := range leases {
			lookup(t.Context(), l, "group")
			l.Release()
		}
		time.Sleep(100 * time.Millisecond)
		require.Equal(t, map[int32]string{1: stubs[0].Addr(), 3: stubs[2].Addr()}, brokersByNode(c))
	})
}

// Metadata doesn't list the broker while it is down, so the pool has to discover it again.
func TestPoolReconnectsToARestartedBrokerWithinSeconds(t *testing.T) {
	simulated(t, func(t *testing.T, network *kafkatest.Network) {
		stubs := kafkatest.NewStubs(t, 3, kafkatest.StubConfig{Network: network})
		c := newCluster(t, network, kafkatest.Addrs(stubs...))
		c.Start()
		time.Sleep(10 * time.Second)
		for _, s := range stubs[:2] {
			s.SetBrokers(stubs[0].Broker(), stubs[1].Broker())
		}
		stubs[2].Down()
		time.Sleep(40 * time.Second)
		require.Equal(t, map[int32]string{-1: "broker-3:9092", 1: "broker-1:9092", 2: "broker-2:9092"}, brokersByNode(c),
			"a bootstrap address stays listed while its broker is down")

		stubs[2].Up()
		for _, s := range stubs {
			s.SetBrokers(stubs[0].Broker(), stubs[1].Broker(), stubs[2].Broker())
		}
		time.Sleep(refreshInterval * 6 / 5)
		require.Equal(t, map[int32]string{1: "broker-1:9092", 2: "broker-2:9092", 3: "broker-3:9092"}, brokersByNode(c))
		require.Equal(t, 1, stubs[2].Open())
	})
}

// Broker 2 is down when the pool starts. Once it is back, the pool must discover it within seconds, even if it is not a
// bootstrap broker.
func TestBrokerThatIsDownAtStartupIsDiscoveredSoonAfterItReturns(t *testing.T) {
	for _, given := range []int{1, 2} {
		t.Run(fmt.Sprintf("%d bootstrap addresses", given), func(t *testing.T) {
			simulated(t, func(t *testing.T, network *kafkatest.Network) {
				stubs := kafkatest.NewStubs(t, 2, kafkatest.StubConfig{Network: network})
				stubs[0].SetBrokers(stubs[0].Broker())
				stubs[1].Down()
				c := newCluster(t, network, kafkatest.Addrs(stubs[:given]...))
				c.Start()
				time.Sleep(time.Minute)
				require.Equal(t, stubs[0].Addr(), brokersByNode(c)[1])

				stubs[0].SetBrokers(stubs[0].Broker(), stubs[1].Broker())
				stubs[1].Up()
				time.Sleep(refreshInterval * 6 / 5)
				require.Equal(t, map[int32]string{1: stubs[0].Addr(), 2: stubs[1].Addr()}, brokersByNode(c))
				require.Equal(t, 1, stubs[1].Open())
			})
		})
	}
}

// After an outage, the brokers return one by one, and the first broker lists only itself.
func TestAllBrokersAreRediscoveredSoonAfterAFullOutage(t *testing.T) {
	for _, met := range []bool{true, false} {
		t.Run(fmt.Sprintf("connected before the outage: %t", met), func(t *testing.T) {
			simulated(t, func(t *testing.T, network *kafkatest.Network) {
				stubs := kafkatest.NewStubs(t, 3, kafkatest.StubConfig{Network: network})
				c := newCluster(t, network, kafkatest.Addrs(stubs...))
				if met {
					c.Start()
					time.Sleep(10 * time.Second)
				}
				for _, s := range stubs {
					s.Down()
				}
				c.Start()
				time.Sleep(2 * rebootstrapAfter)

				stubs[0].SetBrokers(stubs[0].Broker())
				stubs[0].Up()
				time.Sleep(2 * time.Second)
				require.Equal(t, stubs[0].Addr(), brokersByNode(c)[1])
				stubs[0].SetBrokers(stubs[0].Broker(), stubs[1].Broker(), stubs[2].Broker())
				stubs[1].Up()
				stubs[2].Up()
				time.Sleep(refreshInterval * 6 / 5)
				require.Len(t, brokersByNode(c), 3)
				require.Equal(t, 1, stubs[1].Open())
				require.Equal(t, 1, stubs[2].Open())
			})
		})
	}
}

// A broker that is cut off from the cluster returns stale coordinators. It still lists itself in Metadata, so only the
// other brokers can reveal the problem. The pool must drop the broker when they stop listing it.
func TestPoolDropsABrokerMissingFromMetadataButKeepsItsBootstrapAddress(t *testing.T) {
	simulated(t, func(t *testing.T, network *kafkatest.Network) {
		stubs := kafkatest.NewStubs(t, 3, kafkatest.StubConfig{Network: network})
		c := newCluster(t, network, kafkatest.Addrs(stubs...))
		c.Start()
		time.Sleep(10 * time.Second)
		require.Contains(t, brokersByNode(c), int32(1))
		for _, s := range stubs[1:] {
			s.SetBrokers(stubs[1].Broker(), stubs[2].Broker())
		}
		time.Sleep(3 * refreshInterval)
		require.Equal(t, map[int32]string{-1: stubs[0].Addr(), 2: stubs[1].Addr(), 3: stubs[2].Addr()}, brokersByNode(c))
	})
}

// The two brokers with the lowest latency are cut off from the other three, as in a rack failure. The two brokers still
// list each other in Metadata. The pool must drop both anyway, because they would return stale coordinators.
func TestPoolDropsBrokersThatTheMajorityOmitsFromMetadata(t *testing.T) {
	simulated(t, func(t *testing.T, network *kafkatest.Network) {
		stubs := kafkatest.NewStubs(t, 5, kafkatest.StubConfig{Network: network})
		for i, s := range stubs {
			s.On(metadata, kafkatest.After([]time.Duration{100 * time.Microsecond, 5 * time.Millisecond}[min(i/2, 1)], kafkatest.Default))
		}
		c := newCluster(t, network, kafkatest.Addrs(stubs[2]))
		c.Start()
		time.Sleep(time.Minute)
		for _, s := range stubs[2:] {
			s.SetBrokers(stubs[2].Broker(), stubs[3].Broker(), stubs[4].Broker())
		}
		time.Sleep(30 * time.Second)
		require.Len(t, c.Brokers(), 3)
	})
}

// A broker's metadata may be stale, so the pool drops a healthy broker only once two brokers omit it from Metadata. Here
// each of the three brokers omits a different broker, so the pool must keep all three.
func TestOneBrokerWithStaleMetadataCannotRemoveAnotherFromThePool(t *testing.T) {
	simulated(t, func(t *testing.T, network *kafkatest.Network) {
		stubs := kafkatest.NewStubs(t, 3, kafkatest.StubConfig{Network: network})
		c := newCluster(t, network, kafkatest.Addrs(stubs...))
		c.Start()
		time.Sleep(10 * time.Second)
		for i, s := range stubs {
			s.SetBrokers(s.Broker(), stubs[(i+1)%3].Broker())
		}
		for range 600 {
			time.Sleep(100 * time.Millisecond)
			require.Equal(t, map[int32]string{1: stubs[0].Addr(), 2: stubs[1].Addr(), 3: stubs[2].Addr()}, brokersByNode(c))
		}
	})
}

// Broker 2 has stale metadata. It answers faster than broker 1, so the pool would rather ask it.
func TestPoolLocatesANewBrokerThatAStaleBrokerOmits(t *testing.T) {
	simulated(t, func(t *testing.T, network *kafkatest.Network) {
		stubs := kafkatest.NewStubs(t, 3, kafkatest.StubConfig{Network: network})
		formCluster(stubs[:2]...)
		stubs[0].On(metadata, kafkatest.After(5*time.Millisecond, kafkatest.Default))
		c := newCluster(t, network, kafkatest.Addrs(stubs[:2]...))
		c.Start()
		time.Sleep(time.Second)
		require.ErrorIs(t, c.locate(t.Context(), 3), ErrUnknownBroker)

		stubs[0].SetBrokers(stubs[0].Broker(), stubs[1].Broker(), stubs[2].Broker())
		_, _, err := c.askForBrokers(t.Context(), Want{Addr: stubs[0].Addr()}, 1)
		require.NoError(t, err)

		require.NoError(t, c.locate(t.Context(), 3))
	})
}

// Broker 1 has stale metadata. It answers faster than all the others, which are behind a slow link.
func TestPoolWithoutDiscoveryLocatesABrokerThatAStaleBrokerOmits(t *testing.T) {
	simulated(t, func(t *testing.T, network *kafkatest.Network) {
		stubs := kafkatest.NewStubs(t, 150, kafkatest.StubConfig{Network: network})
		stubs[0].SetBrokers(stubs[0].Broker(), stubs[1].Broker())
		for _, stub := range stubs[1:] {
			stub.On(metadata, kafkatest.After(200*time.Millisecond, kafkatest.Default))
		}
		c := newCluster(t, network, kafkatest.Addrs(stubs...), withoutDiscovery)
		c.Start()
		time.Sleep(time.Second)

		require.NoError(t, c.locate(t.Context(), 150))
	})
}

// Broker 1 has stale metadata, in which the address of broker 3 still belongs to node 4. It is the slowest to answer.
func TestPoolWithoutDiscoveryDoesNotPreferTheOnlyBrokerThatListsANode(t *testing.T) {
	simulated(t, func(t *testing.T, network *kafkatest.Network) {
		stubs := kafkatest.NewStubs(t, 3, kafkatest.StubConfig{Network: network})
		former := stubs[2].Broker()
		former.NodeID = 4
		stubs[0].SetBrokers(stubs[0].Broker(), stubs[1].Broker(), former)
		stubs[0].On(metadata, kafkatest.After(200*time.Millisecond, kafkatest.Default))
		c := newCluster(t, network, kafkatest.Addrs(stubs...), withoutDiscovery)
		c.Start()
		time.Sleep(time.Second)

		require.ErrorIs(t, c.locate(t.Context(), 4), ErrUnknownBroker)
	})
}

func TestPoolBelievesOnlyAMajorityThatABrokerHasReturned(t *testing.T) {
	simulated(t, func(t *testing.T, network *kafkatest.Network) {
		stubs := kafkatest.NewStubs(t, 5, kafkatest.StubConfig{Network: network})
		c := newCluster(t, network, kafkatest.Addrs(stubs[:4]...))
		c.Start()
		time.Sleep(10 * time.Second)
		formCluster(stubs[:4]...)
		time.Sleep(time.Minute)

		for n, want := range [][]string{nil, nil, {stubs[3].Addr()}} {
			stubs[n].SetBrokers(stubs[0].Broker(), stubs[1].Broker(), stubs[2].Broker(), stubs[3].Broker(), stubs[4].Broker())
			_, _, err := c.askForBrokers(t.Context(), Want{Addr: stubs[n].Addr()}, 1)
			require.NoError(t, err)
			require.Equal(t, want, c.unawareOf(5))
		}
	})
}

func TestUnadvertisedAddressIsNotCountedAsAStaleBroker(t *testing.T) {
	simulated(t, func(t *testing.T, network *kafkatest.Network) {
		stubs := kafkatest.NewStubs(t, 3, kafkatest.StubConfig{Network: network})
		broker, balancer := stubs[0], stubs[1]
		broker.SetBrokers(broker.Broker())
		balancer.SetBrokers(broker.Broker())
		c := newCluster(t, network, kafkatest.Addrs(balancer))
		c.Start()
		time.Sleep(time.Second)

		broker.SetBrokers(broker.Broker(), stubs[2].Broker())
		_, _, err := c.askForBrokers(t.Context(), Want{Addr: broker.Addr()}, 1)
		require.NoError(t, err)

		require.Empty(t, c.unawareOf(3))
	})
}

func TestUnadvertisedAddressDoesNotMakeABrokerLookStale(t *testing.T) {
	simulated(t, func(t *testing.T, network *kafkatest.Network) {
		stubs := kafkatest.NewStubs(t, 3, kafkatest.StubConfig{Network: network})
		broker, balancer := stubs[0], stubs[1]
		broker.SetBrokers(broker.Broker())
		balancer.SetBrokers(broker.Broker())
		c := newCluster(t, network, kafkatest.Addrs(balancer))
		c.Start()
		time.Sleep(time.Second)

		balancer.SetBrokers(broker.Broker(), stubs[2].Broker())
		_, _, err := c.askForBrokers(t.Context(), Want{Addr: balancer.Addr()}, 1)
		require.NoError(t, err)

		require.Empty(t, c.unawareOf(3))
	})
}

// A broker that has just started returns an empty broker list. Kafka 0.8.2 keeps doing so until the cluster has a topic.
// The pool must keep the bootstrap address, and soon ask for the list again.
func TestMetadataWithAnEmptyBrokerListIsRetriedSoon(t *testing.T) {
	simulated(t, func(t *testing.T, network *kafkatest.Network) {
		stubs := kafkatest.NewStubs(t, 2, kafkatest.StubConfig{Network: network})
		stubs[0].SetBrokers()
		c := newCluster(t, network, kafkatest.Addrs(stubs[0]))
		c.Start()
		time.Sleep(time.Second)
		require.Equal(t, map[int32]string{-1: stubs[0].Addr()}, brokersByNode(c))
		stubs[0].SetBrokers(stubs[0].Broker(), stubs[1].Broker())
		time.Sleep(refreshPause)
		require.Len(t, brokersByNode(c), 2)
	})
}

func TestPoolAsksTheNextBootstrapAddressIfMetadataListsNoBrokers(t *testing.T) {
	for range 10 { // the pool begins with a random address
		simulated(t, func(t *testing.T, network *kafkatest.Network) {
			stubs := kafkatest.NewStubs(t, 2, kafkatest.StubConfig{Network: network})
			stubs[0].SetBrokers()
			c := newCluster(t, network, kafkatest.Addrs(stubs...))
			c.Start()
			time.Sleep(refreshPause + 10*time.Millisecond)
			require.Equal(t, map[int32]string{1: stubs[0].Addr(), 2: stubs[1].Addr()}, brokersByNode(c))
		})
	}
}

func TestKnownBrokersAreKeptIfMetadataListsNoValidBroker(t *testing.T) {
	for name, brokers := range map[string][]kafkawire.MetadataBroker{
		"none":    {},
		"no host": {{NodeID: 7, Port: 9092}},
		"no port": {{NodeID: 7, Host: "a"}, {NodeID: 8, Host: "b", Port: -1}, {NodeID: 9, Host: "c", Port: 70000}},
	} {
		t.Run(name, func(t *testing.T) {
			simulated(t, func(t *testing.T, network *kafkatest.Network) {
				stubs := kafkatest.NewStubs(t, 2, kafkatest.StubConfig{Network: network})
				c := newCluster(t, network, kafkatest.Addrs(stubs[0]))
				c.Start()
				synctest.Wait()
				for _, s := range stubs {
					s.SetBrokers(brokers...)
				}
				time.Sleep(2 * time.Minute)
				require.Len(t, c.Brokers(), 2, "the pool keeps the brokers that it knew")
			})
		})
	}
}

func TestHugeBrokerListIsCappedAndDialedGradually(t *testing.T) {
	simulated(t, func(t *testing.T, network *kafkatest.Network) {
		stub := kafkatest.NewStub(t, kafkatest.StubConfig{Network: network})
		brokers := make([]kafkawire.MetadataBroker, 3*maxBrokers)
		for i := range brokers {
			brokers[i] = kafkawire.MetadataBroker{NodeID: int32(i), Host: fmt.Sprintf("b%d", i), Port: 9092}
			network.SetSilent(fmt.Sprintf("b%d:9092", i), true)
		}
		stub.SetBrokers(brokers...)
		c := newCluster(t, network, kafkatest.Addrs(stub))
		c.Start()
		synctest.Wait()
		require.LessOrEqual(t, len(c.Brokers()), maxBrokers+1)
		require.LessOrEqual(t, c.Stats().Dialing, maxBackgroundDials)
		require.Never(t, func() bool { return c.Stats().Dialing > maxBackgroundDials+maxSlowDials+1 }, 10*time.Second, time.Second)
	})
}

// Each Metadata response lists 1,000 new addresses, which all refuse connections. The pool must not dial thousands of them
// per second, but it must dial fast enough to connect to a large real cluster soon.
func TestBackgroundDialsAreRateLimitedIfMetadataKeepsChanging(t *testing.T) {
	simulated(t, func(t *testing.T, network *kafkatest.Network) {
		stub := kafkatest.NewStub(t, kafkatest.StubConfig{Network: network})
		round := 0
		stub.On(kafkawire.APIKeyMetadata, func(r *kafkatest.Request) {
			round++
			answer := r.DefaultAnswer().(*kafkawire.MetadataResponse)
			for i := range 1000 {
				answer.Brokers = append(answer.Brokers, kafkawire.MetadataBroker{NodeID: int32(i + 10), Host: fmt.Sprintf("b%d-%d", round, i), Port: 9092})
			}
			r.Reply(answer)
		})
		c := newCluster(t, network, kafkatest.Addrs(stub))
		c.Start()
		time.Sleep(10 * time.Second)
		refused := c.Stats().Dials["unreachable"]
		require.Greater(t, refused, int64(1000))
		require.LessOrEqual(t, refused, int64(maxBackgroundDials+10*time.Second/backgroundDialEvery))
	})
}

// All discovered brokers stop responding, and the bootstrap address later leads to a new broker.
func TestPoolRebootstrapsWhenTheClusterMovesToNewAddresses(t *testing.T) {
	simulated(t, func(t *testing.T, network *kafkatest.Network) {
		front := kafkatest.NewStub(t, kafkatest.StubConfig{Network: network, Addr: "front:9092"})
		old := kafkatest.NewStubs(t, 2, kafkatest.StubConfig{Network: network})
		front.SetBrokers(old[0].Broker(), old[1].Broker())
		logger, log := newLogRecorder()
		c := newCluster(t, network, kafkatest.Addrs(front), func(cfg *Config) { cfg.Logger = logger })
		c.Start()
		synctest.Wait()
		require.Len(t, brokersByNode(c), 3) // the two brokers and the bootstrap address

		front.Down()
		for _, s := range old {
			s.Down()
		}
		time.Sleep(10 * time.Second)
		require.Contains(t, brokersByNode(c), int32(1), "the pool keeps its brokers during a short outage")
		time.Sleep(10 * time.Second)
		require.Equal(t, map[int32]string{-1: front.Addr()}, brokersByNode(c))

		moved := kafkatest.NewStub(t, kafkatest.StubConfig{Network: network, Node: 9})
		front.SetBrokers(moved.Broker())
		front.Up()
		time.Sleep(2 * time.Second)
		require.Equal(t, moved.Addr(), brokersByNode(c)[9])
		require.Equal(t, moved.Addr(), acquire(t, c).Addr())
		var found bool
		for len(log.messages) > 0 {
			if <-log.messages == "starting over from the bootstrap addresses" {
				found = true
			}
		}
		require.True(t, found)
	})
}

// A broker returns REBOOTSTRAP_REQUIRED (KIP-1102, KIP-1242) to tell a client that its broker addresses are out of date.
func TestPoolRebootstrapsOnRebootstrapRequiredError(t *testing.T) {
	simulated(t, func(t *testing.T, network *kafkatest.Network) {
		front := kafkatest.NewStub(t, kafkatest.StubConfig{Network: network, Addr: "front:9092"})
		stubs := kafkatest.NewStubs(t, 2, kafkatest.StubConfig{Network: network})
		front.SetBrokers(stubs[0].Broker(), stubs[1].Broker())
		c := newCluster(t, network, kafkatest.Addrs(front))
		c.Start()
		synctest.Wait()
		front.SetBrokers(stubs[1].Broker())
		stubs[0].On(apiVersions, func(r *kafkatest.Request) {
			r.Reply(&kafkawire.APIVersionsResponse{ErrorCode: kafkawire.ErrRebootstrapRequired})
		})
		stubs[0].Disconnect()
		time.Sleep(8 * time.Second) // long enough for the pool to redial and get the error
		require.Equal(t, stubs[1].Addr(), brokersByNode(c)[2])
		require.NotContains(t, brokersByNode(c), int32(1))
	})
}

// A proxy may not support Metadata. The pool then can't discover any broker, and keeps using the bootstrap address.
func TestBrokerWithoutTheMetadataAPIStillServesLookups(t *testing.T) {
	simulated(t, func(t *testing.T, network *kafkatest.Network) {
		stub := kafkatest.NewStub(t, kafkatest.StubConfig{Network: network})
		stub.RemoveAPI(metadata)
		c := newCluster(t, network, kafkatest.Addrs(stub))
		c.Start()
		for range 30 {
			time.Sleep(time.Second)
			_, err := acquireAndLookup(t.Context(), c, "group")
			require.NoError(t, err)
		}
		require.True(t, c.Ready())
		require.Zero(t, stub.Count(metadata))
		require.LessOrEqual(t, stub.Accepted(), 2, "a refresh dials if a ping has the first connection")
	})
}

// The broker answers ApiVersions, but closes the connection on every Metadata request. Each refresh then needs a new
// connection, so the pool must back off between refreshes.
func TestFailingMetadataRequestsDoNotCauseAReconnectStorm(t *testing.T) {
	simulated(t, func(t *testing.T, network *kafkatest.Network) {
		stub := kafkatest.NewStub(t, kafkatest.StubConfig{Network: network})
		c := newCluster(t, network, kafkatest.Addrs(stub))
		c.Start()
		time.Sleep(time.Second)
		stub.On(metadata, kafkatest.After(time.Millisecond, kafkatest.Hangup))
		stub.Disconnect()
		before := stub.Accepted()
		time.Sleep(time.Minute)
		require.Less(t, stub.Accepted()-before, 200, "connections in a minute")
	})
}

// A failed lookup normally triggers a Metadata refresh at once. If the refreshes fail too, their backoff must still apply.
func TestFailedLookupsDoNotBypassTheMetadataRefreshBackoff(t *testing.T) {
	simulated(t, func(t *testing.T, network *kafkatest.Network) {
		stub := kafkatest.NewStub(t, kafkatest.StubConfig{Network: network})
		c := newCluster(t, network, kafkatest.Addrs(stub))
		c.Start()
		time.Sleep(10 * time.Second)
		stub.On(metadata, kafkatest.After(time.Millisecond, kafkatest.Hangup))
		stub.On(findCoordinator, kafkatest.After(time.Millisecond, kafkatest.Hangup))
		stub.Forget()
		const lookups = 500
		for range lookups {
			_, err := acquireAndLookup(t.Context(), c, "group")
			require.Error(t, err)
			time.Sleep(20 * time.Millisecond)
		}
		require.Less(t, stub.Count(metadata), 40, "too many Metadata requests in ten seconds")
	})
}
