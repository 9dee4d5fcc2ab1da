package console

import (
	"fmt"
	"slices"
	"strings"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/internal/text/english"
)

type partition = coordsvcv1.KeyPartition

// partitions is a list of coordinator partitions, sorted as the API returns them: by key type, then by number.
type partitions []*partition

func (list partitions) where(keep func(*partition) bool) (kept partitions) {
	for _, p := range list {
		if keep(p) {
			kept = append(kept, p)
		}
	}
	return kept
}

func (list partitions) of(kind *keyKind) partitions {
	return list.where(func(p *partition) bool { return p.GetKeyType() == kind.Type })
}

func (list partitions) ledBy(nodes ...int32) partitions {
	return list.where(func(p *partition) bool { return p.Leader != nil && slices.Contains(nodes, p.GetLeader()) })
}

func (list partitions) withFate(fates ...coordsvcv1.Fate) partitions {
	return list.where(func(p *partition) bool { return slices.Contains(fates, p.GetFate()) })
}

func (list partitions) keys() (n int) {
	for _, p := range list {
		n += int(p.GetKeys())
	}
	return n
}

// totalOf returns how many groups or transactional ids a broker coordinates, and whether coordsvc could count them all.
func totalOf(resp *coordsvcv1.ListPartitionsResponse, node int32, kind *keyKind) (keys int, complete bool) {
	b := withNode(resp.GetTotals(), node)
	total := map[*keyKind]*coordsvcv1.Total{groups: b.GetGroups(), transactions: b.GetTransactionalIds()}[kind]
	return int(total.GetCount()), total.GetComplete()
}

// collect applies a function to each partition, and returns all the resulting numbers, sorted and without duplicates.
func (list partitions) collect(of func(*partition) []int32) (numbers []int32) {
	for _, p := range list {
		numbers = append(numbers, of(p)...)
	}
	return distinct(numbers)
}

func (list partitions) indexes() []int32 {
	return list.collect(func(p *partition) []int32 { return []int32{p.GetPartition()} })
}

// contents describes the keys in the partitions, such as "51 groups and 3 transactional ids". If no keys are known, it
// gives the number of partitions instead.
func (list partitions) contents() string {
	var counts []string
	for _, kind := range listedKinds {
		if n := list.of(kind).keys(); n > 0 {
			counts = append(counts, kind.count(n))
		}
	}
	if counts == nil {
		return english.Count(len(list), "partition")
	}
	return english.And(counts)
}

const maxNamedPartitions = 3

// names returns a text that lists the first few partitions and counts the rest, as in "__consumer_offsets-4, -9, -11 and
// 5 more".
func (list partitions) names() string {
	var names []string
	for i, p := range list[:min(len(list), maxNamedPartitions)] {
		topic := p.GetTopic()
		if i > 0 && topic == list[i-1].GetTopic() {
			topic = ""
		} else if i > 1 { // another topic name would make the text too long for one line
			break
		}
		names = append(names, topic+"-"+decimal(p.GetPartition()))
	}
	if more := len(list) - len(names); more > 0 {
		return fmt.Sprintf("%s and %d more", strings.Join(names, ", "), more)
	}
	return strings.Join(names, ", ")
}

// causes summarizes what is wrong with the partitions. It states the first partition's problem, and names the first few
// partitions with exactly that problem text. Partitions with any other text are only counted, as in "2 other partitions
// have a similar problem".
func (list partitions) causes() string {
	alike := list.where(func(p *partition) bool { return p.GetProblem() == list[0].GetProblem() })
	text := alike.names() + ": " + list[0].GetProblem()
	if others := len(list) - len(alike); others > 0 {
		text += " " + english.Count(others, "other partition") + english.Form(others, " has", " have") + " a similar problem."
	}
	return text
}

// keysLink returns the URL of the page that lists the keys of one type in the given partitions, or "" if no keys of that
// type were counted in them.
func (p *page) keysLink(kind *keyKind, list partitions) string {
	if list = list.of(kind); list.keys() == 0 {
		return ""
	}
	return p.Link("keys", "keyType", kind.Type, "partitions", list.indexes())
}

func leaderless(p *partition) bool { return p.Leader == nil }

func lagging(p *partition) []int32 { return without(p.GetReplicas(), p.GetInSync()) }

func without(nodes, others []int32) []int32 {
	return slices.DeleteFunc(slices.Clone(nodes), func(n int32) bool { return slices.Contains(others, n) })
}

func distinct(numbers []int32) []int32 { return slices.Compact(slices.Sorted(slices.Values(numbers))) }
