package inspect

import (
	"context"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/pool"
)

const (
	minInSyncSetting = "min.insync.replicas"
	uncleanSetting   = "unclean.leader.election.enable"
)

// Settings are the topic configs that matter when a broker stops.
type Settings struct {
	// MinInSync is min.insync.replicas. It is 0 if coordsvc could not read that config. NotSeen, if set, gives the reason.
	MinInSync int32
	NotSeen   *Cause
	// Unclean reports that unclean.leader.election.enable is true, so an out-of-sync replica can become the leader.
	Unclean bool

	inherited bool // MinInSync is the default of the broker that responded
	deleted   bool // the topic does not exist
}

// describeAtAny reads topic configs from one of the brokers in sources, or from any broker if sources is empty.
func (i *Inspector) describeAtAny(ctx context.Context, sources []int32, topics []string) (map[string]Settings, error) {
	if len(topics) == 0 {
		return nil, nil
	}
	return askAny(ctx, i.cluster, sources, describeInTime(topics))
}

// describeInTime returns a request for topic configs. In a ZooKeeper cluster, such a request hangs while ZooKeeper is
// down. So in such a cluster the request gets only half of the remaining time, which leaves time to report the outage.
func describeInTime(topics []string) request[map[string]Settings] {
	return func(ctx context.Context, lease *pool.Lease) (map[string]Settings, error) {
		if lease.UsesZooKeeper() {
			var cancel context.CancelFunc
			ctx, cancel = halfOf(ctx)
			defer cancel()
		}
		return describeSettings(ctx, lease, topics)
	}
}

// describeSettings reads the configs of the topics. Unless it returns an error, the map has an entry for every topic.
func describeSettings(ctx context.Context, lease *pool.Lease, topics []string) (map[string]Settings, error) {
	var req kafkawire.DescribeConfigsRequest
	names := []string{minInSyncSetting, uncleanSetting}
	for _, topic := range topics {
		req.Resources = append(req.Resources, kafkawire.ConfigResource{Type: kafkawire.ConfigResourceTopic, Name: topic, Settings: names})
	}

	var resp kafkawire.DescribeConfigsResponse
	absent := notReturned
	if err := lease.Do(ctx, &req, &resp); pool.KindOf(err) == pool.Unsupported {
		absent = &Cause{Text: reason(err)}
	} else if err != nil {
		return nil, err
	}

	all := make(map[string]Settings, len(topics))
	for _, topic := range topics {
		all[topic] = Settings{NotSeen: absent}
	}
	for i := range resp.Resources {
		name := strings.Clone(resp.Resources[i].Name) // or the map would keep the whole response in memory
		all[name] = readSettings(&resp.Resources[i])
	}
	return all, nil
}

// These causes are allocated once, because thousands of topics may point to each of them.
var (
	notReturned    = &Cause{Text: "the broker doesn't report it"}
	settingsDenied = new(missing(ACL{"DESCRIBE_CONFIGS", "TOPIC", "*"}))
)

func readSettings(d *kafkawire.DescribedConfigs) (s Settings) {
	switch d.ErrorCode {
	case kafkawire.ErrNone:
	case kafkawire.ErrUnknownTopicOrPartition:
		return Settings{deleted: true}
	case kafkawire.ErrTopicAuthorizationFailed:
		return Settings{NotSeen: settingsDenied}
	default:
		return Settings{NotSeen: new(failed(codeError(d.ErrorCode)))}
	}
	if s.MinInSync = positiveValue(d.Settings, minInSyncSetting); s.MinInSync == 0 {
		s.NotSeen = notReturned
	}
	for _, setting := range d.Settings {
		s.inherited = s.inherited || setting.Name == minInSyncSetting && setting.Inherited
		s.Unclean = s.Unclean || setting.Name == uncleanSetting && setting.Value == "true"
	}
	return s
}

// positiveValue returns the value of the named config, or 0 if it is missing or not a positive number.
func positiveValue(settings []kafkawire.ConfigSetting, name string) int32 {
	for _, s := range settings {
		if n, err := strconv.ParseInt(s.Value, 10, 32); s.Name == name && err == nil && n > 0 {
			return int32(n)
		}
	}
	return 0
}

const (
	// topicsPerRequest is the most topics in one DescribeConfigs request. A KRaft broker needs about 0.1 s for that many.
	topicsPerRequest = 1000
	// requestsInFlight limits the concurrent requests for topic configs that readFromKRaft sends. They go to different
	// brokers if possible.
	requestsInFlight = 6

	// In a ZooKeeper cluster, the size of a DescribeConfigs request adapts to the broker's speed (see nextSize). The first
	// request asks for firstFromZooKeeper topics, and the size never adapts to less than that.
	firstFromZooKeeper = 100
	// zooKeeperHold is roughly how long one request may occupy a broker thread.
	zooKeeperHold = 300 * time.Millisecond
)

// settings returns the configs of the topics, in the same order. It caches them in f.snapshot, which concurrent calls
// share, and requests only the topics that aren't cached there yet.
func (i *Inspector) settings(ctx context.Context, f *Facts, topics []string) []Settings {
	s := f.snapshot
	list := make([]Settings, len(topics))
	if err := s.lock(ctx); err != nil {
		return slices.Repeat([]Settings{{NotSeen: new(failed(err))}}, len(topics))
	}
	defer s.unlock()

	var unread []string
	for _, topic := range topics {
		if _, read := s.settings[topic]; !read {
			unread = append(unread, topic)
		}
	}

	var failure *Cause
	read := i.readFromKRaft
	if s.zooKeeper {
		read = i.readFromZooKeeper
	}
	if err := read(ctx, f, unread); err != nil {
		failure = new(failed(err))
	}

	for n, topic := range topics {
		var read bool
		if list[n], read = s.settings[topic]; !read {
			list[n].NotSeen = failure
		}
	}
	return list
}

// readFromKRaft reads topic configs with parallel requests, and stores them in the snapshot. It stops at the first error.
// The caller holds the snapshot's lock.
func (i *Inspector) readFromKRaft(ctx context.Context, f *Facts, topics []string) error {
	const perBroker = 3 // the connections that the pool gives to inspections by default
	sources := f.sources()
	requests, ctx := errgroup.WithContext(ctx)
	requests.SetLimit(min(requestsInFlight, perBroker*max(1, len(sources))))
	var mu sync.Mutex
	for some := range slices.Chunk(topics, topicsPerRequest) {
		order := sources
		sources = rotate(sources, 1)
		requests.Go(func() error {
			read, err := i.describeAtAny(ctx, order, some)
			i.confirmDeleted(ctx, f.snapshot, read)
			mu.Lock()
			defer mu.Unlock()
			maps.Copy(f.snapshot.settings, read)
			return err
		})
	}
	return requests.Wait()
}

// readFromZooKeeper is like readFromKRaft, but sends one request at a time, because a request blocks one of the broker's
// threads until ZooKeeper responds. It starts with firstFromZooKeeper topics per request. Quick responses raise that
// number, up to topicsPerRequest, and slow ones lower it.
func (i *Inspector) readFromZooKeeper(ctx context.Context, f *Facts, topics []string) error {
	size := firstFromZooKeeper
	for len(topics) > 0 {
		some := topics[:min(size, len(topics))]
		topics = topics[len(some):]
		began := time.Now()
		read, err := askInTurn(ctx, i.cluster, &attempts{sources: f.sources()}, describeInTime(some))
		size = nextSize(size, time.Since(began)-f.latency().request)
		i.confirmDeleted(ctx, f.snapshot, read)
		maps.Copy(f.snapshot.settings, read)
		if err != nil {
			return err
		}
	}
	return nil
}

// nextSize returns how many topics to put in the next DescribeConfigs request, given the size and duration of the last
// request. A request ties up a broker thread, so the size is chosen to keep that time to about zooKeeperHold.
func nextSize(size int, worked time.Duration) int {
	const maxGrowth = 4
	fitting := int(time.Duration(size) * zooKeeperHold / max(worked, time.Millisecond))
	return max(firstFromZooKeeper, min(fitting, maxGrowth*size, topicsPerRequest))
}

// confirmDeleted checks whether the topics marked as deleted in the argument "read" are really gone, and updates their
// entries. A broker that answers "unknown topic" may just not have heard of the topic yet. So confirmDeleted requests the
// configs again, from the broker that listed the topic in the [snapshot]. The topic counts as deleted only if that broker
// gives the same answer.
func (i *Inspector) confirmDeleted(ctx context.Context, s *snapshot, read map[string]Settings) {
	var unknown []string
	for topic, settings := range read {
		if settings.deleted {
			unknown = append(unknown, topic)
		}
	}
	if unknown == nil {
		return
	}
	again, err := askAt(ctx, i.cluster, pool.Want{Addr: s.addr}, func(ctx context.Context, lease *pool.Lease) (map[string]Settings, error) {
		return describeSettings(ctx, lease, unknown)
	})
	for _, topic := range unknown {
		read[topic] = again[topic]
		if err != nil {
			read[topic] = Settings{NotSeen: new(failed(err))}
		}
	}
}
