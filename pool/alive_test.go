package pool

import (
	"context"
	"net"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
	"github.com/coordsvc/coordsvc/kafkawire"
)

// yieldingLookup looks up a group as a low-priority caller (see [Yielding]). For such callers, the pool first pings the
// broker to check that the connection is alive, unless the connection has just delivered a response.
func yieldingLookup(ctx context.Context, c *Cluster, want Want) error {
	ctx, cancel := context.WithTimeout(Yielding(ctx, nil), 5*time.Second)
	defer cancel()
	lease, err := c.Acquire(ctx, want)
	if err != nil {
		return err
	}
	defer lease.Release()
	_, err = lookup(ctx, lease, "key")
	return err
}

func TestConnectionIsKeptIfTheBrokerAnswersAPingSlowly(t *testing.T) {
	for name, slowDown := range map[string]func(*kafkatest.Stub){
		"slow": func(stub *kafkatest.Stub) {
			stub.On(kafkawire.APIKeyMetadata, func(r *kafkatest.Request) {
				time.Sleep(2 * time.Second)
				kafkatest.Default(r)
			})
		},
		"paused": func(stub *kafkatest.Stub) {
			stub.Pause()
			time.AfterFunc(2*time.Second, stub.Resume)
		},
	} {
		t.Run(name, func(t *testing.T) {
			simulated(t, func(t *testing.T, network *kafkatest.Network) {
				defer time.Sleep(time.Minute) // lets the stub's sleeping handlers finish
				stub := kafkatest.NewStub(t, kafkatest.StubConfig{Network: network})
				c := newCluster(t, network, kafkatest.Addrs(stub))
				require.NoError(t, yieldingLookup(t.Context(), c, Want{}))
				before := c.brokers[0].newest.Conn

				slowDown(stub)
				require.NoError(t, yieldingLookup(t.Context(), c, Want{}))

				require.Same(t, before, acquire(t, c).conn.Conn)
				require.Nil(t, c.Brokers()[0].LastError)
			})
		})
	}
}

func TestPoolMarksABrokerAsSuspectAndRedialsAfterAnUnansweredPing(t *testing.T) {
	simulated(t, func(t *testing.T, network *kafkatest.Network) {
		stub := kafkatest.NewStub(t, kafkatest.StubConfig{Network: network})
		c := newCluster(t, network, kafkatest.Addrs(stub))
		require.NoError(t, yieldingLookup(t.Context(), c, Want{}))
		stub.Pause()
		state := make(chan BrokerState, 1)
		time.AfterFunc(lateAfter+time.Millisecond, func() { state <- c.Brokers()[0].State })
		requireKind(t, yieldingLookup(t.Context(), c, Want{}), Timeout)
		require.Equal(t, BrokerSuspect, <-state)
		require.Equal(t, 2, network.Dials(stub.Addr()))
	})
}

func TestReconnectFailsWhenTheAddressNowLeadsToAnotherBroker(t *testing.T) {
	simulated(t, func(t *testing.T, network *kafkatest.Network) {
		stubs := kafkatest.NewStubs(t, 2, kafkatest.StubConfig{Network: network})
		for _, stub := range stubs {
			stub.SetAPI(kafkawire.APIKeyDescribeConfigs, kafkawire.Supported(kafkawire.APIKeyDescribeConfigs))
		}
		var firewall kafkatest.Firewall
		c := newCluster(t, network, kafkatest.Addrs(stubs[0]), func(cfg *Config) {
			cfg.Dial = func(ctx context.Context, kind, addr string) (net.Conn, error) {
				if firewall.Dropped.Load() {
					return network.DialContext(ctx, kind, stubs[1].Addr())
				}
				return firewall.Pass(network.DialContext(ctx, kind, addr))
			}
		})

		first := Want{Node: new(stubs[0].Broker().NodeID)}
		require.NoError(t, yieldingLookup(t.Context(), c, first))

		firewall.Forget()
		var problem *AddressProblem
		require.ErrorAs(t, yieldingLookup(t.Context(), c, first), &problem)
		require.Equal(t, WrongBroker, problem.Kind)
		require.Empty(t, stubs[1].Lookups())
	})
}

func TestPoolStopsSendingDescribeConfigsForAWhileAfterARequestIsLost(t *testing.T) {
	var firewall kafkatest.Firewall
	behindFirewall := func(cfg *Config) {
		dial := cfg.Dial
		cfg.Dial = func(ctx context.Context, network, addr string) (net.Conn, error) {
			return firewall.Pass(dial(ctx, network, addr))
		}
	}
	inOutage(t, func(t *testing.T, o *outage) {
		require.Error(t, o.describeConfigs(t.Context(), 0))
		time.Sleep(10 * time.Second)
		firewall.Forget()
		time.Sleep(10 * time.Second)
		require.Error(t, o.describeConfigs(t.Context(), 1), "the lost request may still be blocking a broker thread")
		require.EqualValues(t, 1, o.held.Load())
		o.end.Open()
		time.Sleep(firstPause)
		require.NoError(t, o.describeConfigs(t.Context(), 1))
	}, behindFirewall)
}
