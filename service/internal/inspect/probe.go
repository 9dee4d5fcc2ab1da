package inspect

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"

	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/pool"
	"github.com/coordsvc/coordsvc/service/internal/partitions"
)

// probeLeader checks whether a broker serves one of the partitions that it leads, with
// a key that need not exist.
func (i *Inspector) probeLeader(ctx context.Context, topic *Topic, node int32) (kafkawire.ErrorCode, error) {
	led := slices.IndexFunc(topic.Partitions, func(p partitions.Partition) bool { return p.Leader == node })
	return i.Probe(ctx, topic.KeyType, topic.madeUpKey(topic.Partitions[led].Index), node)
}

// madeUpKey returns a key in the given partition. It is very unlikely that it exists. For a
// partition that no key can have, because a broker left out other partitions, the key is in
// any partition.
func (t *Topic) madeUpKey(partition int32) string {
	const perPartition = 100 // far more attempts than a partition needs
	key := probeKey
	for n := range perPartition * int(t.Size()) {
		if key = probeKey + "-" + strconv.Itoa(n); partitions.Of(t.KeyType, key, t.Size()) == partition {
			break
		}
	}
	return key
}

// Probe asks a broker whether it serves a group or a transactional id. The code is
// COORDINATOR_LOAD_IN_PROGRESS while the broker loads the key's partition, and
// NOT_COORDINATOR if it does not lead the partition.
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

// probeWindow is the maximum number of probes in flight on one connection.
const probeWindow = 32

// probe is Probe for many keys. After an error, it returns the codes of the first keys.
func probe(ctx context.Context, lease *pool.Lease, t kafkawire.KeyType, keys []string) ([]kafkawire.ErrorCode, error) {
	reqs, resps := make([]kafkawire.Request, len(keys)), make([]kafkawire.Response, len(keys))
	for n, key := range keys {
		if t == kafkawire.KeyTypeTransaction {
			reqs[n], resps[n] = &kafkawire.DescribeTransactionsRequest{TransactionalIDs: []string{cmp.Or(key, likeEmpty)}}, new(kafkawire.DescribeTransactionsResponse)
		} else {
			reqs[n], resps[n] = &kafkawire.OffsetFetchRequest{GroupID: key}, new(kafkawire.OffsetFetchResponse)
		}
	}
	v, err := lease.Version(reqs[0].APIKey())
	if err != nil {
		return nil, err
	}
	done, err := lease.Exchange(ctx, reqs, resps, v, probeWindow)
	codes := make([]kafkawire.ErrorCode, done)
	for n := range codes {
		switch resp := resps[n].(type) {
		case *kafkawire.OffsetFetchResponse:
			codes[n] = resp.ErrorCode
		case *kafkawire.DescribeTransactionsResponse:
			if len(resp.Transactions) != 1 {
				return codes[:n], fmt.Errorf("%s returned %d transactional ids instead of one", lease.Addr(), len(resp.Transactions))
			}
			codes[n] = resp.Transactions[0].ErrorCode
		}
	}
	return codes, err
}

// probeKey is a key that nobody uses.
const probeKey = "coordsvc-probe"

// likeEmpty has the same hash as the empty transactional id, so it is in the same partition.
// Kafka refuses to describe the empty one, wherever its partition is.
const likeEmpty = "f5a5a608"

// served reports whether a broker that returns the code to a probe serves the key.
func served(code kafkawire.ErrorCode) bool {
	return code == kafkawire.ErrNone || code == kafkawire.ErrTransactionalIDNotFound
}

func denied(code kafkawire.ErrorCode) bool {
	return code == kafkawire.ErrGroupAuthorizationFailed || code == kafkawire.ErrTransactionalIDAuthorizationFailed
}
