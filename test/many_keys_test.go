package test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
	"github.com/coordsvc/coordsvc/internal/testkit/testenv"
	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/pool"
	"github.com/coordsvc/coordsvc/service"
)

// manyKeysWhileBrokerStops tests the shortcut that [service.Finder] takes for a call with thousands of keys. The Finder
// asks Kafka about a few keys per partition, and reuses the results for the other keys. On a stable cluster, the results
// must match those of looking up each key separately. While a broker stops, each key may get either its old or its new
// coordinator.
func manyKeysWhileBrokerStops(t *testing.T, kafka *kafkatest.Cluster, broker *kafkatest.Broker) {
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	config := pool.DefaultConfig()
	config.Bootstrap = kafka.Bootstrap()
	cluster, err := pool.NewCluster(config)
	require.NoError(t, err)
	cluster.Start()
	defer func() { require.NoError(t, cluster.Close(ctx)) }()
	sent := new(sentKeys)
	finder := service.NewFinder(cluster, service.FinderConfig{Observer: sent})
	defer func() { require.NoError(t, finder.Close(ctx)) }()

	keys := randomKeys(5_000)
	before := map[kafkawire.KeyType]map[string]int32{}
	for _, keyType := range []kafkawire.KeyType{kafkawire.KeyTypeGroup, kafkawire.KeyTypeTransaction} {
		before[keyType] = oneByOne(ctx, t, cluster, keyType, keys)
		sent.keys.Store(0)
		require.Equal(t, before[keyType], findInOneCall(ctx, t, finder, keyType, keys), keyType)
		t.Run(fmt.Sprintf("%v/few keys are sent", keyType), func(t *testing.T) {
			testenv.RequireFullRun(t) // the Finder gives up the shortcut if a broker needs more than a second
			require.Less(t, int(sent.keys.Load()), 1_000)
		})
	}

	stopped := make(chan error, 1)
	go func() { stopped <- broker.Stop() }()
	during := map[kafkawire.KeyType][]map[string]int32{}
	for running := true; running; {
		select {
		case err := <-stopped:
			require.NoError(t, err)
			running = false
		default:
		}
		for keyType := range before {
			during[keyType] = append(during[keyType], findInOneCall(ctx, t, finder, keyType, keys))
		}
	}
	for keyType, calls := range during {
		after := oneByOne(ctx, t, cluster, keyType, keys)
		for _, found := range calls {
			for key, node := range found {
				if node != before[keyType][key] && node != after[key] {
					t.Fatalf("%v %q: broker %d, but %d led its partition before and %d afterwards", keyType, key, node, before[keyType][key], after[key])
				}
			}
		}
	}
}

func randomKeys(n int) []string {
	r := rand.New(rand.NewPCG(1, 2))
	keys := make([]string, n)
	for i := range keys {
		keys[i] = fmt.Sprintf("größe-%x-%c", r.Uint64(), rune(0x1f600+r.IntN(60)))
	}
	return keys
}

func findInOneCall(ctx context.Context, t *testing.T, finder *service.Finder, keyType kafkawire.KeyType, keys []string) map[string]int32 {
	t.Helper()
	ctx, cancel := context.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	results, err := finder.Find(ctx, keyType, keys)
	require.NoError(t, err)
	found := make(map[string]int32, len(keys))
	for i := range results {
		require.Nil(t, results[i].Err, results[i].Key)
		found[results[i].Key] = results[i].Coordinator.NodeID
	}
	return found
}

// oneByOne looks up each key with a separate FindCoordinator request, and returns the coordinator's id for each key.
func oneByOne(ctx context.Context, t *testing.T, cluster *pool.Cluster, keyType kafkawire.KeyType, keys []string) map[string]int32 {
	t.Helper()
	lease, err := cluster.Acquire(ctx, pool.Want{FindCoordinator: 1})
	require.NoError(t, err)
	defer lease.Release()
	reqs, resps := make([]kafkawire.Request, len(keys)), make([]kafkawire.Response, len(keys))
	for i := range keys {
		reqs[i] = &kafkawire.FindCoordinatorRequest{KeyType: keyType, Keys: keys[i : i+1]}
		resps[i] = new(kafkawire.FindCoordinatorResponse)
	}
	_, err = lease.Exchange(ctx, reqs, resps, lease.FindCoordinatorVersion(), 32)
	require.NoError(t, err)
	found := make(map[string]int32, len(keys))
	for i, key := range keys {
		row := resps[i].(*kafkawire.FindCoordinatorResponse).Coordinators[0]
		require.Equal(t, kafkawire.ErrNone, row.ErrorCode, key)
		found[key] = row.NodeID
	}
	return found
}

// sentKeys is an observer for the Finder that counts how many keys the Finder sends to brokers.
type sentKeys struct{ keys atomic.Int64 }

func (s *sentKeys) Acquired(time.Duration, bool)                 {}
func (s *sentKeys) Exchanged(e service.Exchange)                 { s.keys.Add(int64(e.Keys)) }
func (s *sentKeys) Retried(kafkawire.KeyType, int)               {}
func (s *sentKeys) Answered(kafkawire.KeyType, []service.Result) {}
