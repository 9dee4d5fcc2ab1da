package inspect

import (
	"context"
	"slices"

	"github.com/coordsvc/coordsvc/service/internal/reads"
)

// A call with many keys sends its requests in batches. This file keeps the failure of one batch from affecting the others.

// tryBatch sends one batch, and calls fail if that goes wrong. If the response can never fit into memory, it tries each
// half of the batch instead, so that only a huge item fails.
func tryBatch[T any](batch []T, try func([]T) error, fail func([]T, error)) {
	err := try(batch)
	if err == nil {
		return
	}
	if !isTooLarge(err) || len(batch) == 1 {
		fail(batch, err)
		return
	}
	for half := range slices.Chunk(batch, (len(batch)+1)/2) {
		tryBatch(half, try, fail)
	}
}

// keepSubscriptions charges the call for the subscriptions of a batch of groups. If there is no room, it drops them, and
// the groups' topics go unchecked.
func keepSubscriptions(ctx context.Context, batch []*Explanation) {
	const unchargedBytes = 64 << 10 // as with Kafka's responses

	groups := slices.DeleteFunc(slices.Clone(batch), func(e *Explanation) bool { return !e.hasSubscription() })
	var bytes int64
	for _, e := range groups {
		bytes += e.Description.subscription.bytes()
	}
	if bytes <= unchargedBytes {
		return
	}

	if err := reads.Reserve(reads.Optional(ctx), bytes); err != nil {
		gap := readingGap(Cause{Text: err.Error(), Failed: true, unsent: true, tooLarge: isTooLarge(err)})
		for _, e := range groups {
			e.Description.subscription = nil
			e.ReadingNotSeen = gap
		}
	}
}

func (e *Explanation) hasSubscription() bool {
	return e.Description != nil && e.Description.subscription != nil
}
