package pool

import (
	"cmp"
	"context"
	"fmt"
	"hash/fnv"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/coordsvc/coordsvc/internal/text/english"
	"github.com/coordsvc/coordsvc/kafkawire"
)

// This file checks whether the bootstrap addresses lead to different clusters, even if the cluster ids are
// equal or missing. The first hint is that two bootstrap addresses return broker lists with no address in
// common. That is no proof, because each listener of a single cluster also advertises its own addresses. So
// the pool then compares broker configs and topics.
//
// The pool can still mistake two clusters for one, for example in these cases:
//   - Their broker lists have an address in common.
//   - One cluster is a clone of the other, with the same topics, and an ACL hides the broker configs.

const (
	// compareAgainAfter is how long the pool waits to repeat a [comparison] that failed, or that found several clusters. If
	// the addresses all led to the same cluster, the pool normally waits longer (askAgainAfter).
	compareAgainAfter = 10 * time.Second
	compareTimeout    = 5 * time.Second
	// comparePause is the pause between two reads of the topics, which gives a new topic time to reach all brokers.
	comparePause = 250 * time.Millisecond
)

// A comparison finds out whether bootstrap addresses lead to different clusters. The pool suspects this when two of them
// return broker lists with no address in common. [Cluster.mu] guards the fields.
type comparison struct {
	addresses []*broker // the addresses being compared, one for each suspected cluster
	running   *task
	due       instant
	problem   *AddressProblem
}

func overlap[K comparable, V any](a, b map[K]V) bool {
	for key := range a {
		if _, found := b[key]; found {
			return true
		}
	}
	return false
}

// checkBrokerLists starts a [comparison] of the bootstrap addresses in the background, if one is due. It returns the
// comparison that is running, or nil. The caller holds c.mu.
func (c *Cluster) checkBrokerLists() *task {
	m := &c.comparison
	if m.running != nil || c.closed {
		return m.running
	}

	suspects := c.suspectedClusters()
	if len(suspects) < 2 || c.differentIDs() != nil {
		*m = comparison{}
	} else if !slices.Equal(suspects, m.addresses) || c.clock.now() > m.due {
		m.addresses = suspects
		m.running = c.beginTask(func(*task) { c.compare(suspects) })
	}
	return m.running
}

// suspectedClusters returns one bootstrap address for each cluster that the addresses seem to lead to. Two addresses seem
// to lead to the same cluster if their broker lists overlap. The caller holds c.mu.
func (c *Cluster) suspectedClusters() (suspects []*broker) {
	all := slices.DeleteFunc(slices.Clone(c.brokers), func(b *broker) bool {
		return !c.leadsToCluster(b) || len(b.sighting.list) == 0 || isForeign(b.sighting.clusterID, c.id.get())
	})
	slices.SortFunc(all, func(a, b *broker) int { return cmp.Compare(a.addr, b.addr) })
	for _, b := range all {
		sharesBrokers := func(suspect *broker) bool { return overlap(b.sighting.list, suspect.sighting.list) }
		if !slices.ContainsFunc(suspects, sharesBrokers) {
			suspects = append(suspects, b)
		}
	}
	return suspects
}

// compare checks whether the bootstrap addresses in suspects lead to different clusters, and records the result in
// c.comparison. It compares the first address with each of the others, and stops at the first difference or error.
func (c *Cluster) compare(suspects []*broker) {
	ctx, cancel := context.WithTimeout(Yielding(c.base, nil), compareTimeout)
	defer cancel()

	var problem *AddressProblem
	var err error
	for i := 1; i < len(suspects) && problem == nil && err == nil; i++ {
		problem, err = c.comparePair(ctx, suspects[0], suspects[i])
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	m := &c.comparison
	m.running = nil
	m.due = c.clock.now().Add(compareAgainAfter)
	if err != nil {
		return
	}

	m.problem = problem
	if problem == nil && c.IDsPaused() {
		// The addresses seem to lead to one cluster. But two clusters may differ only in their broker configs, which the pool
		// can't read now, because it has paused DescribeConfigs after a failure. Compare again when the pause ends.
		m.due = c.idsPausedUntil.Load()
	} else if problem == nil {
		m.due = c.clock.now().Add(askAgainAfter)
	}
	c.noteProblems()
}

// comparePair returns a problem if two addresses lead to different clusters. It first compares the brokers' listener
// configs. If those don't settle the question, it compares topics and broker lists twice, comparePause apart, and
// counts only a difference that shows up both times.
func (c *Cluster) comparePair(ctx context.Context, first, second *broker) (*AddressProblem, error) {
	a, b, err := c.readProfiles(ctx, first, second, (*profile).readListeners)
	switch {
	case err != nil || !a.isDisjointFrom(b) || a.hasListenerIn(b.brokers) || b.hasListenerIn(a.brokers):
		return nil, err
	case a.contradicts(b) && b.contradicts(a):
		return differentLists(a, b, "belong to different clusters"), nil
	}

	if a, b, err = c.readProfiles(ctx, first, second, (*profile).readTopics); err != nil {
		return nil, err
	}
	before := a.differences(b)
	if len(before) == 0 {
		return nil, nil // nothing suggests two clusters
	}

	select {
	case <-time.After(comparePause):
	case <-ctx.Done():
	}
	if a, b, err = c.readProfiles(ctx, first, second, (*profile).readTopics); err != nil || !overlap(before, a.differences(b)) {
		return nil, err
	}
	return differentLists(a, b, "belong to different clusters, or a broker is cut off from the others"), nil
}

// A profile is what the broker behind a bootstrap address says about its cluster.
type profile struct {
	addr, clusterID string
	brokers         brokerList
	// readListeners sets these two fields. They hold the broker's node id and the addresses of its listeners. If coordsvc
	// can't read the broker's configs, listeners stays empty.
	node      int32
	listeners []string
	// readTopics sets these fields:
	topicIDs map[[16]byte]bool
	topics   map[uint64]bool // one hash per topic, of its name, id and replica assignment
}

// readProfiles returns a [profile] of each of the two addresses, so that the caller can compare them. It fills in the
// cluster id and the broker list, and readMore adds any other fields.
func (c *Cluster) readProfiles(ctx context.Context, first, second *broker, readMore func(*profile, context.Context, *Lease) error) (a, b *profile, err error) {
	one := func(of *broker) (*profile, error) {
		lease, err := c.acquire(ctx, Want{Addr: of.addr}, math.MaxInt)
		if err != nil {
			return nil, err
		}
		defer lease.Release()
		resp, err := lease.listBrokers(ctx)
		if err != nil {
			return nil, err
		}
		p := &profile{addr: of.addr, clusterID: resp.ClusterID, brokers: newBrokerList(resp), node: kafkawire.NoNode}
		return p, readMore(p, ctx, lease)
	}
	if a, err = one(first); err == nil {
		b, err = one(second)
	}
	return a, b, err
}

// readListeners finds out the node id of the broker on the lease, and the addresses of its listeners.
func (p *profile) readListeners(ctx context.Context, l *Lease) (err error) {
	c, guess := l.cluster, int32(0)
	if len(p.brokers) > 0 {
		guess = slices.Min(slices.Collect(maps.Values(p.brokers)))
	}
	if node, listed := p.brokers[strings.ToLower(p.addr)]; listed {
		guess = node
	}

	if p.node, err = c.askByConfigs(ctx, l, guess); err != nil {
		c.pauseIDs() // some servers close the connection on this request, so don't repeat it soon
	}
	if p.node == kafkawire.NoNode {
		return err
	}

	described, err := c.describeBroker(ctx, l, p.node, "advertised.listeners", "listeners")
	if described == nil {
		return err
	}

	values := map[string]string{}
	for _, s := range described.Settings {
		values[s.Name] = strings.ToLower(s.Value)
	}
	for listener := range strings.SplitSeq(cmp.Or(values["advertised.listeners"], values["listeners"]), ",") {
		if _, addr, ok := strings.Cut(listener, "://"); ok && addr != "" {
			p.listeners = append(p.listeners, strings.TrimSpace(addr))
		}
	}
	return nil
}

func (p *profile) readTopics(ctx context.Context, l *Lease) error {
	p.topicIDs, p.topics = map[[16]byte]bool{}, map[uint64]bool{}
	return l.Do(ctx, &kafkawire.MetadataRequest{AllTopics: true}, &topicsDecoder{profile: p})
}

// A topicsDecoder decodes a Metadata response into a [profile], so that the topics of two clusters can be compared. To
// save memory, it decodes one topic at a time, and keeps only two values for each: the topic's id, and a hash that
// covers its name, id and replica assignment.
type topicsDecoder struct {
	kafkawire.MetadataResponse
	profile *profile
}

func (r *topicsDecoder) Decode(src []byte, v kafkawire.Version) error {
	return r.Scan(src, v, func(t *kafkawire.MetadataTopic, _ int) {
		if t.TopicID != ([16]byte{}) {
			r.profile.topicIDs[t.TopicID] = true
		}
		sum := hashOf(t.Name, t.TopicID)
		for i := range t.Partitions { // add the hashes up, so that the order of the partitions does not matter
			sum += hashOf(t.Partitions[i].Partition, t.Partitions[i].Replicas)
		}
		r.profile.topics[sum] = true
	})
}

func hashOf(values ...any) uint64 {
	h := fnv.New64a()
	_, _ = fmt.Fprint(h, values...)
	return h.Sum64()
}

// isDisjointFrom reports whether the two broker lists have no address in common. It is false if a list is empty, as it is
// for a broker that has just started.
func (p *profile) isDisjointFrom(other *profile) bool {
	return len(p.brokers) > 0 && len(other.brokers) > 0 && !overlap(p.brokers, other.brokers)
}

// hasListenerIn reports whether listedBrokers shows broker p.node at one of that broker's own listeners (p.listeners). If
// so, listedBrokers probably comes from the same cluster. It may still differ from p.brokers, because a cluster returns a
// different broker list on each listener.
func (p *profile) hasListenerIn(listedBrokers brokerList) bool {
	return slices.Contains(p.listeners, listedBrokers.addrOf(p.node))
}

// contradicts reports whether the two profiles seem to disagree about where a broker is, which suggests two clusters. For
// example, p says that broker 1 listens only on a:9092, but the other profile lists broker 1 at b:9092.
func (p *profile) contradicts(other *profile) bool {
	// The first condition avoids a false alarm behind a proxy that rewrites the addresses in Metadata. There, no broker list
	// matches the broker's listeners, not even its own (p.brokers).
	return p.hasListenerIn(p.brokers) && other.brokers.addrOf(p.node) != "" && !p.hasListenerIn(other.brokers)
}

// differences returns the set of differences that suggest that the two profiles come from different clusters. An example
// is a topic that only one profile has. Each difference is identified by a hash, so that the caller can read the profiles
// again and see whether the same difference is still there.
func (p *profile) differences(other *profile) map[uint64]bool {
	if !p.isDisjointFrom(other) || overlap(p.topicIDs, other.topicIDs) { // topic ids are random, so a shared id proves that it is one cluster
		return nil
	}
	signs := map[uint64]bool{}
	for _, topics := range []map[uint64]bool{p.topics, other.topics} {
		for topic := range topics {
			if p.topics[topic] != other.topics[topic] {
				signs[topic] = true
			}
		}
	}
	sameNode := slices.ContainsFunc(slices.Collect(maps.Values(p.brokers)), func(node int32) bool { return other.brokers.addrOf(node) != "" })
	// The two broker lists have no address in common. That suggests two clusters, unless the lists come from two listeners
	// of one cluster. In that case, the lists would share a node id. Both responses would also have a cluster id: the pool
	// uses the same security protocol at both addresses, and any Kafka version that allows two listeners with the same
	// protocol is new enough to report a cluster id.
	if !sameNode || p.clusterID == "" || other.clusterID == "" {
		signs[hashOf("brokers")] = true
	}
	return signs
}

func differentLists(a, b *profile, conclusion string) *AddressProblem {
	lists := func(p *profile) string {
		const shown = 3
		addrs := slices.Sorted(maps.Keys(p.brokers))
		return p.addr + " lists " + english.Some(addrs[:min(len(addrs), shown)], shown, len(addrs))
	}
	return &AddressProblem{
		Kind: MixedClusters, Advice: keepOneCluster,
		Message: fmt.Sprintf("the addresses in kafka.brokers list no broker in common (%s; %s), so they %s",
			lists(a), lists(b), conclusion),
	}
}
