package pool

import (
	"context"
	"errors"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
	"github.com/coordsvc/coordsvc/kafkawire"
)

func TestLookupsGetAConnectionBeforeLowPriorityRequests(t *testing.T) {
	simulated(t, func(t *testing.T, network *kafkatest.Network) {
		stub := kafkatest.NewStub(t, kafkatest.StubConfig{Network: network})
		c := newCluster(t, network, kafkatest.Addrs(stub), oneConnection, func(cfg *Config) { cfg.MaxWaiters = 2 })
		held := acquire(t, c)

		var order []string
		var all sync.WaitGroup
		for _, name := range []string{"list 1", "list 2", "lookup 1", "lookup 2"} {
			ctx := t.Context()
			if name[1] == 'i' {
				ctx = Yielding(ctx, nil)
			}
			all.Go(func() {
				if lease, err := c.Acquire(ctx, Want{}); assert.NoError(t, err) {
					order = append(order, name)
					lease.Release()
				}
			})
			synctest.Wait()
		}
		_, err := c.Acquire(Yielding(t.Context(), nil), Want{})
		require.ErrorIs(t, err, ErrTooManyWait)

		held.Release()
		all.Wait()
		require.Equal(t, []string{"lookup 1", "lookup 2", "list 1", "list 2"}, order)
	})
}

func TestLowPriorityCallerWaitsForAConnectionUntilItsDeadline(t *testing.T) {
	simulated(t, func(t *testing.T, network *kafkatest.Network) {
		stub := kafkatest.NewStub(t, kafkatest.StubConfig{Network: network})
		c := newCluster(t, network, kafkatest.Addrs(stub), func(cfg *Config) { cfg.MaxConnectionsPerBroker = 2 })
		ctx, cancel := context.WithTimeout(Yielding(t.Context(), nil), 9*time.Second)
		defer cancel()
		began := time.Now()
		first, err := c.Acquire(ctx, Want{})
		require.NoError(t, err)
		time.AfterFunc(5*time.Second, first.Release)
		second, err := c.Acquire(ctx, Want{})
		require.NoError(t, err)
		defer second.Release()
		require.Equal(t, 5*time.Second, time.Since(began))
		_, err = c.Acquire(ctx, Want{})
		requireKind(t, err, Exhausted)
		require.Equal(t, 9*time.Second, time.Since(began))
	})
}

func TestLookupPreemptsALowPriorityCallerThatHoldsTheOnlyConnection(t *testing.T) {
	simulated(t, func(t *testing.T, network *kafkatest.Network) {
		stub := kafkatest.NewStub(t, kafkatest.StubConfig{Network: network})
		c := newCluster(t, network, kafkatest.Addrs(stub), oneConnection)
		lease, err := c.Acquire(Yielding(t.Context(), nil), Want{})
		require.NoError(t, err)
		stub.On(kafkawire.APIKeyMetadata, kafkatest.Silent)
		recalled := make(chan error)
		go func() { recalled <- fetchAllTopics(t, lease) }()
		_, err = acquireAndLookup(t.Context(), c, "key")
		require.NoError(t, err)
		requireKind(t, <-recalled, Exhausted, "the connection was taken over for lookups, which have priority; raise pool.max-connections-per-broker")
		require.Nil(t, c.Brokers()[0].LastError)
	})
}

func TestRequestFailsIfItsResponseExceedsTheMemoryBudget(t *testing.T) {
	simulated(t, func(t *testing.T, network *kafkatest.Network) {
		stub := kafkatest.NewStub(t, kafkatest.StubConfig{Network: network})
		c := newCluster(t, network, kafkatest.Addrs(stub))
		lease, errFull := acquire(t, c), errors.New("full")
		stub.On(kafkawire.APIKeyMetadata, announceSize(1<<20))
		ctx := Yielding(t.Context(), func(_ context.Context, _ kafkawire.Response, bytes int) (func(), error) {
			assert.Equal(t, 1<<20, bytes)
			return nil, errFull
		})
		err := lease.Do(ctx, &kafkawire.MetadataRequest{AllTopics: true}, new(kafkawire.MetadataResponse))
		require.ErrorIs(t, err, errFull)
		requireKind(t, err, Exhausted)
		require.Nil(t, c.Brokers()[0].LastError)
	})
}

func TestWarmingUpThePoolOpensThreeConnectionsToABroker(t *testing.T) {
	simulated(t, func(t *testing.T, network *kafkatest.Network) {
		stub := kafkatest.NewStub(t, kafkatest.StubConfig{Network: network})
		c := newCluster(t, network, kafkatest.Addrs(stub))
		c.Start()
		c.Prepare()
		time.Sleep(time.Second)
		require.Equal(t, 3, network.Dials(stub.Addr()))
	})
}
