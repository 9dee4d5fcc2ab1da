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

// The test checks how much time and memory OkToStop needs for 200,000 partitions that each have a lagging replica. Only
// the memory of the coordsvc process counts. The simulated brokers run in the test's own process.
func TestCostOfOkToStopOn200000PartitionsIsUnder3SecondsAnd100MiB(t *testing.T) {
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
		// Turn off the periodic partition check, because it also requests Metadata for all topics, and the test counts
		// those requests.
		service := serve(t, cluster.Addrs(), "--admin-key-partitions-interval=0s")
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
		t.Logf("%d OkToStop calls on 200,000 partitions: %v, %d MiB above idle", calls, took.Round(time.Millisecond), above>>20)
		require.EqualValues(t, 1, reads.Load())
		require.Less(t, took, 3*time.Second)
		require.Less(t, above, 100<<20)
	}
}
