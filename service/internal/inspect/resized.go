package inspect

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/pool"
)

// A broker reads the number of partitions of an internal topic only when it starts. If the number has changed since,
// a restart assigns the keys to other partitions, which lack their state. No response has the number that a broker
// uses. But the broker then names coordinators that do not lead the partitions of their keys.

// A Resize says whether a restart would assign the keys of a topic to other partitions.
type Resize struct {
	Topic *Topic
	// Changed reports that a broker names other coordinators than its own Metadata. A proxy that changes the keys
	// has the same effect.
	Changed bool
	// NotSeen says why no broker has shown it.
	NotSeen Cause
}

// sampleSize is the number of keys that each broker gets. If a quarter of all keys would get another coordinator,
// such a sample misses them once in 10,000 clusters.
const sampleSize = 32

// resizes checks each topic of the view that exists.
func (i *Inspector) resizes(ctx context.Context, view *View, lookUp LookUp) []Resize {
	var all []Resize
	for n := range view.Topics {
		if view.Topics[n].Size() > 0 {
			all = append(all, Resize{Topic: &view.Topics[n]})
		}
	}
	var wait sync.WaitGroup
	for n := range all {
		wait.Go(func() { all[n].Changed, all[n].NotSeen = i.resized(ctx, all[n].Topic, view.Brokers, lookUp) })
	}
	wait.Wait()
	return all
}

// resized asks all brokers, because some may have restarted already. It leaves a silent one to the survey.
func (i *Inspector) resized(ctx context.Context, topic *Topic, brokers []int32, lookUp LookUp) (changed bool, notSeen Cause) {
	s := newKeySample(topic.KeyType, lookUp)
	found, causes := make([][]Found, len(brokers)), make([]Cause, len(brokers))
	half, cancel := halfOf(ctx)
	defer cancel()
	var wait sync.WaitGroup
	for n, node := range brokers {
		wait.Go(func() { found[n], causes[n] = s.lookUpAt(half, i.cluster, node, &i.mayProbe[topic.KeyType]) })
	}
	wait.Wait()
	if !slices.Contains(causes, Cause{}) {
		denial := slices.IndexFunc(causes, func(c Cause) bool { return !c.Failed })
		return false, causes[max(denial, 0)]
	}
	for n, node := range brokers {
		if !s.disagrees(found[n], topic) {
			continue
		}
		changed, current, err := s.confirm(ctx, i.cluster, node)
		switch {
		case err != nil:
			return false, failed(err)
		case changed:
			return true, Cause{}
		case current.Size() > 0: // the newer leaders probably explain the other brokers too
			topic = current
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
var onlyForBrokers = Cause{Text: "Kafka shows it only to brokers"}

// lookUpAt sends one key first, unless Kafka allowed the last made-up key, because Kafka logs each key that it denies.
func (s *keySample) lookUpAt(ctx context.Context, cluster *pool.Cluster, node int32, allowed *atomic.Bool) ([]Found, Cause) {
	lease, err := cluster.AcquireFor(ctx, pool.Want{Node: &node})
	if err != nil {
		return nil, failed(err)
	}
	defer lease.Release()
	if !allowed.Load() {
		if why := s.whyNotFound(s.lookUp(ctx, lease, s.keyType, s.keys[:1])); why != (Cause{}) {
			return nil, why
		}
	}
	found, err := s.lookUp(ctx, lease, s.keyType, s.keys)
	why := s.whyNotFound(found, err)
	allowed.Store(why == Cause{})
	if why != (Cause{}) {
		return nil, why
	}
	return found, Cause{}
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

// disagrees reports whether the coordinator of a key is not its leader in any of the topics. A broker that is
// starting names no coordinator at all.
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

// confirm repeats the lookup between two reads of Metadata on one connection, because leaders may have moved. It also
// returns the topic that it has read.
func (s *keySample) confirm(ctx context.Context, cluster *pool.Cluster, node int32) (changed bool, current *Topic, err error) {
	lease, err := cluster.AcquireFor(ctx, pool.Want{Node: &node})
	if err != nil {
		return false, nil, err
	}
	defer lease.Release()
	lease.ExpectSlow()
	before, err := readTopic(ctx, lease, s.keyType)
	if err != nil {
		return false, nil, err
	}
	found, err := s.lookUp(ctx, lease, s.keyType, s.keys)
	if err != nil || !s.disagrees(found, before) {
		return false, before, err
	}
	after, err := readTopic(ctx, lease, s.keyType)
	return err == nil && s.disagrees(found, before, after), after, err
}
