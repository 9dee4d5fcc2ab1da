package inspect

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/coordsvc/coordsvc/internal/text/suggest"
	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/pool"
	"github.com/coordsvc/coordsvc/service/internal/partitions"
	"github.com/coordsvc/coordsvc/service/internal/reads"
)

// In a stable group, every partition of a subscribed topic should have a leader, and be assigned to a member. This file
// reads the topics and checks the leaders, and explain_owners.go checks the assignment.

// SomePartitions summarizes a set of partitions. Count is the number of partitions, and Topics is the number of topics
// that contain them. Names lists up to maxNamedTopics of those topics, and omits any that the caller may not see.
type SomePartitions struct {
	Count, Topics int
	Names         []string
}

func (s *SomePartitions) add(topic string, count int, how detail) {
	if count == 0 {
		return
	}

	s.Count += count
	s.Topics++
	if how.maySee(topic) && len(s.Names) < maxNamedTopics {
		s.Names = append(s.Names, topic)
	}
}

// A subscription says which topics a stable group uses. checkTopics and checkOwners need it to find missing topics, and
// partitions that are assigned to no member.
type subscription struct {
	topics      []string // sorted
	isTruncated bool     // the group has more topics than are listed here
	inUse       []string // the topics of which a member has partitions
	// owned lists the assigned partitions by topic (see [kafkawire.GroupAssignment]). It is set only for a classic group,
	// whose assignment is computed by a member and not by the broker.
	owned map[string][]int32

	differs, hasMisassigned, hasStatic bool
}

func subscriptionOf(g *kafkawire.DescribedGroup) *subscription {
	const maxTopicName = 249

	a := g.Assignment
	s := &subscription{isTruncated: a.MoreTopics || a.MoreInternalTopics, owned: a.Owned, differs: a.SubscriptionsDiffer, hasMisassigned: a.Misassigned}
	s.hasStatic = slices.ContainsFunc(g.Members, func(m kafkawire.GroupMember) bool { return m.InstanceID != "" })

	s.topics = slices.Clone(a.InternalTopics)
	for _, topic := range a.Topics {
		if _, isSubscribed := a.Owned[topic.Name]; isSubscribed || a.Owned == nil {
			s.topics = append(s.topics, topic.Name)
		}
		if topic.Partitions > 0 {
			s.inUse = append(s.inUse, topic.Name)
		}
	}

	slices.Sort(s.topics)
	s.topics = slices.DeleteFunc(slices.Compact(s.topics), func(name string) bool { return len(name) > maxTopicName })
	return s
}

// topicSizes holds the partition counts of topics, by name. The counts are 0 for a topic that doesn't exist, or that
// coordsvc isn't authorized to describe.
type topicSizes map[string]struct {
	all, leaderless int
	isMissing       bool // Kafka says that the topic doesn't exist
}

func readingGap(why Cause) *Gap {
	return &Gap{Kind: GapDescription, Fact: "whether the group reads all of its topics", Cause: why}
}

var tooManyTopics = readingGap(Cause{
	Text:       "it has more than 100 topics, and explain checks only the first 100; " + suggest.HealthCheck.Phrase + " checks the leaders of all topics",
	suggestion: &suggest.HealthCheck,
})

var tooManyKeys = &Gap{
	Kind: GapDescription, Fact: "whether the groups read all of their topics",
	Cause: Cause{Text: fmt.Sprintf("explain at most %d groups in one call", MaxDetailed)},
}

// checkTopics looks for reasons why a stable group can't consume its topics: a missing topic, a leaderless partition, or a
// classic group's unassigned partition. If it can't read the topics, or if the [Question] has more than [MaxDetailed]
// keys, it records that in [Explanation.ReadingNotSeen].
func (i *Inspector) checkTopics(ctx context.Context, view *View, all []Explanation, how detail) {
	var groups []*Explanation
	var names []string
	for n := range all {
		switch d := all[n].Description; {
		case d == nil:
		case d.subscription != nil:
			groups = append(groups, &all[n])
			names = append(names, d.subscription.topics...)
		case !how.full && d.State == "Stable":
			all[n].ReadingNotSeen = tooManyKeys
		}
	}
	if names == nil {
		return
	}

	ctx = reads.Optional(ctx)
	sizes, err := i.readSizes(ctx, view, names)
	if err != nil {
		for _, e := range groups {
			e.ReadingNotSeen = readingGap(failed(err))
		}
		return
	}

	i.checkOwners(ctx, groups, sizes, how)

	for _, e := range groups {
		d := e.Description
		if d.subscription == nil { // the group has begun to rebalance
			continue
		}

		for _, topic := range d.subscription.topics {
			d.Leaderless.add(topic, sizes[topic].leaderless, how)

			// A group may subscribe to a topic that has yet to be created, which is usually harmless. Report a missing topic
			// only if the group has nothing at all to read, or if its members still own partitions of that topic.
			isNeeded := d.Unassigned || slices.Contains(d.subscription.inUse, topic)
			if sizes[topic].isMissing && isNeeded {
				d.Missing.add(topic, 1, how)
			}
		}
		if d.subscription.isTruncated {
			e.ReadingNotSeen = cmp.Or(e.ReadingNotSeen, tooManyTopics)
		}
	}
}

func (i *Inspector) readSizes(ctx context.Context, view *View, names []string) (topicSizes, error) {
	ctx, cancel := halfOf(ctx)
	defer cancel()

	m, err := askAny(ctx, i.cluster, view.sources(), func(ctx context.Context, lease *pool.Lease) (*metadata, error) {
		return readWithoutCreating(ctx, lease, names)
	})
	if err != nil {
		return nil, err
	}

	const reportsDenials kafkawire.Version = 5 // before Kafka 1.0, a topic that an ACL hides looks missing

	sizes := topicSizes{}
	reader := partitions.Reader{Release: m.release, Running: m.running}
	for _, topic := range m.Topics {
		size := sizes[topic.Name]
		size.all = len(topic.Partitions)
		size.isMissing = topic.ErrorCode == kafkawire.ErrUnknownTopicOrPartition && m.release.Metadata >= reportsDenials
		for n := range topic.Partitions {
			if p := reader.Read(&topic.Partitions[n]); p.LacksLeader(view.Evidence) {
				size.leaderless++
			}
		}
		sizes[topic.Name] = size
	}

	return sizes, nil
}

// readWithoutCreating requests Metadata for the topics, but leaves out any that this broker might create as a side
// effect. If no topic remains, it sends nothing and returns an empty response.
func readWithoutCreating(ctx context.Context, lease *pool.Lease, names []string) (*metadata, error) {
	const forbidsCreation kafkawire.Version = 4
	names = slices.Compact(slices.Sorted(slices.Values(names)))
	if !speaks(lease, kafkawire.APIKeyMetadata, internalTopicsByName) {
		names = slices.DeleteFunc(names, IsInternal)
	}
	if len(names) == 0 || !speaks(lease, kafkawire.APIKeyMetadata, forbidsCreation) {
		return new(metadata), nil
	}
	return readMetadata(ctx, lease, &kafkawire.MetadataRequest{Topics: names})
}
