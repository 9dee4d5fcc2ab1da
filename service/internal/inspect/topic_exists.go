package inspect

import (
	"context"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/pool"
	"github.com/coordsvc/coordsvc/service/internal/reads"
)

// seen remembers which internal topics exist, by key type. Kafka never deletes them. If
// somebody deletes one by hand, the next lookup creates it again.
type seen [kafkawire.KeyTypeShare + 1]atomic.Bool

// An Absence says why coordsvc must not look up keys: a lookup might create their internal topic.
type Absence struct {
	// Hidden means that the topic may exist, although coordsvc can neither see it nor find a coordinator.
	Hidden bool
	// Denied has the keys that coordsvc is not authorized to describe. It is filled only if Hidden is true.
	Denied map[string]kafkawire.ErrorCode
}

// TopicAbsent returns nil if the internal topic for keys of type t exists. It never creates the topic.
// The error wraps [kafkawire.ErrKeyType] if the brokers do not support the key type.
//
// Once a topic exists, TopicAbsent returns nil without a request, because a response for
// all topics of a large cluster has megabytes.
func (i *Inspector) TopicAbsent(ctx context.Context, t kafkawire.KeyType, keys []string) (*Absence, error) {
	if i.seen[t].Load() {
		return nil, nil //nolint:nilnil // nil is the good result
	}
	view, err := i.bareView(ctx, nil, []kafkawire.KeyType{t})
	if err == nil {
		err = i.findMissing(ctx, view)
	}
	if err != nil {
		return nil, err
	}
	i.confirmMissing(ctx, view)
	absence, err := i.absence(ctx, view, keys)
	if absence == nil && err == nil {
		i.seen[t].Store(true)
	}
	return absence, err
}

// absence does the work of TopicAbsent for a view that has exactly one topic.
func (i *Inspector) absence(ctx context.Context, view *View, keys []string) (*Absence, error) {
	topic := &view.Topics[0]
	a := &Absence{Hidden: topic.State == Hidden}
	exists := topic.State == Present || topic.State == Unlisted
	if a.Hidden {
		exists, a.Denied = i.anyServes(ctx, view, topic, keys)
	}
	if exists {
		return nil, nil //nolint:nilnil // nil is the good result
	}
	return a, i.checkKeyType(ctx, topic.KeyType, keys[0])
}

// confirmTimeout limits the delay that a silent broker adds to a view with a missing topic.
const confirmTimeout = time.Second

// confirmMissing checks whether the brokers serve keys of a topic that Metadata reports as unknown, as the servers of
// some vendors do. If so, it marks the topic as Unlisted.
func (i *Inspector) confirmMissing(ctx context.Context, view *View) {
	ctx, cancel := context.WithTimeout(ctx, confirmTimeout)
	defer cancel()
	for n := range view.Topics {
		topic := &view.Topics[n]
		if topic.State != Missing {
			continue
		}
		if serves, _ := i.anyServes(ctx, view, topic, []string{probeKey}); !serves {
			continue
		}
		topic.State = Unlisted
		if !view.Redpanda { // newView has already added such a gap for Redpanda
			view.Gaps = append(view.Gaps, Gap{Kind: GapPartitions, Fact: "the partitions of " + topic.Name, Topic: topic,
				Cause: Cause{Text: "the brokers serve " + Plural(topic.KeyType) + ", but do not show this topic"}})
		}
	}
}

// probesPerRound is the number of keys after which anyServes checks whether another broker has ended the search.
const probesPerRound = 100

// anyServes reports whether any broker serves or is loading one of the keys, or lists any key. If none does, it also
// returns the keys that Kafka denies. It probes every key rather than a sample, because ACLs and leaders differ by key.
func (i *Inspector) anyServes(ctx context.Context, view *View, topic *Topic, keys []string) (bool, map[string]kafkawire.ErrorCode) {
	if !Listable(topic.KeyType) {
		return false, nil
	}
	ctx, cancel := halfOf(reads.WithoutLinger(ctx))
	defer cancel()
	var serves atomic.Bool
	refused := map[string]kafkawire.ErrorCode{}
	for _, denials := range each(view.Brokers, func(node int32) map[string]kafkawire.ErrorCode {
		denials, _ := askBehind(ctx, i.cluster, view, node, probeUntil(topic.KeyType, keys, &serves))
		if !serves.Load() && len(i.Keys(ctx, view, topic, []int32{node})[0].List) > 0 {
			serves.Store(true)
		}
		return denials
	}) {
		maps.Copy(refused, denials)
	}
	return serves.Load(), refused
}

// probeUntil returns a request that probes keys until the flag serves shows that some broker serves a key. Its result has
// the denied keys.
func probeUntil(t kafkawire.KeyType, keys []string, serves *atomic.Bool) request[map[string]kafkawire.ErrorCode] {
	return func(ctx context.Context, lease *pool.Lease) (map[string]kafkawire.ErrorCode, error) {
		denials := map[string]kafkawire.ErrorCode{}
		for some := range slices.Chunk(keys, probesPerRound) {
			codes, err := probe(ctx, lease, t, some)
			for n, code := range codes {
				if denied(code) {
					denials[some[n]] = code
				} else if served(code) || code == kafkawire.ErrCoordinatorLoadInProgress {
					serves.Store(true)
				}
			}
			if err != nil || serves.Load() {
				return denials, err
			}
		}
		return denials, nil
	}
}
