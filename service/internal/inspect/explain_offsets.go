package inspect

import (
	"context"
	"fmt"
	"slices"

	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/pool"
)

// This file finds groups whose offsets an open transaction holds. No offset leaves it.

const (
	// maxOffsetChecks limits the keys of a call that gets the check. Each group is one request, and the threads that
	// serve it also serve heartbeats.
	maxOffsetChecks = 500
	// maxNamedPartitions limits the partitions that one request names.
	maxNamedPartitions = 10_000
	offsetsWindow      = 8 // requests in flight
)

var tooManyGroups = Cause{Text: fmt.Sprintf("explain at most %d groups in one call", maxOffsetChecks)}

// mayHoldOffsets reports whether to check a group. From Kafka 4.0 on, a request for stable offsets waits for the
// earlier commits of its partition, and would delay the probes of other calls. So the partition must be able to commit.
func (e *Explanation) mayHoldOffsets(view *View) bool {
	d := e.Description
	if e.Finding != Serving || d == nil || d.State == "" {
		return false
	}
	commitsMayWait := e.Partition != nil && e.Partition.SilentFollowers(view.Evidence) != nil
	hasOffsets := d.Protocol == "consumer" || d.Protocol == "streams" || d.Protocol == ""
	return hasOffsets && !commitsMayWait
}

// heldOffsets has the groups of one coordinator that were held at each look so far. For each held partition, it has
// the committed offset.
type heldOffsets map[*Explanation]map[topicPartition]int64

type topicPartition struct {
	topic     string
	partition int32
}

// look keeps the partitions that are still held, and whose committed offset is the same as before. A busy producer
// can hold an offset at every look, each time with another transaction.
func (h heldOffsets) look(ctx context.Context, lease *pool.Lease, open []*Explanation) ([]*Explanation, error) {
	if !speaks(lease, kafkawire.APIKeyOffsetFetch, kafkawire.FirstStableOffsets) { // no consumer of such a broker waits
		return nil, nil
	}
	const unread = -2
	open, err := h.fetch(ctx, lease, open, true, func(e *Explanation, id topicPartition, p kafkawire.FetchedOffset) (int64, bool) {
		if p.ErrorCode == kafkawire.ErrTopicAuthorizationFailed {
			e.DescriptionNotSeen = offsetsDenied
		}
		offset, known := h[e][id]
		if h[e] == nil {
			offset, known = unread, true
		}
		return offset, known && p.ErrorCode == kafkawire.ErrUnstableOffsetCommit
	})
	if err != nil || len(open) == 0 {
		return open, err
	}
	return h.fetch(ctx, lease, open, false, func(e *Explanation, id topicPartition, p kafkawire.FetchedOffset) (int64, bool) {
		before, known := h[e][id]
		return p.Offset, known && (before == unread || before == p.Offset)
	})
}

var offsetsDenied = lastingGap(kafkawire.KeyTypeGroup, DescribeTopics)

// fetch reads the offsets of groups, and keeps the partitions that keep accepts. It returns the groups that have any.
func (h heldOffsets) fetch(ctx context.Context, lease *pool.Lease, open []*Explanation, stable bool,
	keep func(*Explanation, topicPartition, kafkawire.FetchedOffset) (int64, bool),
) ([]*Explanation, error) {
	reqs := make([]kafkawire.Request, len(open))
	resps := make([]kafkawire.Response, len(open))
	for n, e := range open {
		topics := h.selection(e)
		reqs[n] = &kafkawire.OffsetFetchRequest{GroupID: e.Key, Topics: kafkawire.ListOf(topics), AllTopics: topics == nil, RequireStable: stable}
		resps[n] = new(kafkawire.OffsetFetchResponse)
	}
	v, err := lease.Version(kafkawire.APIKeyOffsetFetch)
	if err != nil {
		return open, err
	}
	done, err := lease.Exchange(ctx, reqs, resps, v, offsetsWindow)
	remaining := slices.Clone(open[done:])
	for n, e := range open[:done] {
		resp, _ := resps[n].(*kafkawire.OffsetFetchResponse)
		if resp.ErrorCode != kafkawire.ErrNone {
			e.DescriptionNotSeen = lastingGap(kafkawire.KeyTypeGroup, failed(codeError(resp.ErrorCode)))
		}
		kept := map[topicPartition]int64{}
		for _, topic := range resp.Topics.Items() {
			for _, p := range topic.Partitions {
				id := topicPartition{topic.Name, p.Partition}
				if offset, ok := keep(e, id, p); ok {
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

// selection returns the partitions to read, or nil for all that have a committed offset. The first look prefers
// the partitions of the members, because a transaction can also hold the first offset of a partition.
func (h heldOffsets) selection(e *Explanation) (topics []kafkawire.OffsetFetchTopic) {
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
