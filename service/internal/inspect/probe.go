package inspect

import (
	"cmp"
	"context"
	"slices"

	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/pool"
)

// Probe is [pool.Lease.Probe] for one key and one broker.
func (i *Inspector) Probe(ctx context.Context, t kafkawire.KeyType, key string, node int32) (kafkawire.ErrorCode, error) {
	lease, err := i.cluster.AcquireFor(ctx, pool.Want{Node: &node})
	if err != nil {
		return 0, err
	}
	defer lease.Release()
	codes, err := probe(ctx, lease, t, []string{key})
	if err != nil {
		return 0, err
	}
	return codes[0], nil
}

// probe is [pool.Lease.Probe], also for the empty transactional id.
func probe(ctx context.Context, lease *pool.Lease, t kafkawire.KeyType, keys []string) ([]kafkawire.ErrorCode, error) {
	if t == kafkawire.KeyTypeTransaction {
		keys = slices.Clone(keys)
		for n := range keys {
			keys[n] = cmp.Or(keys[n], likeEmpty)
		}
	}
	return lease.Probe(ctx, t, keys)
}

// likeEmpty has the same hash as the empty transactional id, so it is in the same partition.
// Kafka refuses to describe the empty one, wherever its partition is.
const likeEmpty = "f5a5a608"

// probeKey is a key that nobody uses.
const probeKey = "coordsvc-probe"

// served reports whether a broker that returns the code to a probe serves the key.
func served(code kafkawire.ErrorCode) bool {
	return code == kafkawire.ErrNone
}

func denied(code kafkawire.ErrorCode) bool {
	return code == kafkawire.ErrGroupAuthorizationFailed || code == kafkawire.ErrTransactionalIDAuthorizationFailed
}
