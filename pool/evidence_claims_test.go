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

// A slowWriter is a connection on which each request takes 100 ms.
type slowWriter struct{ net.Conn }

func (c slowWriter) Write(p []byte) (int, error) {
	time.Sleep(100 * time.Millisecond)
	return c.Conn.Write(p)
}

// withBrokerAhead starts a pool without discovery, and returns while it logs in at a second broker that is far ahead.
func withBrokerAhead(t *testing.T, network *kafkatest.Network, prepare func(*kafkatest.Stub)) *Cluster {
	stubs := kafkatest.NewStubs(t, 2, kafkatest.StubConfig{Network: network})
	for i, stub := range stubs {
		stub.RequireSASL(&kafkatest.SASL{Users: testUsers()})
		stub.On(kafkawire.APIKeyAPIVersions, func(r *kafkatest.Request) {
			resp := r.DefaultAnswer()
			if versions, ok := resp.(*kafkawire.APIVersionsResponse); ok {
				versions.FinalizedFeaturesEpoch = int64(100 + 1000*i)
			}
			r.Reply(resp)
		})
	}
	prepare(stubs[1])

	secondIsSlow := func(cfg *Config) {
		cfg.Dial = func(ctx context.Context, kind, addr string) (net.Conn, error) {
			nc, err := network.DialContext(ctx, kind, addr)
			if err != nil || addr == stubs[0].Addr() {
				return nc, err
			}
			return slowWriter{nc}, nil
		}
	}
	c := newCluster(t, network, kafkatest.Addrs(stubs...), validLogin("PLAIN"), withoutDiscovery, secondIsSlow)
	c.Start()
	require.Eventually(t, c.SuspectsLag, time.Second, time.Millisecond)
	return c
}

func confirmLagWithin(t *testing.T, c *Cluster, timeout time.Duration) *Lag {
	ctx, cancel := context.WithTimeout(t.Context(), timeout)
	defer cancel()
	return c.ConfirmLag(ctx, time.Now())
}

func TestLagIsConfirmedWithoutDiscovery(t *testing.T) {
	simulated(t, func(t *testing.T, network *kafkatest.Network) {
		c := withBrokerAhead(t, network, func(*kafkatest.Stub) {})
		lag := confirmLagWithin(t, c, time.Second)
		require.True(t, lag.IsConfirmed)
		require.Equal(t, []string{lag.Behind}, c.StillBehind(lag))
		require.False(t, c.SuspectsLag())
	})
}

func TestRefusedLoginRulesALagOut(t *testing.T) {
	simulated(t, func(t *testing.T, network *kafkatest.Network) {
		c := withBrokerAhead(t, network, func(stub *kafkatest.Stub) {
			stub.RequireSASL(&kafkatest.SASL{Users: map[string]string{"somebody": "else"}})
		})
		require.Nil(t, confirmLagWithin(t, c, time.Second))
		require.False(t, c.SuspectsLag())
	})
}

func TestLagEndsForLaterCallsIfTheBrokerNeverTellsItsCluster(t *testing.T) {
	simulated(t, func(t *testing.T, network *kafkatest.Network) {
		c := withBrokerAhead(t, network, func(stub *kafkatest.Stub) { stub.On(kafkawire.APIKeyMetadata, kafkatest.Silent) })
		require.False(t, confirmLagWithin(t, c, time.Second).IsConfirmed)

		require.False(t, c.SuspectsLag())
		require.Nil(t, confirmLagWithin(t, c, time.Second))
	})
}
