package inspect

import (
	"context"
	"slices"

	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/pool"
)

// explainAbsent explains keys whose internal topic is missing, or is hidden from coordsvc by ACLs. It doesn't look up the
// keys, because a lookup might create the topic.
func (i *Inspector) explainAbsent(ctx context.Context, view *View, absence *Absence, keys []string) []Explanation {
	topic, all := &view.Topics[0], make([]Explanation, len(keys))
	if !absence.Hidden {
		return slices.Repeat([]Explanation{i.explainMissing(ctx, view, topic)}, len(keys))
	}
	for n, key := range keys {
		all[n] = Explanation{Finding: NotAllowed, Topic: topic, MissingACL: ACL{"DESCRIBE", "TOPIC", topic.Name}, Denial: absence.Denied[key]}
		if all[n].Denial != kafkawire.ErrNone {
			all[n].MissingACL = KeyACL(topic.KeyType, key)
		} else if view.existenceUnknowable { // there is no sign of a denial, so don't blame an ACL
			all[n] = Explanation{Finding: TopicMissing, Topic: topic, TopicNotSeen: view.gap(GapPartitions)}
		}
	}
	return all
}

// whyNoOffsetsTopic returns an explanation if __consumer_offsets is missing and Kafka can't create it. It returns nil
// otherwise, or if it can't tell, for example because the broker's configs are unreadable. It doesn't check the other
// internal topics, because many clusters never need them.
func (i *Inspector) whyNoOffsetsTopic(ctx context.Context, view *View) *Explanation {
	topic := &view.Topics[0]
	hidesConfigs := i.cluster.IDsDenied() || i.cluster.IDsPaused()
	if topic.KeyType != kafkawire.KeyTypeGroup || topic.State != Missing || hidesConfigs || view.Redpanda {
		return nil
	}

	ctx, cancel := halfOf(ctx)
	defer cancel()

	if e := i.explainMissing(ctx, view, topic); e.Finding == TopicCannotBeCreated {
		return &e
	}

	return nil
}

// explainMissing finds out why an internal topic does not exist.
func (i *Inspector) explainMissing(ctx context.Context, view *View, topic *Topic) Explanation {
	e := Explanation{Finding: TopicMissing, Topic: topic, Brokers: len(view.Brokers)}
	if topic.MayBeStoredElsewhere {
		e.DescriptionNotSeen = new(topic.keysGap("of the cluster", Cause{Text: "the brokers don't support ListTransactions"}))
		return e
	}
	if Listable(topic.KeyType) {
		e.Description = new(Description)
	}
	// creationFacts holds what is needed to decide whether Kafka can create a missing internal topic. The cluster must have
	// enough brokers for the topic's replication factor.
	type creationFacts struct {
		factor  int32
		brokers int
		kraft   bool
	}
	// Ask one broker for the topic's configured replication factor, and assume that all brokers agree. If the request fails,
	// ignore the error: the topic is still reported as missing, only without this explanation.
	f := orZero(askAny(ctx, i.cluster, view.sources(), func(ctx context.Context, lease *pool.Lease) (creationFacts, error) {
		factor, err := brokerConfig(FactorSetting(topic.KeyType))(ctx, lease)
		if err != nil {
			return creationFacts{}, err
		}

		brokers, err := countRegistered(ctx, lease)
		return creationFacts{factor, brokers, !lease.UsesZooKeeper()}, err
	}))
	e.Factor, e.Brokers = f.factor, max(e.Brokers, f.brokers)
	if isKafka4 := f.brokers > 0; isKafka4 && e.Factor > 0 {
		e.Cordoned = i.cordoned(ctx, view, int(e.Factor))
		e.Brokers -= len(e.Cordoned)
	}
	if len(e.Cordoned) == len(view.Brokers) { // a new partition needs a running leader
		e.Brokers = 0
	}
	if int(e.Factor) > e.Brokers {
		e.Finding, e.StoppedNotSeen = TopicCannotBeCreated, f.kraft && f.brokers == 0
	}
	return e
}

// countRegistered returns the number of brokers that are registered with the KRaft controller. The count includes stopped
// brokers, because KRaft places new replicas on stopped brokers too. The result is 0 before Kafka 4.0 and with ZooKeeper,
// because DescribeCluster can't list stopped brokers there.
func countRegistered(ctx context.Context, lease *pool.Lease) (int, error) {
	const withFenced kafkawire.Version = 2
	if !speaks(lease, kafkawire.APIKeyDescribeCluster, withFenced) {
		return 0, nil
	}

	var resp kafkawire.DescribeClusterResponse
	err := lease.Do(ctx, new(kafkawire.DescribeClusterRequest), &resp)
	return len(resp.Brokers), err
}

// FactorSetting returns the name of the broker config that sets the replication factor of an internal topic.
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
