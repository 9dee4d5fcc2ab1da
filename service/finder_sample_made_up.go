package service

import (
	"context"
	"errors"
	"fmt"
	"math/bits"
	"strings"

	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/pool"
	"github.com/coordsvc/coordsvc/service/internal/partitions"
)

// checkMadeUpKeys returns an error unless made-up keys confirm that the brokers assign keys to partitions as coordsvc does.
// A call's own sample can't confirm that. If a proxy adds a prefix to each key, the hashes of all keys of one length shift
// alike, so the sampled keys may stay in their partitions while longer keys don't.
//
// The broker at addr must have just returned a coordinator. It then knows the internal topic, so it won't try to create
// the topic, which could block one of its threads on ZooKeeper.
func (f *Finder) checkMadeUpKeys(t kafkawire.KeyType, topic []partitions.Partition, addr string) error {
	s, keys := newMadeUpSample(t, topic)
	ctx, cancel := context.WithTimeout(f.batchCtx, f.cfg.RequestTimeout)
	defer cancel()
	lease, err := f.cluster.Acquire(ctx, pool.Want{Addr: addr})
	if err != nil {
		return err
	}
	defer lease.Release()
	if authorizes, err := lease.HasAuthorizer(ctx); authorizes { // behind a load balancer, this may be another broker
		return errors.Join(errors.New("the broker may have an authorizer, which would log the keys that it denies"), err)
	}

	results, err := f.exchangeOnce(ctx, lease, t, f.splitFor(lease, keys))
	if err != nil {
		return err
	}
	dropLostSession(lease, results)
	confirmed, moved := s.compare(results)
	if moved || !s.isConclusive(confirmed) {
		return fmt.Errorf("only %d of %d keys got the leader of their partition", len(confirmed), len(keys))
	}
	return nil
}

// newMadeUpSample returns a conclusive sample of made-up keys, and those keys. Their lengths vary, so that a prefix shifts
// each hash differently. Every partition gets equally many keys, because a prefix may change the coordinator in only a few
// partitions. The topic must have several leaders.
func newMadeUpSample(t kafkawire.KeyType, topic []partitions.Partition) (s *sample, keys []string) {
	const lengths = 64
	const scatter = 2654435761 // spreads consecutive numbers over all 32 bits

	// If the partition count is a power of two, some prefixes move a key only if they flip the sign of its hash. Half of
	// the keys miss that, so it takes more of them.
	minKeys := 2 * len(topic)
	if bits.OnesCount(uint(len(topic))) == 1 {
		minKeys = 8 * len(topic)
	}

	s = &sample{topic: topic}
	var n uint32
	for len(keys) < minKeys || !s.isConclusive(s.chosen) {
		for covered := map[int32]bool{}; len(covered) < len(topic); n++ {
			key := fmt.Sprintf("%s-%s%08x", pool.MadeUpKey, strings.Repeat("0", len(keys)%lengths), n*scatter)
			if partition := partitions.Of(t, key, int32(len(topic))); !covered[partition] {
				covered[partition] = true
				s.chosen = append(s.chosen, len(keys))
				s.partitions = append(s.partitions, partition)
				keys = append(keys, key)
			}
		}
	}
	return s, keys
}
