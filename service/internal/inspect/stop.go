package inspect

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/coordsvc/coordsvc/internal/english"
	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/service/internal/partitions"
)

// A Verdict says whether brokers may stop.
type Verdict int

const (
	// Safe means that every partition keeps a coordinator and can commit, that every
	// replica is in sync, and that no coordinator is loading.
	Safe Verdict = iota + 1
	// Wait means that every partition keeps a coordinator and can commit, but a replica is
	// not in sync or a coordinator is loading.
	Wait
	// NotSafe means that a partition would have no coordinator, or could not commit.
	NotSafe
	// Unknown means that coordsvc could not see a fact that decides.
	Unknown
)

// A StopReport says what happens if some brokers stop together.
type StopReport struct {
	Stopping []int32
	Verdict  Verdict
	// Partitions are those that the brokers lead or follow.
	Partitions []StoppedPartition
	// Lagging are the brokers with a replica that is not in sync, and Loading those that
	// are loading keys.
	Lagging, Loading []int32
	// Undecided names the facts that would decide, and NotSeen these and all others that
	// coordsvc could not see.
	Undecided, NotSeen []string
}

// Down returns the brokers of Lagging that do not run.
func (r *StopReport) Down() (nodes []int32) {
	for _, node := range r.Lagging {
		if slices.ContainsFunc(r.Partitions, func(p StoppedPartition) bool { return slices.Contains(p.Partition.Offline, node) }) {
			nodes = append(nodes, node)
		}
	}
	return nodes
}

// A StoppedPartition is a partition after the brokers have stopped.
type StoppedPartition struct {
	Topic     *Topic
	Partition *partitions.Partition
	// Leader is the leader after the stop, or [kafkawire.NoNode].
	Leader int32
	Fate   partitions.Fate
	// Keys is the number of keys. It is 0 if nothing changes for them.
	Keys uint32
}

// A WrongBrokersError says that a question about stopping these brokers makes no sense.
type WrongBrokersError struct{ Problem string }

func (e *WrongBrokersError) Error() string { return e.Problem }

// ErrNoTopic means that the cluster has no internal topic yet, so no broker coordinates
// a key.
var ErrNoTopic = errors.New("the cluster has no internal topic yet")

// OkToStop finds out what happens if the brokers stop together. It returns a
// [*WrongBrokersError] for brokers that are unknown or down, and for all brokers of the
// cluster.
func (i *Inspector) OkToStop(ctx context.Context, nodes []int32) (*StopReport, error) {
	view, err := i.View(ctx, kafkawire.KeyTypeGroup, kafkawire.KeyTypeTransaction, kafkawire.KeyTypeShare)
	if err != nil {
		return nil, err
	}
	if err := view.checkBrokers(nodes); err != nil {
		return nil, err
	}
	if !slices.ContainsFunc(view.Topics, func(t Topic) bool { return t.State != Missing }) {
		return nil, ErrNoTopic
	}
	r := newStopReport(view, nodes)
	r.finish(view, i.Survey(ctx, view, r.leadersOfChanged, r.involved(view)))
	return r, nil
}

// StopEach returns for each of view.Brokers what happens if it stops alone. The view must have all
// key types, and the survey all brokers.
func StopEach(view *View, s *Survey) []*StopReport {
	reports := make([]*StopReport, len(view.Brokers))
	for n, node := range view.Brokers {
		reports[n] = newStopReport(view, []int32{node})
		reports[n].finish(view, s)
	}
	if len(reports) == 1 { // no broker would remain
		reports[0].Verdict = NotSafe
	}
	return reports
}

func newStopReport(view *View, nodes []int32) *StopReport {
	r := &StopReport{Stopping: nodes, NotSeen: slices.Clone(view.NotSeen), Undecided: slices.Clone(view.NotSeen)}
	for t := range view.Topics {
		r.add(&view.Topics[t], nodes)
	}
	return r
}

func (view *View) checkBrokers(nodes []int32) error {
	running := "running brokers: " + english.And(view.Brokers)
	for _, node := range nodes {
		if slices.Contains(view.Brokers, node) {
			continue
		}
		for t := range view.Topics {
			if slices.ContainsFunc(view.Topics[t].Partitions, func(p partitions.Partition) bool { return slices.Contains(p.Replicas, node) }) {
				return &WrongBrokersError{fmt.Sprintf("broker %d is already down; %s", node, running)}
			}
		}
		return &WrongBrokersError{fmt.Sprintf("the cluster has no broker %d; %s", node, running)}
	}
	if !slices.ContainsFunc(view.Brokers, func(b int32) bool { return !slices.Contains(nodes, b) }) {
		return &WrongBrokersError{fmt.Sprintf("no broker would remain; name fewer brokers than are running (%s)", english.And(view.Brokers))}
	}
	return nil
}

// add adds the partitions of a topic that the brokers lead or follow.
func (r *StopReport) add(topic *Topic, nodes []int32) {
	for i := range topic.Partitions {
		p := &topic.Partitions[i]
		if !p.Hosts(nodes) {
			continue
		}
		leader, fate := p.IfStopped(nodes, topic.MinInSync)
		r.Partitions = append(r.Partitions, StoppedPartition{Topic: topic, Partition: p, Leader: leader, Fate: fate})
		r.Lagging = append(r.Lagging, p.Lagging()...)
	}
	slices.Sort(r.Lagging)
	r.Lagging = slices.Compact(r.Lagging)
	r.NotSeen = append(r.NotSeen, topic.Leaderless(func(p *partitions.Partition) bool { return p.Hosts(nodes) })...)
}

func (r *StopReport) leadersOfChanged(topic *Topic) []int32 {
	var nodes []int32
	for i := range r.Partitions {
		p := &r.Partitions[i]
		if p.Topic == topic && p.Fate != partitions.Stays && p.Partition.Leader != kafkawire.NoNode {
			nodes = append(nodes, p.Partition.Leader)
		}
	}
	slices.Sort(nodes)
	return slices.Compact(nodes)
}

// involved returns the running brokers that the verdict relies on: the leaders of the partitions,
// and the in-sync replicas that remain.
func (r *StopReport) involved(view *View) []int32 {
	return slices.DeleteFunc(slices.Clone(view.Brokers), func(node int32) bool {
		return !slices.ContainsFunc(r.Partitions, func(p StoppedPartition) bool {
			return p.Partition.Leader == node || slices.Contains(p.Partition.InSync, node) && !slices.Contains(r.Stopping, node)
		})
	})
}

// finish adds the numbers of keys, the brokers that are loading or silent, and the verdict.
func (r *StopReport) finish(view *View, s *Survey) {
	for _, node := range r.involved(view) {
		if why, silent := s.Silent[node]; silent {
			what := fmt.Sprintf("whether broker %d works: %s", node, why)
			r.Undecided, r.NotSeen = append(r.Undecided, what), append(r.NotSeen, what)
		} else if slices.Contains(s.loading, node) {
			r.Loading = append(r.Loading, node)
		}
	}
	for t := range view.Topics {
		r.NotSeen = append(r.NotSeen, s.Counts[view.Topics[t].KeyType].NotSeen...)
	}
	for n := range r.Partitions {
		if p := &r.Partitions[n]; p.Fate != partitions.Stays {
			p.Keys = s.Counts[p.Topic.KeyType].Keys[p.Partition.Index]
		}
	}
	r.decide()
}

func (r *StopReport) decide() {
	bad := func(p StoppedPartition) bool {
		return p.Fate == partitions.NoCoordinator || p.Fate == partitions.CommitsFail
	}
	switch {
	case slices.ContainsFunc(r.Partitions, bad):
		r.Verdict = NotSafe
	case len(r.Undecided) > 0:
		r.Verdict = Unknown
	case len(r.Lagging) > 0 || len(r.Loading) > 0:
		r.Verdict = Wait
	default:
		r.Verdict = Safe
	}
}
