package inspect

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"

	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/pool"
)

// A broker reads the partition count of an internal topic only when it starts. If the count has changed since then, a
// restart assigns the keys to other partitions, which lack their state. Kafka doesn't report the count that a broker
// uses, so we detect a change by its symptom: the broker names coordinators that do not lead the partitions of their
// keys.

// A Resize says whether a restart would assign the keys of a topic to other partitions.
type Resize struct {
	Topic *Topic
	// Changed reports that a broker names coordinators that differ from the leaders in its own Metadata. A proxy that
	// rewrites keys has the same effect.
	Changed bool
	// NotSeen says why coordsvc could not check this.
	NotSeen Cause
}

// sampleSize is the number of keys that we look up at each broker. If a quarter of all keys would get another
// coordinator, the chance that the sample has none of them is 1 in 10,000.
const sampleSize = 32

// resizes checks each existing topic of the view for a changed partition count.
func (i *Inspector) resizes(ctx context.Context, view *View, lookUp LookUp) []Resize {
	existing := slices.DeleteFunc(view.topics(), func(t *Topic) bool { return t.Size() == 0 })
	return each(existing, func(t *Topic) Resize {
		changed, notSeen := i.resized(ctx, t, view.Brokers, lookUp)
		return Resize{t, changed, notSeen}
	})
}

// resized reports whether any broker still uses an old partition count for the topic. It asks all brokers, because some
// may have restarted already. It skips a broker that does not respond, because the survey reports that.
func (i *Inspector) resized(ctx context.Context, topic *Topic, brokers []int32, lookUp LookUp) (changed bool, notSeen Cause) {
	s := newKeySample(topic.KeyType, lookUp)
	half, cancel := halfOf(ctx)
	defer cancel()
	replies := each(brokers, func(node int32) sampleReply {
		reply, err := askNode(half, i.cluster, node, s.lookUpAll(&i.mayProbe[topic.KeyType]))
		if err != nil {
			reply.notSeen = failed(err)
		}
		return reply
	})
	if !slices.ContainsFunc(replies, func(r sampleReply) bool { return r.found != nil }) {
		denial := slices.IndexFunc(replies, func(r sampleReply) bool { return !r.notSeen.Failed })
		return false, replies[max(denial, 0)].notSeen
	}
	for n, node := range brokers {
		if !s.disagrees(replies[n].found, topic) {
			continue
		}
		current, err := askNode(ctx, i.cluster, node, s.confirm)
		switch {
		case err != nil:
			return false, failed(err)
		case current.Changed:
			return true, Cause{}
		case current.Topic.Size() > 0: // leaders have moved, so compare the remaining brokers with the new leaders
			topic = current.Topic
		}
	}
	return false, Cause{}
}

// A keySample has keys that nobody uses. Their hashes are far apart.
type keySample struct {
	keyType kafkawire.KeyType
	keys    []string
	lookUp  LookUp
}

func newKeySample(t kafkawire.KeyType, lookUp LookUp) *keySample {
	const spread = 2654435761 // a prime near 2^32 divided by the golden ratio
	s := &keySample{keyType: t, lookUp: lookUp}
	for n := range uint32(sampleSize) {
		key := fmt.Sprintf("%s-%x", probeKey, n*spread)
		if t == kafkawire.KeyTypeShare {
			key += ":AAAAAAAAAAAAAAAAAAAAAQ:0"
		}
		s.keys = append(s.keys, key)
	}
	return s
}

// onlyForBrokers names no ACL to grant, because CLUSTER_ACTION would let coordsvc read every record.
var onlyForBrokers = Cause{Text: "Kafka reports this only to brokers"}

// A sampleReply has the coordinators that one broker returned for the sample keys, or the reason why it returned none.
type sampleReply struct {
	found   []Found
	notSeen Cause
}

// lookUpAll returns a request that looks up all sample keys. Kafka logs each key that it denies, so the request tries a
// single key first, unless Kafka allowed the last made-up key.
func (s *keySample) lookUpAll(allowed *atomic.Bool) request[sampleReply] {
	return func(ctx context.Context, lease *pool.Lease) (sampleReply, error) {
		if !allowed.Load() {
			if why := s.whyNotFound(s.lookUp(ctx, lease, s.keyType, s.keys[:1])); why != (Cause{}) {
				return sampleReply{notSeen: why}, nil
			}
		}
		found, err := s.lookUp(ctx, lease, s.keyType, s.keys)
		why := s.whyNotFound(found, err)
		allowed.Store(why == Cause{})
		if why != (Cause{}) {
			return sampleReply{notSeen: why}, nil
		}
		return sampleReply{found: found}, nil
	}
}

func (s *keySample) whyNotFound(found []Found, err error) Cause {
	switch {
	case err != nil && isFinal(err):
		return Cause{Text: reason(err)}
	case err != nil:
		return failed(err)
	case denied(found[0].ErrorCode):
		return missing(describeAll(s.keyType))
	case found[0].ErrorCode == kafkawire.ErrClusterAuthorizationFailed:
		return onlyForBrokers
	default:
		return Cause{}
	}
}

// disagrees reports whether some key's coordinator differs from its partition's leader in all given copies of the topic.
// It returns false if the broker named no coordinator at all, because that broker is probably just starting.
func (s *keySample) disagrees(found []Found, topics ...*Topic) bool {
	if !slices.ContainsFunc(found, func(f Found) bool { return f.Err == nil }) {
		return false
	}
	for n, f := range found {
		explains := func(t *Topic) bool {
			p := t.Of(s.keys[n])
			return p == nil || p.Leader == f.NodeID
		}
		conclusive := f.Err == nil || f.ErrorCode == kafkawire.ErrCoordinatorNotAvailable
		if conclusive && !slices.ContainsFunc(topics, explains) {
			return true
		}
	}
	return false
}

// confirm repeats the lookup between two reads of Metadata on one connection, because leaders may have moved. The
// result has the topic as the broker last described it.
func (s *keySample) confirm(ctx context.Context, lease *pool.Lease) (Resize, error) {
	before, err := readTopic(ctx, lease, s.keyType)
	if err != nil {
		return Resize{}, err
	}
	found, err := s.lookUp(ctx, lease, s.keyType, s.keys)
	if err != nil || !s.disagrees(found, before) {
		return Resize{Topic: before}, err
	}
	after, err := readTopic(ctx, lease, s.keyType)
	return Resize{Topic: after, Changed: err == nil && s.disagrees(found, before, after)}, err
}
