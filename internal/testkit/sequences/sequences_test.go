package sequences

import (
	"flag"
	"fmt"
	"runtime/debug"
	"testing"
	"testing/synctest"

	"go.uber.org/goleak"

	"github.com/coordsvc/coordsvc/internal/testkit/testenv"
)

var (
	onlySeed  = flag.Uint64("seed", 0, "run only this seed, and print the log of the running service")
	firstSeed = flag.Uint64("first", 1, "the first seed")
	seedCount = flag.Uint64("seeds", testenv.Size[uint64](300, 5000), "the number of seeds")
	brokers   = flag.Int("brokers", 0, "the size of every cluster, at least 3; by default, the seed chooses a small size")
)

func TestMain(m *testing.M) {
	debug.SetGCPercent(400) // the heap is so small that the default would spend much of the time on garbage collection
	goleak.VerifyTestMain(m)
}

func TestSequencesOfEvents(t *testing.T) {
	first, count := *firstSeed, *seedCount
	if *onlySeed != 0 {
		first, count = *onlySeed, 1
	}

	for seed := first; seed < first+count; seed++ {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) { runTrial(t, seed) })
		})
	}
}
