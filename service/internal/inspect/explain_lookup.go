package inspect

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"

	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/pool"
)

// A Found is the result of looking up one key at one broker.
type Found struct {
	kafkawire.Coordinator
	Version kafkawire.Version
	Addr    string // the address of the broker that responded
	// Err says why the key has no coordinator. If Err is set but ErrorCode is not, the response was invalid.
	Err error
	// Doubtful means that Err may be specific to this broker or connection, so the lookup may succeed at another broker.
	Doubtful bool

	// ownTopic is the internal topic according to the broker that responded, and ownTopicErr says why it could not be read.
	// Both are nil unless the result was unexpected (see withOwnMetadata).
	ownTopic    *Topic
	ownTopicErr error
}

// A LookUp finds the coordinators of keys on the given connection, and returns one result per key. It retries only if one
// bad key may have failed a whole request. The error wraps [kafkawire.ErrKeyType] if the broker does not support the key
// type.
type LookUp func(ctx context.Context, lease *pool.Lease, t kafkawire.KeyType, keys []string) ([]Found, error)

var errDoubtful = errors.New("another broker may have better results")

// find asks a broker with up-to-date metadata for the coordinators of the keys. If a key gets an error that another broker
// might not return (see [Found.Doubtful]), find asks another broker. Call it only if the key type's internal topic exists.
func (i *Inspector) find(ctx context.Context, view *View, t kafkawire.KeyType, keys []string, lookUp LookUp) ([]Found, error) {
	var doubtful atomic.Pointer[[]Found]
	found, err := askAny(ctx, i.cluster, view.sources(), func(ctx context.Context, lease *pool.Lease) ([]Found, error) {
		found, err := lookUp(ctx, lease, t, keys)
		if slices.ContainsFunc(found, func(f Found) bool { return f.Doubtful }) {
			doubtful.Store(&found)
			return nil, errDoubtful
		}
		return found, err
	})
	if found != nil {
		return found, nil
	}

	// Above, we rejected any response with a doubtful result, in the hope that another broker would do better.
	// None did, so use the last rejected response after all. It has a result for each key, which is more
	// useful than one error for the whole call.
	if last := doubtful.Load(); last != nil {
		return *last, nil
	}
	return nil, err
}

// checkKeyType returns an error that wraps [kafkawire.ErrKeyType] if the brokers do not
// support the type of the key.
func (i *Inspector) checkKeyType(ctx context.Context, t kafkawire.KeyType, key string) error {
	_, err := askInTurn(ctx, i.cluster, new(attempts), func(_ context.Context, lease *pool.Lease) ([]byte, error) {
		v, err := lease.Version(kafkawire.APIKeyFindCoordinator)
		if err != nil {
			return nil, err
		}
		return (&kafkawire.FindCoordinatorRequest{KeyType: t, Keys: []string{key}}).Encode(nil, v)
	})
	return err
}
