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

// This file detects bootstrap addresses of different clusters that have the same cluster id, or none. The sign is that
// their broker lists have no address in common. But that is also true for two listeners of one cluster, so the pool
// also compares broker configs and topics. It misses two clusters that advertise a common address, and a clone whose
// configs it may not read.

const (
	// compareAgainAfter is when to repeat a comparison that failed or found a problem. A clean result lasts for
	// askAgainAfter.
	compareAgainAfter = 10 * time.Second
	compareTimeout    = 5 * time.Second
	// comparePause is the time that a new topic gets to reach all brokers.
	comparePause = 250 * time.Millisecond
)

// comparison is the state of the comparison of bootstrap addresses that list different brokers. [Cluster.mu] guards it.
type comparison struct {
	of      []*broker
	first   *check // the first comparison of these addresses; callers do not wait for repeats
	running bool
	due     int64
	problem *AddressProblem
}

func overlap[K comparable, V any](a, b map[K]V) bool {
	for key := range a {
		if _, found := b[key]; found {
			return true
		}
	}
	return false
}

// CheckBrokerLists is the last step of [Cluster.CheckBootstrap]. If bootstrap addresses have returned broker lists with
// no broker in common, it waits for the first comparison of their clusters. Otherwise it returns immediately.
func (c *Cluster) CheckBrokerLists(ctx context.Context) {
	c.mu.Lock()
	k := c.checkBrokerLists()
	c.mu.Unlock()
	k.wait(ctx)
}

// checkBrokerLists begins a comparison if one is due. c.mu is held.
func (c *Cluster) checkBrokerLists() *check {
	m := &c.comparison
	if m.running || c.closed || len(c.cfg.Bootstrap) < 2 {
		return m.first
	}
	sides := c.sides()
	if len(sides) < 2 || c.differentIDs() != nil {
		solved := m.problem != nil
		*m = (comparison{})
		if solved {
			c.noteProblems()
		}
		return nil
	}
	if known := slices.Equal(sides, m.of); !known || c.clock.now() > m.due {
		k := c.beginCheck(func(*check) { c.compare(sides) })
		m.running = true
		if !known {
			m.of, m.first = sides, k
		}
	}
	return m.first
}

// sides returns one bootstrap address for each suspected cluster: no two of their broker lists overlap. c.mu is held.
func (c *Cluster) sides() (sides []*broker) {
	all := slices.DeleteFunc(slices.Clone(c.brokers), func(b *broker) bool { return !b.bootstrap || len(b.listed) == 0 })
	slices.SortFunc(all, func(a, b *broker) int { return cmp.Compare(a.addr, b.addr) })
	for _, b := range all {
		if !slices.ContainsFunc(sides, func(side *broker) bool { return overlap(b.listed, side.listed) }) {
			sides = append(sides, b)
		}
	}
	return sides
}

// compare compares the first side with each other one.
func (c *Cluster) compare(sides []*broker) {
	ctx, cancel := context.WithTimeout(Yielding(c.base, nil), compareTimeout)
	defer cancel()
	var problem *AddressProblem
	var err error
	for i := 1; i < len(sides) && problem == nil && err == nil; i++ {
		problem, err = c.comparePair(ctx, sides[0], sides[i])
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	m := &c.comparison
	m.running, m.due = false, c.clock.now()+int64(compareAgainAfter)
	if err != nil {
		for _, b := range sides {
			if b.open() == 0 { // the address is down, so its list may be old
				b.listed = nil
				b.agreesWith = nil
			}
		}
		return
	}
	m.problem = problem
	if problem == nil && c.IDsPaused() { // the listener configs are still to be compared
		m.due = c.idsPausedUntil.Load()
	} else if problem == nil {
		m.due = c.clock.now() + int64(askAgainAfter)
	}
	c.noteProblems()
}

// comparePair returns a problem if two addresses lead to different clusters. Either their listener configs prove that,
// or a difference in their topics or brokers is still there after comparePause.
func (c *Cluster) comparePair(ctx context.Context, first, second *broker) (*AddressProblem, error) {
	a, b, err := c.readProfiles(ctx, first, second, (*profile).readListeners)
	switch {
	case err != nil || !a.apartFrom(b) || a.advertises(b.brokers) || b.advertises(a.brokers):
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
	// From readListeners, if the broker returns its settings:
	node      int32
	listeners []string
	// From readTopics:
	topicIDs map[[16]byte]bool
	topics   map[uint64]bool // hashes of the name, the id and the replicas
}

// readProfiles builds a profile for each of two addresses. It fetches the broker list, and calls the function read to add
// the rest.
func (c *Cluster) readProfiles(ctx context.Context, first, second *broker, read func(*profile, context.Context, *Lease) error) (a, b *profile, err error) {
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
		return p, read(p, ctx, lease)
	}
	if a, err = one(first); err == nil {
		b, err = one(second)
	}
	return a, b, err
}

func (p *profile) readListeners(ctx context.Context, l *Lease) (err error) {
	c, guess := l.cluster, int32(0)
	if len(p.brokers) > 0 {
		guess = slices.Min(slices.Collect(maps.Values(p.brokers)))
	}
	if node, listed := p.brokers[strings.ToLower(p.addr)]; listed {
		guess = node
	}
	if p.node, err = c.askBySettings(ctx, l, guess); err != nil {
		c.pauseIDs() // the server may close the connection at this request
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
	return l.Do(ctx, &kafkawire.MetadataRequest{AllTopics: true}, &topicsInto{profile: p})
}

// topicsInto is a Metadata response that adds its topics to a profile, and does not keep them.
type topicsInto struct {
	kafkawire.MetadataResponse
	profile *profile
}

func (r *topicsInto) Decode(src []byte, v kafkawire.Version) error {
	return r.DecodeEachTopic(src, v, func(t *kafkawire.MetadataTopic) {
		if t.TopicID != ([16]byte{}) {
			r.profile.topicIDs[t.TopicID] = true
		}
		sum := hashOf(t.Name, t.TopicID)
		for i := range t.Partitions { // a sum, so that the order of the partitions does not matter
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

// apartFrom reports whether the two broker lists have no address in common. It is false if a list is empty, as it is
// for a broker that has just started.
func (p *profile) apartFrom(other *profile) bool {
	return len(p.brokers) > 0 && len(other.brokers) > 0 && !overlap(p.brokers, other.brokers)
}

// advertises reports whether the address that the given list has for p's node id is one of p's own listeners.
func (p *profile) advertises(list brokerList) bool {
	return slices.Contains(p.listeners, list.addrOf(p.node))
}

// contradicts reports whether the other cluster has a different broker with p's node id. It is false behind a proxy
// that rewrites addresses, where even p's own broker list does not match p's listeners.
func (p *profile) contradicts(other *profile) bool {
	return p.advertises(p.brokers) && other.brokers.addrOf(p.node) != "" && !p.advertises(other.brokers)
}

// differences returns a hash for each difference which suggests that the profiles come from two clusters.
func (p *profile) differences(other *profile) map[uint64]bool {
	if !p.apartFrom(other) || overlap(p.topicIDs, other.topicIDs) { // topic ids are random, so a shared id proves that it is one cluster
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
	// Disjoint broker lists are suspicious if the node ids differ too, or if Kafka is too old for cluster ids. Such a
	// version has only one listener per security protocol, so a second listener cannot explain the lists.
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
		Message: fmt.Sprintf("the addresses in kafka.brokers list no broker in common (%s; %s), so they %s; results can come from any of them",
			lists(a), lists(b), conclusion),
	}
}
