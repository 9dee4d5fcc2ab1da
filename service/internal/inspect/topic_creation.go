package inspect

import (
	"context"
	"slices"
	"time"

	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/pool"
)

// This file keeps lookups from blocking a broker while ZooKeeper is down. If an internal topic is missing, the broker that
// gets a lookup creates the topic in ZooKeeper, which occupies a request handler thread. coordsvc retries slow lookups, so
// it would soon block all of these threads. Therefore, until the topic is known to exist, each call first looks up just
// one of its keys, the "trial key". The pool sends only one such request at a time.

// trialKeyTimeout is how long CheckCreation waits for the lookup of its first key. After that, it reads Metadata to see
// whether the topic exists. It tries the lookup first, because the Metadata response can be megabytes long.
const trialKeyTimeout = 500 * time.Millisecond

// MayCreateTopic reports whether a lookup needs [Inspector.CheckCreation] first. It sends no request.
func (i *Inspector) MayCreateTopic(t kafkawire.KeyType) bool {
	known := i.learned()
	return t != kafkawire.KeyTypeShare && !known.kraft.Load() && !known.seen[t].Load()
}

// CheckCreation returns an error if looking up the keys might block a broker's request handler thread until ZooKeeper is
// back. It ignores all other problems, which the lookup itself will report.
func (i *Inspector) CheckCreation(ctx context.Context, t kafkawire.KeyType, keys []string, lookUp LookUp) error {
	var cause error
	for absent := false; ; {
		harmless, err := i.lookUpTrialKey(ctx, t, keys, lookUp)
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
		if pause(ctx, trialKeyTimeout/2) != nil { // keep trying until the deadline, because the creation may just be slow
			return cause
		}
	}
}

// checkLostLookup detects that the response to a lookup from lookUpTrialKey was lost, and tells the pool to stop waiting
// for it. It asks the broker that received the lookup. If that broker now lists the internal topic, it can't still be
// waiting for ZooKeeper to create it. Another broker's Metadata would prove nothing, because brokers learn of a new topic
// at different times.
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

// lookUpTrialKey looks up only the first key, to test whether a lookup hangs on ZooKeeper. If Kafka denies that key, it
// tries all keys. It skips the test if the cluster uses KRaft or the topic is known to exist. It reports whether the
// caller can safely look up the keys, and if not, err says why. It takes at most half of the remaining time.
func (i *Inspector) lookUpTrialKey(ctx context.Context, t kafkawire.KeyType, keys []string, lookUp LookUp) (harmless bool, err error) {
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

	ctx, cancelSoon := context.WithTimeout(ctx, trialKeyTimeout)
	defer cancelSoon()
	lease.ExpectZooKeeper()
	found, err := lookUp(ctx, lease, t, keys[:1])
	if err == nil && denied(found[0].ErrorCode) && len(keys) > 1 { // a denied key doesn't create the topic, so it proves nothing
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
