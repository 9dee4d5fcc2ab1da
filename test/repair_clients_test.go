package test

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// A clientLoop runs a Kafka client in the background until it is stopped. The types producer and consumer both embed it.
type clientLoop struct {
	o     operator
	topic string
	end   func() // nil while the client is stopped
}

func (l *clientLoop) running() bool { return l.end != nil }

func (l *clientLoop) loop(work func(context.Context, *kgo.Client), options ...kgo.Opt) {
	options = append(options, kgo.SeedBrokers(l.o.cluster.Bootstrap()...), kgo.MetadataMinAge(200*time.Millisecond), kgo.MetadataMaxAge(time.Second))
	ctx, cancel := context.WithCancel(l.o.t.Context())
	client, err := kgo.NewClient(append(options, kgo.WithContext(ctx))...)
	require.NoError(l.o.t, err)
	var working sync.WaitGroup
	working.Go(func() {
		for ctx.Err() == nil {
			work(ctx, client)
		}
	})
	l.end = func() {
		cancel() // like a killed process, the client doesn't leave its group
		client.Close()
		working.Wait()
	}
	l.o.t.Cleanup(l.stop)
}

func (l *clientLoop) stop() {
	if l.running() {
		l.end()
		l.end = nil
	}
}

// A producer writes up to 25 numbered records per second to a topic with one partition.
type producer struct {
	clientLoop

	written      atomic.Int64
	acknowledged sync.Map // a set of record values
}

func (p *producer) start() {
	pace := time.Tick(40 * time.Millisecond)
	p.loop(func(ctx context.Context, client *kgo.Client) {
		<-pace
		value := fmt.Sprint(p.written.Add(1))
		if client.ProduceSync(ctx, &kgo.Record{Topic: p.topic, Value: []byte(value)}).FirstErr() == nil {
			p.acknowledged.Store(value, true)
		}
	})
}

// An offsetStore says how a consumer stores its offset: in Kafka (with or without a leader epoch) or outside Kafka.
type offsetStore int

const (
	withoutEpoch offsetStore = iota // like Java's commitSync(Map), so the client can't detect log truncation
	withEpoch
	outsideKafka
)

// A consumer reads a topic with one partition. On its first start, it reads from the first record. After a restart, it
// resumes at its stored offset. If that offset is lost or out of range, it skips to the end of the log, as with Kafka's
// default auto.offset.reset=latest.
type consumer struct {
	clientLoop

	group string
	store offsetStore

	restarted bool
	// position is the offset that the consumer has last stored.
	position atomic.Int64
	seen     sync.Map // a set of record values
}

func (c *consumer) start() {
	reset := kgo.NewOffset().AtStart()
	if c.restarted {
		reset = kgo.NewOffset().AtEnd()
	}
	c.restarted = true
	options := []kgo.Opt{kgo.ConsumeResetOffset(reset), kgo.ConsumeStartOffset(reset), kgo.FetchMaxWait(200 * time.Millisecond)}
	if c.store == outsideKafka {
		stored := kgo.NewOffset().At(c.position.Load())
		options = append(options, kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{c.topic: {0: stored}}))
	} else {
		options = append(options, kgo.ConsumeTopics(c.topic), kgo.ConsumerGroup(c.group), kgo.DisableAutoCommit(),
			kgo.SessionTimeout(6*time.Second), kgo.HeartbeatInterval(time.Second), kgo.RebalanceTimeout(6*time.Second))
	}
	c.loop(c.poll, options...)
}

func (c *consumer) poll(ctx context.Context, client *kgo.Client) {
	records := client.PollFetches(ctx).Records()
	if len(records) == 0 {
		return
	}
	for _, r := range records {
		c.seen.Store(string(r.Value), true)
	}
	last := *records[len(records)-1]
	if c.store == withoutEpoch {
		last.LeaderEpoch = -1
	}
	if c.store == outsideKafka || client.CommitRecords(ctx, &last) == nil {
		c.position.Store(last.Offset + 1)
	}
}

// missing returns the values that are not in the set.
func missing(values []string, set *sync.Map) (list []string) {
	for _, value := range values {
		if _, found := set.Load(value); !found {
			list = append(list, value)
		}
	}
	return list
}

// endOffset returns the end offset of a topic's first partition, or -1 if the request fails.
func (o operator) endOffset(topic string) int64 {
	partition := kmsg.NewListOffsetsRequestTopicPartition()
	partition.Timestamp = -1
	request := kmsg.NewPtrListOffsetsRequest()
	request.Topics = []kmsg.ListOffsetsRequestTopic{{Topic: topic, Partitions: []kmsg.ListOffsetsRequestTopicPartition{partition}}}
	resp, err := request.RequestWith(o.t.Context(), o.kafka)
	if err != nil || kerr.ErrorForCode(resp.Topics[0].Partitions[0].ErrorCode) != nil {
		return -1
	}
	return resp.Topics[0].Partitions[0].Offset
}

// logOf returns the values of all records in a topic, which must have exactly one partition.
func (o operator) logOf(topic string) (values []string) {
	o.t.Helper()
	var end int64
	o.await(func() bool {
		end = o.endOffset(topic)
		return end >= 0
	})
	require.Positive(o.t, end, topic)
	client, err := kgo.NewClient(kgo.SeedBrokers(o.cluster.Bootstrap()...), kgo.ConsumeTopics(topic))
	require.NoError(o.t, err)
	defer client.Close()
	ctx, cancel := context.WithTimeout(o.t.Context(), time.Minute)
	defer cancel()
	for int64(len(values)) < end {
		require.NoError(o.t, ctx.Err(), "read %d of the %d records of %s", len(values), end, topic)
		client.PollFetches(ctx).EachRecord(func(r *kgo.Record) { values = append(values, string(r.Value)) })
	}
	return values
}
