package inspect

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/pool"
	"github.com/coordsvc/coordsvc/service/internal/reads"
)

// This file finds stuck transactions. The symptoms are a consumer group with pending offsets, or a transactional id in
// PrepareCommit or PrepareAbort. A healthy transaction can show them briefly too, so they are a problem only if they persist.

const (
	// stuckAfter is how long a symptom, such as pending offsets, must last before a key counts as stuck. A call that is
	// close to its deadline uses a shorter time, but at least minStuckAfter.
	stuckAfter    = 2 * time.Second
	minStuckAfter = 500 * time.Millisecond
	// firstPause is the time between the first two checks of a key that seems stuck (see [keyCheck]). The pause doubles
	// after each check, but never extends the total wait beyond stuckAfter.
	firstPause = 50 * time.Millisecond
)

func stuckCheckGap(t kafkawire.KeyType, why Cause) *Gap {
	if t == kafkawire.KeyTypeTransaction {
		return &Gap{Kind: GapDescription, Fact: "whether the transaction can complete", Cause: why}
	}
	return &Gap{Kind: GapDescription, Fact: "whether offsets are pending in a transaction", Cause: why}
}

// A keyCheck asks a coordinator, once, whether the suspects are still stuck. A suspect is a key that seems to be in a bad
// state, such as a group with unassigned partitions. The result lists the keys that still seem stuck. After an error, it
// also lists the keys that could not be checked.
type keyCheck func(ctx context.Context, lease *pool.Lease, suspects []*Explanation) ([]*Explanation, error)

// checkTransactions sets Description.Blocked for the keys that have a stuck transaction.
func (i *Inspector) checkTransactions(ctx context.Context, view *View, all []Explanation, how detail) {
	t := view.Topics[0].KeyType
	tooMany := stuckCheckGap(t, tooManyGroups)
	var candidates []*Explanation
	for n := range all {
		e := &all[n]
		mayBePending := t == kafkawire.KeyTypeGroup && e.needsOffsetCheck(view)
		if mayBePending && !how.checksOffsets {
			e.DescriptionNotSeen = tooMany
		} else if mayBePending || t == kafkawire.KeyTypeTransaction && e.Description.isEnding() {
			candidates = append(candidates, e)
		}
	}

	eachCoordinator(candidates, func(node int32, suspects []*Explanation) {
		check := keyCheck(stillEnding)
		if t == kafkawire.KeyTypeGroup {
			check = pendingOffsets{}.check
		}
		fail := func(unchecked []*Explanation, err error) { setNotSeen(unchecked, stuckCheckGap(t, failed(err))) }
		for _, e := range i.findStuck(reads.Optional(ctx), node, suspects, check, fail) {
			e.Description.Blocked = true
		}
	})
}

// findStuck returns the keys that stay stuck during [Inspector.repeatCheck], and calls fail for those that could not be
// checked. A response that is too large costs only its own key the check (see [tryBatch]).
func (i *Inspector) findStuck(ctx context.Context, node int32, suspects []*Explanation, check keyCheck, fail func([]*Explanation, error)) []*Explanation {
	var stuck, left []*Explanation
	try := func(batch []*Explanation) (err error) {
		left, err = i.repeatCheck(ctx, node, slices.Clone(batch), check)
		if err == nil {
			stuck = append(stuck, left...)
		}
		return err
	}
	tryBatch(suspects, try, func(_ []*Explanation, err error) { fail(left, err) })
	return stuck
}

// repeatCheck repeats a [keyCheck] at one coordinator, and returns the keys that still seem stuck at the end. It keeps
// trying for up to about stuckAfter, or less if the deadline of ctx is near. It holds no connection during the pauses.
func (i *Inspector) repeatCheck(ctx context.Context, node int32, suspects []*Explanation, check keyCheck) ([]*Explanation, error) {
	window := stuckAfter
	if deadline, ok := ctx.Deadline(); ok {
		window = max(minStuckAfter, min(window, time.Until(deadline)/2))
	}
	began := time.Now()
	for next := firstPause; ; next *= 2 {
		isLast := time.Since(began) >= window // count the checks as well as the pauses, because the link may be slow
		_, err := askNode(ctx, i.cluster, node, func(ctx context.Context, lease *pool.Lease) (_ any, err error) {
			suspects, err = check(ctx, lease, suspects)
			return nil, err
		})
		if err != nil || len(suspects) == 0 || isLast {
			return suspects, err
		}
		if err := pause(ctx, min(next, window-time.Since(began))); err != nil {
			return suspects, err
		}
	}
}

// isEnding reports whether the transaction's state starts with Prepare, as PrepareCommit does. In such a state, the
// coordinator has yet to write the transaction's markers. d may be nil.
func (d *Description) isEnding() bool { return d != nil && strings.HasPrefix(d.State, "Prepare") }

// stillEnding is a [keyCheck] that asks the coordinator again about transactional ids that seemed stuck. It returns those
// that are still in a state such as PrepareCommit with the same start time. A different time means a new transaction.
func stillEnding(ctx context.Context, lease *pool.Lease, suspects []*Explanation) ([]*Explanation, error) {
	started := map[string]int64{}
	for some := range slices.Chunk(distinctKeys(suspects), describedPerRequest) {
		var resp kafkawire.DescribeTransactionsResponse
		if err := lease.Do(ctx, &kafkawire.DescribeTransactionsRequest{TransactionalIDs: some}, &resp); err != nil {
			return suspects, err
		}
		for _, t := range resp.Transactions {
			if t.ErrorCode == kafkawire.ErrNone && strings.HasPrefix(t.State, "Prepare") {
				started[strings.Clone(t.ID)] = max(0, t.StartMillis)
			}
		}
	}
	return slices.DeleteFunc(suspects, func(e *Explanation) bool {
		start, ending := started[e.Key]
		return !ending || start != max(0, e.Description.OpenSince.UnixMilli())
	}), nil
}
