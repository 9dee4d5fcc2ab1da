package drill

import (
	"flag"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
	"github.com/coordsvc/coordsvc/internal/testkit/testenv"
)

var (
	firstSeed = flag.Uint64("seed", 0, "first seed")
	states    = flag.Uint64("states", 0, "number of seeds; 0 runs the fixed seeds")
	seedList  = flag.String("seeds", "", "seeds to run, separated by commas, instead of -seed and -states")
	minutes   = flag.Float64("minutes", 60, "minutes after which no new state starts; each Kafka version gets an equal share")
	clusters  = flag.Int("clusters", 1, "number of clusters that run side by side")
	repeats   = flag.Int("repeats", 1, "number of faults in each state with a quick restart or a brief pause")
)

// fixedSeeds are the seeds that "make test-kafka" runs. Each seed selects a cluster configuration and its faults.
var fixedSeeds = []uint64{
	30,  // 4.4.0: connections that are cut during DescribeQuorum, with TLS and SCRAM
	48,  // 4.4.0: a damaged partition, and a broker that is cut off
	45,  // 4.4.0: stuck request handlers, with TLS and SCRAM
	3,   // 4.4.0: a broker that has stopped applying metadata, and is then elected leader
	2,   // 4.4.0: a dedicated controller and a broker that are both dead
	7,   // 3.9.2: a broker that is loading its logs
	40,  // 3.9.2: a slow link with TLS and SCRAM
	49,  // 3.9.2: a lost quorum, with one broker stopped and one cut off
	31,  // 3.9.2: a failed disk, with which a broker is still safe to stop
	8,   // 2.8.2: a broker that is paused briefly while coordsvc is being polled
	119, // 2.8.2: a throttled replica and a frozen ZooKeeper
}

// TestKafkaDrill injects faults into real Kafka clusters. It uses an ordinary Kafka client to find out what still works,
// and checks that coordsvc's answers agree. The package comment has the details.
func TestKafkaDrill(t *testing.T) {
	testenv.RequireFullRun(t)
	kafkatest.RequireReal(t)
	require.Positive(t, *repeats, "-repeats")
	seeds := chooseSeeds(t)
	dir, err := os.MkdirTemp("", "coordsvc-drill-") //nolint:usetesting // the logs of a failed drill stay
	require.NoError(t, err)
	d := &drill{path: buildProgram(t), dir: dir, report: report{counts: map[string]int{}}}

	start := time.Now()
	for i, release := range releases {
		queue := queueOf(release, seeds)
		if len(queue) == 0 {
			continue
		}
		part := float64(i+1) / float64(len(releases))
		deadline := start.Add(time.Duration(part * *minutes * float64(time.Minute)))
		t.Run("kafka-"+release, func(t *testing.T) {
			kafkatest.RequireReal(t, release)
			var workers sync.WaitGroup
			for range *clusters {
				p := newProgram(t, d.path)
				workers.Go(func() { d.work(t, p, queue, deadline) })
			}
			workers.Wait()
		})
	}

	d.report.printSummary()
	if len(d.report.failed) > 0 {
		t.Fatalf("%d states did not pass; the logs are in %s", len(d.report.failed), dir)
	}
	require.NoError(t, os.RemoveAll(dir))
}

func chooseSeeds(t *testing.T) (seeds []uint64) {
	switch {
	case *seedList != "":
		for text := range strings.SplitSeq(*seedList, ",") {
			seed, err := strconv.ParseUint(text, 10, 64)
			require.NoError(t, err)
			seeds = append(seeds, seed)
		}
	case *states > 0:
		fmt.Fprintf(os.Stdout, "The first seed is %d. Repeat a state with: make drill SEEDS=n\n", *firstSeed)
		for i := range *states {
			seeds = append(seeds, *firstSeed+i)
		}
	default:
		seeds = fixedSeeds
	}
	return seeds
}

// queueOf returns the scenarios (see [state]) that the seeds generate for one Kafka version. Some scenarios need a cluster
// with a dedicated controller. Within each batch of seeds, those come last, so that the drill has to switch to a new
// cluster less often.
func queueOf(release string, seeds []uint64) <-chan state {
	const batchSize = 100 // small enough that even a short drill tests both kinds of cluster
	queue := make(chan state, len(seeds))
	defer close(queue)
	for batch := range slices.Chunk(seeds, batchSize) {
		for _, dedicated := range []bool{false, true} {
			for _, seed := range batch {
				if s := stateFromSeed(seed); s.release == release && s.hasDedicatedController() == dedicated {
					queue <- s
				}
			}
		}
	}
	return queue
}

type drill struct {
	path   string // the coordsvc binary
	dir    string // the directory for Kafka's data and all logs
	report report
}

// work runs the queued scenarios (see [state]) one after another, until the queue is empty or the deadline has passed. It
// reuses one Kafka cluster, and replaces it only after an error or to switch between dedicated and combined controllers.
func (d *drill) work(t *testing.T, p *program, queue <-chan state, deadline time.Time) {
	var c *cluster
	discard := func() {
		if c != nil {
			assert.NoError(t, c.Close())
		}
		c = nil
	}
	defer discard()

	for s := range queue {
		result := newResult()
		if c != nil && c.dedicated != s.hasDedicatedController() {
			discard()
		}
		if c == nil {
			c, result.err = launch(t, s, fmt.Sprintf("%s/from-seed-%d", d.dir, s.seed))
			result.lap("launch")
		}

		if result.err == nil {
			result.err = play(s, c, p, result)
		}
		d.report.add(s, result)

		if result.err != nil {
			discard()
		}
		if time.Now().After(deadline) {
			return
		}
	}
}
