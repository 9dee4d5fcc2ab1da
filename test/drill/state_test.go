package drill

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

const zooKeeperRelease = "2.8.2"

var releases = []string{"4.4.0", "3.9.2", zooKeeperRelease}

// A role names a broker by its distance from the active controller, which Kafka chooses.
// All topics are laid out evenly, so a seed gives the same state with every controller.
type role int

func (r role) String() string { return string(rune('A' + r)) }

// A kind is a kind of fault. The drill applies faults in this order, because the first
// kinds need a working controller.
type kind int

const (
	damage kind = iota
	throttle
	cutReplication
	failDisk
	stop
	kill
	freeze
	cutFromControllers
	cut
	stopZooKeeper
	freezeZooKeeper
	forget
	kinds // their number
)

var kindNames = [kinds]string{
	"damage a partition", "throttle a replica", "cut replication", "fail a disk", "stop", "kill", "freeze",
	"cut from the controllers", "cut from all nodes", "stop ZooKeeper", "freeze ZooKeeper", "forget connections",
}

func (k kind) String() string { return kindNames[k] }

func (k kind) hitsBroker() bool { return k <= cut }

func (k kind) hitsZooKeeper() bool { return k == stopZooKeeper || k == freezeZooKeeper }

// removesBroker reports whether a working controller drops the broker from Metadata.
func (k kind) removesBroker() bool { return k >= stop && k <= cut }

type fault struct {
	kind   kind
	broker role
}

func (f fault) String() string {
	if !f.kind.hitsBroker() {
		return f.kind.String()
	}
	return fmt.Sprintf("%v (%v)", f.kind, f.broker)
}

// excludes reports whether the drill cannot build both faults in one state.
func (f fault) excludes(other fault) bool {
	if f.kind.removesBroker() && other.kind.removesBroker() {
		return f.broker == other.broker
	}
	bothZooKeeper := f.kind.hitsZooKeeper() && other.kind.hitsZooKeeper()
	return f.kind == other.kind || bothZooKeeper
}

type topic struct {
	name     string
	replicas int
	min      int
}

// A state is all that a seed determines.
type state struct {
	seed        uint64
	release     string
	topics      []topic // of users; the first has followers
	internalMin int
	faults      []fault
	order       []role // of the bootstrap list, and of the candidates for a stop
}

func draw(seed uint64) state {
	random := rand.New(rand.NewPCG(seed, 0))
	oneOf := func(values ...int) int { return values[random.IntN(len(values))] }
	s := state{seed: seed, release: releases[seed%uint64(len(releases))]}
	// Most states leave room for a stop. Otherwise the drill would rarely see SAFE.
	s.internalMin = oneOf(1, 1, 1, 1, 2, 2, 2, 2, 2, 3)
	for i, replicas := range []int{oneOf(2, 3, 3, 3), oneOf(1, 2, 2, 3, 3, 3, 3, 3)} {
		minimum := max(1, replicas-oneOf(0, 1, 1, 1, 1, 2, 2, 2, 2, 2))
		s.topics = append(s.topics, topic{fmt.Sprintf("drill-%d-%d", seed, i), replicas, minimum})
	}
	for _, r := range random.Perm(brokers) {
		s.order = append(s.order, role(r))
	}
	count := 1 + random.IntN(2)
	if random.IntN(20) == 0 {
		count = 0
	}
	for len(s.faults) < count {
		f := fault{kind(random.IntN(int(kinds))), role(random.IntN(brokers))}
		possible := s.usesZooKeeper() || !f.kind.hitsZooKeeper()
		if possible && !slices.ContainsFunc(s.faults, f.excludes) {
			s.faults = append(s.faults, f)
		}
	}
	slices.SortStableFunc(s.faults, func(a, b fault) int { return cmp.Compare(a.kind, b.kind) })
	return s
}

func (s state) usesZooKeeper() bool { return s.release == zooKeeperRelease }

func (s state) has(wanted ...kind) bool {
	return slices.ContainsFunc(s.faults, func(f fault) bool { return slices.Contains(wanted, f.kind) })
}

// kafkaIsHealthy reports whether no fault touches Kafka itself.
func (s state) kafkaIsHealthy() bool {
	return !slices.ContainsFunc(s.faults, func(f fault) bool { return f.kind != forget })
}

// survivesStop reports whether the healthy cluster can spare any one broker.
func (s state) survivesStop() bool {
	needsAll := func(t topic) bool { return t.min == t.replicas }
	return s.internalMin < brokers && !slices.ContainsFunc(s.topics, needsAll)
}

func (s state) String() string {
	var faults, topics []string
	for _, f := range s.faults {
		faults = append(faults, f.String())
	}
	for _, t := range s.topics {
		topics = append(topics, fmt.Sprintf("%d replicas min %d", t.replicas, t.min))
	}
	return fmt.Sprintf("Kafka %s, %s; topics with %s, internal min %d",
		s.release, cmp.Or(strings.Join(faults, " + "), "no fault"), strings.Join(topics, " and "), s.internalMin)
}

func TestSeedDeterminesState(t *testing.T) {
	for seed := range uint64(100) {
		require.Equal(t, draw(seed), draw(seed))
	}
}

func TestSeedsDrawAllFaults(t *testing.T) {
	seenKinds := map[kind]bool{}
	seenCounts := map[int]bool{}
	for seed := range uint64(150) {
		s := draw(seed)
		seenCounts[len(s.faults)] = true
		for _, f := range s.faults {
			seenKinds[f.kind] = true
		}
	}
	require.Len(t, seenKinds, int(kinds))
	require.Equal(t, map[int]bool{0: true, 1: true, 2: true}, seenCounts)
}
