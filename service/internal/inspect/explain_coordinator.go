package inspect

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"

	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/pool"
	"github.com/coordsvc/coordsvc/service/internal/partitions"
)

// askCoordinators handles the keys that have no [Finding] (diagnosis) yet. It asks each key's coordinator about the key,
// and sets the key's finding and description. It asks all coordinators in parallel, and uses one connection at a time for
// each coordinator.
func (i *Inspector) askCoordinators(ctx context.Context, view *View, all []Explanation, how detail) {
	var unresolved []*Explanation
	for n := range all {
		if all[n].Finding == "" {
			unresolved = append(unresolved, &all[n])
		}
	}
	eachCoordinator(unresolved, func(node int32, keys []*Explanation) {
		i.askCoordinator(ctx, view, node, keys, how)
		i.checkRefusals(ctx, view, node, withFinding(keys, NotServing))
	})
}

// eachCoordinator divides the keys by coordinator, calls f for all coordinators at the same time, and waits for the calls.
func eachCoordinator(all []*Explanation, f func(node int32, keys []*Explanation)) {
	byNode := map[int32][]*Explanation{}
	for _, e := range all {
		byNode[e.Found.NodeID] = append(byNode[e.Found.NodeID], e)
	}
	var wait sync.WaitGroup
	for node, keys := range byNode {
		wait.Go(func() { f(node, keys) })
	}
	wait.Wait()
}

// askOtherCoordinators takes a second look at the keys diagnosed as [PartitionsChanged]. A key's coordinator is normally
// the leader of the key's partition. For these keys, FindCoordinator may have named a different broker, which may still
// serve the key. So askOtherCoordinators asks the named broker, and stores the result in [Explanation.AtCoordinator]. It
// skips a key whose lookup failed.
func (i *Inspector) askOtherCoordinators(ctx context.Context, view *View, all []Explanation, how detail) {
	asked := make([]Explanation, len(all))
	for n, e := range all {
		asked[n].Finding = e.Finding
		if e.Finding == PartitionsChanged && e.Found.Err == nil {
			// Copy only the key, the topic and the lookup result. Partition must stay unset: Kafka routes this key to an
			// unexpected broker, so the partition that coordsvc computed for the key is probably wrong.
			asked[n] = Explanation{Key: e.Key, Topic: e.Topic, Found: e.Found}
		}
	}
	i.askCoordinators(ctx, view, asked, how)
	for n, e := range asked {
		if e.Found != nil {
			all[n].AtCoordinator, all[n].OnlyPinged, all[n].Description = e.Finding, e.OnlyPinged, e.Description
		}
	}
}

// askCoordinator asks one coordinator whether it serves the keys. For groups and transactional ids, it then requests
// descriptions of the keys that the coordinator serves.
func (i *Inspector) askCoordinator(ctx context.Context, view *View, node int32, all []*Explanation, how detail) {
	t := view.Topics[0].KeyType
	_, err := askTwice(ctx, i.cluster, view, node, func(ctx context.Context, lease *pool.Lease) (any, error) {
		return nil, probeAll(ctx, lease, t, withFinding(all, ""))
	})

	unresolved := withFinding(all, "")
	// errUnanswered would blame the coordinator, but a coordinator that answered for some keys isn't hung. The call just had
	// too little time for all keys, so report that the call's deadline has passed.
	if errors.Is(err, errUnanswered) && len(unresolved) < len(all) {
		err = context.DeadlineExceeded
	}
	state := i.noteResult(view, node, err)
	for _, e := range unresolved {
		e.Finding, e.Coordinator = Unreachable, state
		if state.OutOfTime {
			e.Finding = NotChecked
		}
		e.response = responseAfter(state)
	}

	serving := withFinding(all, Serving)
	switch {
	case !Listable(t):
		if err == nil && len(serving) > 0 {
			i.checkShareKeys(ctx, view, node, all)
		}
	case err != nil:
		noteUndescribed(serving, err)
	default:
		i.describeAll(ctx, t, node, serving, how)
	}
}

// checkShareKeys asks a share coordinator that responds whether it serves the keys. If that is cut short, it says so in
// [Explanation.DescriptionNotSeen].
func (i *Inspector) checkShareKeys(ctx context.Context, view *View, node int32, all []*Explanation) {
	why, err := askNode(ctx, i.cluster, node, func(ctx context.Context, lease *pool.Lease) (Cause, error) {
		return i.askShareCoordinator(ctx, lease, view, node, all)
	})
	if err != nil {
		why = failed(err)
	}
	if gap := new(all[0].Topic.servingGap(why)); gap.Retry() != "" {
		setNotSeen(withFinding(all, Serving), gap)
	}
}

// askShareCoordinator checks whether a share coordinator serves the partitions of the keys. The real keys may name topics
// that don't exist, so it asks about made-up keys that hash to the same partitions. The Cause says why it can't tell.
func (i *Inspector) askShareCoordinator(ctx context.Context, lease *pool.Lease, view *View, node int32, all []*Explanation) (Cause, error) {
	all = slices.DeleteFunc(slices.Clone(all), func(e *Explanation) bool { return e.Partition == nil })
	if len(all) == 0 {
		return Cause{}, nil
	}
	var indexes []int32
	for _, e := range all {
		indexes = append(indexes, e.Partition.Index)
	}
	slices.Sort(indexes)
	indexes = slices.Compact(indexes)
	topic := all[0].Topic

	// This request requires CLUSTER_ACTION. FindCoordinator for share keys requires the same permission and has already
	// succeeded, so there is no need to check for it.
	why, err := i.askLeaderOn(ctx, lease, view, topic, node, indexes)
	if err != nil {
		return Cause{}, err // OnlyPinged stays set, because this check failed
	}

	for _, e := range all {
		if response := topic.Responses.Of(e.Partition.Index); responseFindings[response] != "" {
			e.Finding, e.response = responseFindings[response], response
			e.OnlyPinged = false
		}
	}

	return why, nil
}

func withFinding(all []*Explanation, f Finding) []*Explanation {
	return slices.DeleteFunc(slices.Clone(all), func(e *Explanation) bool { return e.Finding != f })
}

// probeAll finds out whether a coordinator serves the keys, and records each result in Explanation.Finding. Where Kafka
// offers no suitable request, probeAll checks only that the broker responds, and sets Explanation.OnlyPinged.
func probeAll(ctx context.Context, lease *pool.Lease, t kafkawire.KeyType, all []*Explanation) error {
	// A share coordinator doesn't answer a question about a key until its own earlier writes have been
	// replicated. If a follower is slow, the request can time out, and a healthy coordinator looks hung. So
	// for share keys, only ping the broker.
	if !Listable(t) {
		return ping(ctx, lease, all)
	}

	// Pick one key from each partition, and ask the coordinator whether it serves those keys. An answer such as "still
	// loading" applies to all keys of that partition. An answer such as "not authorized" applies only to the picked key. In
	// that case, a second round asks about the partition's other keys.
	var first []*Explanation
	byPartition := map[int32][]*Explanation{}
	for _, e := range all {
		if e.Partition == nil || byPartition[e.Partition.Index] == nil {
			first = append(first, e)
		}
		if e.Partition != nil {
			byPartition[e.Partition.Index] = append(byPartition[e.Partition.Index], e)
		}
	}

	codes, err := probeEach(ctx, lease, t, first)
	if pool.KindOf(err) == pool.Unsupported { // Kafka before 0.10.2 for groups, and before 3.0 for transactional ids
		return ping(ctx, lease, all)
	}
	for n, code := range codes {
		if p := first[n].Partition; p != nil && isAboutPartition(code) {
			for _, e := range byPartition[p.Index] {
				e.Finding = first[n].Finding
			}
		}
	}

	if rest := withFinding(all, ""); err == nil && len(rest) > 0 {
		_, err = probeEach(ctx, lease, t, rest)
	}
	return err
}

// probeEach asks the coordinator whether it serves each key, and returns the coordinator's error codes. It also turns each
// code into a diagnosis (a [Finding]), which it stores in the key's Explanation.
func probeEach(ctx context.Context, lease *pool.Lease, t kafkawire.KeyType, all []*Explanation) ([]kafkawire.ErrorCode, error) {
	codes, err := probe(ctx, lease, t, keysOfAll(all))
	for n, code := range codes {
		all[n].setFinding(findingOf(code))
		all[n].response = responseOf(code)
	}
	return codes, err
}

func keysOfAll(all []*Explanation) []string {
	keys := make([]string, len(all))
	for n, e := range all {
		keys[n] = e.Key
	}
	return keys
}

// responseFindings holds the finding for each response that shows whether a coordinator serves a partition.
var responseFindings = map[partitions.Response]Finding{partitions.Serves: Serving, partitions.Loads: Loading, partitions.Refuses: NotServing}

// findingOf returns the finding for the code that a coordinator returns for a key.
func findingOf(code kafkawire.ErrorCode) Finding {
	if denied(code) {
		return NotAllowed
	}
	return cmp.Or(responseFindings[responseOf(code)], NotServing)
}

// ping checks that a coordinator responds. If so, it marks the keys as Serving, and sets OnlyPinged to show that nothing
// more was checked. For a broker older than Kafka 0.10, ping sends no request and trusts the open connection.
func ping(ctx context.Context, lease *pool.Lease, all []*Explanation) error {
	if speaks(lease, kafkawire.APIKeyMetadata, 1) { // v0 would list all topics
		if err := lease.Do(ctx, new(kafkawire.MetadataRequest), new(kafkawire.MetadataResponse)); err != nil {
			return err
		}
	}
	for _, e := range all {
		e.Finding, e.OnlyPinged = Serving, true
		e.response = partitions.Serves // assumed, because a ping shows nothing more
	}
	return nil
}
