package sequences

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

const (
	// settleTime is how long after the last event the running service must be as good as a new one.
	settleTime = time.Minute
	// finalProbes is how many calls each of the two services then gets.
	finalProbes = 5
)

// A trial is one run of a seed. [world.mu] guards the findings.
type trial struct {
	*world
	running    *process
	background sync.WaitGroup
	findings   []finding
}

func runTrial(t *testing.T, seed uint64) {
	r := &trial{world: newWorld(t, seed)}
	r.running = startProcess(r.world, "the running service", slog.New(slog.NewTextHandler(logChecker{r}, nil)), pace{})
	ctx, cancel := context.WithCancel(context.Background())
	r.background.Go(func() { r.runClock(ctx) })
	r.background.Go(func() { r.applyLoad(ctx) })

	r.runEvents()
	r.compareWithNewService()

	cancel()
	r.background.Wait()
	r.running.stop()
	r.report(seed)
}

func (r *trial) runClock(ctx context.Context) {
	for ctx.Err() == nil {
		time.Sleep(idleInterval)
		r.tick(r.running)
	}
}

func (r *trial) applyLoad(ctx context.Context) {
	for n := 0; ctx.Err() == nil; n++ {
		keys := make([]string, r.load.keys)
		for i := range keys {
			keys[i] = fmt.Sprint("group-", n+i)
		}
		r.background.Go(func() { r.callUnderLoad(keys) })
		time.Sleep(r.load.every)
	}
}

func (r *trial) callUnderLoad(keys []string) {
	c := r.running.call(keys)

	r.mu.Lock()
	defer r.mu.Unlock()
	r.checkCallUnderLoad(c)
}

// runEvents returns settleTime after the last event.
func (r *trial) runEvents() {
	r.mu.Lock()
	defer r.mu.Unlock()

	// After the shortest warm-up, the service has never seen an offset grow.
	warmUp := pick(r.random, time.Second, 15*time.Second, 30*time.Second, watchTime+time.Second, watchTime+time.Second)
	r.sleep(warmUp + between(r.random, 0, 5*time.Second))

	for left := 2 + r.random.IntN(7); left > 0; left-- {
		r.runEvent()
		pause := r.drawPause()
		if left == 1 {
			pause = settleTime
		}
		delay := between(r.random, 0, pause+time.Millisecond)
		r.background.Go(func() { r.runCommandAfter(delay) })
		if r.release == withKRaft && oneIn(r.pacing, 2) {
			slow := r.drawPace()
			r.background.Go(func() { r.runSlowStartAfter(delay, slow) })
		}
		r.sleep(pause)
	}
}

func (r *trial) drawPause() time.Duration {
	short := between(r.random, 0, 5*time.Second)
	long := between(r.random, 5*time.Second, 40*time.Second)
	return pick(r.random, 0, short, long, long, long)
}

// runCommandAfter starts a process that exits after its first lookup.
func (r *trial) runCommandAfter(delay time.Duration) {
	time.Sleep(delay)
	r.mu.Lock()
	healthy := r.healthyAdvertised()
	r.mu.Unlock()

	command := startProcess(r.world, "a command", nil, pace{})
	c := command.probe()
	command.stop()

	r.mu.Lock()
	defer r.mu.Unlock()
	r.checkUsesEvidence(c)
	r.checkHearsAdvertised(c, healthy)
}

func (r *trial) compareWithNewService() {
	r.mu.Lock()
	healthy := r.healthyAdvertised()
	r.mu.Unlock()

	fresh := startProcess(r.world, "the new service", nil, pace{})
	defer fresh.stop()

	var probing sync.WaitGroup
	var ofRunning, ofNew []call
	probing.Go(func() { ofRunning = probeRepeatedly(r.running) })
	probing.Go(func() { ofNew = probeRepeatedly(fresh) })
	probing.Wait()

	r.mu.Lock()
	defer r.mu.Unlock()
	r.checkNewService(ofNew)
	r.checkHearsAdvertised(ofNew[0], healthy)
	r.checkRunningService(ofRunning, ofNew)
}

func probeRepeatedly(p *process) []call {
	var calls []call
	for range finalProbes {
		calls = append(calls, p.probe())
		time.Sleep(time.Second)
	}
	return calls
}

// A logChecker receives the log of the running service, one line per write.
type logChecker struct{ trial *trial }

// Write checks the line on another goroutine, because the pool may hold a lock while it logs.
func (l logChecker) Write(p []byte) (int, error) {
	r := l.trial
	_, line, _ := strings.Cut(strings.TrimSpace(string(p)), " ") // without the date
	go func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		if *onlySeed != 0 {
			r.note("    log: %s", line)
		}
		r.checkLogLine(line)
	}()
	return len(p), nil
}

// report prints the first finding of each kind, and the history.
func (r *trial) report(seed uint64) {
	synctest.Wait() // for the last lines of the log

	r.mu.Lock()
	defer r.mu.Unlock()
	printed := map[string]bool{}
	for _, f := range r.findings {
		kind := string(f.violation) + f.excuse
		if printed[kind] {
			continue
		}
		printed[kind] = true
		if f.excuse != "" {
			r.t.Logf("a known limit (%s): %s", f.excuse, f.violation)
		} else {
			r.t.Errorf("seed %d: %s: %s at %s: %s", seed, f.violation, f.call.process.name, r.clock(f.call.began), f.detail)
		}
	}

	if r.t.Failed() || *onlySeed != 0 {
		r.t.Logf("replay with -seed=%d\n%v\n%s", seed, r.setup, strings.Join(r.history, "\n"))
	}
}
