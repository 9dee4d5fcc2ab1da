package singlefault

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"runtime/debug"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"

	"github.com/coordsvc/coordsvc/internal/testkit/routes"
	"github.com/coordsvc/coordsvc/internal/testkit/testenv"
)

var (
	seed    = flag.Uint64("seed", 1, "chooses the sample, and the details of each cell")
	brokers = flag.Int("brokers", 0, "the size of every cluster, at least 3; by default, the seed chooses a small size")
)

func TestMain(m *testing.M) {
	debug.SetGCPercent(400) // the heap is so small that the default would spend a third of the time on garbage collection
	goleak.VerifyTestMain(m)
}

// These are the Kafka versions of the clusters.
const (
	withKRaft     = "4.4.0" // FindCoordinator v6
	withZooKeeper = "2.3.1" // FindCoordinator v2, with one key per request
)

// A load is a series of calls.
type load struct {
	name  string
	keys  int
	every time.Duration
}

var (
	steady = load{name: "steady", keys: 1, every: 250 * time.Millisecond}
	rare   = load{name: "rare", keys: 1, every: 7 * time.Second}
	bulk   = load{name: "bulk", keys: 500, every: 5 * time.Second}
)

// faultyNodes are the brokers that take turns at being faulty. Any further brokers have no bootstrap address.
var faultyNodes = []int32{1, 2, 3}

// A cell is one combination to test.
type cell struct {
	route   routes.Route
	fault   fault
	release string
	load    load
	node    int32  // the faulty broker
	isEarly bool   // the fault begins before the pool's first round of offsets, so the pool has never seen one grow
	seed    uint64 // chooses everything else
}

func (c cell) String() string {
	fault := c.fault.name
	if c.isEarly {
		fault += " early"
	}
	return fmt.Sprintf("%s/%s/%s/%s/broker %d", c.route.Name, fault, c.release, c.load.name, c.node)
}

func (c cell) hasFault(names ...string) bool { return slices.Contains(names, c.fault.name) }

// isInSample reports whether a plain "go test" runs c. The sample has each route with each fault under a steady load,
// which leaves the pool no time for pings, and one in a hundred of the other cells.
func (c cell) isInSample() bool {
	// With KRaft, the check for stale brokers makes up for a cut-off broker that the pool has missed.
	needsZooKeeperToo := c.hasFault("cut off", "replaced")
	isDemanding := c.node == 1 && c.load == steady && (c.release == withKRaft || needsZooKeeperToo)
	mayBeOnlyConnection := c.isEarly && c.hasOnlyBalancer() && c.load == steady // the load balancer chooses the broker
	return isDemanding || mayBeOnlyConnection || c.seed%100 == 0
}

func allCells() []cell {
	random := rand.New(rand.NewPCG(*seed, 0))
	var cells []cell
	for _, r := range routes.All {
		for _, f := range faults {
			for _, release := range []string{withKRaft, withZooKeeper} {
				for _, l := range []load{steady, rare, bulk} {
					for _, node := range faultyNodes {
						cells = append(cells, cell{route: r, fault: f, release: release, load: l, node: node, seed: random.Uint64()})
					}
				}
			}
		}
	}

	for _, c := range cells {
		if c.release == withKRaft && c.hasFault("cut off", "stale", "replaced") {
			c.isEarly = true
			cells = append(cells, c)
		}
	}
	return cells
}

func TestEachFaultOnEachRoute(t *testing.T) {
	for _, c := range allCells() {
		if runs := testenv.Size(c.isInSample(), true); !runs {
			continue
		}
		t.Run(c.String(), func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) { runTrial(t, c) })
		})
	}
}
