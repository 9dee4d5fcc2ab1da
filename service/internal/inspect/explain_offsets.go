package inspect

import (
	"context"
	"fmt"
	"slices"

	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/pool"
)

// This file finds consumer groups whose offsets are pending in an open transaction, which blocks their consumers. It reads
// committed offsets only to see whether they advance, and never returns them to the caller.

const (
	// maxOffsetChecks limits the check for pending offsets: a call with more keys than this skips the check. Each group
	// would need its own requests, which compete with heartbeats for the broker's threads.
	maxOffsetChecks = 500
	// maxNamedPartitions limits how many partitions a group's first OffsetFetch request lists. If the group's topics have
	// more partitions, coordsvc omits the list, and Kafka then returns all of the group's committed offsets.
	maxNamedPartitions = 10_000
	offsetsWindow      = 8 // the most OffsetFetch requests in flight on one connection
)

var tooManyGroups = Cause{Text: fmt.Sprintf("explain at most %d groups in one call", maxOffsetChecks), retry: FewerKeys}

// needsOffsetCheck reports whether to check a group for offsets that are pending in an open transaction.
func (e *Explanation) needsOffsetCheck(view *View) bool {
	d := e.Description
	if e.Finding != Serving || d == nil || d.State == "" {
		return false
	}

	// Offset commits can hang while an in-sync follower is dead. From Kafka 4.0 on, our OffsetFetch request
	// would hang with them, and delay other calls. So if a follower may be dead, don't fetch the group's
	// offsets, whatever the Kafka version.
	commitsMayWait := e.Partition != nil && e.Partition.SilentFollowers(view.Evidence) != nil
	hasOffsets := d.Protocol == "consumer" || d.Protocol == "streams" || d.Protocol == ""
	return hasOffsets && !commitsMayWait
}

// pendingOffsets tracks one coordinator's groups that may be stuck behind an open transaction. An offset is "pending"
// if such a transaction has written it, and consumers must then wait until the transaction ends.
//
// For each group, the map has the partitions with a pending offset, and holds their last committed offsets. If
// [pendingOffsets.check] later sees a committed offset change, that partition is making progress.
type pendingOffsets map[*Explanation]map[topicPartition]int64

type topicPartition struct {
	topic     string
	partition int32
}

// check is the [keyCheck] for groups. It returns the groups that still seem stuck on some partition: an open transaction
// has a pending offset there, and the committed offset hasn't changed since the last check. A pending offset alone proves
// nothing, because a busy producer can have one at every check, each time from a new transaction.
func (h pendingOffsets) check(ctx context.Context, lease *pool.Lease, suspects []*Explanation) ([]*Explanation, error) {
	// A broker that is too old for RequireStable never makes consumers wait for pending offsets, so no group is stuck.
	if !speaks(lease, kafkawire.APIKeyOffsetFetch, kafkawire.FirstStableOffsets) {
		return nil, nil
	}

	const unread = -2
	suspects, err := h.fetchOffsets(ctx, lease, suspects, true, func(e *Explanation, id topicPartition, p kafkawire.FetchedOffset) (int64, bool) {
		if p.ErrorCode == kafkawire.ErrTopicAuthorizationFailed {
			e.DescriptionNotSeen = offsetsDenied
		}
		offset, known := h[e][id]
		if h[e] == nil {
			offset, known = unread, true
		}
		return offset, known && p.ErrorCode == kafkawire.ErrUnstableOffsetCommit
	})
	if err != nil || len(suspects) == 0 {
		return suspects, err
	}

	return h.fetchOffsets(ctx, lease, suspects, false, func(e *Explanation, id topicPartition, p kafkawire.FetchedOffset) (int64, bool) {
		before, known := h[e][id]
		return p.Offset, known && (before == unread || before == p.Offset)
	})
}

var offsetsDenied = stuckCheckGap(kafkawire.KeyTypeGroup, DescribeTopics)

// fetchOffsets sends one OffsetFetch request per group, and returns the groups that may still be blocked by an open
// transaction. The callback blockedOffset decides whether a partition in a response looks blocked. fetchOffsets remembers
// the offsets of the blocked partitions, so that a later check can tell whether the group has advanced.
func (h pendingOffsets) fetchOffsets(ctx context.Context, lease *pool.Lease, suspects []*Explanation, requireStable bool,
	blockedOffset func(*Explanation, topicPartition, kafkawire.FetchedOffset) (int64, bool),
) ([]*Explanation, error) {
	reqs := make([]kafkawire.Request, len(suspects))
	resps := make([]kafkawire.Response, len(suspects))
	for n, e := range suspects {
		topics := h.partitionsToFetch(e)
		reqs[n] = &kafkawire.OffsetFetchRequest{GroupID: e.Key, Topics: topics, AllTopics: topics == nil, RequireStable: requireStable}
		resps[n] = new(kafkawire.OffsetFetchResponse)
	}

	v, err := lease.Version(kafkawire.APIKeyOffsetFetch)
	if err != nil {
		return suspects, err
	}
	done, err := lease.Exchange(ctx, reqs, resps, v, offsetsWindow)

	// Without a response, we can't rule out that an open transaction blocks a group, so keep the unanswered
	// groups as suspects.
	remaining := slices.Clone(suspects[done:])
	for n, e := range suspects[:done] {
		resp, _ := resps[n].(*kafkawire.OffsetFetchResponse)
		if denied(resp.ErrorCode) {
			e.DescriptionNotSeen = stuckCheckGap(kafkawire.KeyTypeGroup, missing(KeyACL(kafkawire.KeyTypeGroup, e.Key)))
		} else if resp.ErrorCode != kafkawire.ErrNone {
			e.DescriptionNotSeen = stuckCheckGap(kafkawire.KeyTypeGroup, failed(codeError(resp.ErrorCode)))
		}

		kept := map[topicPartition]int64{}
		for _, topic := range resp.Topics {
			for _, p := range topic.Partitions {
				id := topicPartition{topic.Name, p.Partition}
				if offset, ok := blockedOffset(e, id, p); ok {
					kept[id] = offset
				}
			}
		}
		if len(kept) > 0 {
			h[e] = kept
			remaining = append(remaining, e)
		}
	}

	return remaining, err
}

// partitionsToFetch returns the partitions to ask about in a group's next OffsetFetch request. At first, these are the
// partitions of each topic that the group consumes, from 0 up to the highest assigned one. Later, they are only those on
// which the group may still be stuck (see [pendingOffsets]).
//
// partitionsToFetch returns nil if it doesn't know the group's topics, or if they have too many partitions. The request
// then names no partitions, and Kafka returns only those that have a committed offset. That is a last resort, because it
// misses a partition whose very first commit is stuck.
func (h pendingOffsets) partitionsToFetch(e *Explanation) (topics []kafkawire.OffsetFetchTopic) {
	byTopic := map[string][]int32{}
	for id := range h[e] {
		byTopic[id.topic] = append(byTopic[id.topic], id.partition)
	}
	if h[e] == nil {
		room := int32(maxNamedPartitions)
		for _, topic := range e.Description.consumed {
			if topic.Partitions > room {
				return nil
			}
			room -= topic.Partitions
			for p := range topic.Partitions {
				byTopic[topic.Name] = append(byTopic[topic.Name], p)
			}
		}
	}
	for name, list := range byTopic {
		topics = append(topics, kafkawire.OffsetFetchTopic{Name: name, Partitions: list})
	}
	return topics
}
