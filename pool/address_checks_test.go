package pool

import (
	"context"
	"fmt"
	"net"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
)

// withResolver returns an option that replaces the pool's DNS resolver with the given function. A test can then control
// which IP addresses the pool gets, and how long resolving takes.
func withResolver(network *kafkatest.Network, lookup func(context.Context) []string) func(*Config) {
	return func(cfg *Config) {
		cfg.Dial = func(ctx context.Context, n, addr string) (net.Conn, error) {
			// If the pool dials the unresolved name, always connect to 10.0.0.1.
			if addr == "kafka:9092" {
				// A real dialer would resolve the host name here, so incur the same delay.
				lookup(ctx)
				addr = "10.0.0.1:9092"
			}
			nc, err := network.DialContext(ctx, n, addr)
			if err != nil {
				tcp, _ := net.ResolveTCPAddr("tcp", addr)
				return nil, &net.OpError{Op: "dial", Net: "tcp", Addr: tcp, Err: fmt.Errorf("refused")}
			}
			return nc, nil
		}
		cfg.LookupHost = func(ctx context.Context, _ string) ([]string, error) { return lookup(ctx), ctx.Err() }
	}
}

// startHungBroker starts a broker that accepts connections, but never responds to ApiVersions or Metadata.
func startHungBroker(t *testing.T, network *kafkatest.Network, ip string) {
	s := kafkatest.NewStub(t, kafkatest.StubConfig{Network: network, Addr: ip + ":9092"})
	s.On(apiVersions, kafkatest.Silent)
	s.On(metadata, kafkatest.Silent)
}

// The host name takes 3 seconds to resolve, as it can when the first DNS server is down. The dial timeout is 5 seconds, so
// a dial that resolved the name twice would time out.
func TestPoolConnectsAndReconnectsDespiteSlowDNS(t *testing.T) {
	simulated(t, func(t *testing.T, network *kafkatest.Network) {
		stub := kafkatest.NewStub(t, kafkatest.StubConfig{Network: network, Addr: "10.0.0.1:9092"})
		c := newCluster(t, network, []string{"kafka:9092"}, withoutDiscovery, withResolver(network, func(ctx context.Context) []string {
			select {
			case <-time.After(3 * time.Second):
			case <-ctx.Done():
			}
			return []string{"10.0.0.1"}
		}))

		c.Start()
		time.Sleep(10 * time.Second)
		require.Positive(t, stub.Open())

		stub.Down()
		time.Sleep(20 * time.Second)
		stub.Up()
		time.Sleep(time.Minute)
		require.Positive(t, stub.Open())
	})
}

// Kafka 0.9 never answers ApiVersions, so a hung broker can be mistaken for one that is too old to negotiate versions.
// Here, a host name has two hung IP addresses and a healthy one. The pool must not conclude from the first two that the
// broker is that old, and must still negotiate versions with the third.
func TestPoolNegotiatesAPIVersionsEvenIfSomeIPAddressesOfTheHostHang(t *testing.T) {
	simulated(t, func(t *testing.T, network *kafkatest.Network) {
		startHungBroker(t, network, "10.0.0.1")
		startHungBroker(t, network, "10.0.0.2")
		kafkatest.NewStub(t, kafkatest.StubConfig{Network: network, Addr: "10.0.0.3:9092", Release: "3.9.2"})
		c := newCluster(t, network, []string{"kafka:9092"}, withoutDiscovery,
			withResolver(network, func(context.Context) []string { return []string{"10.0.0.1", "10.0.0.2", "10.0.0.3"} }))
		c.Start()
		time.Sleep(time.Minute)
		lease, err := c.Acquire(t.Context(), Want{FindCoordinator: 1}) // asks for FindCoordinator v1, which Kafka 0.9 lacks
		require.NoError(t, err)
		lease.Release()
	})
}

func TestDialFallsBackQuicklyFromHungIPv6AddressesToIPv4(t *testing.T) {
	simulated(t, func(t *testing.T, network *kafkatest.Network) {
		dead := []string{"2001:db8::1", "2001:db8::2", "2001:db8::3"}
		for _, ip := range dead {
			startHungBroker(t, network, "["+ip+"]")
		}
		kafkatest.NewStub(t, kafkatest.StubConfig{Network: network, Addr: "10.0.0.1:9092"})
		c := newCluster(t, network, []string{"kafka:9092"}, withoutDiscovery, withResolver(network, func(context.Context) []string { return append(dead, "10.0.0.1") }))

		began := time.Now()
		acquire(t, c).Release()

		require.Equal(t, 250*time.Millisecond, time.Since(began))
	})
}

// A host name resolves to two IP addresses: one leads to a hung broker, the other to a healthy one. The DNS server swaps
// their order in each response. The pool must still reach the healthy broker.
func TestDialSkipsAHungIPAddressWithRoundRobinDNS(t *testing.T) {
	for first := range int64(2) {
		simulated(t, func(t *testing.T, network *kafkatest.Network) {
			startHungBroker(t, network, "10.0.0.1")
			well := kafkatest.NewStub(t, kafkatest.StubConfig{Network: network, Addr: "10.0.0.2:9092"})
			var asked atomic.Int64
			addresses := []string{"10.0.0.1", "10.0.0.2"}
			c := newCluster(t, network, []string{"kafka:9092"}, withoutDiscovery, withResolver(network, func(context.Context) []string {
				turn := (first + asked.Add(1)) % 2
				return slices.Concat(addresses[turn:], addresses[:turn])
			}))
			c.Start()
			time.Sleep(5 * time.Minute)
			require.Positive(t, well.Open(), first)
		})
	}
}

// A host name often has two IP addresses, as localhost does. If its broker is down, the pool still logs only one warning.
func TestUnreachableBrokerIsLoggedOnceEvenIfItHasTwoIPAddresses(t *testing.T) {
	simulated(t, func(t *testing.T, network *kafkatest.Network) {
		logger, seen := newLogRecorder()
		c := newCluster(t, network, []string{"kafka:9092"}, withoutDiscovery, func(cfg *Config) { cfg.Logger = logger },
			withResolver(network, func(context.Context) []string { return []string{"10.0.0.1", "10.0.0.2"} }))
		c.Start()
		time.Sleep(10 * time.Minute)
		require.Len(t, seen.messages, 1)
	})
}

// A load balancer can put several brokers behind one address. If the broker on one connection hangs, a new connection may
// reach a healthy broker. So the pool must dial again soon, instead of waiting for the dial timeout.
func TestPoolDialsAgainWithinASecondWhenApiVersionsGetsNoResponse(t *testing.T) {
	simulated(t, func(t *testing.T, network *kafkatest.Network) {
		stub := kafkatest.NewStub(t, kafkatest.StubConfig{Network: network})
		c := newCluster(t, network, kafkatest.Addrs(stub), withoutDiscovery)
		acquire(t, c).Release()
		stub.Disconnect()
		time.Sleep(2 * time.Second) // long enough for the pool to notice that the idle connection is closed

		stub.On(apiVersions, kafkatest.First(1, kafkatest.Silent))

		began := time.Now()
		acquire(t, c).Release()
		require.Less(t, time.Since(began), time.Second)
	})
}
