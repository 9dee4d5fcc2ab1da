package inspect

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"time"

	"github.com/coordsvc/coordsvc/internal/text/english"
	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/pool"
	"github.com/coordsvc/coordsvc/service/internal/partitions"
)

// This file asks leaders whether they serve their partitions. Metadata does not know that.

// Health returns the health of a partition of the topic, from all that the call has found out so far.
func (t *Topic) Health(p *partitions.Partition) partitions.Health {
	return p.Health(t.MinInSync, t.Responses.Of(p.Index), cmp.Or(t.Evidence, new(partitions.Evidence)))
}

// ledWith returns the indexes of the partitions that a broker leads, and for which it gave the response.
func (t *Topic) ledWith(node int32, r partitions.Response) (indexes []int32) {
	for n := range t.Partitions {
		if p := &t.Partitions[n]; p.Leader == node && t.Responses.Of(p.Index) == r {
			indexes = append(indexes, p.Index)
		}
	}
	return indexes
}

// Names returns the names of partitions, such as "__consumer_offsets-3".
func (t *Topic) Names(indexes []int32) string {
	const maxNamed = 3
	var names []string
	for _, index := range indexes {
		names = append(names, t.Name+"-"+decimal(index))
	}
	return english.Some(names, maxNamed, len(names))
}

// Responses has what the leaders of a topic said, by the index of the partition. Only the goroutine that asks a
// leader uses the elements of its partitions.
type Responses []partitions.Response

// Of returns the response for a partition.
func (r Responses) Of(index int32) partitions.Response {
	if index < 0 || int(index) >= len(r) {
		return partitions.NotAsked
	}
	return r[index]
}

func (r Responses) set(indexes []int32, response partitions.Response) {
	for _, index := range indexes {
		if index >= 0 && int(index) < len(r) {
			r[index] = response
		}
	}
}

// refusalTimeout is how long a leader may refuse a partition before coordsvc believes it. A new leader learns of
// its partitions a moment after Metadata names it.
const refusalTimeout = 2 * time.Second

// askLeader records which of its partitions a broker serves. If the broker does not tell, the cause says why. late
// reports that it refused some at first.
func (i *Inspector) askLeader(ctx context.Context, view *View, topic *Topic, node int32) (why Cause, late bool) {
	var led []int32
	for n := range topic.Partitions {
		if p := &topic.Partitions[n]; p.Leader == node {
			led = append(led, p.Index)
		}
	}
	if led == nil {
		return Cause{}, false
	}
	if topic.KeyType == kafkawire.KeyTypeShare && !topic.clusterAction && !i.mayProbe[topic.KeyType].Load() {
		return onlyForBrokers, false
	}
	began := time.Now()
	patience, cancel := halfOf(ctx)
	defer cancel()
	for open := led; ; late = true {
		why, err := askTwice(ctx, i.cluster, view, node, func(ctx context.Context, lease *pool.Lease) (Cause, error) {
			return i.askLeaderOn(ctx, lease, topic, node, open)
		})
		if err != nil {
			b := i.note(view, node, err)
			topic.Responses.set(open, responseAfter(b))
			return Cause{Text: b.Cause, Failed: true}, late
		}
		if why != (Cause{}) {
			return why, late
		}
		open = topic.ledWith(node, partitions.Refuses)
		if topic.ledWith(node, partitions.Loads) != nil { // before Kafka 4.0, the other partitions wait in a queue
			topic.Responses.set(open, partitions.Loads)
			return Cause{}, late
		}
		if open == nil || time.Since(began) >= refusalTimeout || pause(patience, loadingPause) != nil {
			return Cause{}, late
		}
	}
}

// responseAfter returns what a failed request means for the partitions of a leader in that state.
func responseAfter(leader partitions.Broker) partitions.Response {
	if leader.Fails() {
		return partitions.NoResponse
	}
	return partitions.NotReached
}

// askLeaderOn probes some partitions once, and records the responses in the topic.
func (i *Inspector) askLeaderOn(ctx context.Context, lease *pool.Lease, topic *Topic, node int32, indexes []int32) (Cause, error) {
	keys := topic.madeUpKeys(indexes)
	codes, err := i.probeIfAllowed(ctx, lease, topic.KeyType, keys)
	switch {
	case pool.KindOf(err) == pool.Unsupported:
		topic.Responses.set(indexes, partitions.CannotTell)
		return cannotTell, nil
	case err != nil && topic.KeyType == kafkawire.KeyTypeShare: // the broker may work, see shareTimeout
		topic.Responses.set(indexes, partitions.CannotTell)
		return Cause{Text: "broker " + decimal(node) + " did not answer, perhaps because it is waiting for a commit: " + reason(err)}, nil
	case err != nil:
		return Cause{}, err
	case codes[0] == kafkawire.ErrClusterAuthorizationFailed:
		return onlyForBrokers, nil
	case denied(codes[0]):
		return missing(describeAll(topic.KeyType)), nil
	}
	for n, code := range codes {
		topic.Responses.set(indexes[n:n+1], responseOf(code))
	}
	if why := topic.allowForCreation(node); why != (Cause{}) {
		return why, nil
	}
	var elsewhere []int32
	for n, code := range codes {
		if responseOf(code) == partitions.Refuses && namesAnother(ctx, lease, topic.KeyType, keys[n], node) {
			elsewhere = append(elsewhere, indexes[n])
		}
	}
	topic.checkLeadership(ctx, lease, node, elsewhere)
	return Cause{}, nil
}

// allowForCreation is for share partitions that a broker does not serve yet, because it is still creating them. That can take
// seconds. A partition in its first leader epoch was empty when its leader got it, so its load cannot have failed.
func (t *Topic) allowForCreation(node int32) Cause {
	if t.KeyType != kafkawire.KeyTypeShare {
		return Cause{}
	}
	unserved := slices.Concat(t.ledWith(node, partitions.Refuses), t.ledWith(node, partitions.Loads))
	isOld := func(index int32) bool { return !slices.Contains(t.inFirstEpoch, index) }
	if unserved == nil || slices.ContainsFunc(unserved, isOld) {
		return Cause{}
	}
	t.Responses.set(unserved, partitions.CannotTell)
	return Cause{Text: "broker " + decimal(node) + " is probably still creating its partitions"}
}

// probeIfAllowed sends one key first, unless Kafka allowed the last probe, because Kafka logs each key that it denies.
func (i *Inspector) probeIfAllowed(ctx context.Context, lease *pool.Lease, t kafkawire.KeyType, keys []string) ([]kafkawire.ErrorCode, error) {
	if t == kafkawire.KeyTypeShare { // the caller has seen the permission
		codes, err := probeShares(ctx, lease, keys)
		if slices.Contains(codes, kafkawire.ErrClusterAuthorizationFailed) {
			i.mayProbe[t].Store(false)
		}
		return codes, err
	}
	first := 1
	if i.mayProbe[t].Load() {
		first = len(keys)
	}
	codes, err := lease.Probe(ctx, t, keys[:first])
	if err != nil {
		return nil, err
	}
	i.mayProbe[t].Store(!denied(codes[0]))
	if denied(codes[0]) {
		return codes, nil
	}
	rest, err := lease.Probe(ctx, t, keys[first:])
	return append(codes, rest...), err
}

// checkLeadership is for partitions whose keys a broker refuses because it names another coordinator. Either it no
// longer leads them, or it puts the keys into other partitions (resized.go). Its own Metadata shows which.
func (t *Topic) checkLeadership(ctx context.Context, lease *pool.Lease, node int32, indexes []int32) {
	if indexes == nil {
		return
	}
	t.Responses.set(indexes, partitions.HasLeft)
	own, err := readTopic(ctx, lease, t.KeyType)
	if err != nil {
		return
	}
	stillLed := slices.DeleteFunc(own.ledWith(node, partitions.NotAsked), func(index int32) bool { return !slices.Contains(indexes, index) })
	t.Responses.set(stillLed, partitions.NotAsked)
}

var cannotTell = Cause{Text: "this Kafka version doesn't report it"}

func responseOf(code kafkawire.ErrorCode) partitions.Response {
	switch code {
	case kafkawire.ErrNone:
		return partitions.Serves
	case kafkawire.ErrCoordinatorLoadInProgress:
		return partitions.Loads
	case kafkawire.ErrNotCoordinator, kafkawire.ErrCoordinatorNotAvailable:
		return partitions.Refuses
	default: // it concerns only this key
		return partitions.NotAsked
	}
}

func isAboutPartition(code kafkawire.ErrorCode) bool { return responseOf(code) != partitions.NotAsked }

// namesAnother reports whether a broker names another coordinator for a key.
func namesAnother(ctx context.Context, lease *pool.Lease, t kafkawire.KeyType, key string, node int32) bool {
	var resp kafkawire.FindCoordinatorResponse
	err := lease.Do(ctx, &kafkawire.FindCoordinatorRequest{KeyType: t, Keys: []string{key}}, &resp)
	if err != nil || len(resp.Coordinators) != 1 {
		return false
	}
	found := resp.Coordinators[0]
	return found.ErrorCode == kafkawire.ErrNone && found.NodeID != node
}

// madeUpKeys returns a key in each of the partitions, which must be sorted. It is very unlikely that they exist. For a
// partition that no key can have, because a broker left out other partitions, the key is in any partition.
func (t *Topic) madeUpKeys(indexes []int32) []string {
	const perPartition = 100 // far more attempts than a partition needs
	keys := fill(make([]string, len(indexes)), probeKey)
	for n, missing := 0, len(keys); missing > 0 && n < perPartition*int(t.Size()); n++ {
		key := t.madeUpKey(n)
		at, wanted := slices.BinarySearch(indexes, partitions.Of(t.KeyType, key, t.Size()))
		if wanted && keys[at] == probeKey {
			keys[at] = key
			missing--
		}
	}
	return keys
}

// madeUpKey returns another key for each n. A share partition names a partition of the internal topic itself, because
// Kafka logs an error for a partition that does not exist. Many have the same group, so they fit into one request.
func (t *Topic) madeUpKey(n int) string {
	if t.KeyType != kafkawire.KeyTypeShare {
		return probeKey + "-" + strconv.Itoa(n)
	}
	size := len(t.Partitions)
	return kafkawire.SharePartition{GroupID: probeKey + "-" + strconv.Itoa(n/size), TopicID: t.id, Partition: t.Partitions[n%size].Index}.String()
}

// servingGap says why coordsvc has no word from some leaders.
func (t *Topic) servingGap(why Cause) Gap {
	return Gap{Kind: GapServing, Fact: "whether the leaders serve the partitions of " + t.Name, Cause: why, Topic: t}
}

// FailedDisks returns the running brokers whose replicas of the topic are offline, sorted.
func (t *Topic) FailedDisks() (nodes []int32) {
	for n := range t.Partitions {
		nodes = append(nodes, t.Partitions[n].OnFailedDisk...)
	}
	slices.Sort(nodes)
	return slices.Compact(nodes)
}
