package inspect

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/coordsvc/coordsvc/internal/text/suggest"
	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/pool"
	"github.com/coordsvc/coordsvc/service/internal/partitions"
	"github.com/coordsvc/coordsvc/service/internal/reads"
)

// In a stable group, every partition of a subscribed topic should have a leader, and be assigned to a member. This file
// reads the topics, explain_leaders.go checks the leaders, and explain_owners.go checks the assignment.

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

// A topicSize holds the partition counts of a topic. The counts are 0 for a topic that doesn't exist, or that coordsvc
// isn't authorized to describe.
type topicSize struct {
	all, leaderless int
	leaders         []int32 // the leader of each partition that has one
	isMissing       bool    // Kafka says that the topic doesn't exist
	notSeen         *Gap    // why the topic could not be read, or nil
}

// topicSizes holds the sizes of topics by name.
type topicSizes map[string]topicSize

// These limits keep each Metadata response small, and the broker's work for it short.
const (
	topicsPerRead      = 1_000
	partitionsPerRead  = 20_000 // judging by the assignments; a larger topic gets a request of its own
	parallelTopicReads = 3
)

func readingGap(why Cause) *Gap {
	return &Gap{Kind: GapDescription, Fact: "whether the group reads all of its topics", Cause: why}
}

var tooManyTopics = readingGap(Cause{
	Text:       "it has more than 100 topics, and explain checks only the first 100; " + suggest.HealthCheck.Phrase + " checks the leaders of all topics",
	suggestion: &suggest.HealthCheck,
})

// checkTopics looks for reasons why a stable group can't consume its topics: a missing topic, a leaderless partition, or a
// classic group's unassigned partition. If it can't read a topic, it records that in [Explanation.ReadingNotSeen] of the
// groups that use it.
//
// The topics' leaders may need new connections, so it asks them in the background. Call finish to wait for them, and to
// record the results.
func (i *Inspector) checkTopics(ctx context.Context, view *View, all []Explanation, how detail) (finish func()) {
	var groups []*Explanation
	for n := range all {
		if all[n].hasSubscription() {
			groups = append(groups, &all[n])
		}
	}
	if groups == nil {
		return func() {}
	}

	ctx = reads.Optional(ctx)
	sizes := i.readSizes(ctx, view, topicBatches(groups))

	var asking sync.WaitGroup
	asking.Go(func() { i.askTopicLeaders(ctx, view, sizes) })
	i.checkOwners(ctx, groups, sizes, how)
	return func() {
		asking.Wait()
		sizes.addLeaderStates(view)
		reportTopics(groups, sizes, how)
	}
}

// reportTopics records in each group's explanation what is wrong with its topics, or could not be checked.
func reportTopics(groups []*Explanation, sizes topicSizes, how detail) {
	for _, e := range groups {
		d := e.Description
		if d.subscription == nil { // the group has begun to rebalance
			continue
		}

		for _, topic := range d.subscription.topics {
			size := sizes[topic.name]
			e.ReadingNotSeen = moreUrgent(e.ReadingNotSeen, size.notSeen)
			d.Leaderless.add(topic.name, size.leaderless, how)

			// A group may subscribe to a topic that has yet to be created, which is usually harmless. Report a missing topic
			// only if the group has nothing at all to read, or if its members still own partitions of that topic.
			isNeeded := d.Unassigned || topic.assigned > 0
			if size.isMissing && isNeeded {
				d.Missing.add(topic.name, 1, how)
			}
		}
		if d.subscription.isTruncated {
			e.ReadingNotSeen = cmp.Or(e.ReadingNotSeen, tooManyTopics)
		}
	}
}

// topicBatches divides the groups' topics among Metadata requests. Each topic is in one batch.
func topicBatches(groups []*Explanation) (batches [][]string) {
	assigned := map[string]int{}
	for _, e := range groups {
		for _, topic := range e.Description.subscription.topics {
			assigned[topic.name] = max(assigned[topic.name], int(topic.assigned))
		}
	}

	var sum int
	for _, name := range slices.Sorted(maps.Keys(assigned)) {
		last := len(batches) - 1
		sum += assigned[name]
		if last < 0 || len(batches[last]) == topicsPerRead || sum > partitionsPerRead {
			batches = append(batches, []string{name})
			sum = assigned[name]
		} else {
			batches[last] = append(batches[last], name)
		}
	}
	return batches
}

// readSizes returns the size of each topic in the batches, or why it is unknown.
func (i *Inspector) readSizes(ctx context.Context, view *View, batches [][]string) topicSizes {
	ctx, cancel := halfOf(ctx)
	defer cancel()

	var mu sync.Mutex
	all := topicSizes{}
	read := func(names []string) error {
		sizes, err := askAny(ctx, i.cluster, view.sources(), func(ctx context.Context, lease *pool.Lease) (topicSizes, error) {
			m, err := readWithoutCreating(ctx, lease, names)
			if err != nil {
				return nil, err
			}
			return sizesOf(m), nil
		})
		mu.Lock()
		defer mu.Unlock()
		maps.Copy(all, sizes)
		return err
	}
	fail := func(names []string, err error) {
		unread := topicSize{notSeen: readingGap(failed(err))}
		mu.Lock()
		defer mu.Unlock()
		for _, name := range names {
			all[name] = unread
		}
	}

	var reading sync.WaitGroup
	turns := make(chan struct{}, parallelTopicReads)
	for _, names := range batches {
		turns <- struct{}{}
		reading.Go(func() {
			defer func() { <-turns }()
			tryBatch(names, read, fail)
		})
	}
	reading.Wait()
	return all
}

func sizesOf(m *metadata) topicSizes {
	const reportsDenials kafkawire.Version = 5 // before Kafka 1.0, a topic that an ACL hides looks missing

	sizes := topicSizes{}
	reader := partitions.Reader{Release: m.release, Running: m.running}
	for _, topic := range m.Topics {
		size := topicSize{all: len(topic.Partitions)}
		size.isMissing = topic.ErrorCode == kafkawire.ErrUnknownTopicOrPartition && m.release.Metadata >= reportsDenials
		for n := range topic.Partitions {
			p := reader.Read(&topic.Partitions[n])
			if p.Leader != kafkawire.NoNode {
				size.leaders = append(size.leaders, p.Leader)
			} else if !p.Hidden {
				size.leaderless++
			}
		}
		sizes[strings.Clone(topic.Name)] = size // a copy, so that the name doesn't keep the response in memory
	}
	return sizes
}

// countedTopics is a Metadata response of which only the counts of partitions are kept.
type countedTopics struct{ *kafkawire.MetadataResponse }

// Transient tells the memory accounting in package reads that this response is dropped right after decoding.
func (countedTopics) Transient() {}

// readWithoutCreating requests Metadata for the topics, but leaves out any that this broker might create as a side
// effect. If no topic remains, it sends nothing and returns an empty response.
func readWithoutCreating(ctx context.Context, lease *pool.Lease, names []string) (*metadata, error) {
	const forbidsCreation kafkawire.Version = 4
	if !speaks(lease, kafkawire.APIKeyMetadata, internalTopicsByName) {
		names = slices.DeleteFunc(slices.Clone(names), IsInternal)
	}
	if len(names) == 0 || !speaks(lease, kafkawire.APIKeyMetadata, forbidsCreation) {
		return new(metadata), nil
	}
	m := new(metadata)
	return m, m.exchange(ctx, lease, &kafkawire.MetadataRequest{Topics: names}, countedTopics{&m.MetadataResponse})
}
