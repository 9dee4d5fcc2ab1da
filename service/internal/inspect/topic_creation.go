package inspect

import (
	"context"
	"slices"
	"time"

	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/pool"
)

// If an internal topic is missing, the broker that gets a lookup creates it in ZooKeeper, on a request handler. The
// Finder retries and hedges, so it would soon hold all handlers while ZooKeeper is down. Therefore one key goes
// ahead of each call until the topic is known to exist. The pool sends one such request at a time.

// aheadTimeout is how long the key that goes ahead may take before we read Metadata, which can have megabytes.
const aheadTimeout = 500 * time.Millisecond

// MayCreateTopic reports whether a lookup needs [Inspector.CheckCreation] first. It sends no request.
func (i *Inspector) MayCreateTopic(t kafkawire.KeyType) bool {
	known := i.learned()
	return t != kafkawire.KeyTypeShare && !known.kraft.Load() && !known.seen[t].Load()
}

// CheckCreation returns an error if the lookup of the keys may hold a handler until ZooKeeper returns. It leaves all
// other trouble to the lookup.
func (i *Inspector) CheckCreation(ctx context.Context, t kafkawire.KeyType, keys []string, lookUp LookUp) error {
	var cause error
	for absent := false; ; {
		harmless, err := i.tryAhead(ctx, t, keys, lookUp)
		if harmless {
			return nil
		}
		if cause == nil || waitsForZooKeeper(err) {
			cause = err
		}
		if !absent {
			i.checkLostLookup(ctx)

			half, cancel := halfOf(ctx)
			absence, err := i.TopicAbsent(half, t, keys)
			cancel()
			if absence == nil && (err == nil || !i.cluster.WaitsForZooKeeper()) {
				return nil
			}
			absent = absence != nil
		}
		if pause(ctx, aheadTimeout/2) != nil { // the creation may only be slow
			return cause
		}
	}
}

// checkLostLookup ends the pool's wait for a key that went ahead, if the broker that received it shows the topic. That
// broker isn't waiting for ZooKeeper, so its response was lost. Another broker's Metadata would prove nothing, because
// this broker may have missed the creation.
func (i *Inspector) checkLostLookup(ctx context.Context) {
	lookup := i.cluster.UnansweredLookup()
	if lookup == nil {
		return
	}

	ctx, cancel := halfOf(ctx)
	defer cancel()

	read := func(ctx context.Context, lease *pool.Lease) (*Topic, error) {
		return readTopic(ctx, lease, lookup.KeyType)
	}
	topic := orZero(askAt(ctx, i.cluster, pool.Want{Addr: lookup.Addr}, read)) // after a failure, the pool keeps waiting
	if topic != nil && topic.State == Present {
		i.cluster.ForgetLookup(lookup)
	}
}

// tryAhead looks up one key, unless that is no longer needed. It reports whether the other keys may follow, and if
// not, why. It takes half of the remaining time at most.
func (i *Inspector) tryAhead(ctx context.Context, t kafkawire.KeyType, keys []string, lookUp LookUp) (harmless bool, err error) {
	ctx, cancel := halfOf(ctx)
	defer cancel()
	lease, err := i.cluster.AcquireFor(ctx, pool.Want{})
	if err != nil {
		return !i.cluster.WaitsForZooKeeper(), err
	}
	defer lease.Release()
	if !lease.UsesZooKeeper() {
		i.learned().kraft.Store(true)
		return true, nil
	}
	if !i.MayCreateTopic(t) {
		return true, nil
	}
	ctx, cancelSoon := context.WithTimeout(ctx, aheadTimeout)
	defer cancelSoon()
	lease.ExpectZooKeeper()
	found, err := lookUp(ctx, lease, t, keys[:1])
	if err == nil && denied(found[0].ErrorCode) && len(keys) > 1 { // only a key that Kafka allows creates the topic
		found, err = lookUp(ctx, lease, t, keys)
	}
	if err != nil {
		return !timedOut(err) && !i.cluster.WaitsForZooKeeper(), err
	}
	if slices.ContainsFunc(found, func(f Found) bool { return f.Err == nil }) {
		i.learned().seen[t].Store(true)
	}
	return true, nil
}
