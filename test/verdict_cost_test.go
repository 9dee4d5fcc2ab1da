//go:build linux

package test

import (
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sync/errgroup"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/internal/democluster"
	"github.com/coordsvc/coordsvc/kafkawire"
)

// TestCostOfAVerdict asks about a cluster with 200,000 partitions, in all of which a replica lags. The
// brokers run in this process, and coordsvc in its own.
func TestCostOfAVerdict(t *testing.T) {
	onlyIfMeasuring(t)
	const topics, partitionsEach = 20_000, 10
	var reads atomic.Int32
	layout := democluster.Layout{Brokers: 3, Alter: func(_ int32, resp kafkawire.Response) {
		if m, ok := resp.(*kafkawire.MetadataResponse); ok && len(m.Topics) > topics {
			reads.Add(1)
		}
	}}
	for n := range topics {
		layout.Topics = append(layout.Topics, democluster.Topic{
			Name: fmt.Sprintf("a-topic-of-30-characters-%05d", n), Partitions: partitionsEach, Replicas: []int32{1, 2, 3}, Lagging: []int32{1}, MinInSync: 2,
		})
	}
	cluster, err := democluster.Start(layout)
	require.NoError(t, err)
	t.Cleanup(cluster.Close)

	for _, calls := range []int{1, 10} {
		service := serve(t, cluster.Addrs(), "--admin-key-partitions-interval=0s") // that read also requests all topics
		service.ready(t)
		client := service.client(t)
		idle, began := service.peakRSS(t), time.Now()
		reads.Store(0)
		var all errgroup.Group
		for n := range calls {
			all.Go(func() error {
				resp, err := client.OkToStop(t.Context(), &coordsvcv1.OkToStopRequest{NodeIds: []int32{int32(2 + n%2)}, Strict: true})
				if totals := resp.GetTopics().GetTotals(); err == nil && (len(totals) != 1 || totals[0].GetPartitions() != topics*partitionsEach) {
					return fmt.Errorf("wrong verdict: %s", resp.GetMessage())
				}
				return err
			})
		}
		require.NoError(t, all.Wait())
		took, above := time.Since(began), service.peakRSS(t)-idle
		t.Logf("%d times a verdict on 200,000 partitions: %v, %d MiB above idle", calls, took.Round(time.Millisecond), above>>20)
		require.EqualValues(t, 1, reads.Load())
		require.Less(t, took, 3*time.Second)
		require.Less(t, above, 100<<20)
	}
}
