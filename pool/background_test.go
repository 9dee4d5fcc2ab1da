package pool

import (
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
	"github.com/coordsvc/coordsvc/internal/testkit/testenv"
	"github.com/coordsvc/coordsvc/kafkawire"
)

func TestStartsWithKafkaDown(t *testing.T) {
	simulated(t, func(t *testing.T, network *kafkatest.Network) {
		stub := kafkatest.NewStub(t, kafkatest.StubConfig{Network: network})
		stub.Down()
		logger, log := newLogged()
		c := newCluster(t, network, kafkatest.Addrs(stub), func(cfg *Config) { cfg.Logger = logger })
		c.Start()
		c.Start()
		time.Sleep(time.Minute)
		require.False(t, c.Ready())
		require.False(t, c.Brokers()[0].Reachable)
		require.Greater(t, network.Dials(stub.Addr()), 40, "it keeps trying")
		require.Less(t, network.Dials(stub.Addr()), 80, "about once a second")
		require.Equal(t, "cannot connect to the broker", <-log.messages)
		require.Empty(t, log.messages, "what goes on is not logged again and again")

		stub.Up()
		time.Sleep(1300 * time.Millisecond)
		require.True(t, c.Ready())
		require.True(t, c.Brokers()[0].Reachable)
		require.Equal(t, "broker is reachable again", <-log.messages)
		require.NotNil(t, c.Brokers()[0].LastError, "it stays for who looks")
	})
}

func TestReady(t *testing.T) {
	for name, adjust := range map[string]func(*Config){"discovery": func(*Config) {}, "no discovery": withoutDiscovery} {
		t.Run(name, func(t *testing.T) {
			simulated(t, func(t *testing.T, network *kafkatest.Network) {
				stub := kafkatest.NewStub(t, kafkatest.StubConfig{Network: network})
				c := newCluster(t, network, kafkatest.Addrs(stub), adjust)
				require.False(t, c.Ready(), "before anything has answered")
				c.Start()
				for range 600 { // pings keep it so without traffic
					synctest.Wait()
					require.True(t, c.Ready())
					time.Sleep(time.Second)
				}
				require.Equal(t, 1, network.Dials(stub.Addr()), "the connection that is pinged does not idle out")
				interval := pingInterval
				if name == "discovery" {
					interval = refreshInterval
				}
				require.InDelta(t, 10*time.Minute/interval, stub.Count(metadata), 30)

				stub.Down()
				time.Sleep(9 * time.Second)
				require.True(t, c.Ready(), "a restart does not matter")
				time.Sleep(7 * time.Second)
				require.False(t, c.Ready())
				stub.Up()
				time.Sleep(1300 * time.Millisecond)
				require.True(t, c.Ready())
			})
		})
	}
}

// The first lookups find ready connections.
func TestKeepsOneConnectionWarm(t *testing.T) {
	simulated(t, func(t *testing.T, network *kafkatest.Network) {
		stubs := kafkatest.NewStubs(t, 3, kafkatest.StubConfig{Network: network})
		c := newCluster(t, network, kafkatest.Addrs(stubs[0]))
		c.Start()
		synctest.Wait()
		require.Len(t, c.Brokers(), 3)
		for _, b := range c.Brokers() {
			require.True(t, b.Reachable)
			require.Equal(t, 1, b.Open)
		}
		leases := []*Lease{acquire(t, c), acquire(t, c), acquire(t, c)}
		for _, l := range leases {
			l.Release()
		}
		for _, s := range stubs {
			require.Equal(t, 1, s.Accepted())
		}

		stubs[1].Disconnect()
		time.Sleep(7 * time.Second) // it is noticed, and made good
		for _, s := range stubs {
			require.Equal(t, 1, s.Open())
		}
	})
}

// Pings take no connection from callers. If all are in use, the traffic shows that the broker works.
func TestNoPingWhereAllIsBusy(t *testing.T) {
	simulated(t, func(t *testing.T, network *kafkatest.Network) {
		stub := kafkatest.NewStub(t, kafkatest.StubConfig{Network: network})
		c := newCluster(t, network, kafkatest.Addrs(stub), withoutDiscovery, oneConnection)
		c.Start()
		synctest.Wait()
		lease := acquire(t, c)
		stub.Forget()
		time.Sleep(20 * time.Second)
		require.Zero(t, stub.Count(metadata)+stub.Count(apiVersions))
		_, err := lookup(t.Context(), lease, "group")
		require.NoError(t, err)
	})
}

// A ping finds a paused broker before callers do.
func TestPingFindsAPausedBroker(t *testing.T) {
	simulated(t, func(t *testing.T, network *kafkatest.Network) {
		stubs := kafkatest.NewStubs(t, 2, kafkatest.StubConfig{Network: network})
		c := newCluster(t, network, kafkatest.Addrs(stubs[0]))
		c.Start()
		synctest.Wait()
		stubs[0].On(metadata, kafkatest.Silent)
		time.Sleep(7 * time.Second)
		for _, b := range c.Brokers() {
			require.Equal(t, b.NodeID == 2, b.Reachable, "node %d", b.NodeID)
		}
		require.Equal(t, stubs[1].Addr(), acquire(t, c).Addr())
		require.Equal(t, stubs[1].Addr(), acquire(t, c).Addr())
	})
}

// The pool closes unused connections, except one per broker.
func TestIdleConnectionsAreClosed(t *testing.T) {
	simulated(t, func(t *testing.T, network *kafkatest.Network) {
		stub := kafkatest.NewStub(t, kafkatest.StubConfig{Network: network})
		c := newCluster(t, network, kafkatest.Addrs(stub))
		c.Start()
		leases := make([]*Lease, 4)
		for i := range leases {
			leases[i] = acquire(t, c)
		}
		for _, l := range leases {
			l.Release()
		}
		require.Equal(t, 4, stub.Open())
		time.Sleep(4 * time.Minute)
		require.Equal(t, 1, stub.Open())
		require.EqualValues(t, 3, c.Stats().Retired["idle"])
	})
}

// A broker without Metadata, for example a proxy, gets ApiVersions as a ping.
func TestBrokerWithoutMetadata(t *testing.T) {
	simulated(t, func(t *testing.T, network *kafkatest.Network) {
		stub := kafkatest.NewStub(t, kafkatest.StubConfig{Network: network})
		stub.RemoveAPI(metadata)
		c := newCluster(t, network, kafkatest.Addrs(stub), withoutDiscovery)
		c.Start()
		for range 60 {
			time.Sleep(time.Second)
			require.True(t, c.Ready())
		}
		require.Zero(t, stub.Count(metadata))
		require.Greater(t, stub.Count(apiVersions), 8)
		require.Equal(t, 1, stub.Accepted())
	})
}

// For Kafka 0.8 and 0.9, Metadata for all topics is the cheapest ping.
func TestOldBrokerIsPinged(t *testing.T) {
	simulated(t, func(t *testing.T, network *kafkatest.Network) {
		stub := kafkatest.NewStub(t, kafkatest.StubConfig{Network: network, Release: "0.8.2.2"})
		c := newCluster(t, network, kafkatest.Addrs(stub))
		c.Start()
		time.Sleep(time.Minute)
		require.True(t, c.Ready())
		require.Greater(t, stub.Count(metadata), 8)
		status := c.Brokers()[0]
		require.EqualValues(t, 0, *status.FindCoordinator)
		require.Equal(t, kafkawire.VersionRange{Min: -1, Max: -1}, *status.APIVersions)
	})
}

func TestLogAdvisesStartingKafkaOnlyIfNoBrokerWorks(t *testing.T) {
	simulated(t, func(t *testing.T, network *kafkatest.Network) {
		stubs := kafkatest.NewStubs(t, 2, kafkatest.StubConfig{Network: network})
		var log testenv.Buffer
		c := newCluster(t, network, kafkatest.Addrs(stubs...), func(cfg *Config) {
			cfg.Logger = slog.New(slog.NewTextHandler(&log, nil))
		})
		c.Start()
		time.Sleep(time.Minute)

		stubs[0].Down()
		time.Sleep(time.Minute)
		require.Contains(t, log.String(), "nothing is listening")
		require.NotContains(t, log.String(), "start Kafka")

		stubs[1].Down()
		time.Sleep(time.Minute)
		require.Contains(t, log.String(), "start Kafka")
	})
}

func TestRefusedLoginAtABootstrapAddressIsNotRepeated(t *testing.T) {
	simulated(t, func(t *testing.T, network *kafkatest.Network) {
		member := kafkatest.NewStub(t, kafkatest.StubConfig{Network: network})
		member.RequireSASL(&kafkatest.SASL{Users: testUsers()})
		refusing := kafkatest.NewStub(t, kafkatest.StubConfig{Network: network, Node: 1})
		refusing.RequireSASL(new(kafkatest.SASL))

		newCluster(t, network, kafkatest.Addrs(member, refusing), good("PLAIN")).Start()
		time.Sleep(2 * time.Minute)

		require.Equal(t, 1, network.Dials(refusing.Addr()))
	})
}
