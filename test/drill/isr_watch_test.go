package drill

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
)

const sampleInterval = 100 * time.Millisecond

// An isrWatch is a Kafka client that keeps reading the ISR of one partition.
type isrWatch struct {
	client    *kgo.Client
	partition topicPartition
	leader    int32
	stop      func()

	mu      sync.Mutex
	samples isrHistory
}

// watchISR starts to watch the ISR of a partition for which followerBroker is a follower. The cluster has two other
// brokers. The ISR counts as shrunk only when both of them list just the leader in it. Until then, coordsvc may still get
// the old ISR from one of them. The caller must call the watch's stop function.
func (r *run) watchISR(followerBroker *kafkatest.Broker) (*isrWatch, error) {
	others := slices.DeleteFunc(r.Bootstrap(), func(addr string) bool { return addr == followerBroker.Addr() })
	client, err := kgo.NewClient(kgo.SeedBrokers(others...), kgo.DisableClientMetrics())
	if err != nil {
		return nil, err
	}

	p, leader := r.followedBy(followerBroker)
	w := &isrWatch{client: client, partition: p, leader: leader.ID}
	stopSampling := every(sampleInterval, func() { w.sample(r.ctx) })
	w.stop = func() {
		stopSampling()
		client.Close()
	}
	return w, nil
}

func (w *isrWatch) sample(ctx context.Context) {
	s := isrSample{sent: time.Now(), shrunk: true}
	for _, b := range w.client.SeedBrokers() {
		inSync := w.read(ctx, b)
		s.shrunk = s.shrunk && slices.Equal(inSync, []int32{w.leader})
	}
	s.received = time.Now()

	w.mu.Lock()
	defer w.mu.Unlock()
	w.samples = append(w.samples, s)
}

// read returns the ISR, or nil if the broker doesn't report it.
func (w *isrWatch) read(ctx context.Context, b *kgo.Broker) []int32 {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()

	request := kmsg.NewPtrMetadataRequest()
	request.Topics = []kmsg.MetadataRequestTopic{{Topic: &w.partition.topic}}
	response, err := request.RequestWith(ctx, b)
	if err != nil || len(response.Topics) == 0 {
		return nil
	}

	for _, p := range response.Topics[0].Partitions {
		if p.Partition == w.partition.partition {
			return p.ISR
		}
	}
	return nil
}

func (w *isrWatch) history() isrHistory {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Clone(w.samples)
}
