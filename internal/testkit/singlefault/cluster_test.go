package singlefault

import (
	"context"
	"math/rand/v2"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
	"github.com/coordsvc/coordsvc/internal/testkit/routes"
)

const (
	partitions = 12

	username = "coordsvc"
	password = "secret"

	// blockedAddr is where the dials to all unreachable addresses end.
	blockedAddr = "blocked:9092"
)

// A view is the cluster's metadata at one moment. It is never modified.
type view struct {
	brokers []int32
	moves   int   // how often all partitions have moved to their next broker
	offset  int64 // the offset in the metadata log
}

func (v *view) leader(partition int) int32 { return v.brokers[(partition+v.moves)%len(v.brokers)] }

func (v *view) coordinator(key string) int32 { return v.leader(kafkatest.PartitionOf(key, partitions)) }

// A cluster is the brokers of one cell, and the network that leads to them.
type cluster struct {
	t            *testing.T
	route        routes.Route
	release      string
	size         int32 // the number of brokers at the start
	usesSASL     bool
	maxRoundTrip time.Duration
	network      *kafkatest.Network
	began        time.Time

	started atomic.Int64 // how many machines there have been

	requests, connections, blockedDials atomic.Int64

	mu       sync.Mutex
	random   *rand.Rand
	machines map[int32]*machine // the machine that has each broker's names
	listed   []int32            // the brokers in Metadata; views share this slice
	moves    int
}

// newCluster starts the brokers of a cell, and takes over the random source.
func newCluster(t *testing.T, cell cell, random *rand.Rand) *cluster {
	c := &cluster{
		t:       t,
		route:   cell.route,
		release: cell.release,
		size:    pick[int32](random, 3, 3, 3, 4, 8),
		// Up to a millisecond, the pool finds all brokers equally fast and keeps them all busy. Above, it prefers the nearest.
		maxRoundTrip: pick(random, time.Millisecond, time.Millisecond, 3*time.Millisecond, 40*time.Millisecond),
		usesSASL:     pick(random, true, false) || cell.hasFault("login refused"),
		network:      kafkatest.NewNetwork(),
		began:        time.Now(),
		random:       random,
		machines:     map[int32]*machine{},
	}
	if *brokers != 0 {
		c.size = int32(*brokers)
	}

	c.network.SetSilent(blockedAddr, c.route.Hangs)
	for i := range c.size {
		c.start(i+1, c.release)
	}
	return c
}

func pick[T any](random *rand.Rand, of ...T) T { return of[random.IntN(len(of))] }

// start starts a new machine, which takes over the broker's names.
func (c *cluster) start(node int32, release string) {
	c.mu.Lock()
	roundTrip := time.Duration(c.random.Int64N(int64(c.maxRoundTrip)))
	c.machines[node] = newMachine(c, node, release, roundTrip)
	c.mu.Unlock()

	c.list(node)
}

func (c *cluster) machine(node int32) *machine {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.machines[node]
}

// list adds a broker to Metadata. Like unlist, it also moves the leaders, so that outdated metadata gives wrong results.
func (c *cluster) list(node int32) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.listed = append(slices.Clone(c.listed), node)
	slices.Sort(c.listed)
	c.moves++
}

// unlist removes a broker from Metadata.
func (c *cluster) unlist(node int32) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.listed = slices.DeleteFunc(slices.Clone(c.listed), func(n int32) bool { return n == node })
	c.moves++
}

func (c *cluster) moveLeaders() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.moves++
}

// truth returns the cluster's real state.
func (c *cluster) truth() *view {
	idleRecords := time.Since(c.began).Milliseconds() / 500 // an idle controller writes two records per second

	c.mu.Lock()
	defer c.mu.Unlock()
	return &view{brokers: c.listed, moves: c.moves, offset: 1000 + idleRecords}
}

// dial connects coordsvc to whatever the address leads to on the cluster's route.
func (c *cluster) dial(ctx context.Context, network, addr string) (net.Conn, error) {
	m := c.machineAt(addr)
	if m == nil {
		c.blockedDials.Add(1)
		return c.network.DialContext(ctx, network, blockedAddr)
	}
	c.connections.Add(1)
	return m.firewall.Pass(c.network.DialContext(ctx, network, m.Addr()))
}

// machineAt returns the machine that gets the next connection to addr, or nil if the address is unreachable.
func (c *cluster) machineAt(addr string) *machine {
	c.mu.Lock()
	defer c.mu.Unlock()

	if addr == routes.BalancerAddr {
		for {
			if m := c.machines[1+c.random.Int32N(int32(len(c.machines)))]; !m.isDown.Load() {
				return m
			}
		}
	}

	node, isReachable := c.route.LeadsTo(addr)
	if !isReachable {
		return nil
	}
	return c.machines[node]
}
