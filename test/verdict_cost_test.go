//go:build linux

package test

import (
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sync/errgroup"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/internal/democluster"
	"github.com/coordsvc/coordsvc/kafkawire"
)

func TestOkToStopReadsAllTopicsOnlyOnce(t *testing.T) {
	t.Parallel()
	const topics = 100
	service, reads := serveLaggingTopics(t, topics)
	askOkToStop(t, service, topics, 1)
	require.EqualValues(t, 1, reads.Load())
}

// BenchmarkOkToStopOn200000Partitions reports the time, the memory and the Metadata requests that concurrent OkToStop
// calls need. Only the memory of the coordsvc process counts. The simulated brokers run in the benchmark's own process.
func BenchmarkOkToStopOn200000Partitions(b *testing.B) {
	const topics = 200_000 / partitionsPerTopic
	for _, calls := range []int{1, 10} {
		b.Run(fmt.Sprint("calls=", calls), func(b *testing.B) {
			service, reads := serveLaggingTopics(b, topics)
			idle := service.peakRSS(b)
			for b.Loop() {
				askOkToStop(b, service, topics, calls)
			}
			b.ReportMetric(float64((service.peakRSS(b)-idle)>>20), "MiB-above-idle")
			b.ReportMetric(float64(reads.Load())/float64(b.N), "reads/op")
		})
	}
}

const partitionsPerTopic = 10

// serveLaggingTopics starts a service for a simulated cluster in which each partition has a lagging replica. The returned
// counter has the number of Metadata responses that listed all topics.
func serveLaggingTopics(t testing.TB, topics int) (service *process, reads *atomic.Int32) {
	reads = new(atomic.Int32)
	layout := democluster.Layout{Brokers: 3, Alter: func(_ int32, resp kafkawire.Response) {
		if m, ok := resp.(*kafkawire.MetadataResponse); ok && len(m.Topics) > topics {
			reads.Add(1)
		}
	}}
	for n := range topics {
		layout.Topics = append(layout.Topics, democluster.Topic{
			Name: fmt.Sprintf("a-topic-of-30-characters-%05d", n), Partitions: partitionsPerTopic, Replicas: []int32{1, 2, 3}, Lagging: []int32{1}, MinInSync: 2,
		})
	}
	cluster, err := democluster.Start(layout)
	require.NoError(t, err)
	t.Cleanup(cluster.Close)

	// Turn off the periodic partition check, because it also requests Metadata for all topics.
	service = serve(t, cluster.Addrs(), "--admin-key-partitions-interval=0s")
	service.ready(t)
	reads.Store(0)
	return service, reads
}

// askOkToStop makes concurrent OkToStop calls, and checks that each verdict covers all partitions.
func askOkToStop(t testing.TB, service *process, topics, calls int) {
	client := service.client(t)
	var all errgroup.Group
	for n := range calls {
		all.Go(func() error {
			req := &coordsvcv1.OkToStopRequest{NodeIds: []int32{int32(2 + n%2)}, Strict: new(true), Timeout: durationpb.New(30 * time.Second)}
			resp, err := client.OkToStop(t.Context(), req)
			if totals := resp.GetTopics().GetTotals(); err == nil && (len(totals) != 1 || int(totals[0].GetPartitions()) != topics*partitionsPerTopic) {
				return fmt.Errorf("wrong verdict: %s", resp.GetMessage())
			}
			return err
		})
	}
	require.NoError(t, all.Wait())
}
