package verdict

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/coordsvc/coordsvc/service/internal/inspect"
	"github.com/coordsvc/coordsvc/service/internal/partitions"
)

// A Stop has the facts about brokers that stop together. The rules read them.
type Stop struct {
	// Brokers are the brokers that stop, sorted.
	Brokers []int32
	// Partitions are the partitions that these brokers lead or follow.
	Partitions Partitions

	view   *inspect.View
	survey *inspect.Survey // nil before Judge; Silent and Loading have only involved brokers
}

// NewStop predicts the fate of each partition. The view must have all key types.
func NewStop(view *inspect.View, brokers []int32) *Stop {
	s := &Stop{Brokers: distinct(brokers), view: view}
	for t := range view.Topics {
		topic := &view.Topics[t]
		for i := range topic.Partitions {
			if p := &topic.Partitions[i]; p.Hosts(s.Brokers) {
				next, fate := p.IfStopped(s.Brokers, topic.MinInSync)
				s.Partitions = append(s.Partitions, Partition{Partition: p, Topic: topic, NextLeader: next, Fate: fate})
			}
		}
	}
	return s
}

// StopsAll reports whether no running broker would remain.
func (s *Stop) StopsAll() bool { return len(s.remaining(s.view.Brokers)) == 0 }

// remaining returns the nodes that do not stop.
func (s *Stop) remaining(nodes []int32) []int32 {
	return filter(nodes, func(node int32) bool { return !slices.Contains(s.Brokers, node) })
}

// LeadersOfChanged returns the brokers whose keys of the topic the survey must count.
func (s *Stop) LeadersOfChanged(topic *inspect.Topic) []int32 {
	changed := filter(s.Partitions, func(p Partition) bool { return p.Topic == topic && p.Fate != partitions.Stays && !p.leaderless() })
	return changed.brokers(func(p Partition) []int32 { return []int32{p.Leader} })
}

// Involved returns the running brokers that the verdict relies on: the leaders of the partitions,
// and the in-sync replicas that remain. The survey must check them.
func (s *Stop) Involved() []int32 {
	nodes := s.Partitions.brokers(func(p Partition) []int32 { return append(s.remaining(p.InSync), p.Leader) })
	return filter(nodes, func(node int32) bool { return slices.Contains(s.view.Brokers, node) })
}

// addSurvey drops what the survey says about brokers that are not involved. So a survey of all
// brokers gives the same verdict as a survey for this stop.
func (s *Stop) addSurvey(survey *inspect.Survey) {
	s.survey = &inspect.Survey{Counts: survey.Counts, Silent: map[int32]string{}}
	for _, node := range s.Involved() {
		if why, silent := survey.Silent[node]; silent {
			s.survey.Silent[node] = why
		} else if slices.Contains(survey.Loading, node) {
			s.survey.Loading = append(s.survey.Loading, node)
		}
	}
	for i := range s.Partitions {
		if p := &s.Partitions[i]; p.Fate != partitions.Stays {
			count := survey.Counts[p.Topic.KeyType]
			p.Keys, p.counted = count.Keys[p.Index], count.Covers(p.Partition)
		}
	}
}

// silent returns the involved brokers that did not respond.
func (s *Stop) silent() []int32 { return slices.Sorted(maps.Keys(s.survey.Silent)) }

// gaps returns all facts that coordsvc could not see, whether they decide or not.
func (s *Stop) gaps() []inspect.Gap {
	gaps := slices.Clone(s.view.Gaps)
	for t := range s.view.Topics {
		gaps = append(gaps, s.view.Topics[t].Leaderless(func(p *partitions.Partition) bool { return p.Hosts(s.Brokers) })...)
	}
	for _, node := range s.silent() {
		gaps = append(gaps, inspect.Gap{
			Kind: inspect.GapBroker, Fact: fmt.Sprintf("whether broker %d works", node), Cause: inspect.Cause{Text: s.survey.Silent[node]}, Brokers: []int32{node},
		})
	}
	for _, topic := range s.view.Topics {
		gaps = append(gaps, s.survey.Counts[topic.KeyType].Gaps...)
	}
	return gaps
}

// topicsWithGap returns the names of the topics of which the view lacks this kind of fact.
func (s *Stop) topicsWithGap(kind inspect.GapKind) (names []string) {
	for _, gap := range s.view.Gaps {
		if gap.Kind == kind && gap.Topic != nil {
			names = append(names, gap.Topic.Name)
		}
	}
	return names
}

// filter returns nil if it keeps nothing.
func filter[List ~[]T, T any](list List, keep func(T) bool) (kept List) {
	for _, element := range list {
		if keep(element) {
			kept = append(kept, element)
		}
	}
	return kept
}

func distinct[T cmp.Ordered](list []T) []T { return slices.Compact(slices.Sorted(slices.Values(list))) }
