package drill

import (
	"cmp"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"sync"
	"time"
)

// A result records the outcome of testing one state (a cluster configuration with faults).
type result struct {
	controller int32    // the broker that the state's description calls A, usually the active controller
	working    string   // a summary of which writes worked
	stopped    int32    // the broker that the drill stopped because ok-to-stop answered SAFE, or 0
	followed   string   // the step of the advice that the drill carried out, or ""
	observed   []string // how the brokers with a fault looked from outside
	polled     int      // how many transient faults could have exposed a wrong answer
	wrong      []string // descriptions of coordsvc's wrong answers
	complete   bool     // the drill has made all comparisons
	err        error

	start   time.Time
	lastLap time.Time
	laps    []string
}

func newResult() *result {
	now := time.Now()
	return &result{start: now, lastLap: now}
}

// lap notes the duration of a phase that has just ended.
func (r *result) lap(phase string) {
	r.laps = append(r.laps, fmt.Sprintf("%s %.0f", phase, time.Since(r.lastLap).Seconds()))
	r.lastLap = time.Now()
}

const passed = "passed"

func (r *result) outcome() string {
	switch {
	case len(r.wrong) > 0:
		return "DISAGREES"
	case !r.complete:
		return "NOT BUILT"
	default:
		return passed
	}
}

// A report prints the result of each drill scenario (a [state]), and keeps counts for the summary.
type report struct {
	mu     sync.Mutex
	counts map[string]int
	failed []string
}

func (r *report) add(s state, result *result) {
	r.mu.Lock()
	defer r.mu.Unlock()

	facts := []string{fmt.Sprint("A is broker ", result.controller), cmp.Or(result.working, "no survey")}
	if result.stopped != 0 {
		facts = append(facts, fmt.Sprint("stopped the SAFE broker ", result.stopped))
		r.counts["stops after SAFE"]++
		if !s.kafkaIsHealthy() {
			r.counts["stops after SAFE in a state with a fault"]++
		}
	}
	if result.polled > 0 {
		r.counts[fmt.Sprintf("polled through %v on %s", s.faults[0].kind, s.release)] += result.polled
	}
	if result.followed != "" {
		facts = append(facts, fmt.Sprintf("followed %q", result.followed))
		r.counts["advice followed"]++
	}

	fmt.Fprintf(os.Stdout, "seed %d: %s: %v [%s] %.0f s (%s)\n", s.seed, result.outcome(), s,
		strings.Join(facts, ", "), time.Since(result.start).Seconds(), strings.Join(result.laps, ", "))
	for _, line := range result.observed {
		fmt.Fprintf(os.Stdout, "    seed %d: %s\n", s.seed, line)
	}
	for _, line := range slices.Compact(slices.Sorted(slices.Values(result.wrong))) {
		fmt.Fprintf(os.Stdout, "    seed %d disagrees: %s\n", s.seed, line)
	}
	if result.err != nil {
		fmt.Fprintf(os.Stdout, "    seed %d, the drill failed: %v\n", s.seed, result.err)
	}

	r.counts["states"]++
	r.counts["result: "+result.outcome()]++
	r.counts["release: "+s.release]++
	for _, f := range s.faults {
		r.counts["fault: "+f.kind.String()]++
	}
	if len(s.faults) == 0 {
		r.counts["fault: none"]++
	}
	if result.outcome() != passed {
		r.failed = append(r.failed, fmt.Sprintf("seed %d: %s: %v", s.seed, result.outcome(), s))
	}
}

func (r *report) printSummary() {
	fmt.Fprintln(os.Stdout, "Summary:")
	for _, name := range slices.Sorted(maps.Keys(r.counts)) {
		fmt.Fprintf(os.Stdout, "%5d  %s\n", r.counts[name], name)
	}
	for _, line := range r.failed {
		fmt.Fprintln(os.Stdout, line)
	}
}
