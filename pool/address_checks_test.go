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

// named makes the name kafka resolve to addresses. A dial of the name goes to the first one.
func named(network *kafkatest.Network, lookup func(context.Context) []string) func(*Config) {
	return func(cfg *Config) {
		cfg.Dial = func(ctx context.Context, n, addr string) (net.Conn, error) {
			if addr == "kafka:9092" {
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

func hangs(t *testing.T, network *kafkatest.Network, ip string) {
	s := kafkatest.NewStub(t, kafkatest.StubConfig{Network: network, Addr: ip + ":9092"})
	s.On(apiVersions, kafkatest.Silent)
	s.On(metadata, kafkatest.Silent)
}

// The first DNS server is down, so the name takes 3 seconds to resolve. Each dial resolves it once.
func TestNameThatIsSlowToResolve(t *testing.T) {
	simulated(t, func(t *testing.T, network *kafkatest.Network) {
		stub := kafkatest.NewStub(t, kafkatest.StubConfig{Network: network, Addr: "10.0.0.1:9092"})
		c := newCluster(t, network, []string{"kafka:9092"}, withoutDiscovery, named(network, func(ctx context.Context) []string {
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

// Two of three addresses of a name hang. The third is a current broker, not one without ApiVersions.
func TestAddressAfterTwoThatHang(t *testing.T) {
	simulated(t, func(t *testing.T, network *kafkatest.Network) {
		hangs(t, network, "10.0.0.1")
		hangs(t, network, "10.0.0.2")
		kafkatest.NewStub(t, kafkatest.StubConfig{Network: network, Addr: "10.0.0.3:9092", Release: "3.9.2"})
		c := newCluster(t, network, []string{"kafka:9092"}, withoutDiscovery,
			named(network, func(context.Context) []string { return []string{"10.0.0.1", "10.0.0.2", "10.0.0.3"} }))
		c.Start()
		time.Sleep(time.Minute)
		lease, err := c.Acquire(t.Context(), 1) // as for a transactional id
		require.NoError(t, err)
		lease.Release()
	})
}

func TestDeadIPv6DoesNotHideIPv4(t *testing.T) {
	simulated(t, func(t *testing.T, network *kafkatest.Network) {
		dead := []string{"2001:db8::1", "2001:db8::2", "2001:db8::3"}
		for _, ip := range dead {
			hangs(t, network, "["+ip+"]")
		}
		kafkatest.NewStub(t, kafkatest.StubConfig{Network: network, Addr: "10.0.0.1:9092"})
		c := newCluster(t, network, []string{"kafka:9092"}, withoutDiscovery, named(network, func(context.Context) []string { return append(dead, "10.0.0.1") }))

		began := time.Now()
		acquire(t, c).Release()

		require.Equal(t, 250*time.Millisecond, time.Since(began))
	})
}

// DNS servers rotate the addresses of a name. The pool still skips the address that hangs.
func TestAddressThatHangsWhereDNSTakesTurns(t *testing.T) {
	for first := range int64(2) {
		simulated(t, func(t *testing.T, network *kafkatest.Network) {
			hangs(t, network, "10.0.0.1")
			well := kafkatest.NewStub(t, kafkatest.StubConfig{Network: network, Addr: "10.0.0.2:9092"})
			var asked atomic.Int64
			addresses := []string{"10.0.0.1", "10.0.0.2"}
			c := newCluster(t, network, []string{"kafka:9092"}, withoutDiscovery, named(network, func(context.Context) []string {
				turn := (first + asked.Add(1)) % 2
				return slices.Concat(addresses[turn:], addresses[:turn])
			}))
			c.Start()
			time.Sleep(5 * time.Minute)
			require.Positive(t, well.Open(), first)
		})
	}
}

// A broker is down and its name has two addresses, as localhost often has. There is one warning.
func TestDownBrokerOfTwoAddressesIsToldOnce(t *testing.T) {
	simulated(t, func(t *testing.T, network *kafkatest.Network) {
		logger, seen := newLogged()
		c := newCluster(t, network, []string{"kafka:9092"}, withoutDiscovery, func(cfg *Config) { cfg.Logger = logger },
			named(network, func(context.Context) []string { return []string{"10.0.0.1", "10.0.0.2"} }))
		c.Start()
		time.Sleep(10 * time.Minute)
		require.Len(t, seen.messages, 1)
	})
}

// One of the brokers behind an address hangs. The next connection may reach another one.
func TestAddressOfSeveralBrokersOfWhichOneHangs(t *testing.T) {
	simulated(t, func(t *testing.T, network *kafkatest.Network) {
		stub := kafkatest.NewStub(t, kafkatest.StubConfig{Network: network})
		c := newCluster(t, network, kafkatest.Addrs(stub), withoutDiscovery)
		acquire(t, c).Release()
		stub.Disconnect()
		time.Sleep(2 * time.Second) // past which the end of the stream is seen
		stub.On(apiVersions, kafkatest.First(1, kafkatest.Silent))
		began := time.Now()
		acquire(t, c).Release()
		require.Less(t, time.Since(began), time.Second)
	})
}
