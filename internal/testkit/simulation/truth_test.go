package simulation

import (
	"fmt"
	"hash/fnv"
	"math/rand/v2"
	"time"

	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
	"github.com/coordsvc/coordsvc/kafkawire"
)

// A truth is the history of partition leaders for the whole run, against which results are checked. As in Kafka, a key
// belongs to a partition of its type's internal topic, and the partition's leader is the coordinator.
type truth struct {
	partitions    map[kafkawire.KeyType][][]leaderTerm
	usesKafkaHash bool // keys map to partitions with Apache Kafka's hash, rather than another vendor's
}

// A leaderTerm is a period in which a partition has the same leader, or no leader. It lasts until the next term starts.
type leaderTerm struct {
	from time.Duration
	node int32
	code kafkawire.ErrorCode // the error that brokers return if the term has no leader
}

var keyTypes = []kafkawire.KeyType{kafkawire.KeyTypeGroup, kafkawire.KeyTypeTransaction, kafkawire.KeyTypeShare}

// newTruth generates the true history of partition leaders for a run. Leaders change at random until faultsEnd. After
// that, every partition has a leader.
func newTruth(r *rand.Rand, nodes int, faultsEnd time.Duration) truth {
	t := truth{partitions: map[kafkawire.KeyType][][]leaderTerm{}}
	pace := pick(r, 200*time.Millisecond, time.Second, 4*time.Second, time.Hour)
	for _, keyType := range keyTypes {
		partitions := make([][]leaderTerm, 1+r.IntN(6))
		for i := range partitions {
			partitions[i] = newTerms(r, nodes, pace, faultsEnd)
		}
		t.partitions[keyType] = partitions
	}
	return t
}

func newTerms(r *rand.Rand, nodes int, pace, faultsEnd time.Duration) []leaderTerm {
	leader := func() int32 { return 1 + r.Int32N(int32(nodes)) }
	terms := []leaderTerm{{node: leader()}}
	for at := between(r, 0, 2*pace); at < faultsEnd; at += between(r, pace/4, 2*pace) {
		if r.IntN(3) > 0 {
			terms = append(terms, leaderTerm{from: at, node: leader()})
			continue
		}
		code := pick(r, kafkawire.ErrCoordinatorNotAvailable, kafkawire.ErrCoordinatorLoadInProgress)
		terms = append(terms, leaderTerm{from: at, code: code})
		at += between(r, 0, pick(r, 100*time.Millisecond, time.Second, 4*time.Second))
		terms = append(terms, leaderTerm{from: min(at, faultsEnd), node: leader()})
	}
	return terms
}

func (t truth) terms(keyType kafkawire.KeyType, key string) []leaderTerm {
	return t.partitions[keyType][t.partition(keyType, key)]
}

func (t truth) partition(keyType kafkawire.KeyType, key string) int {
	n := len(t.partitions[keyType])
	if !t.usesKafkaHash {
		return int(hash(keyType, key) >> 32 % uint64(n)) // the hash's lowest bit correlates with Java's hash, so use the high bits
	}
	return kafkatest.PartitionOf(key, n)
}

// at returns which broker, if any, led the key's partition at the given time.
func (t truth) at(keyType kafkawire.KeyType, key string, when time.Duration) leaderTerm {
	return current(t.terms(keyType, key), when)
}

func current(terms []leaderTerm, when time.Duration) leaderTerm {
	for i := len(terms) - 1; i > 0; i-- {
		if terms[i].from <= when {
			return terms[i]
		}
	}
	return terms[0]
}

// ever reports whether the key's partition has a leader term that overlaps the time span s and satisfies the predicate.
// A term that only touches the start or end of s counts as overlapping.
func (t truth) ever(keyType kafkawire.KeyType, key string, s span, is func(leaderTerm) bool) bool {
	terms := t.terms(keyType, key)
	for i, g := range terms {
		if ends := i+1 < len(terms) && terms[i+1].from < s.from; !ends && g.from <= s.to && is(g) {
			return true
		}
	}
	return false
}

func hash(keyType kafkawire.KeyType, key string) uint64 {
	h := fnv.New64a()
	h.Write([]byte{byte(keyType)})
	h.Write([]byte(key))
	return h.Sum64()
}

// A span is an interval of simulated time, measured from the start of the run.
type span struct{ from, to time.Duration }

func (s span) contains(at time.Duration) bool { return s.from <= at && at < s.to }

func (s span) overlaps(o span) bool { return s.from <= o.to && o.from <= s.to }

func (s span) String() string { return fmt.Sprintf("%v-%v", round(s.from), round(s.to)) }

func round(d time.Duration) time.Duration {
	if d < time.Millisecond {
		return d
	}
	return d.Round(time.Millisecond)
}

func pick[T any](r *rand.Rand, of ...T) T { return of[r.IntN(len(of))] }

func between(r *rand.Rand, low, high time.Duration) time.Duration {
	if high <= low {
		return low
	}
	return low + time.Duration(r.Int64N(int64(high-low)))
}

// odds returns true with probability p.
func odds(r *rand.Rand, p float64) bool { return r.Float64() < p }
