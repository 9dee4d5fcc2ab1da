package test

import (
	"context"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// A workload is an application that writes with acks=all and commits offsets.
type workload struct {
	o        operator
	topic    string
	producer *kgo.Client
	// refused is canceled when a write first gets NOT_ENOUGH_REPLICAS.
	refused context.Context
	refuse  context.CancelFunc

	next         atomic.Int64
	acknowledged sync.Map // a set of record keys
	committed    int64
}

func newWorkload(o operator, topic string) *workload {
	o.t.Helper()
	w := &workload{o: o, topic: topic}
	w.refused, w.refuse = context.WithCancel(o.t.Context())
	var err error
	w.producer, err = kgo.NewClient(kgo.SeedBrokers(o.cluster.Bootstrap()...), kgo.RequiredAcks(kgo.AllISRAcks()), kgo.WithLogger(w),
		kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.ProducerBatchMaxBytes(fetchBytes), kgo.MetadataMinAge(200*time.Millisecond))
	require.NoError(o.t, err)
	o.t.Cleanup(w.producer.Close)
	return w
}

// Level and Log implement kgo.Logger, so that the workload can detect NOT_ENOUGH_REPLICAS. The producer retries after that
// error instead of returning it. So the workload has to watch the producer's log.
func (*workload) Level() kgo.LogLevel { return kgo.LogLevelDebug }

func (w *workload) Log(_ kgo.LogLevel, _ string, pairs ...any) {
	for _, value := range pairs {
		// If franz-go ever stops logging this error, the subtest [loopBreaksWrites] will fail, because it expects the error.
		if text, ok := value.(string); ok && strings.Contains(text, kerr.NotEnoughReplicas.Message) {
			w.refuse()
		}
	}
}

// write sends the given number of 1 KiB records. It returns when all of them are done, or when Kafka rejects a write with
// NOT_ENOUGH_REPLICAS.
func (w *workload) write(topic string, kilobytes int) {
	var pending sync.WaitGroup
	for range kilobytes {
		pending.Add(1)
		record := &kgo.Record{Topic: topic, Key: []byte(strconv.FormatInt(w.next.Add(1), 10)), Value: make([]byte, 1<<10)}
		w.producer.Produce(context.Background(), record, func(r *kgo.Record, err error) {
			if err == nil && topic == w.topic {
				w.acknowledged.Store(string(r.Key), true)
			}
			pending.Done()
		})
	}
	done := make(chan struct{})
	go func() { pending.Wait(); close(done) }()
	select {
	case <-done:
	case <-w.refused.Done():
	}
}

// run starts a goroutine that, every 100 ms, writes one record and commits an offset. This continues until the test calls
// stop, or a write gets NOT_ENOUGH_REPLICAS.
func (w *workload) run() (stop func()) {
	ctx, cancel := context.WithCancel(w.refused)
	var running sync.WaitGroup
	running.Go(func() {
		for pace := time.Tick(100 * time.Millisecond); ctx.Err() == nil; <-pace {
			w.write(w.topic, 1)
			w.commit(ctx, w.next.Load())
		}
	})
	return func() { cancel(); running.Wait() }
}

const workloadGroup = "workload"

// commit commits the offset, and remembers it if the commit succeeds. It ignores errors, because commits can fail while
// the coordinator is moving.
func (w *workload) commit(ctx context.Context, offset int64) {
	if w.o.commitTo(ctx, w.topic, workloadGroup, offset) == nil {
		w.committed = offset
	}
}

func (o operator) commitTo(ctx context.Context, topic, group string, offset int64) error {
	request := kmsg.NewPtrOffsetCommitRequest()
	request.Group, request.Generation = group, -1
	request.Topics = []kmsg.OffsetCommitRequestTopic{{Topic: topic, Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Offset: offset, LeaderEpoch: -1}}}}
	resp, err := request.RequestWith(ctx, o.kafka)
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(resp.Topics[0].Partitions[0].ErrorCode)
}

// verify checks that Kafka still has every record and the last offset commit that it acknowledged.
func (w *workload) verify(t *testing.T) {
	t.Helper()
	missing := map[string]bool{}
	for key := range w.acknowledged.Range {
		missing[key.(string)] = true
	}
	t.Logf("%d acknowledged records", len(missing))
	require.NotEmpty(t, missing)
	consumer, err := kgo.NewClient(kgo.SeedBrokers(w.o.cluster.Bootstrap()...), kgo.ConsumeTopics(w.topic))
	require.NoError(t, err)
	defer consumer.Close()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	for len(missing) > 0 && ctx.Err() == nil {
		consumer.PollFetches(ctx).EachRecord(func(r *kgo.Record) { delete(missing, string(r.Key)) })
	}
	require.Empty(t, missing, "acknowledged records are lost")

	request := kmsg.NewPtrOffsetFetchRequest()
	request.Group, request.Topics = workloadGroup, []kmsg.OffsetFetchRequestTopic{{Topic: w.topic, Partitions: []int32{0}}}
	resp, err := request.RequestWith(ctx, w.o.kafka)
	require.NoError(t, err)
	require.Positive(t, w.committed)
	require.GreaterOrEqual(t, resp.Topics[0].Partitions[0].Offset, w.committed)
}
