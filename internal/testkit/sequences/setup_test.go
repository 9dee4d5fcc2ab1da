package sequences

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/coordsvc/coordsvc/internal/testkit/routes"
)

// These are the Kafka versions of the clusters.
const (
	withKRaft     = "4.4.0"
	withZooKeeper = "2.3.1"
)

// spareAddr is a bootstrap address that is dead at first, like that of a retired broker.
const spareAddr = "spare:9092"

// A load is a series of calls to the running service.
type load struct {
	name  string
	keys  int
	every time.Duration
}

var (
	steady = load{name: "steady", keys: 1, every: 500 * time.Millisecond}
	rare   = load{name: "rare", keys: 1, every: 7 * time.Second}
	bulk   = load{name: "bulk", keys: 500, every: 10 * time.Second}
)

// A setup is what doesn't change during a sequence.
type setup struct {
	route          routes.Route
	release        string
	size           int32
	maxRoundTrip   time.Duration
	usesSASL       bool
	hasIdleRecords bool // metadata.max.idle.interval.ms isn't 0
	load           load
}

func drawSetup(random *rand.Rand) setup {
	s := setup{
		route:          pick(random, routes.All...),
		release:        pick(random, withKRaft, withKRaft, withKRaft, withKRaft, withKRaft, withZooKeeper),
		size:           pick[int32](random, 3, 3, 3, 3, 4, 6),
		maxRoundTrip:   pick(random, time.Millisecond, time.Millisecond, 3*time.Millisecond, 40*time.Millisecond),
		usesSASL:       oneIn(random, 2),
		hasIdleRecords: !oneIn(random, 3),
		load:           pick(random, steady, steady, rare, rare, bulk),
	}
	if s.route.NoDiscovery && oneIn(random, 2) { // the service then has no second address to compare with
		s.route.Bootstrap = s.route.Bootstrap[:1]
	}
	if oneIn(random, 3) {
		position := pick(random, 0, len(s.route.Bootstrap))
		s.route.Bootstrap = slices.Insert(slices.Clone(s.route.Bootstrap), position, spareAddr)
	}
	if *brokers != 0 {
		s.size = int32(*brokers)
	}
	return s
}

func (s setup) String() string {
	return fmt.Sprintf("route %q %v, Kafka %s, %d brokers, round trips up to %v, SASL %t, idle records %t, %s load",
		s.route.Name, s.route.Bootstrap, s.release, s.size, s.maxRoundTrip, s.usesSASL, s.hasIdleRecords, s.load.name)
}

// dialedAddr returns the address that coordsvc dials for addr, after kafka.address-map.
func (s setup) dialedAddr(addr string) string {
	if target, isMapped := s.route.AddressMap(s.size)[addr]; isMapped {
		return target
	}
	return addr
}

// bootstrapAddrs returns the addresses that coordsvc dials for kafka.brokers.
func (s setup) bootstrapAddrs() []string {
	var addrs []string
	for _, addr := range s.route.Bootstrap {
		addrs = append(addrs, s.dialedAddr(addr))
	}
	return addrs
}

func pick[T any](random *rand.Rand, of ...T) T { return of[random.IntN(len(of))] }

func oneIn(random *rand.Rand, n int) bool { return random.IntN(n) == 0 }

func between(random *rand.Rand, least, most time.Duration) time.Duration {
	return least + time.Duration(random.Int64N(int64(most-least)))
}

func filter[T any](all []T, keep func(T) bool) []T {
	return slices.DeleteFunc(slices.Clone(all), func(item T) bool { return !keep(item) })
}
