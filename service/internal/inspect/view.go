package inspect

import (
	"context"
	"slices"
	"strconv"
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
	// Gaps are the facts that the view lacks. They keep a verdict from being SAFE.
	Gaps []Gap
	// SeesAllGroups reports that no ACL hides a group from coordsvc.
	SeesAllGroups bool
	// Redpanda reports that the cluster is Redpanda, which assigns keys to partitions by
	// rules of its own.
	Redpanda bool

	began time.Time // when the call for this view began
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
)

// namesTopics is the first version of Metadata in which a request may name an internal
// topic. A broker that speaks nothing higher than v9 creates the topic, whatever the
// request says, so it gets a request for all topics instead.
const namesTopics kafkawire.Version = 10

// View reads the topics behind keys of the given types.
func (i *Inspector) View(ctx context.Context, types ...kafkawire.KeyType) (*View, error) {
	began := time.Now()
	view, err := anyBroker(ctx, i.cluster, func(ctx context.Context, lease *pool.Lease) (*View, error) {
		view, v, err := readView(ctx, lease, types...)
		if err != nil || view.Redpanda {
			return view, err
		}
		if err := view.checkAuthorizer(ctx, lease, v); err != nil {
			return nil, err
		}
		return view, view.readMinInSync(ctx, lease)
	})
	if err != nil {
		return nil, err
	}
	if !view.Redpanda {
		view.reportHidden()
	}
	view.began = began
	return view, nil
}

// Partitions returns the partitions behind the keys of a type, or nothing if coordsvc cannot see them.
func (i *Inspector) Partitions(ctx context.Context, t kafkawire.KeyType) ([]partitions.Partition, error) {
	return anyBroker(ctx, i.cluster, func(ctx context.Context, lease *pool.Lease) ([]partitions.Partition, error) {
		view, _, err := readView(ctx, lease, t)
		if err != nil {
			return nil, err
		}
		return view.Topics[0].Partitions, nil
	})
}

// readView returns what Metadata says, and the version of the response.
func readView(ctx context.Context, lease *pool.Lease, types ...kafkawire.KeyType) (*View, kafkawire.Version, error) {
	v, err := lease.Version(kafkawire.APIKeyMetadata)
	if err != nil {
		return nil, v, err
	}
	req := &kafkawire.MetadataRequest{AllTopics: true, ClusterOperations: true}
	if v >= namesTopics {
		v = namesTopics // later versions lack the permissions on the cluster
		req.AllTopics = false
		for _, t := range types {
			req.Topics = append(req.Topics, partitions.Topic(t))
		}
	}
	resp := new(kafkawire.MetadataResponse)
	if _, err := lease.Exchange(ctx, []kafkawire.Request{req}, []kafkawire.Response{resp}, v, 1); err != nil {
		return nil, v, err
	}
	if len(resp.Brokers) == 0 {
		return nil, v, errStarting
	}
	return newView(resp, v, types), v, nil
}

func newView(m *kafkawire.MetadataResponse, v kafkawire.Version, types []kafkawire.KeyType) *View {
	view := &View{
		SeesAllGroups: m.ClusterOperations&kafkawire.ACLOperationDescribe != 0,
		Redpanda:      strings.HasPrefix(m.ClusterID, "redpanda."),
	}
	if m.ControllerID == kafkawire.NoNode && v >= 1 {
		view.Gaps = append(view.Gaps, Gap{Kind: GapNextLeaders, Fact: "the next leaders", Cause: Cause{Text: "the cluster has no controller now, so no leader can move"}})
	}
	for i := range m.Brokers {
		view.Brokers = append(view.Brokers, m.Brokers[i].NodeID)
	}
	slices.Sort(view.Brokers)
	if view.Redpanda {
		view.Gaps = append(view.Gaps, Gap{Kind: GapPartitions, Fact: "the partitions behind keys",
			Cause: Cause{Text: "this cluster is Redpanda, which assigns keys to partitions by rules of its own"}})
	}
	for _, t := range types {
		topic := Topic{KeyType: t, Name: partitions.Topic(t)}
		var code kafkawire.ErrorCode
		topic.Partitions, code = partitions.Read(m, v, topic.Name)
		switch {
		case len(topic.Partitions) > 0:
			topic.State = Present
		case v >= namesTopics && code != kafkawire.ErrTopicAuthorizationFailed:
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
		return nil
	}
	view.SeesAllGroups = true
	for i := range view.Topics {
		if view.Topics[i].State == Hidden {
			view.Topics[i].State = Missing
		}
	}
	return nil
}

const minInSyncSetting = "min.insync.replicas"

func (view *View) readMinInSync(ctx context.Context, lease *pool.Lease) error {
	var req kafkawire.DescribeConfigsRequest
	for i := range view.Topics {
		if view.Topics[i].State == Present {
			req.Resources = append(req.Resources, kafkawire.ConfigResource{
				Type: kafkawire.ConfigResourceTopic, Name: view.Topics[i].Name, Settings: []string{minInSyncSetting},
			})
		}
	}
	if len(req.Resources) == 0 {
		return nil
	}
	var resp kafkawire.DescribeConfigsResponse
	if err := lease.Do(ctx, &req, &resp); err != nil && pool.KindOf(err) != pool.Unsupported {
		return err
	}
	for i := range view.Topics {
		t := &view.Topics[i]
		j := slices.IndexFunc(resp.Resources, func(c kafkawire.DescribedConfigs) bool { return c.Name == t.Name })
		if j >= 0 {
			t.MinInSync = positive(resp.Resources[j].Settings, minInSyncSetting)
		}
	}
	return nil
}

// positive returns the value of a setting that is a positive number, or 0.
func positive(settings []kafkawire.ConfigSetting, name string) int32 {
	for _, s := range settings {
		if n, err := strconv.ParseInt(s.Value, 10, 32); s.Name == name && err == nil && n > 0 {
			return int32(n)
		}
	}
	return 0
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
			cause := missing(ACL{"DESCRIBE_CONFIGS", "TOPIC", t.Name})
			cause.Text += " (Kafka before 0.11 does not return it)"
			view.Gaps = append(view.Gaps, Gap{Kind: GapMinInSync, Fact: minInSyncSetting + " of " + t.Name, Cause: cause, Topic: t})
		}
	}
}
