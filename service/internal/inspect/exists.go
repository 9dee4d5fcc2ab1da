package inspect

import (
	"context"
	"sync/atomic"

	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/pool"
)

// seen remembers which internal topics exist, by key type. Kafka never deletes them. If
// somebody deletes one by hand, the next lookup creates it again.
type seen [kafkawire.KeyTypeShare + 1]atomic.Bool

// TopicExists reports whether the internal topic for keys of type t exists. It never
// creates the topic. If ACLs hide the topic, it asks the brokers whether one of them serves
// the given key.
//
// The error wraps [kafkawire.ErrKeyType] if the brokers do not support the key type.
//
// Once a topic exists, TopicExists returns true without a request, because a response for
// all topics of a large cluster has megabytes.
func (i *Inspector) TopicExists(ctx context.Context, t kafkawire.KeyType, key string) (bool, error) {
	if i.seen[t].Load() {
		return true, nil
	}
	view, err := anyBroker(ctx, i.cluster, func(ctx context.Context, lease *pool.Lease) (*View, error) {
		types := []kafkawire.KeyType{t}
		m, err := readInternalTopics(ctx, lease, types)
		if err != nil {
			return nil, err
		}
		view := newView(m, types)
		return view, view.checkAuthorizer(ctx, lease, m.release.Metadata)
	})
	if err != nil {
		return false, err
	}
	exists := view.Topics[0].State == Present ||
		view.Topics[0].State == Hidden && Listable(t) && i.anyServes(ctx, view.Brokers, t, key)
	if exists {
		i.seen[t].Store(true)
		return true, nil
	}
	return false, i.checkKeyType(ctx, t, key)
}

// anyServes reports whether one of the brokers serves the key, or is loading it.
func (i *Inspector) anyServes(ctx context.Context, brokers []int32, t kafkawire.KeyType, key string) bool {
	for _, node := range brokers {
		code, err := i.Probe(ctx, t, key, node)
		if err == nil && (served(code) || code == kafkawire.ErrCoordinatorLoadInProgress) {
			return true
		}
	}
	return false
}
