package inspect

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"

	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/pool"
)

// A brokerDefault is the result of asking one or more brokers for their default min.insync.replicas.
type brokerDefault struct {
	// The field highest is the largest value that a broker reported, or 0 if none did.
	highest int32
	// notSeen says why a broker did not report its default min.insync.replicas, although the broker seems to be up.
	// Ignore it unless notSeen.Failed is set, because it can hold a placeholder text even after a success.
	notSeen Cause
}

// readDefaultEarly returns the highest default min.insync.replicas of any broker. A broker reveals its default in the
// configs of any topic that inherits the setting (see [Inspector.readDefault]). This function uses an internal topic, so
// it need not wait for the list of user topics. It returns the zero value if no internal topic inherits the setting.
func (i *Inspector) readDefaultEarly(ctx context.Context, f *Facts) brokerDefault {
	n := slices.IndexFunc(f.Topics, func(t Topic) bool { return t.inherited })
	if n < 0 {
		return brokerDefault{}
	}
	return i.readDefault(ctx, f, f.Topics[n].Name)
}

// readDefault returns the highest default min.insync.replicas of all brokers. If it doesn't know a broker's default yet
// (see [Inspector.beginOwnDefaults]), it reads the configs of the given topic from that broker. So pass a topic that
// doesn't override the default.
func (i *Inspector) readDefault(ctx context.Context, f *Facts, topic string) brokerDefault {
	own := f.ownDefaults()
	var highest int32
	var others []int32
	for _, node := range f.Brokers {
		if own[node] > 0 {
			highest = max(highest, own[node])
		} else {
			others = append(others, node)
		}
	}

	// Ask the remaining brokers for the topic's min.insync.replicas. The topic doesn't set a value, so each
	// broker reports its own default. In a ZooKeeper cluster this can be slow, because the pool sends requests
	// that need ZooKeeper one at a time.
	ofOthers, notSeen := i.highestDefault(ctx, f.View, topic, others)
	return brokerDefault{highest: max(highest, ofOthers), notSeen: notSeen}
}

// beginOwnDefaults asks brokers for their default min.insync.replicas in the background. The returned function waits for
// the values and returns them by node id, with 0 meaning unknown.
func (i *Inspector) beginOwnDefaults(ctx context.Context, roll *rollCall) func() map[int32]int32 {
	// Some Kafka-compatible servers close the connection when asked for broker configs. So ask only brokers that have
	// answered such a request before. The pool sends one to confirm a broker's node id (see [pool.Cluster.Identified]).
	nodes := roll.responded()
	if i.cluster.IDsDenied() || len(nodes) < 2 { // with one broker, Identified is true without any such request
		nodes = nil
	}
	nodes = nodes.Where(i.cluster.Identified)

	values := map[int32]int32{}
	var reading sync.WaitGroup
	reading.Go(func() {
		ctx, cancel := halfOf(ctx)
		defer cancel()
		for n, value := range each(nodes, func(node int32) int32 {
			return orZero(askNode(ctx, i.cluster, node, brokerConfig(minInSyncSetting))) // readDefault has a fallback
		}) {
			values[nodes[n]] = value
		}
	})

	return func() map[int32]int32 {
		reading.Wait()
		return values
	}
}

// brokerConfig returns a request that reads one numeric broker config. The result is 0 if the value is missing or not
// positive.
func brokerConfig(name string) request[int32] {
	return func(ctx context.Context, lease *pool.Lease) (int32, error) {
		settings, err := brokerConfigs(ctx, lease, name)
		return positiveValue(settings, name), err
	}
}

// brokerConfigs reads the named configs of the broker on this connection. It returns nil if the broker responds with an
// error code, such as a denial.
func brokerConfigs(ctx context.Context, lease *pool.Lease, names ...string) ([]kafkawire.ConfigSetting, error) {
	if lease.Node() == kafkawire.NoNode {
		return nil, errors.New("the node id of this broker is not known yet")
	}
	broker := kafkawire.ConfigResource{Type: kafkawire.ConfigResourceBroker, Name: decimal(lease.Node()), Settings: names}
	var resp kafkawire.DescribeConfigsResponse
	err := lease.Do(ctx, &kafkawire.DescribeConfigsRequest{Resources: []kafkawire.ConfigResource{broker}}, &resp)
	if err != nil || len(resp.Resources) != 1 || resp.Resources[0].ErrorCode != kafkawire.ErrNone {
		return nil, err
	}
	return resp.Resources[0].Settings, nil
}

// highestDefault returns the highest default min.insync.replicas among the given brokers. Defaults can differ during a
// rolling restart, and a partition's leader applies its own default. A broker reveals its default in the configs of any
// topic that doesn't set the value. So highestDefault asks each broker about the given topic, which must not set
// min.insync.replicas.
//
// notSeen describes the failure, such as a timeout, if a broker answers Metadata but not the request for its default
// min.insync.replicas. It stays empty if a broker seems to be down, or denies access.
func (i *Inspector) highestDefault(ctx context.Context, view *View, topic string, brokers []int32) (highest int32, notSeen Cause) {
	ask := func(ctx context.Context, lease *pool.Lease) (brokerDefault, error) {
		// Send a small request first, to tell a broker that is down from one that only fails to return configs.
		if _, err := readMetadata(ctx, lease, new(kafkawire.MetadataRequest)); err != nil {
			return brokerDefault{}, err
		}

		settings, err := describeInTime([]string{topic})(ctx, lease)
		if err != nil {
			return brokerDefault{notSeen: failed(err)}, err
		}

		s := settings[topic]
		return brokerDefault{highest: s.MinInSync, notSeen: *cmp.Or(s.NotSeen, notReturned)}, nil
	}

	for _, d := range each(brokers, func(node int32) brokerDefault {
		d, err := askNode(ctx, i.cluster, node, ask)
		isSlow := view.roll.replies[node].isLate() && !d.notSeen.Overdue

		// The broker is probably down if even the Metadata request failed. The same goes if the config request failed
		// and the broker had already timed out in this call's roll call (see view_rollcall.go), unless the error says
		// that a request may be stuck inside a broker (Overdue). If the broker is probably down, record its default
		// min.insync.replicas as unknown, and let package verdict decide whether that matters (see [Facts.Unread]).
		if err != nil && (isSlow || !d.notSeen.Failed) {
			view.noteUnread(Gap{Kind: GapTopicSettings, Fact: "the default " + minInSyncSetting}, node, err)
			return brokerDefault{}
		}

		return d
	}) {
		highest = max(highest, d.highest)
		if d.notSeen.Failed && !notSeen.ZooKeeper {
			notSeen = d.notSeen
		}
	}
	return highest, notSeen
}
