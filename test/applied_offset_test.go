package test

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
	"github.com/coordsvc/coordsvc/pool"
)

// appliedOffsetAdvances checks that FinalizedFeaturesEpoch in a broker's ApiVersions response keeps growing on an idle
// KRaft cluster. coordsvc relies on that to notice a broker that has stopped applying metadata, but Kafka doesn't
// document it.
func appliedOffsetAdvances(t *testing.T, kafka *kafkatest.Cluster) {
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	config := pool.DefaultConfig()
	config.Bootstrap = kafka.Bootstrap()
	cluster, err := pool.NewCluster(config)
	require.NoError(t, err)
	cluster.Start()
	defer func() { require.NoError(t, cluster.Close(t.Context())) }()
	lease, err := cluster.Acquire(ctx, pool.Want{FindCoordinator: 1})
	require.NoError(t, err)
	defer lease.Release()

	const steps = 3 // a single step might be left over from the cluster's start
	var offset int64
	for range 1 + steps {
		offset = awaitHigherOffset(ctx, t, lease, offset)
	}
}

func awaitHigherOffset(ctx context.Context, t *testing.T, lease *pool.Lease, previous int64) int64 {
	t.Helper()
	for {
		response, err := lease.APIVersions(ctx)
		require.NoError(t, err, "FinalizedFeaturesEpoch has not advanced beyond %d", previous)
		if response.FinalizedFeaturesEpoch > previous {
			return response.FinalizedFeaturesEpoch
		}
		time.Sleep(50 * time.Millisecond)
	}
}
