package inspect

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/pool"
	"github.com/coordsvc/coordsvc/service/internal/partitions"
)

// A Finding says what keeps a key from being served, or that nothing does.
type Finding string

// The findings, in the order in which they are checked. The first one that is true counts.
//
// To add a finding:
//
//  1. Name it here and in Explanation.finding of coordinators.proto. Run "make generate".
//  2. Return it from explainMissing if the topic does not exist, from compare if Metadata and the
//     lookup show it, or from probeFinding if only the coordinator does. Add it to TestFindings.
//  3. Give it a message and advice in service/rpc_explain_words.go, and add it to
//     TestEveryFindingHasWords. The linter reports a finding without words.
//  4. The console says that the key "is not served". For another headline, add a row to
//     internal/console/findings.go.
const (
	BrokerStarting       Finding = "BROKER_STARTING"
	NotAllowed           Finding = "NOT_ALLOWED"
	TopicCannotBeCreated Finding = "TOPIC_CANNOT_BE_CREATED"
	TopicMissing         Finding = "TOPIC_MISSING"
	InvalidAnswer        Finding = "INVALID_ANSWER"
	NoLeader             Finding = "NO_LEADER"
	ListenerMissing      Finding = "LISTENER_MISSING"
	PartitionsChanged    Finding = "PARTITIONS_CHANGED"
	Unreachable          Finding = "UNREACHABLE"
	Loading              Finding = "LOADING"
	NotServing           Finding = "NOT_SERVING"
	CommitsFail          Finding = "COMMITS_FAIL"
	Serving              Finding = "SERVING"
)

// An Explanation has the finding for one key and the facts behind it.
type Explanation struct {
	Finding Finding
	// Topic is nil if no broker described it.
	Topic *Topic
	// Partition is the key's partition. It is nil if coordsvc could not see it.
	Partition *partitions.Partition
	// Found is what Kafka returned for the key. It is nil if coordsvc did not send the key.
	Found *Found
	// Factor and Brokers are the topic's configured replication factor and the number of
	// brokers that can get a replica, if the finding is TopicCannotBeCreated.
	Factor  int32
	Brokers int
	// Trouble says why the coordinator is Unreachable.
	Trouble Trouble
}

// Trouble is the reason why a request to a broker failed.
type Trouble struct {
	Text string
	// NoAddress means that the pool has no address for the broker. The broker itself may work.
	NoAddress bool
}

const (
	// settleAttempts is how often Explain reads the cluster if the leader of a partition is
	// not the coordinator of its keys. Leaders move within a second.
	settleAttempts = 4
	settlePause    = 500 * time.Millisecond
)

// Explain finds out whether each key has a coordinator that serves it, and if not, why.
// It creates no internal topic. The error wraps [kafkawire.ErrKeyType] if the brokers do not
// support the key type.
func (i *Inspector) Explain(ctx context.Context, t kafkawire.KeyType, keys []string, lookUp LookUp) ([]Explanation, error) {
	for attempt := 1; ; attempt++ {
		all, err := i.explain(ctx, t, keys, lookUp)
		settled := !slices.ContainsFunc(all, func(e Explanation) bool { return e.Finding == PartitionsChanged })
		if err != nil || settled || attempt == settleAttempts || pause(ctx, settlePause) != nil {
			return all, err
		}
	}
}

func (i *Inspector) explain(ctx context.Context, t kafkawire.KeyType, keys []string, lookUp LookUp) ([]Explanation, error) {
	all := make([]Explanation, len(keys))
	view, err := i.View(ctx, t)
	if errors.Is(err, errStarting) {
		return fill(all, Explanation{Finding: BrokerStarting}), nil
	}
	if err != nil {
		return nil, err
	}
	topic := &view.Topics[0]
	if topic.State == Missing || topic.State == Hidden && !i.anyServes(ctx, view.Brokers, t, keys[0]) {
		if err := i.checkKeyType(ctx, t, keys[0]); err != nil {
			return nil, err
		}
		return fill(all, i.explainMissing(ctx, view, topic)), nil
	}
	found, err := i.find(ctx, t, keys, lookUp)
	if err != nil {
		return nil, err
	}
	for n, key := range keys {
		all[n] = Explanation{Topic: topic, Partition: topic.Of(key), Found: &found[n]}
		all[n].Finding = compare(all[n].Partition, &found[n])
	}
	i.probeAll(ctx, t, keys, all)
	return all, nil
}

func fill[T any](all []T, e T) []T {
	for i := range all {
		all[i] = e
	}
	return all
}

// compare returns the finding that follows from the key's partition and from what Kafka
// returned for the key, or "" if the coordinator must be asked. The partition may be nil.
func compare(p *partitions.Partition, c *Found) Finding {
	switch {
	case denied(c.ErrorCode), c.ErrorCode == kafkawire.ErrClusterAuthorizationFailed:
		return NotAllowed
	case c.Err != nil && c.ErrorCode == kafkawire.ErrNone:
		return InvalidAnswer
	case p == nil && c.ErrorCode != kafkawire.ErrNone:
		return NotServing
	case p == nil:
		return ""
	case p.Hidden:
		return ListenerMissing
	case p.Leader == kafkawire.NoNode:
		return NoLeader
	case c.ErrorCode != kafkawire.ErrNone && c.ErrorCode != kafkawire.ErrCoordinatorNotAvailable:
		return NotServing // another number of partitions does not cause this error
	case c.ErrorCode != kafkawire.ErrNone, c.NodeID != p.Leader:
		return PartitionsChanged
	default:
		return ""
	}
}

// probeAll completes the findings by asking the coordinators whether they serve the keys.
// A coordinator serves a whole partition, so one key of each partition is enough.
func (i *Inspector) probeAll(ctx context.Context, t kafkawire.KeyType, keys []string, all []Explanation) {
	type place struct{ partition, node int32 }
	same := make(map[place][]int)
	for n := range all {
		if e := &all[n]; e.Finding == "" {
			at := place{-1, e.Found.NodeID}
			if e.Partition != nil {
				at.partition = e.Partition.Index
			}
			same[at] = append(same[at], n)
		}
	}
	var wait sync.WaitGroup
	for at, indexes := range same {
		wait.Go(func() {
			first := &all[indexes[0]]
			first.Finding, first.Trouble = i.probeFinding(ctx, t, keys[indexes[0]], at.node)
			if first.Finding == Serving && commitsFail(first) {
				first.Finding = CommitsFail
			}
			for _, n := range indexes[1:] {
				all[n].Finding, all[n].Trouble = first.Finding, first.Trouble
			}
		})
	}
	wait.Wait()
}

func commitsFail(e *Explanation) bool {
	if e.Partition == nil {
		return false
	}
	_, fate := e.Partition.IfStopped(nil, e.Topic.MinInSync)
	return fate == partitions.CommitsFail
}

func (i *Inspector) probeFinding(ctx context.Context, t kafkawire.KeyType, key string, node int32) (Finding, Trouble) {
	if !Listable(t) {
		return Serving, Trouble{} // Kafka has no request that checks a share partition
	}
	code, err := i.Probe(ctx, t, key, node)
	switch {
	case pool.KindOf(err) == pool.Unsupported:
		return Serving, Trouble{} // Kafka before 0.10.2 for groups, and before 3.0 for transactional ids
	case err != nil:
		return Unreachable, Trouble{reason(err), errors.Is(err, pool.ErrUnknownBroker)}
	case denied(code):
		return NotAllowed, Trouble{}
	case served(code):
		return Serving, Trouble{}
	case code == kafkawire.ErrCoordinatorLoadInProgress:
		return Loading, Trouble{}
	default:
		return NotServing, Trouble{}
	}
}

// explainMissing finds out why an internal topic does not exist.
func (i *Inspector) explainMissing(ctx context.Context, view *View, topic *Topic) Explanation {
	e := Explanation{Finding: TopicMissing, Topic: topic, Brokers: len(view.Brokers)}
	if topic.State == Hidden {
		e.Finding = NotAllowed
		return e
	}
	// Each broker uses its own settings. If the caller may not read them, the reason
	// remains open.
	type facts struct {
		factor  int32
		brokers int
	}
	f, _ := anyBroker(ctx, i.cluster, func(ctx context.Context, lease *pool.Lease) (f facts, err error) {
		setting := FactorSetting(topic.KeyType)
		node := lease.Node()
		if node == kafkawire.NoNode {
			return f, errors.New("the node id of this broker is not known yet")
		}
		var resp kafkawire.DescribeConfigsResponse
		err = lease.Do(ctx, &kafkawire.DescribeConfigsRequest{Resources: []kafkawire.ConfigResource{
			{Type: kafkawire.ConfigResourceBroker, Name: decimal(node), Settings: []string{setting}},
		}}, &resp)
		if err != nil {
			return f, err
		}
		if len(resp.Resources) == 1 {
			f.factor = positive(resp.Resources[0].Settings, setting)
		}
		f.brokers = registered(ctx, lease)
		return f, nil
	})
	e.Factor, e.Brokers = f.factor, max(e.Brokers, f.brokers)
	if int(e.Factor) > e.Brokers {
		e.Finding = TopicCannotBeCreated
	}
	return e
}

// registered returns the number of brokers that are registered with KRaft, which also places
// replicas on those that do not run. It returns 0 if the broker does not list them: before
// Kafka 4.0, and with ZooKeeper.
func registered(ctx context.Context, lease *pool.Lease) int {
	const withFenced kafkawire.Version = 2
	if !speaks(lease, kafkawire.APIKeyDescribeCluster, withFenced) {
		return 0
	}
	var resp kafkawire.DescribeClusterResponse
	if lease.Do(ctx, new(kafkawire.DescribeClusterRequest), &resp) != nil {
		return 0
	}
	return len(resp.Brokers)
}

// FactorSetting returns the broker setting with the replication factor of an internal topic.
func FactorSetting(t kafkawire.KeyType) string {
	switch t {
	case kafkawire.KeyTypeTransaction:
		return "transaction.state.log.replication.factor"
	case kafkawire.KeyTypeShare:
		return "share.coordinator.state.topic.replication.factor"
	default:
		return "offsets.topic.replication.factor"
	}
}
