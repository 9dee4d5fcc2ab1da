package inspect

import (
	"context"
	"slices"

	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/pool"
	"github.com/coordsvc/coordsvc/service/internal/partitions"
)

// This file finds the topics that a stable group isn't reading.

// SomeTopics has a number of topics, and the first names among them that the caller may see.
type SomeTopics struct {
	Count int
	Names []string
}

func (s *SomeTopics) add(name string, how detail) {
	s.Count++
	if how.maySee(name) && len(s.Names) < maxNamedTopics {
		s.Names = append(s.Names, name)
	}
}

// keepSubscription keeps what checkTopics needs of a stable group.
func (d *Description) keepSubscription(g *kafkawire.DescribedGroup, how detail) {
	const maxTopicName = 249
	a := g.Assignment
	d.subscribed = slices.DeleteFunc(slices.Clone(a.Topics), func(t kafkawire.GroupTopic) bool { return len(t.Name) > maxTopicName })
	d.subscriptionsDiffer = a.SubscriptionsDiffer
	if stray := a.Stray; stray != nil && a.SubscriptionsDiffer {
		d.StrayMember = SomeMembers{Count: 1, First: []Member{Member{GroupMember: g.Members[stray.Member]}.copied()}}
		d.StrayTopic.add(clientText(stray.Topic), how)
	}
}

// checkTopics reads the topics of all groups with one request.
func (i *Inspector) checkTopics(ctx context.Context, view *View, all []Explanation, how detail) {
	var groups []*Explanation
	var names []string
	for n := range all {
		if d := all[n].Description; d != nil && len(d.subscribed) > 0 {
			groups = append(groups, &all[n])
			for _, topic := range d.subscribed {
				names = append(names, topic.Name)
			}
		}
	}
	if groups == nil {
		return
	}
	ctx, cancel := halfOf(ctx)
	defer cancel()
	m, err := askAny(ctx, i.cluster, view.sources(), func(ctx context.Context, lease *pool.Lease) (*metadata, error) {
		return readWithoutCreating(ctx, lease, names)
	})
	for _, e := range groups {
		if err == nil {
			e.Description.judgeTopics(m, view.Evidence, how)
		} else if e.DescriptionNotSeen == nil {
			e.DescriptionNotSeen = &Gap{Kind: GapDescription, Fact: "whether the group can read its topics", Cause: failed(err)}
		}
	}
}

// readWithoutCreating returns Metadata for those of the topics that the broker promises not to create. It may send nothing.
func readWithoutCreating(ctx context.Context, lease *pool.Lease, names []string) (*metadata, error) {
	const forbidsCreation kafkawire.Version = 4
	names = slices.Compact(slices.Sorted(slices.Values(names)))
	if !speaks(lease, kafkawire.APIKeyMetadata, namesTopics) {
		names = slices.DeleteFunc(names, IsInternal)
	}
	if len(names) == 0 || !speaks(lease, kafkawire.APIKeyMetadata, forbidsCreation) {
		return new(metadata), nil
	}
	return readMetadata(ctx, lease, &kafkawire.MetadataRequest{Topics: names})
}

// judgeTopics passes over a topic that doesn't exist or that coordsvc may not describe, because it has no partitions in m.
func (d *Description) judgeTopics(m *metadata, e *partitions.Evidence, how detail) {
	for _, topic := range d.subscribed {
		list, _ := partitions.Read(&m.MetadataResponse, m.release, topic.Name)
		if list != nil && topic.Partitions == 0 && d.subscriptionsDiffer {
			d.Unread.add(topic.Name, how)
		}
		before := d.LeaderlessPartitions
		for n := range list {
			p := &list[n]
			isAssigned := p.Index < topic.Partitions || d.Type == "streams" // a streams group has tasks for all partitions
			if isAssigned && p.LacksLeader(e) {
				d.LeaderlessPartitions++
			}
		}
		if d.LeaderlessPartitions > before {
			d.Leaderless.add(topic.Name, how)
		}
	}
}
