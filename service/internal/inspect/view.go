package inspect

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/pool"
	"github.com/coordsvc/coordsvc/service/internal/partitions"
)

// A View is what one broker knows about the internal topics at one moment.
type View struct {
	// Brokers are the node ids of the running brokers, sorted.
	Brokers []int32
	Topics  []Topic
	// ClusterID is "" before Kafka 0.10.1.
	ClusterID string
	// Mixed is not nil if the view may be of another cluster than the caller means.
	Mixed *AddressProblem
	// Gaps are the facts that the view lacks. They keep a verdict from being SAFE.
	Gaps []Gap
	// SeesAllGroups reports that no ACL hides a group from coordsvc.
	SeesAllGroups bool
	// Redpanda reports that the cluster is Redpanda, which assigns keys to partitions by
	// rules of its own.
	Redpanda bool

	version    kafkawire.Version // of Metadata
	began      time.Time         // when the call for this view began
	addresses  []kafkawire.MetadataBroker
	controller int32 // with KRaft, Metadata names an arbitrary broker
}

// A Topic is one internal topic.
type Topic struct {
	KeyType kafkawire.KeyType
	Name    string
	State   TopicState
	// Partitions are sorted by index. They are empty unless the topic is Present.
	Partitions []partitions.Partition
	// MinInSync is min.insync.replicas, or 0 if it is not known.
	MinInSync int32

	noMinInSync Cause // why MinInSync is 0
}

// Size returns the number of partitions.
func (t *Topic) Size() int32 { return int32(len(t.Partitions)) }

// Of returns the partition of a key, or nil.
func (t *Topic) Of(key string) *partitions.Partition {
	n := partitions.Of(t.KeyType, key, t.Size())
	i, found := slices.BinarySearchFunc(t.Partitions, n, func(p partitions.Partition, n int32) int { return int(p.Index) - int(n) })
	if !found {
		return nil
	}
	return &t.Partitions[i]
}

// Leaders returns the brokers that lead partitions of the topic, sorted.
func (t *Topic) Leaders() []int32 {
	var nodes []int32
	for i := range t.Partitions {
		if t.Partitions[i].Leader != kafkawire.NoNode {
			nodes = append(nodes, t.Partitions[i].Leader)
		}
	}
	slices.Sort(nodes)
	return slices.Compact(nodes)
}

// TopicState says whether an internal topic exists, as far as coordsvc can see.
type TopicState int

const (
	// Present means that coordsvc can see the topic.
	Present TopicState = iota
	// Missing means that the topic does not exist.
	Missing
	// Hidden means that coordsvc may not describe the topic, or that the broker's
	// release does not show whether this is so. The topic may be missing, too.
	Hidden
	// Unlisted means that Metadata does not know the topic, although the brokers serve its keys.
	Unlisted
)

// View reads the topics behind keys of the given types.
func (i *Inspector) View(ctx context.Context, types ...kafkawire.KeyType) (*View, error) {
	view, err := i.MetadataView(ctx, types...)
	if err == nil {
		i.confirm(ctx, view)
	}
	return view, err
}

// MetadataView is like View, but lists no keys. So a topic that it calls Missing may be Unlisted.
func (i *Inspector) MetadataView(ctx context.Context, types ...kafkawire.KeyType) (*View, error) {
	began := time.Now()
	view, err := anyBroker(ctx, i.cluster, func(ctx context.Context, lease *pool.Lease) (*View, error) {
		m, err := readInternalTopics(ctx, lease, types)
		if err != nil {
			return nil, err
		}
		return completeView(ctx, lease, m, types)
	})
	if err != nil {
		return nil, err
	}
	view.began = began
	return view, nil
}

// completeView adds to Metadata what other requests show.
func completeView(ctx context.Context, lease *pool.Lease, m *metadata, types []kafkawire.KeyType) (*View, error) {
	view := newView(m, types)
	if view.Redpanda {
		return view, nil
	}
	if err := view.checkAuthorizer(ctx, lease, m.release.Metadata); err != nil {
		return nil, err
	}
	if err := view.readMinInSync(ctx, lease); err != nil {
		return nil, err
	}
	view.reportHidden()
	return view, nil
}

// Partitions returns the partitions behind the keys of a type, or nothing if coordsvc cannot see them.
func (i *Inspector) Partitions(ctx context.Context, t kafkawire.KeyType) ([]partitions.Partition, error) {
	return anyBroker(ctx, i.cluster, func(ctx context.Context, lease *pool.Lease) ([]partitions.Partition, error) {
		types := []kafkawire.KeyType{t}
		m, err := readInternalTopics(ctx, lease, types)
		if err != nil {
			return nil, err
		}
		return newView(m, types).Topics[0].Partitions, nil
	})
}

func newView(m *metadata, types []kafkawire.KeyType) *View {
	v := m.release.Metadata
	view := &View{
		SeesAllGroups: m.ClusterOperations&kafkawire.ACLOperationDescribe != 0,
		Redpanda:      strings.HasPrefix(m.ClusterID, "redpanda."),
		ClusterID:     m.ClusterID, Brokers: m.running, addresses: m.Brokers, controller: m.ControllerID, version: v,
	}
	if m.ControllerID == kafkawire.NoNode && v >= 1 {
		view.Gaps = append(view.Gaps, Gap{Kind: GapNextLeaders, Fact: "the next leaders", Cause: Cause{Text: "the cluster has no controller now, so no leader can move"}})
	}
	if view.Redpanda {
		view.Gaps = append(view.Gaps, Gap{Kind: GapPartitions, Fact: "the partitions behind keys",
			Cause: Cause{Text: "this cluster is Redpanda, which assigns keys to partitions by rules of its own"}})
	}
	for _, t := range types {
		topic := Topic{KeyType: t, Name: partitions.Topic(t)}
		var code kafkawire.ErrorCode
		topic.Partitions, code = partitions.Read(&m.MetadataResponse, m.release, topic.Name)
		switch {
		case len(topic.Partitions) > 0:
			topic.State = Present
		case v >= namesTopics && code != kafkawire.ErrTopicAuthorizationFailed:
			topic.State = Missing
		case v < namesTopics && t == kafkawire.KeyTypeShare: // these releases have no share groups
			topic.State = Missing
		case v < sinceKafka011 && t == kafkawire.KeyTypeTransaction:
			topic.State = Missing
		default:
			topic.State = Hidden
		}
		if view.Redpanda {
			topic.Partitions = nil
		}
		view.Topics = append(view.Topics, topic)
	}
	return view
}

// checkAuthorizer finds out whether ACLs can hide anything, if Metadata of version v has
// not shown it.
func (view *View) checkAuthorizer(ctx context.Context, lease *pool.Lease, v kafkawire.Version) error {
	const withPermissions kafkawire.Version = 8
	unclear := v < namesTopics && slices.ContainsFunc(view.Topics, func(t Topic) bool { return t.State == Hidden })
	if !unclear && v >= withPermissions {
		return nil
	}
	var acls kafkawire.DescribeACLsResponse
	err := lease.Do(ctx, new(kafkawire.DescribeACLsRequest), &acls)
	if pool.KindOf(err) == pool.Unsupported {
		return nil
	}
	if err != nil {
		return err
	}
	if acls.ErrorCode != kafkawire.ErrSecurityDisabled {
		return view.findMissing(ctx, lease, v)
	}
	view.SeesAllGroups = true
	for i := range view.Topics {
		if view.Topics[i].State == Hidden {
			view.Topics[i].State = Missing
		}
	}
	return nil
}

// findMissing tells missing topics from hidden ones if Metadata of version v does not. DescribeConfigs
// checks the permission first, and never creates a topic.
func (view *View) findMissing(ctx context.Context, lease *pool.Lease, v kafkawire.Version) error {
	if v >= namesTopics {
		return nil
	}
	settings, err := describeSettings(ctx, lease, view.names(Hidden))
	for i := range view.Topics {
		if settings[view.Topics[i].Name].deleted {
			view.Topics[i].State = Missing
		}
	}
	return err
}

// names returns the names of the topics in a state.
func (view *View) names(state TopicState) (names []string) {
	for i := range view.Topics {
		if view.Topics[i].State == state {
			names = append(names, view.Topics[i].Name)
		}
	}
	return names
}

func (view *View) readMinInSync(ctx context.Context, lease *pool.Lease) error {
	settings, err := describeSettings(ctx, lease, view.names(Present))
	for i := range view.Topics {
		t := &view.Topics[i]
		s := settings[t.Name]
		t.MinInSync, t.noMinInSync = s.MinInSync, *cmp.Or(s.NotSeen, notReturned)
		if s.NotSeen == settingsDenied {
			t.noMinInSync = missing(ACL{"DESCRIBE_CONFIGS", "TOPIC", t.Name})
		}
	}
	return err
}

// reportHidden names what the view lacks.
func (view *View) reportHidden() {
	for i := range view.Topics {
		t := &view.Topics[i]
		switch {
		case t.State == Hidden:
			cause := missing(ACL{"DESCRIBE", "TOPIC", t.Name})
			view.Gaps = append(view.Gaps, Gap{Kind: GapPartitions, Fact: "the partitions of " + t.Name + ", if it exists", Cause: cause, Topic: t})
		case t.State == Present && t.MinInSync == 0:
			view.Gaps = append(view.Gaps, Gap{Kind: GapMinInSync, Fact: minInSyncSetting + " of " + t.Name, Cause: t.noMinInSync, Topic: t})
		}
	}
}
