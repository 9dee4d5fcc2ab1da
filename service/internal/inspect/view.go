package inspect

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/pool"
	"github.com/coordsvc/coordsvc/service/internal/partitions"
)

// A View is one broker's Metadata for the internal topics at one moment, plus what coordsvc learned about the other
// brokers.
type View struct {
	// Brokers are the brokers that Metadata lists.
	Brokers partitions.Nodes
	Topics  []Topic
	// ClusterID is "" before Kafka 0.10.1.
	ClusterID string
	// Mixed is set if the bootstrap addresses lead to several clusters, or if they now lead to a different cluster from the
	// one that the pool uses. The view may then describe the wrong cluster.
	Mixed *AddressProblem
	// Gaps are the facts that coordsvc could not check for this view. A gap usually keeps coordsvc from reporting that a
	// broker is safe to stop. Package verdict decides the exceptions, such as a topic that the caller ignores.
	Gaps []Gap
	// SeesAllGroups reports that coordsvc is known to have DESCRIBE on CLUSTER, or that the cluster has no authorizer.
	// ListGroups then returns all groups. False can also mean that coordsvc doesn't know its permissions.
	SeesAllGroups bool
	// ZooKeeper is set if a request failed because ZooKeeper seems to be down, and describes that failure.
	ZooKeeper Cause
	// Redpanda reports that the cluster is Redpanda, which assigns keys to partitions differently from Kafka.
	Redpanda bool
	// Evidence holds the state of each broker, such as up or down. The Evidence field of each topic is the same pointer.
	Evidence *partitions.Evidence
	// Quorum is the state of the controller quorum. It is nil if coordsvc did not ask for it, for example because Kafka
	// would deny the request or the cluster is Redpanda.
	Quorum *Quorum

	roll                *rollCall        // the other brokers' broker lists; nil unless currentView built the view
	askedLater          partitions.Nodes // brokers that were asked after the roll call; see askBrokers
	noted               *notedFailures
	version             kafkawire.Version // the API version of the Metadata response
	began               time.Time         // when coordsvc began to build this view; reset if currentView rereads it
	restarting          partitions.Nodes  // brokers with offline replicas that did not confirm a failed disk; see findRestarting
	lostDisks           partitions.Nodes  // brokers that confirmed a failed disk
	addresses           []kafkawire.MetadataBroker
	controller          int32 // the controller according to Metadata; with KRaft, that is an arbitrary broker
	configsFailure      Cause // why the request for topic configs failed
	needsExistenceCheck bool  // Hidden topics may really be Missing, and only DescribeConfigs can tell
	existenceUnknowable bool  // Hidden topics may really be Missing, and no request can tell
	// unrestricted reports that the brokers have no ACLs, or allow coordsvc everything on the cluster.
	unrestricted bool
}

// A Topic is one internal topic.
type Topic struct {
	KeyType kafkawire.KeyType
	Name    string
	State   TopicState
	// MayBeStoredElsewhere reports that keys of this type may exist even if the topic is Missing.
	MayBeStoredElsewhere bool
	// Partitions are sorted by index. They are empty unless the topic is Present.
	Partitions []partitions.Partition
	// MinInSync is min.insync.replicas, or 0 if it is not known.
	MinInSync int32
	// SeveralBrokers reports that the cluster has more than one broker, so a partition could have several replicas.
	SeveralBrokers bool
	// Responses records whether each partition's leader said that it serves the partition. Evidence holds the state of
	// each broker, such as up or down. [Topic.Health] uses both.
	Responses Responses
	Evidence  *partitions.Evidence

	id             [16]byte
	moves          map[int32]kafkawire.Reassignment // reassignments by partition, if the call has read them
	inFirstEpoch   []int32                          // partitions that still have their first leader
	clusterAction  bool                             // coordsvc has CLUSTER_ACTION on CLUSTER
	noMinInSync    Cause                            // why MinInSync is 0
	inherited      bool                             // MinInSync is one broker's default, because the topic doesn't set it
	unconfirmed    error                            // the error that kept coordsvc from confirming that the topic is missing
	settingsDenied bool                             // Kafka recently denied the topic's configs, so don't request them
}

// Size returns the number of partitions.
func (t *Topic) Size() int32 { return int32(len(t.Partitions)) }

// LacksReplicas reports whether a partition has only one replica, although the cluster has several brokers. A replica
// that a reassignment is adding doesn't count until it is in sync.
func (t *Topic) LacksReplicas(p *partitions.Partition) bool {
	copying := partitions.NodesOf(t.moves[p.Index].Adding).Without(p.InSync)
	return len(p.Replicas)-len(copying) == 1 && t.SeveralBrokers
}

// Of returns the partition that a key hashes to, or nil if the view doesn't have that partition.
func (t *Topic) Of(key string) *partitions.Partition {
	n := partitions.Of(t.KeyType, key, t.Size())
	i, found := slices.BinarySearchFunc(t.Partitions, n, func(p partitions.Partition, n int32) int { return int(p.Index) - int(n) })
	if !found {
		return nil
	}
	return &t.Partitions[i]
}

// Leaders returns the brokers that lead partitions of the topic.
func (t *Topic) Leaders() partitions.Nodes {
	var nodes []int32
	for i := range t.Partitions {
		nodes = append(nodes, t.Partitions[i].Leader)
	}
	return partitions.NodesOf(nodes).Without([]int32{kafkawire.NoNode})
}

// TopicState says whether an internal topic exists, as far as coordsvc can tell.
type TopicState int

const (
	// Present means that coordsvc can see the topic.
	Present TopicState = iota
	// Missing means that the topic does not exist.
	Missing
	// Hidden means that coordsvc can't tell whether the topic exists. One cause is that coordsvc isn't authorized to
	// describe the topic. Another is a Kafka version that reports denied and missing topics in the same way. The third is
	// that the topic seemed to be missing, but coordsvc failed to confirm that (see [Inspector.checkMissing]).
	Hidden
	// Unlisted means that Metadata reports the topic as unknown, although the brokers serve its keys. Some
	// Kafka-compatible servers behave like that.
	Unlisted
)

// bareView builds a [View] from the Metadata of one broker, without checking the other brokers or the quorum. It skips the
// topic configs, which a broker may have to fetch from ZooKeeper, so its requests never wait for ZooKeeper. It may also
// ask an old broker whether the cluster uses ACLs (see [View.checkAuthorizer]).
func (i *Inspector) bareView(ctx context.Context, sources []int32, types []kafkawire.KeyType) (*View, error) {
	began := time.Now()
	view, err := askAny(ctx, i.cluster, sources, func(ctx context.Context, lease *pool.Lease) (*View, error) {
		return readView(ctx, lease, types)
	})
	if err != nil {
		return nil, err
	}
	view.began = began
	return view, nil
}

func readView(ctx context.Context, lease *pool.Lease, types []kafkawire.KeyType) (*View, error) {
	m, err := readInternalTopics(ctx, lease, types)
	if err != nil {
		return nil, err
	}
	view := newView(m, types)
	for _, t := range view.topics() {
		t.MayBeStoredElsewhere = t.KeyType == kafkawire.KeyTypeTransaction && hidesTransactions(lease)
	}
	return view, view.checkAuthorizer(ctx, lease)
}

// hidesTransactions reports whether the server supports transactions but can't list them, although it is too new for that
// to be normal: Kafka added ListTransactions together with FindCoordinator v4. Such a server may not be Kafka, and may
// store transactions without a topic.
func hidesTransactions(lease *pool.Lease) bool {
	const initProducerID kafkawire.APIKey = 22
	isNew := speaks(lease, kafkawire.APIKeyFindCoordinator, kafkawire.FirstBatched)
	return isNew && lease.Offers(initProducerID) && !lease.Offers(kafkawire.APIKeyListTransactions)
}

// Partitions returns the partitions of a key type's internal topic, such as __consumer_offsets for groups. It returns nil
// if coordsvc cannot see them.
func (i *Inspector) Partitions(ctx context.Context, t kafkawire.KeyType) ([]partitions.Partition, error) {
	return askAny(ctx, i.cluster, nil, func(ctx context.Context, lease *pool.Lease) ([]partitions.Partition, error) {
		topic, err := readTopic(ctx, lease, t)
		if err != nil {
			return nil, err
		}
		return topic.Partitions, nil
	})
}

// readTopic reads one internal topic from Metadata, without its configs.
func readTopic(ctx context.Context, lease *pool.Lease, t kafkawire.KeyType) (*Topic, error) {
	types := []kafkawire.KeyType{t}
	m, err := readInternalTopics(ctx, lease, types)
	if err != nil {
		return nil, err
	}
	return &newView(m, types).Topics[0], nil
}

// allOnCluster is the ACL bit mask with every operation that applies to a cluster: CREATE (bit 5), and ALTER through
// IDEMPOTENT_WRITE (bits 7 to 12).
const allOnCluster kafkawire.ACLOperations = 1<<5 | 0b111111<<7

func newView(m *metadata, types []kafkawire.KeyType) *View {
	v := m.release.Metadata
	view := &View{
		SeesAllGroups: m.ClusterOperations&kafkawire.ACLOperationDescribe != 0,
		unrestricted:  m.ClusterOperations&allOnCluster == allOnCluster,
		Redpanda:      strings.HasPrefix(m.ClusterID, "redpanda."),
		ClusterID:     m.ClusterID, Brokers: partitions.NodesOf(m.running), addresses: m.Brokers, controller: m.ControllerID, version: v,
	}

	if m.ControllerID == kafkawire.NoNode && v >= 1 {
		view.Gaps = append(view.Gaps, Gap{Kind: GapNextLeaders, Fact: "which replicas would become leaders", Cause: Cause{Text: "the cluster has no active controller, so Kafka can't elect leaders"}})
	}
	if view.Redpanda {
		view.Gaps = append(view.Gaps, Gap{Kind: GapPartitions, Fact: "the coordinator partitions",
			Cause: Cause{Text: "this cluster is Redpanda, which chooses coordinators differently from Kafka"}})
	}

	for _, t := range types {
		topic := Topic{KeyType: t, Name: partitions.Topic(t)}
		topic.clusterAction = m.ClusterOperations&kafkawire.ACLOperationClusterAction != 0
		topic.readIdentity(m)
		var code kafkawire.ErrorCode
		topic.Partitions, code = partitions.Read(&m.MetadataResponse, m.release, topic.Name)
		topic.SeveralBrokers = partitions.SeveralBrokers(view.Brokers, topic.Partitions)

		switch {
		case len(topic.Partitions) > 0:
			topic.State = Present
		case v >= internalTopicsByName && code != kafkawire.ErrTopicAuthorizationFailed:
			topic.State = Missing
		case v < internalTopicsByName && t == kafkawire.KeyTypeShare: // these Kafka versions have no share groups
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

	view.resetEvidence()
	return view
}

// readIdentity copies the topic's id from Metadata, and records which partitions are in their first leader epoch.
func (t *Topic) readIdentity(m *metadata) {
	n := slices.IndexFunc(m.Topics, func(listed kafkawire.MetadataTopic) bool { return listed.Name == t.Name })
	if n < 0 {
		return
	}
	t.id = m.Topics[n].TopicID
	for _, p := range m.Topics[n].Partitions {
		if p.LeaderEpoch == 0 {
			t.inFirstEpoch = append(t.inFirstEpoch, p.Partition)
		}
	}
}

// resetEvidence clears what the view has recorded about broker states (Evidence) and the leaders' answers (Responses). It
// allocates new values, so that a cloned view doesn't share them with the original.
func (view *View) resetEvidence() {
	view.Evidence = new(partitions.Evidence)
	view.noted = new(notedFailures)
	for n := range view.Topics {
		t := &view.Topics[n]
		t.Evidence = view.Evidence
		t.Responses = make(Responses, t.Size())
	}
}

// checkAuthorizer asks an old broker whether the cluster uses ACLs, because old Metadata versions don't show coordsvc's
// permissions. If the cluster has no authorizer, the view records that coordsvc may see everything.
func (view *View) checkAuthorizer(ctx context.Context, lease *pool.Lease) error {
	const withPermissions kafkawire.Version = 8
	// Before Metadata v10, a topic that doesn't exist looks the same as one that ACLs hide.
	mayBeMissing := view.version < internalTopicsByName && slices.ContainsFunc(view.Topics, func(t Topic) bool { return t.State == Hidden })

	// DescribeAcls makes up for two gaps in old Metadata versions. Before v8, Metadata doesn't show coordsvc's permissions.
	// Before v10, it can't tell a hidden topic from a missing one. Skip DescribeAcls if neither gap affects this view, and
	// always on Redpanda.
	if view.Redpanda || !mayBeMissing && view.version >= withPermissions {
		return nil
	}

	// DescribeAcls reveals whether the cluster has an authorizer. Without one, no topic can be hidden.
	var acls kafkawire.DescribeACLsResponse
	err := lease.Do(ctx, new(kafkawire.DescribeACLsRequest), &acls)
	if pool.KindOf(err) == pool.Unsupported {
		view.existenceUnknowable = mayBeMissing
		return nil
	}
	if err != nil {
		return err
	}
	if acls.ErrorCode != kafkawire.ErrSecurityDisabled {
		view.needsExistenceCheck = mayBeMissing
		return nil
	}

	view.SeesAllGroups = true
	view.unrestricted = true
	for i := range view.Topics {
		// Without ACLs, nothing can hide a topic. So a topic that Metadata left out doesn't exist.
		if view.Topics[i].State == Hidden {
			view.Topics[i].State = Missing
		}
	}
	return nil
}

// findMissing checks whether the topics in the state [Hidden] exist, and marks those that don't as [Missing]. On old
// brokers, a denied topic and a missing one look the same in Metadata. So findMissing uses DescribeConfigs, which tells
// the two apart and never creates a topic.
func (i *Inspector) findMissing(ctx context.Context, view *View) error {
	if !view.needsExistenceCheck {
		return nil
	}
	settings, err := i.describeAtAny(ctx, view.sources(), view.topicNamesToDescribe(Hidden))
	for n := range view.Topics {
		if settings[view.Topics[n].Name].deleted {
			view.Topics[n].State = Missing
		}
	}
	return view.noteConfigsFailure(err)
}

// noteConfigsFailure decides whether the call can go on after a request for topic configs has failed. If so, it records
// the cause in the view and returns nil. Otherwise it returns err. The call goes on in these cases:
//
//   - The request timed out, and ZooKeeper is the likely cause.
//   - A broker still hasn't answered an earlier request, usually because ZooKeeper is down.
//   - The connection was closed, perhaps by a proxy that blocks this API.
func (view *View) noteConfigsFailure(err error) error {
	if err == nil {
		return nil
	}

	cause := failed(err)
	if !cause.Overdue && !cause.Closed {
		return err
	}

	view.configsFailure = cause
	if view.configsFailure.ZooKeeper {
		view.noteZooKeeper(view.configsFailure)
	}
	return nil
}

// noteZooKeeper records that ZooKeeper is down, which means that leaders and ISRs can't change. During a backoff, it
// records only that ZooKeeper could not be checked.
func (view *View) noteZooKeeper(cause Cause) {
	view.ZooKeeper = cause
	view.Evidence.ZooKeeperInDoubt = true
	view.Evidence.Frozen = view.Evidence.Frozen || !cause.Backoff
}

// topics returns pointers to the elements of view.Topics.
func (view *View) topics() []*Topic {
	list := make([]*Topic, len(view.Topics))
	for n := range list {
		list[n] = &view.Topics[n]
	}
	return list
}

// topicNamesToDescribe returns the names of the topics in the given state, for a DescribeConfigs request. It skips topics
// that have Topic.settingsDenied set. A [Watch], which polls the cluster, sets that field for a while after Kafka refuses
// to return a topic's configs. Kafka logs each refusal, so asking again at every poll would fill the broker's log.
func (view *View) topicNamesToDescribe(state TopicState) (names []string) {
	for i := range view.Topics {
		if t := &view.Topics[i]; t.State == state && !t.settingsDenied {
			names = append(names, view.Topics[i].Name)
		}
	}
	return names
}

// addSettings adds the topic configs to a view. While the request is in flight, addSettings calls whileWaiting, which may
// change the view.
//
// Pass the context of the API call itself, not one that several calls share. [describeInTime] needs the call's deadline,
// so that it can give up early enough to report a ZooKeeper outage.
func (i *Inspector) addSettings(ctx context.Context, view *View, whileWaiting func()) error {
	if view.Redpanda {
		whileWaiting()
		return nil
	}

	i.checkLostLookup(ctx)
	if err := i.findMissing(ctx, view); err != nil {
		return err
	}

	var settings map[string]Settings
	var err error
	var wait sync.WaitGroup
	present := view.topicNamesToDescribe(Present)
	wait.Go(func() { settings, err = i.describeAtAny(ctx, view.sources(), present) })
	whileWaiting()
	wait.Wait()
	if err := view.noteConfigsFailure(err); err != nil {
		return err
	}

	for n := range view.Topics {
		t := &view.Topics[n]
		s := settings[t.Name]
		t.MinInSync, t.noMinInSync = s.MinInSync, cmp.Or(view.configsFailure, *cmp.Or(s.NotSeen, notReturned))
		t.inherited = s.inherited
		if s.NotSeen == settingsDenied {
			t.noMinInSync = missing(ACL{"DESCRIBE_CONFIGS", "TOPIC", t.Name})
		}
	}

	view.reportHidden()
	return nil
}

// reportHidden records what coordsvc could not find out about the internal topics. It adds a [Gap] if it is unknown
// whether a topic exists, or what the topic's min.insync.replicas is.
func (view *View) reportHidden() {
	for i := range view.Topics {
		t := &view.Topics[i]
		switch {
		// If t.unconfirmed is set, [View.correctMissing] has already added a [Gap] for the topic, so don't add a second one.
		case t.State == Hidden && t.unconfirmed == nil:
			cause := missing(ACL{"DESCRIBE", "TOPIC", t.Name})
			if view.needsExistenceCheck && view.configsFailure.Failed { // the topic may simply not exist, so don't blame an ACL
				cause = view.configsFailure
			}
			if view.existenceUnknowable {
				cause = Cause{Text: "the brokers do not list it, and do not show whether it is missing or hidden"}
			}
			view.Gaps = append(view.Gaps, Gap{Kind: GapPartitions, Fact: "the partitions of " + t.Name + ", if it exists", Cause: cause, Topic: t})
		case t.State == Present && t.MinInSync == 0:
			view.Gaps = append(view.Gaps, Gap{Kind: GapMinInSync, Fact: minInSyncSetting + " of " + t.Name, Cause: t.noMinInSync, Topic: t})
		}
	}
}
