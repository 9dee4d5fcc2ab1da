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

func TestPoolStartsWhileKafkaIsDownAndConnectsLater(t *testing.T) {
	simulated(t, func(t *testing.T, network *kafkatest.Network) {
		stub := kafkatest.NewStub(t, kafkatest.StubConfig{Network: network})
		stub.Down()
		logger, log := newLogRecorder()
		c := newCluster(t, network, kafkatest.Addrs(stub), func(cfg *Config) { cfg.Logger = logger })
		c.Start()
		c.Start()
		time.Sleep(time.Minute)
		require.False(t, c.Ready())
		require.False(t, c.Brokers()[0].Reachable)
		require.Greater(t, network.Dials(stub.Addr()), 40, "the pool keeps dialing")
		require.Less(t, network.Dials(stub.Addr()), 80, "the pool dials about once per second")
		require.Equal(t, "cannot connect to the broker", <-log.messages)
		require.Empty(t, log.messages, "a continuing failure is logged only once")

		stub.Up()
		time.Sleep(1300 * time.Millisecond)
		require.True(t, c.Ready())
		require.True(t, c.Brokers()[0].Reachable)
		require.Equal(t, "broker is reachable again", <-log.messages)
		require.NotNil(t, c.Brokers()[0].LastError, "the last error stays visible after the recovery")
	})
}

func TestPoolStaysReadyWhileIdleButNotDuringALongOutage(t *testing.T) {
	for name, adjust := range map[string]func(*Config){"discovery": func(*Config) {}, "no discovery": withoutDiscovery} {
		t.Run(name, func(t *testing.T) {
			simulated(t, func(t *testing.T, network *kafkatest.Network) {
				stub := kafkatest.NewStub(t, kafkatest.StubConfig{Network: network})
				c := newCluster(t, network, kafkatest.Addrs(stub), adjust)
				require.False(t, c.Ready(), "no broker has responded yet")
				c.Start()
				for range 600 { // without any traffic, pings keep the pool ready
					synctest.Wait()
					require.True(t, c.Ready())
					time.Sleep(time.Second)
				}
				require.Equal(t, 1, network.Dials(stub.Addr()), "pings keep the connection from being closed as idle")
				interval := offsetsInterval // the requests for the offset replace every second ping
				if name == "discovery" {
					interval = refreshInterval
				}
				require.InDelta(t, 10*time.Minute/interval, stub.Count(metadata), 30)

				stub.Down()
				time.Sleep(9 * time.Second)
				require.True(t, c.Ready(), "the pool stays ready during a quick broker restart")
				time.Sleep(7 * time.Second)
				require.False(t, c.Ready())
				stub.Up()
				time.Sleep(1300 * time.Millisecond)
				require.True(t, c.Ready())
			})
		})
	}
}

// The pool connects ahead of time, so that the first lookups don't have to wait for a dial.
func TestPoolKeepsOneConnectionOpenToEachBroker(t *testing.T) {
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
		time.Sleep(7 * time.Second) // long enough for the pool to notice the closed connection and replace it
		for _, s := range stubs {
			require.Equal(t, 1, s.Open())
		}
	})
}

// A ping must not take a connection away from callers. If all connections are in use, their traffic shows whether the
// broker works.
func TestBrokerIsNotPingedWhileAllItsConnectionsAreInUse(t *testing.T) {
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

func TestPingDetectsAnUnresponsiveBrokerBeforeCallersDo(t *testing.T) {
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

func TestIdleConnectionsAreClosedExceptOnePerBroker(t *testing.T) {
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

// The pool normally pings with Metadata, but some proxies don't support that API. The pool must then ping with
// ApiVersions, and stay ready.
func TestPoolPingsWithApiVersionsIfTheBrokerDoesNotSupportMetadata(t *testing.T) {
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

// Kafka 0.8 and 0.9 don't support ApiVersions, so the pool can ping them only with Metadata.
func TestBrokerWithoutApiVersionsIsPingedWithMetadata(t *testing.T) {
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

func TestAdviceToStartKafkaIsLoggedOnlyIfAllBrokersAreDown(t *testing.T) {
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

func TestPoolPausesDialsToABootstrapAddressThatRejectedItsLogin(t *testing.T) {
	simulated(t, func(t *testing.T, network *kafkatest.Network) {
		member := kafkatest.NewStub(t, kafkatest.StubConfig{Network: network})
		member.RequireSASL(&kafkatest.SASL{Users: testUsers()})
		refusing := kafkatest.NewStub(t, kafkatest.StubConfig{Network: network, Node: 1})
		refusing.RequireSASL(new(kafkatest.SASL))

		newCluster(t, network, kafkatest.Addrs(member, refusing), validLogin("PLAIN")).Start()
		time.Sleep(2 * time.Minute)

		require.Equal(t, 1, network.Dials(refusing.Addr()))
	})
}

// A firewall drops the dials to most brokers, so those dials alone could take up all of maxBackgroundDials forever.
func TestHangingDialsDoNotKeepThePoolFromTheOtherBrokers(t *testing.T) {
	simulated(t, func(t *testing.T, network *kafkatest.Network) {
		stubs := kafkatest.NewStubs(t, 4*maxBackgroundDials, kafkatest.StubConfig{Network: network})
		reachable, blocked := stubs[:8], stubs[8:]
		for _, stub := range blocked {
			network.SetSilent(stub.Addr(), true)
		}

		newCluster(t, network, kafkatest.Addrs(stubs[0])).Start()
		time.Sleep(30 * time.Second)

		for _, stub := range reachable {
			require.Positive(t, stub.Open(), stub.Addr())
		}
	})
}

func TestDialsThatHangDoNotDelayTheFirstDialToABroker(t *testing.T) {
	simulated(t, func(t *testing.T, network *kafkatest.Network) {
		stubs := kafkatest.NewStubs(t, 150, kafkatest.StubConfig{Network: network})
		for _, stub := range stubs[3:] {
			network.SetSilent(stub.Addr(), true)
		}
		c := newCluster(t, network, kafkatest.Addrs(stubs[0]), func(cfg *Config) { cfg.DialTimeout = 10 * time.Second })
		c.Start()

		time.Sleep(pingInterval)
		require.Positive(t, stubs[1].Open())
		require.Positive(t, stubs[2].Open())
	})
}
