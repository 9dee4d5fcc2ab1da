package inspect

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/pool"
)

// probe asks a broker whether it serves the keys, like [pool.Lease.Probe]. Because brokers reject an empty transactional
// id, probe sends likeEmpty in its place. Both ids hash to the same partition.
func probe(ctx context.Context, lease *pool.Lease, t kafkawire.KeyType, keys []string) ([]kafkawire.ErrorCode, error) {
	if t == kafkawire.KeyTypeTransaction {
		keys = slices.Clone(keys)
		for n := range keys {
			keys[n] = cmp.Or(keys[n], likeEmpty)
		}
	}
	return lease.Probe(ctx, t, keys)
}

// shareTimeout returns how long to wait for a share coordinator to say whether it serves its partitions.
func shareTimeout(ctx context.Context, view *View, topic *Topic, node int32) time.Duration {
	enough := view.latency().enoughForRequest()
	// If a follower has failed, wait just long enough to receive an error. A broker that doesn't serve the partition returns
	// one at once. If the broker does serve the partition, waiting longer is useless: a share coordinator responds only
	// after its pending writes have committed, and the failed follower blocks those commits.
	if topic.hasFailedFollower(node) {
		return enough / 2
	}

	// Use a third of the call's remaining time as the timeout, so that other requests get the rest. Allow more time if that
	// is too short for the network's latency.
	deadline, _ := ctx.Deadline()
	return max(enough*3/2, time.Until(deadline)/3)
}

// probeShares is like [pool.Lease.Probe], but for share keys. It asks a broker whether it coordinates the keys, and
// returns one error code per key. All keys must refer to the same topic, and that topic must exist.
//
// Don't treat an error from probeShares as a sign of an unhealthy broker. A share coordinator holds its response until
// pending writes have committed, so even a working one can time out.
func probeShares(ctx context.Context, lease *pool.Lease, keys []string, timeout time.Duration) ([]kafkawire.ErrorCode, error) {
	v, err := lease.Version(kafkawire.APIKeyReadShareGroupStateSummary)
	if err != nil {
		return nil, err
	}
	shares := make([]kafkawire.SharePartition, len(keys))
	var reqs []kafkawire.Request
	var resps []kafkawire.Response
	byGroup := map[string]int{} // the index of each group's request
	for n, key := range keys {
		if shares[n], err = kafkawire.ParseSharePartition(key); err != nil {
			return nil, err
		}
		group := shares[n].GroupID
		if _, ok := byGroup[group]; !ok {
			byGroup[group] = len(reqs)
			reqs = append(reqs, &kafkawire.ReadShareGroupStateSummaryRequest{GroupID: group, TopicID: shares[n].TopicID})
			resps = append(resps, new(kafkawire.ReadShareGroupStateSummaryResponse))
		}
		req := reqs[byGroup[group]].(*kafkawire.ReadShareGroupStateSummaryRequest)
		req.Partitions = append(req.Partitions, shares[n].Partition)
	}

	// It is safe to abandon these requests on a timeout, because they leave no broker thread blocked. A slow coordinator may
	// be waiting for its writes to commit, but it uses no thread for that wait.
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()

	if _, err := lease.Exchange(ctx, reqs, resps, v, len(reqs)); err != nil {
		return nil, err
	}
	codes := make([]kafkawire.ErrorCode, len(keys))
	for n, share := range shares {
		resp := resps[byGroup[share.GroupID]].(*kafkawire.ReadShareGroupStateSummaryResponse)
		if codes[n], err = shareCode(resp, share.Partition); err != nil {
			return nil, err
		}
	}
	return codes, nil
}

// shareCode returns Kafka's error code for one partition in resp. It accepts only codes with a clear meaning: served,
// still loading, wrong coordinator, or denied by ACLs. For any other code, shareCode returns an error.
func shareCode(resp *kafkawire.ReadShareGroupStateSummaryResponse, partition int32) (kafkawire.ErrorCode, error) {
	n := slices.IndexFunc(resp.Partitions, func(p kafkawire.ShareStateSummary) bool { return p.Partition == partition })
	if n < 0 {
		return 0, fmt.Errorf("the response lacks partition %d", partition)
	}
	switch code := resp.Partitions[n].ErrorCode; code {
	case kafkawire.ErrNone, kafkawire.ErrCoordinatorLoadInProgress, kafkawire.ErrNotCoordinator, kafkawire.ErrClusterAuthorizationFailed:
		return code, nil
	default:
		// Even COORDINATOR_NOT_AVAILABLE doesn't prove that the broker has stopped serving the partition. A working
		// coordinator can return that code if an earlier write has just timed out.
		return 0, fmt.Errorf("the broker returned %s", code.Name())
	}
}

// likeEmpty is a stand-in for the empty transactional id, which brokers reject. It has the same hash, and therefore
// belongs to the same partition. [probe] sends it if a user asks about the empty id.
const likeEmpty = "f5a5a608"

// probeKey is a key that no real client uses. coordsvc asks about it to test whether a broker serves a partition.
const probeKey = pool.MadeUpKey

// scatteredKey returns a different made-up key for each n. The keys spread over all partitions of a topic.
func scatteredKey(n uint32) string {
	const spread = 2654435761 // a prime near 2^32 divided by the golden ratio

	// Scramble n, because keys that are numbered consecutively have similar Java hashes, and can pile up in a
	// few partitions.
	return fmt.Sprintf("%s-%x", probeKey, n*spread)
}

func denied(code kafkawire.ErrorCode) bool {
	return code == kafkawire.ErrGroupAuthorizationFailed || code == kafkawire.ErrTransactionalIDAuthorizationFailed
}
