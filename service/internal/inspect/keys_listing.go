package inspect

import (
	"cmp"
	"iter"
	"slices"
	"sort"
	"strings"
	"time"

	"github.com/coordsvc/coordsvc/internal/text/english"
)

// A PlacedKey is a key, its coordinator and its partition.
type PlacedKey struct {
	Key
	Node int32
	// Partition is the partition of the internal topic that stores the key, or -1 if coordsvc has no metadata
	// for that partition.
	Partition int32
}

// A Listing is the result of [Inspector.ListKeys], and never changes. It refers to the brokers' key lists instead of
// copying them, so a call that reads from it needs memory only for the one page of keys that it returns.
type Listing struct {
	// Began is when the listing was started. All of its requests to Kafka were sent later.
	Began time.Time
	Gaps  []Gap
	// Incomplete is true if keys may be missing for one of three reasons. First, a broker failed to return its whole list
	// (see [Keys.isCutShort]). Second, a selected partition is unknown or has no leader to ask. Third, we may have asked
	// the wrong brokers, because the Metadata may be stale or from another cluster. Keys that ACLs hide don't set this
	// field, and show only in Gaps.
	Incomplete bool

	topic   *Topic
	indexes []int32
	lists   []Keys
}

// From returns the keys in order of their names, starting at the given name. A key whose coordinator is changing can be
// in the lists of two brokers, but is returned only once.
func (l *Listing) From(first string) iter.Seq[PlacedKey] {
	return func(yield func(PlacedKey) bool) {
		var rests []Keys // the unread part of each list; none is empty, and they are sorted by first key
		add := func(rest Keys) {
			if len(rest.List) == 0 {
				return
			}
			at, _ := slices.BinarySearchFunc(rests, rest, func(a, b Keys) int {
				return cmp.Or(strings.Compare(a.List[0].ID, b.List[0].ID), cmp.Compare(a.Node, b.Node))
			})
			rests = slices.Insert(rests, at, rest)
		}

		for _, of := range l.lists {
			add(Keys{Node: of.Node, List: of.List[sort.Search(len(of.List), func(i int) bool { return of.List[i].ID >= first }):]})
		}

		var previous *Key
		for len(rests) > 0 {
			next := rests[0]
			rests = slices.Delete(rests, 0, 1)
			add(Keys{Node: next.Node, List: next.List[1:]})

			key := PlacedKey{Key: next.List[0], Node: next.Node, Partition: -1}
			if previous != nil && previous.ID == key.ID {
				continue
			}
			previous = &next.List[0]

			if p := l.topic.Of(key.ID); p != nil {
				key.Partition = p.Index
			}
			if selects(l.indexes, key.Partition) && !yield(key) {
				return
			}
		}
	}
}

// Stateless returns a [Gap] for the brokers that are too old to report the states of their groups, such as Stable or
// Empty. Their groups can't be filtered by state. The argument names the filters that the user would have to remove, such
// as "the state filter". Stateless returns nil if there is no such broker.
func (l *Listing) Stateless(filters []string) []Gap {
	var nodes []int32
	for _, of := range l.lists {
		if of.lacksStates() {
			nodes = append(nodes, of.Node)
		}
	}
	if nodes == nil {
		return nil
	}
	why := Cause{Text: "this broker doesn't report states, which need ListGroups v4; remove " + english.And(filters)}
	return []Gap{l.topic.keysGap("of "+english.Brokers(nodes), why, nodes...)}
}

// Bytes estimates the memory that the listing uses. Each key costs one Key struct, plus the key's bytes in the broker's
// response. The response stays in memory because the strings in Key point into it.
func (l *Listing) Bytes() (n int64) {
	const row, restOfResponse = 48, 16
	for _, of := range l.lists {
		for _, key := range of.List {
			n += int64(row + restOfResponse + len(key.ID) + len(key.State) + len(key.Type))
		}
	}
	return n
}
