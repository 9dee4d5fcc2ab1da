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

func stateFromSeed(seed uint64) state {
	random := rand.New(rand.NewPCG(seed, 0))
	s := state{seed: seed, release: releases[seed%uint64(len(releases))]}
	// Usually pick a min.insync.replicas that allows one broker to stop. Otherwise ok-to-stop would rarely answer SAFE.
	s.internalMin = oneOf(random, 1, 1, 1, 1, 2, 2, 2, 2, 2, 3)
	for i, replicas := range []int{oneOf(random, 2, 3, 3, 3), oneOf(random, 1, 2, 2, 3, 3, 3, 3, 3)} {
		minimum := max(1, replicas-oneOf(random, 0, 1, 1, 1, 1, 2, 2, 2, 2, 2))
		s.topics = append(s.topics, topic{fmt.Sprintf("drill-%d-%d", seed, i), replicas, minimum})
	}
	for _, r := range random.Perm(brokers) {
		s.order = append(s.order, role(r))
	}

	// Half of the seeds that end in 4 or 8 get a transient fault instead of their usual scenario. Those usual scenarios
	// still get tested, because the seeds that end in 1 or 9 select them too.
	transient := map[uint64]kind{4: quickRestart, 8: briefPause}
	if how, ok := transient[seed%10]; ok && !s.inSecondHalf() {
		s.pickTransient(random, how)
		return s
	}

	// The last digit of the seed selects the scenario, so that any ten consecutive seeds cover every case of this switch.
	switch seed % 10 {
	case 0:
		s.pickTrouble(random)
	case 1, 4:
		s.pickFaultThatAllowsStop(random)
	case 2:
		s.pickLostController(random)
	case 3:
		if s.usesZooKeeper() { // coordsvc can detect stalled metadata only with KRaft
			s.pickTrouble(random)
		} else {
			s.pickStalledMetadata(random)
		}
	case 5:
		s.pickStuckHandlers(random)
	case 6:
		s.pickSlowBroker(random)
	case 7:
		s.pickSlowStart(random)
	default:
		s.pickOutage(random)
	}
	slices.SortStableFunc(s.faults, func(a, b fault) int { return cmp.Compare(a.kind, b.kind) })
	return s
}

// pickOutage picks up to two faults. Each one either affects Kafka or ZooKeeper, or silently drops coordsvc's connections.
func (s *state) pickOutage(random *rand.Rand) {
	possibleKinds := []kind{
		damage, throttle, cutReplication, failDisk, stop, kill, freeze, cutFromControllers, cut, stopZooKeeper, freezeZooKeeper, dropConnections,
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

// pickFaultThatAllowsStop gives one broker a random fault, and configures the topics so that it is usually still safe to
// stop another broker.
func (s *state) pickFaultThatAllowsStop(random *rand.Rand) {
	possible := []kind{throttle, failDisk}
	if s.usesZooKeeper() { // with KRaft, stopping a broker while another is down would break the controller quorum
		possible = append(possible, stop, stop, kill, kill, freeze)
	}
	s.faults = []fault{{kind: oneOf(random, possible...), broker: role(random.IntN(brokers))}}

	// With 3 replicas and min.insync.replicas=1, writes survive both the fault and the stop of another broker.
	s.internalMin = 1
	for i := range s.topics {
		s.topics[i].replicas = brokers
		s.topics[i].min = 1
	}

	// In 2 of 10 cases, raise min.insync.replicas to 2 for some topics, which can make it unsafe to stop a broker.
	// ok-to-stop is most likely to answer SAFE by mistake in such borderline states.
	switch random.IntN(10) {
	case 0:
		s.internalMin = 2
	case 1:
		s.topics[0].min = 2
	}
}

// pickTrouble picks a fault that leaves Kafka healthy: a network problem between coordsvc and Kafka, or topic churn.
func (s *state) pickTrouble(random *rand.Rand) {
	// The fault may lose or delay the responses of one of these APIs. Don't add an API whose requests can block a broker's
	// handler thread. After one lost response, coordsvc stops using such an API for a while, but the drill expects coordsvc
	// to recover as soon as the fault ends.
	apis := []kmsg.Key{kmsg.Metadata, kmsg.FindCoordinator, kmsg.ListGroups}
	if !s.usesZooKeeper() {
		apis = append(apis, kmsg.DescribeQuorum, kmsg.DescribeQuorum, kmsg.DescribeConfigs)
	}
	f := fault{kind: oneOf(random, dropConnections, slowLink, slowLink, loseResponse, loseResponse, delayResponse, cutConnection, topicChurn)}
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

// inSecondHalf lets a scenario choose between two variants, such as with and without TLS. It is false for seeds 0 to 29,
// true for seeds 30 to 59, and keeps alternating like that. For example, seeds 5 and 35 both test stuck request handlers,
// but only seed 35 uses TLS.
func (s *state) inSecondHalf() bool { return s.seed/30%2 == 1 }

// pickLostController picks a state in which the cluster's only controller, a dedicated node, is killed, either alone or
// together with a broker.
func (s *state) pickLostController(random *rand.Rand) {
	s.release = releases[s.seed/10%2] // the first two versions use KRaft
	s.faults = []fault{{kind: killController}}
	if s.seed/20%2 == 0 {
		s.faults = append(s.faults, fault{kind: kill, broker: role(random.IntN(brokers))})
	}
	s.leaveRoomForStop()
}

// pickStuckHandlers picks a broker whose request handler threads get stuck. For half of the seeds, it also turns on TLS
// and SASL. Logins to the stuck broker still work, because Kafka handles them on its network threads.
func (s *state) pickStuckHandlers(random *rand.Rand) {
	roles := random.Perm(brokers)
	s.faults = []fault{{kind: suspendHandlers, broker: role(roles[0])}}
	s.secure = s.inSecondHalf()
	// Kill a second broker only without TLS. With TLS, the drill puts a proxy in front of every broker. That
	// proxy would still accept connections for the dead broker, so coordsvc wouldn't get the refused
	// connection that shows a broker is down.
	if !s.secure && random.IntN(3) == 0 {
		s.faults = append(s.faults, fault{kind: kill, broker: role(roles[1])})
	}
	s.leaveRoomForStop()
}

// pickStalledMetadata picks a broker that stops applying metadata. Usually, leaders then move to that broker or to
// another one.
func (s *state) pickStalledMetadata(random *rand.Rand) {
	roles := random.Perm(brokers)
	s.faults = []fault{{kind: stallMetadata, broker: role(roles[0])}}
	if random.IntN(4) > 0 {
		s.faults = append(s.faults, fault{kind: moveLeaders, broker: role(oneOf(random, roles[0], roles[1]))})
	}
	s.leaveRoomForStop()
}

// pickSlowBroker picks a broker that answers OffsetFetch late. The drill checks that coordsvc doesn't advise restarting a
// broker that is merely slow.
func (s *state) pickSlowBroker(random *rand.Rand) {
	roles := random.Perm(brokers)
	delay := oneOf(random, 2500*time.Millisecond, responseDelay)
	s.faults = []fault{{kind: slowBroker, broker: role(roles[0]), api: kmsg.OffsetFetch, delay: delay}}

	// For half of the seeds, also kill another broker. If coordsvc then wrongly advised restarting the slow broker, that
	// would do real harm. With KRaft, the three brokers are also the controllers, so the restart would leave only one
	// running, and break the quorum.
	if s.inSecondHalf() {
		s.faults = append(s.faults, fault{kind: kill, broker: role(roles[1])})
	}
	s.leaveRoomForStop()
}

// pickSlowStart picks a broker that will restart and get stuck loading its logs.
func (s *state) pickSlowStart(random *rand.Rand) {
	s.faults = []fault{{kind: startSlowly, broker: role(random.IntN(brokers))}}
}

// pickTransient picks a broker for a quick restart or a brief pause. These faults test whether coordsvc wrongly answers
// SAFE from an outdated ISR.
func (s *state) pickTransient(random *rand.Rand, how kind) {
	// Never pick the active controller (role 0), because the fault would cause a controller election. During an election,
	// ok-to-stop never answers SAFE, whatever the ISR. So the drill would not test whether coordsvc checks the ISR.
	s.faults = []fault{{kind: how, broker: oneOf[role](random, 1, 2)}}
	s.topics[0].replicas = 2 // the fault leaves a single in-sync replica
	s.leaveRoomForStop()
}

// leaveRoomForStop adjusts the topics so that ok-to-stop answers SAFE while the cluster is healthy. The drill can then see
// whether a fault changes the answer. A topic that makes every stop unsafe would hide the fault's effect.
func (s *state) leaveRoomForStop() {
	s.internalMin = min(s.internalMin, brokers-1)
	for i, t := range s.topics {
		s.topics[i].replicas = max(t.replicas, 2)
		s.topics[i].min = min(t.min, s.topics[i].replicas-1)
	}
}

func TestSameSeedGeneratesTheSameRandomClusterAndFaults(t *testing.T) {
	for seed := range uint64(100) {
		require.Equal(t, stateFromSeed(seed), stateFromSeed(seed))
	}
}

func TestRandomFaultGeneratorProducesEveryKindOfFault(t *testing.T) {
	seenKinds := map[kind]bool{}
	seenCounts := map[int]bool{}
	for seed := range uint64(300) {
		s := stateFromSeed(seed)
		seenCounts[len(s.faults)] = true
		for _, f := range s.faults {
			seenKinds[f.kind] = true
		}
	}
	require.Len(t, seenKinds, int(kinds))
	require.Equal(t, map[int]bool{0: true, 1: true, 2: true}, seenCounts)
}

// Any 60 consecutive seeds must cover these faults on every Kafka version: stuck request handlers, a slow broker, a slow
// start, a quick restart and a brief pause. The seeds must also kill a dedicated controller and stall a broker's metadata
// on both KRaft versions.
func TestRandomFaultsRegularlyIncludeHungSlowAndRestartedBrokers(t *testing.T) {
	for first := range uint64(60) {
		seen := map[string]bool{}
		for seed := first; seed < first+60; seed++ {
			s := stateFromSeed(seed)
			switch {
			case s.has(suspendHandlers):
				seen[fmt.Sprint(suspendHandlers, s.release, s.secure)] = true
			case s.has(slowBroker):
				seen[fmt.Sprint(slowBroker, s.release, s.has(kill))] = true
			case s.has(startSlowly, quickRestart, briefPause):
				seen[fmt.Sprint(s.faults[0].kind, s.release)] = true
			case s.has(stallMetadata):
				seen[fmt.Sprint(stallMetadata, s.release, s.stopsStalledBroker())] = true
			case s.has(killController):
				seen[fmt.Sprint(killController, s.release, s.has(kill))] = true
			}
		}
		const withDedicatedController = 4
		const withStalledMetadata = 4
		require.Len(t, seen, 7*len(releases)+withDedicatedController+withStalledMetadata, "from seed %d", first)
	}
}
