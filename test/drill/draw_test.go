package drill

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func oneOf[T any](random *rand.Rand, values ...T) T { return values[random.IntN(len(values))] }

func draw(seed uint64) state {
	random := rand.New(rand.NewPCG(seed, 0))
	s := state{seed: seed, release: releases[seed%uint64(len(releases))]}
	// Most states leave room for a stop. Otherwise the drill would rarely see SAFE.
	s.internalMin = oneOf(random, 1, 1, 1, 1, 2, 2, 2, 2, 2, 3)
	for i, replicas := range []int{oneOf(random, 2, 3, 3, 3), oneOf(random, 1, 2, 2, 3, 3, 3, 3, 3)} {
		minimum := max(1, replicas-oneOf(random, 0, 1, 1, 1, 1, 2, 2, 2, 2, 2))
		s.topics = append(s.topics, topic{fmt.Sprintf("drill-%d-%d", seed, i), replicas, minimum})
	}
	for _, r := range random.Perm(brokers) {
		s.order = append(s.order, role(r))
	}

	// Two families have two seeds in ten each, so they can give up some to the transient faults.
	transient := map[uint64]kind{4: quickRestart, 8: briefPause}
	if how, ok := transient[seed%10]; ok && !s.inSecondHalf() {
		s.drawTransient(random, how)
		return s
	}

	// Any ten seeds in a row have each of these families, so that a short run misses none of them.
	switch seed % 10 {
	case 0, 3:
		s.drawTrouble(random)
	case 1, 4:
		s.drawSpareBroker(random)
	case 2:
		s.drawLostController(random)
	case 5:
		s.drawStuckHandlers(random)
	case 6:
		s.drawSlowBroker(random)
	case 7:
		s.drawSlowStart(random)
	default:
		s.drawOutage(random)
	}
	slices.SortStableFunc(s.faults, func(a, b fault) int { return cmp.Compare(a.kind, b.kind) })
	return s
}

// drawOutage draws up to two faults of Kafka. One of them may be that coordsvc's connections are forgotten.
func (s *state) drawOutage(random *rand.Rand) {
	possibleKinds := []kind{
		damage, throttle, cutReplication, failDisk, stop, kill, freeze, cutFromControllers, cut, stopZooKeeper, freezeZooKeeper, forget,
	}
	count := oneOf(random, 1, 2, 2)
	if random.IntN(20) == 0 {
		count = 0
	}
	for len(s.faults) < count {
		f := fault{kind: oneOf(random, possibleKinds...), broker: role(random.IntN(brokers))}
		possible := s.usesZooKeeper() || !f.kind.hitsZooKeeper()
		if possible && !slices.ContainsFunc(s.faults, f.excludes) {
			s.faults = append(s.faults, f)
		}
	}
}

// drawSpareBroker draws a fault after which the cluster can usually spare a broker, because that is
// where a false SAFE would hide. Some of these states have one minimum that forbids the stop.
func (s *state) drawSpareBroker(random *rand.Rand) {
	possible := []kind{throttle, failDisk}
	if s.usesZooKeeper() { // with KRaft, the quorum cannot lose a second node
		possible = append(possible, stop, stop, kill, kill, freeze)
	}
	s.faults = []fault{{kind: oneOf(random, possible...), broker: role(random.IntN(brokers))}}
	s.internalMin = 1
	for i := range s.topics {
		s.topics[i].replicas = brokers
		s.topics[i].min = 1
	}
	switch random.IntN(10) {
	case 0:
		s.internalMin = 2
	case 1:
		s.topics[0].min = 2
	}
}

// drawTrouble draws trouble between coordsvc and a healthy Kafka.
func (s *state) drawTrouble(random *rand.Rand) {
	// None of these requests can hold a broker's thread, so coordsvc has no reason to pause after losing one.
	apis := []kmsg.Key{kmsg.Metadata, kmsg.FindCoordinator, kmsg.ListGroups}
	if !s.usesZooKeeper() {
		apis = append(apis, kmsg.DescribeQuorum, kmsg.DescribeQuorum, kmsg.DescribeConfigs)
	}
	f := fault{kind: oneOf(random, forget, slowLink, slowLink, loseResponse, loseResponse, delayResponse, cutConnection, busyDay)}
	if f.kind.hitsResponse() {
		f.api = oneOf(random, apis...)
		f.count = oneOf(random, 1, 3)
	}
	s.faults = []fault{f}
	if f.kind.hitsResponse() && random.IntN(4) == 0 {
		s.faults = append(s.faults, fault{kind: slowLink})
	}
	s.secure = random.IntN(3) > 0
	s.leaveRoomForStop()
}

// inSecondHalf divides any 60 seeds in a row so that each family meets each release once in each half.
func (s *state) inSecondHalf() bool { return s.seed/30%2 == 1 }

// drawLostController draws the loss of the only dedicated controller, alone or together with a broker.
func (s *state) drawLostController(random *rand.Rand) {
	s.release = releases[s.seed/10%2] // these use KRaft
	s.faults = []fault{{kind: killController}}
	if s.seed/20%2 == 0 {
		s.faults = append(s.faults, fault{kind: kill, broker: role(random.IntN(brokers))})
	}
	s.leaveRoomForStop()
}

// drawStuckHandlers draws a broker whose request handlers are stuck. Its network threads still answer a login.
func (s *state) drawStuckHandlers(random *rand.Rand) {
	roles := random.Perm(brokers)
	s.faults = []fault{{kind: suspendHandlers, broker: role(roles[0])}}
	s.secure = s.inSecondHalf()
	// TLS needs a proxy for every broker, and a proxy would accept connections for a dead one.
	if !s.secure && random.IntN(3) == 0 {
		s.faults = append(s.faults, fault{kind: kill, broker: role(roles[1])})
	}
	s.leaveRoomForStop()
}

// drawSlowBroker draws a broker whose coordinator answers late. If another broker is dead, restarting the slow one
// would lose the quorum.
func (s *state) drawSlowBroker(random *rand.Rand) {
	roles := random.Perm(brokers)
	delay := oneOf(random, 2500*time.Millisecond, lateness)
	s.faults = []fault{{kind: slowBroker, broker: role(roles[0]), api: kmsg.OffsetFetch, delay: delay}}
	if s.inSecondHalf() {
		s.faults = append(s.faults, fault{kind: kill, broker: role(roles[1])})
	}
	s.leaveRoomForStop()
}

// drawSlowStart draws a broker that was restarted, and is still loading its logs.
func (s *state) drawSlowStart(random *rand.Rand) {
	s.faults = []fault{{kind: startSlowly, broker: role(random.IntN(brokers))}}
}

// drawTransient draws a quick restart or a brief pause. It spares the active controller, because an election would
// give coordsvc another reason to refuse, and so hide an outdated ISR.
func (s *state) drawTransient(random *rand.Rand, how kind) {
	s.faults = []fault{{kind: how, broker: oneOf[role](random, 1, 2)}}
	s.topics[0].replicas = 2 // the fault leaves a single in-sync replica
	s.leaveRoomForStop()
}

// leaveRoomForStop lets the healthy cluster spare a broker. NOT_SAFE outranks UNKNOWN, so it would hide the fault.
func (s *state) leaveRoomForStop() {
	s.internalMin = min(s.internalMin, brokers-1)
	for i, t := range s.topics {
		s.topics[i].replicas = max(t.replicas, 2)
		s.topics[i].min = min(t.min, s.topics[i].replicas-1)
	}
}

func TestSeedDeterminesState(t *testing.T) {
	for seed := range uint64(100) {
		require.Equal(t, draw(seed), draw(seed))
	}
}

func TestSeedsDrawAllFaults(t *testing.T) {
	seenKinds := map[kind]bool{}
	seenCounts := map[int]bool{}
	for seed := range uint64(300) {
		s := draw(seed)
		seenCounts[len(s.faults)] = true
		for _, f := range s.faults {
			seenKinds[f.kind] = true
		}
	}
	require.Len(t, seenKinds, int(kinds))
	require.Equal(t, map[int]bool{0: true, 1: true, 2: true}, seenCounts)
}

func TestAnySixtySeedsDrawEachBrokerConditionOnEachRelease(t *testing.T) {
	for first := range uint64(60) {
		seen := map[string]bool{}
		for seed := first; seed < first+60; seed++ {
			s := draw(seed)
			switch {
			case s.has(suspendHandlers):
				seen[fmt.Sprint(suspendHandlers, s.release, s.secure)] = true
			case s.has(slowBroker):
				seen[fmt.Sprint(slowBroker, s.release, s.has(kill))] = true
			case s.has(startSlowly, quickRestart, briefPause):
				seen[fmt.Sprint(s.faults[0].kind, s.release)] = true
			case s.has(killController):
				seen[fmt.Sprint(killController, s.release, s.has(kill))] = true
			}
		}
		const withDedicatedController = 4
		require.Len(t, seen, 7*len(releases)+withDedicatedController, "from seed %d", first)
	}
}
