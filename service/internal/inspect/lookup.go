package inspect

import (
	"context"
	"fmt"

	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/pool"
)

// Found is what one broker returned for one key.
type Found struct {
	kafkawire.Coordinator
	Version kafkawire.Version
	Addr    string // of the broker that responded
}

const keysPerLookup = 500

// find looks up the keys once, at any broker. Unlike the Finder, it does not retry an
// error code, because the code is a symptom here. The internal topic must exist. The error
// wraps [kafkawire.ErrKeyType] if the brokers do not support the key type.
func (i *Inspector) find(ctx context.Context, t kafkawire.KeyType, keys []string) ([]Found, error) {
	return anyBroker(ctx, i.cluster, func(ctx context.Context, lease *pool.Lease) ([]Found, error) {
		v, err := lease.Version(kafkawire.APIKeyFindCoordinator)
		if err != nil {
			return nil, err
		}
		return findAt(ctx, lease, v, t, keys)
	})
}

func findAt(ctx context.Context, lease *pool.Lease, v kafkawire.Version, t kafkawire.KeyType, keys []string) ([]Found, error) {
	perRequest := keysPerLookup
	if v < kafkawire.FirstBatched {
		perRequest = 1
	}
	var reqs []kafkawire.Request
	var resps []kafkawire.Response
	for start := 0; start < len(keys); start += perRequest {
		reqs = append(reqs, &kafkawire.FindCoordinatorRequest{KeyType: t, Keys: keys[start:min(start+perRequest, len(keys))]})
		resps = append(resps, new(kafkawire.FindCoordinatorResponse))
	}
	const window = 32
	if _, err := lease.Exchange(ctx, reqs, resps, v, window); err != nil {
		return nil, err
	}
	byKey := make(map[string]kafkawire.Coordinator, len(keys))
	for i, resp := range resps {
		for _, c := range resp.(*kafkawire.FindCoordinatorResponse).Coordinators {
			if v < kafkawire.FirstBatched {
				c.Key = keys[i]
			}
			byKey[c.Key] = c
		}
	}
	found := make([]Found, len(keys))
	for i, key := range keys {
		c, ok := byKey[key]
		if !ok {
			return nil, fmt.Errorf("%s returned no result for a key", lease.Addr())
		}
		found[i] = Found{Coordinator: c, Version: v, Addr: lease.Addr()}
	}
	return found, nil
}

// checkKeyType returns an error that wraps [kafkawire.ErrKeyType] if the brokers do not
// support the type of the key.
func (i *Inspector) checkKeyType(ctx context.Context, t kafkawire.KeyType, key string) error {
	return (&attempts{cluster: i.cluster}).inTurn(ctx, func(lease *pool.Lease) error {
		v, err := lease.Version(kafkawire.APIKeyFindCoordinator)
		if err == nil {
			_, err = (&kafkawire.FindCoordinatorRequest{KeyType: t, Keys: []string{key}}).Encode(nil, v)
		}
		return err
	})
}
