package inspect

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/coordsvc/coordsvc/internal/text/english"
	"github.com/coordsvc/coordsvc/internal/text/suggest"
	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/pool"
	"github.com/coordsvc/coordsvc/service/internal/partitions"
	"github.com/coordsvc/coordsvc/service/internal/reads"
)

// A Count holds the number of keys in each partition of one internal topic. A partition is counted only if coordsvc asked
// its leader to list the keys.
type Count struct {
	// Keys maps the index of a partition to its number of keys.
	Keys map[int32]uint32
	// Active maps a broker to the number of its counted groups that have members. It lacks a broker that doesn't report the
	// state of its groups.
	Active map[int32]uint32
	// Incomplete lists the brokers whose keys were not all counted. The causes are in Count.Gaps, or in View.Gaps if the
	// topic's partitions are unknown.
	Incomplete []int32
	Gaps       []Gap
	// Cut reports that the count may be too low because of a failure, such as a timeout. It is not set merely because an ACL
	// is missing, or because a broker doesn't support listing this type of key.
	Cut bool
	// Disowned reports that a leader named another coordinator for its partitions, so any broker may have uncounted keys.
	Disowned bool

	loading   []int32
	skipped   []int32 // leaders that coordsvc did not ask for their keys
	moved     []int32 // partitions that got another leader during the call
	confirmed bool    // each leader was checked again after its list; see [Inspector.confirmList]
}

// Covers reports whether all keys of a partition were counted.
func (c *Count) Covers(p *partitions.Partition) bool {
	leaderWasAsked := p.Leader != kafkawire.NoNode && !slices.Contains(c.skipped, p.Leader) && !slices.Contains(c.moved, p.Index)
	return leaderWasAsked && !c.lacksKeysOf(p.Leader)
}

// lacksKeysOf reports whether a [Gap] says that some of the broker's keys were not counted.
func (c *Count) lacksKeysOf(node int32) bool {
	return slices.ContainsFunc(c.Gaps, func(g Gap) bool { return g.Kind != GapServing && selects(g.Brokers, node) })
}

// discardMoved marks the partitions that now have another leader as not counted, because the old leader may already have
// left their keys out of its list. It reports whether there were any.
func (c *Count) discardMoved(topic *Topic, current []kafkawire.MetadataPartition) (changed bool) {
	if c.confirmed || !Listable(topic.KeyType) {
		return false
	}

	leaders := map[int32]int32{}
	for _, p := range current {
		leaders[p.Partition] = p.Leader
	}
	for n := range topic.Partitions {
		p := &topic.Partitions[n]
		if leader, ok := leaders[p.Index]; ok && leader != p.Leader && c.Covers(p) {
			c.moved = append(c.moved, p.Index)
			changed = true
		}
	}
	return changed
}

// count finds out how many keys, such as groups, are stored in each internal topic of the view. For each topic, it asks
// the brokers that leaders(topic) returns, unless Kafka can't list that type of key (see [Listable]). It handles the topics
// in parallel, so that an unresponsive broker does not use up the time for the other topics.
func (i *Inspector) count(ctx context.Context, view *View, leaders func(*Topic) partitions.Nodes) map[kafkawire.KeyType]*Count {
	counts := map[kafkawire.KeyType]*Count{}
	var wait sync.WaitGroup
	for t := range view.Topics {
		topic, count := &view.Topics[t], new(Count)
		counts[topic.KeyType] = count
		nodes := leaders(topic)
		count.skipped = topic.Leaders().Without(nodes)
		switch {
		case !Listable(topic.KeyType):
		case len(nodes) > 0:
			wait.Go(func() { i.countTopic(ctx, view, topic, nodes, count) })
		case topic.State != Missing && topic.Size() == 0: // the partitions are unknown, and view.Gaps already says why
			count.Incomplete = view.Brokers
		}
	}
	wait.Wait()
	return counts
}

func (i *Inspector) countTopic(ctx context.Context, view *View, topic *Topic, nodes []int32, c *Count) {
	all := i.Keys(ctx, view, topic, nodes)
	c.Keys, c.Gaps = topic.Count(all)
	if topic.KeyType == kafkawire.KeyTypeGroup {
		c.Active = topic.countActive(all)
	}
	c.confirmed = reads.IsForList(ctx) && !hasUnconfirmed(all)
	// servesMadeUpKey reports whether a broker accepted one of the made-up keys that i.Keys has just sent to test it. Call
	// it only for the brokers that were passed to i.Keys. Other goroutines may still be writing the responses of the other
	// brokers, so reading those would be a data race.
	servesMadeUpKey := func(node int32) bool { return topic.partitionsWithResponse(node, partitions.Serves) != nil }

	// ACLs can hide keys from the count, and HiddenKeys checks for that. Skip the check for transactional ids
	// if a broker has authorized a request about an id that coordsvc made up. That suggests a wildcard ACL, so
	// assume that all ids are visible.
	if seesAllIDs := topic.KeyType == kafkawire.KeyTypeTransaction && slices.ContainsFunc(nodes, servesMadeUpKey); !seesAllIDs {
		c.Gaps = append(c.Gaps, i.HiddenKeys(ctx, view, topic)...)
	}
	for _, of := range all {
		if indexes := topic.disowned(of); indexes != nil && !c.lacksKeysOf(of.Node) {
			why := Cause{Text: "Metadata shows broker " + decimal(of.Node) + " as the leader, but that broker names another coordinator"}
			c.Gaps = append(c.Gaps, topic.keysGap("in "+topic.Names(indexes), why, of.Node))
			c.Disowned = true
		}
		if of.Incomplete == (Cause{}) {
			continue
		}
		c.Incomplete = append(c.Incomplete, of.Node)
		c.Cut = c.Cut || of.isCutShort() && !of.Incomplete.cannotList
		if of.Incomplete.loading {
			c.loading = append(c.loading, of.Node)
		}
	}
}

// Count returns the number of keys in each partition of the topic, by partition index. A key counts only if the leader of
// its partition has listed it. Each returned [Gap] says what could not be counted or checked, and why.
func (t *Topic) Count(all []Keys) (keys map[int32]uint32, gaps []Gap) {
	keys = make(map[int32]uint32, len(t.Partitions))
	incomplete := map[Cause][]int32{}

	for _, of := range all {
		if of.Incomplete != (Cause{}) {
			incomplete[of.Incomplete] = append(incomplete[of.Incomplete], of.Node)
		}
		gaps = append(gaps, of.addressGaps...)

		// "elsewhere" counts the keys that this broker lists although our Metadata says that another broker leads their
		// partition. That can happen while leaders are moving. We leave such keys out of the partitions' totals, so we need to
		// tell the user about them.
		elsewhere := 0
		for i := range of.List {
			// Count the key if this broker leads its partition. Otherwise count it as "elsewhere", unless the partition has no
			// leader, which [Topic.Leaderless] already reports.
			if p := t.Of(of.List[i].ID); p != nil && p.Leader == of.Node {
				keys[p.Index]++
			} else if isLeaderless := p != nil && p.Leader == kafkawire.NoNode; t.Size() > 0 && !isLeaderless {
				elsewhere++
			}
		}
		if elsewhere > 0 {
			gaps = append(gaps, Gap{
				Kind: GapKeys, Topic: t, Brokers: []int32{of.Node},
				Fact:  fmt.Sprintf("the partitions of %d %s of broker %d", elsewhere, Plural(t.KeyType), of.Node),
				Cause: Cause{Text: "the broker does not lead the partitions that these names hash to; leaders are moving, or the partition count changed after the brokers started"},
			})
		}
	}

	if slices.ContainsFunc(all, func(k Keys) bool { return k.probeDenied }) {
		gaps = append(gaps, t.servingGap(missing(KeyACL(t.KeyType, "*"))))
	}
	for _, why := range slices.SortedFunc(maps.Keys(incomplete), func(a, b Cause) int { return cmp.Compare(a.Text, b.Text) }) {
		gaps = append(gaps, t.keysGap("of "+english.Brokers(incomplete[why]), why, incomplete[why]...))
	}
	return keys, gaps
}

// countActive returns the value of [Count.Active].
func (t *Topic) countActive(all []Keys) map[int32]uint32 {
	active := map[int32]uint32{}
	for _, of := range all {
		if of.lacksStates() {
			continue
		}
		active[of.Node] = 0
		for _, group := range of.List {
			if !group.IsActive() {
				continue
			}
			if p := t.Of(group.ID); p != nil && p.Leader == of.Node {
				active[of.Node]++
			}
		}
	}
	return active
}

// Leaderless returns one [Gap] that names the partitions without a leader, or nil if there are none. Kafka can't list the
// keys of such partitions, so the user needs a warning. Only partitions for which "chosen" returns true are considered.
// The result is also nil for a key type that is not [Listable].
func (t *Topic) Leaderless(chosen func(*partitions.Partition) bool) []Gap {
	var indexes, disks []int32
	for i := range t.Partitions {
		// Collect the leaderless partitions even if no broker is down. A broker that has just started takes a moment to become
		// the leader of its partitions, so they can lack a leader while all brokers are up.
		if p := &t.Partitions[i]; p.Leader == kafkawire.NoNode && chosen(p) {
			indexes = append(indexes, p.Index)
			disks = insertAll(disks, p.OnFailedDisk)
		}
	}
	if indexes == nil || !Listable(t.KeyType) {
		return nil
	}
	why := Cause{Text: "Kafka can't list them while " + english.Form(len(indexes), "this partition has", "these partitions have") + " no leader"}
	if disks != nil {
		why.Text = partitions.DiskProblem(disks)
	}
	return []Gap{t.keysGap("in "+t.Names(indexes), why)}
}

// HiddenKeys checks whether ACLs or an old Kafka version may hide some of the topic's keys from coordsvc, and returns a
// [Gap] for each possible cause. A nil result doesn't prove that all keys are visible.
func (i *Inspector) HiddenKeys(ctx context.Context, view *View, topic *Topic) []Gap {
	switch {
	case topic.State == Missing, view.SeesAllGroups && topic.KeyType == kafkawire.KeyTypeGroup:
		return nil
	case topic.KeyType == kafkawire.KeyTypeGroup && view.version < sinceKafka0101:
		return []Gap{topic.keysGap("without members", Cause{Text: "brokers without Metadata v2 may not list them"}), i.hiddenGroups(topic)}
	case topic.KeyType == kafkawire.KeyTypeGroup:
		return []Gap{i.hiddenGroups(topic)}
	}

	// Find out whether coordsvc may see every transactional id. For groups, one permission on CLUSTER settles that, but
	// Kafka has no such permission for transactional ids. So ask about a made-up id, which no ACL is likely to name. If the
	// ACLs allow access to that id, assume that they allow access to every id.
	codes, err := askAny(ctx, i.cluster, view.sources(), func(ctx context.Context, lease *pool.Lease) ([]kafkawire.ErrorCode, error) {
		// Any broker will do, because a broker checks the ACLs even for an id that it doesn't coordinate.
		return probe(ctx, lease, topic.KeyType, []string{probeKey})
	})
	if err != nil && !isFinal(err) && !view.unrestricted {
		return []Gap{topic.keysGap("that ACLs may hide", failed(err))}
	}
	if err != nil || !denied(codes[0]) {
		return nil
	}

	return []Gap{topic.keysGap("that ACLs may hide", missing(KeyACL(topic.KeyType, "*")))}
}

// hiddenGroups returns a [Gap] that says that some groups may be hidden from coordsvc. Use it when coordsvc can't confirm
// that it is allowed to see all groups.
func (i *Inspector) hiddenGroups(topic *Topic) Gap {
	if i.cluster.OffersNoACLs() {
		return topic.keysGap("that the brokers may hide", noPermissionsShown)
	}
	return topic.keysGap("that ACLs may hide", missing(describeCluster))
}

// keysGap builds the [Gap] that tells the user that some groups or transactional ids could not be listed. The gap's text
// starts with "groups" or "transactional ids", depending on the topic. The qualifier follows. For example, "of broker 2"
// yields the text "groups of broker 2".
func (t *Topic) keysGap(qualifier string, cause Cause, brokers ...int32) Gap {
	if cause.Text == lateText {
		cause.Text += "; try again with " + suggest.Timeout.Phrase
		cause.suggestion = &suggest.Timeout
	}
	return Gap{Kind: GapKeys, Fact: Plural(t.KeyType) + " " + qualifier, Cause: cause, Topic: t, Brokers: brokers}
}
