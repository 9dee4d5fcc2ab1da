package inspect

import (
	"context"
	"slices"
	"time"

	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/pool"
)

// This file protects brokers during a ZooKeeper outage. Looking up a key makes a broker create the internal topic if it is
// missing, which blocks a request handler thread until ZooKeeper is back. Repeated lookups could block all of these
// threads. So until the topic is known to exist, a call first looks up a single "trial key" to see whether lookups hang.
// The pool sends only one trial lookup at a time.

// trialKeyTimeout is how long CheckCreation waits for a trial lookup (see [Inspector.lookUpTrialKey]). If the lookup takes
// longer, CheckCreation suspects that all lookups hang.
const trialKeyTimeout = 500 * time.Millisecond

// MayCreateTopic reports whether a lookup of key type t might make a ZooKeeper-based broker create the internal topic. If
// so, call [Inspector.CheckCreation] before the lookup. MayCreateTopic sends no request.
func (i *Inspector) MayCreateTopic(t kafkawire.KeyType) bool {
	known := i.learned()
	return t != kafkawire.KeyTypeShare && !known.kraft.Load() && !known.seen[t].Load()
}

// CheckCreation returns an error if it is unsafe to look up the keys now, because the internal topic may be missing while
// ZooKeeper is down. A lookup would then make a broker try to create the topic, and that attempt blocks a request handler
// thread until ZooKeeper is back. CheckCreation ignores all other problems, because the lookup will report them.
func (i *Inspector) CheckCreation(ctx context.Context, t kafkawire.KeyType, keys []string, lookUp LookUp) error {
	var cause error
	for absent := false; ; {
		// Lookups can hang if the broker must first create the internal topic. Try one lookup: if it doesn't hang, the others
		// won't either. Metadata would also show whether the topic exists, but its response can be megabytes long.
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

// checkLostLookup checks whether the pool may resume requests that need ZooKeeper. Suppose that broker 2
// never answered a FindCoordinator request. It may be stuck creating the internal topic in ZooKeeper, so the
// pool has paused all requests that need ZooKeeper. If broker 2 now lists the topic, its response was
// probably just lost. checkLostLookup then ends the pause.
func (i *Inspector) checkLostLookup(ctx context.Context) {
	lookup := i.cluster.UnansweredLookup()
	if lookup == nil {
		return
	}

	ctx, cancel := halfOf(ctx)
	defer cancel()

	// Read the topic from the broker that received the FindCoordinator request, because brokers learn of a new topic at
	// different times.
	read := func(ctx context.Context, lease *pool.Lease) (*Topic, error) {
		return readTopic(ctx, lease, lookup.KeyType)
	}
	topic := orZero(askAt(ctx, i.cluster, pool.Want{Addr: lookup.Addr}, read)) // if this read fails, the pool keeps waiting
	if topic != nil && topic.State == Present {
		i.cluster.ForgetLookup(lookup)
	}
}

// lookUpTrialKey tests whether lookups hang. It looks up the first key, and then all the keys if ACLs deny the first one.
// Lookups hang if the internal topic is missing and ZooKeeper is down, because the broker then tries to create the topic.
// The test is skipped if the cluster uses KRaft, or if [Inspector.MayCreateTopic] is false.
//
// If harmless is true, there is no sign that lookups hang, so the caller may ignore err and look up all its keys. If it is
// false, err says why the test failed. lookUpTrialKey uses at most half of the time that is left in ctx.
func (i *Inspector) lookUpTrialKey(ctx context.Context, t kafkawire.KeyType, keys []string, lookUp LookUp) (harmless bool, err error) {
	ctx, cancel := halfOf(ctx)
	defer cancel()

	lease, err := i.cluster.Acquire(ctx, pool.Want{})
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
