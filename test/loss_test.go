package test

import (
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
	"github.com/coordsvc/coordsvc/internal/testkit/testenv"
)

const (
	// lossCallers is the number of concurrent callers.
	lossCallers = 32
	// lossRequestTimeout is the value of kafka.request-timeout for the service under test.
	lossRequestTimeout = 2 * time.Second
	// staleFor is how long a lookup may still return the old coordinator after the cluster has chosen a new one.
	staleFor = 2 * time.Second
	// pollTimeout limits each request that asks a broker for the coordinators. Brokers are polled in turn, so this is the
	// longest that a paused broker can delay the next poll.
	pollTimeout = time.Second
	// slow is the duration above which a call counts as slow. On an idle machine, a call takes less than this if it reaches
	// only live brokers.
	slow = 500 * time.Millisecond
)

// A stay is a period during which a broker was the coordinator of a key. The field until is zero if the period hasn't
// ended.
type stay struct {
	node        int32
	from, until time.Time
}

// An oracle records which broker coordinated each key at what time, so that the test can verify coordsvc's results. It
// polls the live brokers with raw FindCoordinator requests, independently of coordsvc.
type oracle struct {
	keys []string

	mu    sync.Mutex
	asked map[string]time.Time // when each live broker was last polled, by address
	stays map[string][]stay
	polls int
}

// watch polls the live brokers in turn, one every 50 ms, until ctx ends.
func (o *oracle) watch(ctx context.Context) {
	for turn := 0; ctx.Err() == nil; turn++ {
		o.mu.Lock()
		addrs := slices.Sorted(maps.Keys(o.asked))
		o.mu.Unlock()
		addr, begin := addrs[turn%len(addrs)], time.Now()
		poll, cancel := context.WithTimeout(ctx, pollTimeout)
		if found, err := kafkatest.RawFindAll(poll, addr, 6, 0, o.keys); err == nil {
			o.record(addr, found, begin)
		}
		cancel()
		select {
		case <-ctx.Done():
		case <-time.After(50 * time.Millisecond):
		}
	}
}

// record takes the coordinators that the broker at addr has reported. If a key's coordinator has changed, it adds the new
// one to that key's history.
func (o *oracle) record(addr string, found []kafkatest.RawCoordinator, begin time.Time) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.polls++

	// Find the earliest time at which a key's coordinator could have changed. The brokers are polled in turn, and any of
	// them may have changed its answer right after it was last polled. So take the oldest of the brokers' last poll times.
	earliest := begin
	for _, at := range o.asked {
		if at.Before(earliest) {
			earliest = at
		}
	}
	if _, live := o.asked[addr]; live {
		o.asked[addr] = begin
	}

	for i, f := range found {
		stays := o.stays[o.keys[i]]
		if f.Code != 0 || len(stays) > 0 && stays[len(stays)-1].node == f.Node {
			continue
		}
		if len(stays) > 0 {
			stays[len(stays)-1].until = time.Now()
		}
		o.stays[o.keys[i]] = append(stays, stay{node: f.Node, from: earliest})
	}
}

// setLive sets the brokers that the oracle polls.
func (o *oracle) setLive(brokers ...*kafkatest.Broker) {
	o.mu.Lock()
	defer o.mu.Unlock()
	before := o.asked
	o.asked = map[string]time.Time{}
	for _, b := range brokers {
		o.asked[b.Addr()] = before[b.Addr()]
		if o.asked[b.Addr()].IsZero() {
			o.asked[b.Addr()] = time.Now()
		}
	}
}

// coordinates counts the oracle's keys whose current coordinator is the given broker.
func (o *oracle) coordinates(node int32) int {
	o.mu.Lock()
	defer o.mu.Unlock()
	n := 0
	for _, stays := range o.stays {
		if stays[len(stays)-1].node == node {
			n++
		}
	}
	return n
}

// agrees reports whether the broker was the key's coordinator at some moment during a call, or up to staleFor before the
// call. The margin is needed because the brokers don't all learn of a change at once.
func (o *oracle) agrees(key string, node int32, asked, answered time.Time) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, s := range o.stays[key] {
		isRecent := s.until.IsZero() || asked.Before(s.until.Add(staleFor))
		if s.node == node && !s.from.After(answered) && isRecent {
			return true
		}
	}
	return false
}

// An unconfirmedResult is a lookup result that didn't match the records of the [oracle] when it arrived. The oracle may
// just have been behind, so the test checks the result again at the end.
type unconfirmedResult struct {
	key             string
	node            int32
	asked, answered time.Time
}

// callStats collects the failures, results and durations of the callers' lookups.
type callStats struct {
	failures failures

	mu         sync.Mutex
	calls      int
	odd        []unconfirmedResult
	slow       map[int]bool  // the callers that have had a slow call since forget was last called
	slowest    time.Duration // the longest duration of a call since forget was last called
	answeredBy map[string]time.Time
}

func (w *callStats) forget() {
	w.mu.Lock()
	defer w.mu.Unlock()
	clear(w.slow)
	w.slowest = 0
}

func (w *callStats) lastAnswer(addr string) time.Time {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.answeredBy[addr]
}

func (w *callStats) take(o *oracle, caller int, asked time.Time, resp *coordsvcv1.FindCoordinatorsResponse, err error) {
	now := time.Now()
	if err != nil {
		w.failures.add("the call failed as a whole after %v: %v", now.Sub(asked), err)
	}

	var odd []unconfirmedResult
	for _, r := range resp.GetResults() {
		if r.GetError() != nil {
			w.failures.add("%s after %v: %v", r.GetKey(), now.Sub(asked), r.GetError())
			continue
		}
		if node := r.GetCoordinator().GetNodeId(); !o.agrees(r.GetKey(), node, asked, now) {
			odd = append(odd, unconfirmedResult{r.GetKey(), node, asked, now})
		}
	}
	w.mu.Lock()
	defer w.mu.Unlock()

	w.calls++
	w.odd = append(w.odd, odd...)
	for _, r := range resp.GetResults() {
		w.answeredBy[r.GetAnsweredBy()] = now
	}
	took := now.Sub(asked)
	w.slowest = max(w.slowest, took)
	if took > slow {
		w.slow[caller] = true
	}
}

// While 32 callers look up keys, the test kills, stops, pauses and restarts brokers, one at a time.
func TestKafkaLookupsSucceedUnderLoadWhileBrokersFail(t *testing.T) {
	testenv.RequireFullRun(t)
	kafkatest.RequireReal(t, "4.4.0")
	cluster := kafkatest.Start(t, kafkatest.Options{Version: "4.4.0", Brokers: 3, Partitions: kafkatest.FewPartitions})
	require.NoError(t, cluster.Warm(t.Context(), numberOf(coordsvcv1.KeyType_GROUP)))
	service := serve(t, cluster.Bootstrap(), "--kafka-request-timeout", lossRequestTimeout.String(), "--log-level", "debug")
	service.ready(t)
	l := &lossTest{
		cluster: cluster, service: service, client: service.client(t),
		oracle:    &oracle{keys: kafkatest.WellFormedKeys(0, "lost", 60), stays: map[string][]stay{}},
		witnesses: &callStats{slow: map[int]bool{}, answeredBy: map[string]time.Time{}},
	}
	t.Cleanup(func() {
		if t.Failed() {
			file := filepath.Join(cluster.Dir(), "coordsvc.log")
			t.Logf("the service's log is in %s (%v)", file, os.WriteFile(file, []byte(service.logged()), 0o644))
		}
	})
	l.oracle.setLive(cluster.Brokers()...)
	var watching sync.WaitGroup
	ctx, cancel := context.WithCancel(t.Context())
	watching.Go(func() { l.oracle.watch(ctx) })
	watching.Go(func() { l.watchConnections(ctx) })
	defer watching.Wait()
	defer cancel()

	before := descriptors(t, service)
	load := startLoad(t, lossCallers, 30*time.Millisecond, l.ask)
	require.Eventually(t, func() bool {
		return l.oracle.coordinates(1) > 0 && !l.witnesses.lastAnswer(cluster.Broker(1).Addr()).IsZero()
	}, time.Minute, 20*time.Millisecond, "broker 1 coordinates no key, or answers no call")

	l.lose(t, cluster.Broker(1), "killed", func(b *kafkatest.Broker) error { b.Kill(); return nil },
		func(b *kafkatest.Broker) error { return b.Restart(t.Context()) })
	l.lose(t, cluster.Broker(2), "stopped", (*kafkatest.Broker).Stop,
		func(b *kafkatest.Broker) error { return b.Restart(t.Context()) })
	l.lose(t, cluster.Broker(3), "paused", (*kafkatest.Broker).Pause, (*kafkatest.Broker).Resume)
	l.lose(t, cluster.Broker(1), "restarted", func(b *kafkatest.Broker) error { return b.Restart(t.Context()) }, nil)

	load.stop()
	l.witnesses.failures.report(t)
	t.Logf("%d calls, %d polls of the oracle", l.witnesses.calls, l.oracle.polls)
	for _, odd := range l.witnesses.odd {
		require.True(t, l.oracle.agrees(odd.key, odd.node, odd.asked, odd.answered), "the result %v doesn't match the history of coordinators: %v", odd, l.oracle.stays[odd.key])
	}
	l.countDials(t)
	require.Eventually(t, func() bool { return descriptors(t, service) <= before+3*maxConnections }, time.Minute, 100*time.Millisecond,
		"descriptors: %d before the load, %d after it", before, descriptors(t, service))
}

// maxConnections is the default of pool.max-connections-per-broker.
const maxConnections = 4

// lossTest holds the cluster whose brokers the test takes down, the service under test, and what the test has observed.
type lossTest struct {
	cluster   *kafkatest.Cluster
	service   *process
	client    coordsvcv1.CoordinatorServiceClient
	oracle    *oracle
	witnesses *callStats

	down    time.Duration // the total time that brokers were down
	returns int           // how many times a broker came back
}

// ask looks up ten of the keys, and records the outcome.
func (l *lossTest) ask(ctx context.Context, caller int) {
	begin := time.Now()
	keys := make([]string, 10)
	for i := range keys {
		keys[i] = l.oracle.keys[(caller*7+i*5)%len(l.oracle.keys)]
	}
	resp, err := l.client.FindCoordinators(ctx, &coordsvcv1.FindCoordinatorsRequest{Keys: keys})
	l.witnesses.take(l.oracle, caller, begin, resp, err)
}

// lose takes broker b down by calling away(b), and waits until its keys have moved to other brokers. It lets the
// callers go on without the broker for a while, and restores the broker by calling back(b). Finally, it waits until the
// broker is in sync and coordsvc uses it again, and logs how long the calls took. If away(b) already restarts the broker,
// back may be nil.
func (l *lossTest) lose(t *testing.T, b *kafkatest.Broker, how string, away, back func(*kafkatest.Broker) error) {
	t.Helper()
	require.Positive(t, l.oracle.coordinates(b.ID), "broker %d coordinates no key, so losing it proves nothing", b.ID)
	l.oracle.setLive(slices.DeleteFunc(slices.Clone(l.cluster.Brokers()), func(other *kafkatest.Broker) bool { return other == b })...)
	l.witnesses.forget()

	begin := time.Now()
	require.NoError(t, away(b))
	require.Eventually(t, func() bool { return l.oracle.coordinates(b.ID) == 0 }, time.Minute, 20*time.Millisecond,
		"the keys of the broker that was %s do not move", how)
	moved := time.Since(begin)
	time.Sleep(staleFor + time.Second)

	if back != nil {
		require.NoError(t, back(b))
	}
	l.down += time.Since(begin)
	l.returns++
	returned := time.Now()
	l.oracle.setLive(l.cluster.Brokers()...)
	require.Eventually(t, func() bool { return l.witnesses.lastAnswer(b.Addr()).After(returned) }, time.Minute, 20*time.Millisecond,
		"broker %d is not used again after it was %s", b.ID, how)
	again := time.Since(returned)
	require.Eventually(t, func() bool { return inSync(b.Addr(), 3) == nil }, time.Minute, 100*time.Millisecond)

	l.witnesses.mu.Lock()
	defer l.witnesses.mu.Unlock()
	t.Logf("broker %d %s: its keys moved after %.1f s; the slowest call took %.2f s, %d callers had a slow call; used again %.1f s after its return",
		b.ID, how, moved.Seconds(), l.witnesses.slowest.Seconds(), len(l.witnesses.slow), again.Seconds())
}

// watchConnections checks ten times per second that no broker has more than maxConnections connections from the service.
func (l *lossTest) watchConnections(ctx context.Context) {
	for ctx.Err() == nil {
		// The health needs DescribeQuorum, which gets no response while the active controller is paused. Each poll would then
		// cost a connection, and countDials would count those against the lookups.
		if list, err := l.client.ListBrokers(ctx, &coordsvcv1.ListBrokersRequest{OmitHealth: true}); err == nil {
			for _, b := range list.GetBrokers() {
				if b.GetConnections().GetOpen() > maxConnections {
					l.witnesses.failures.add("%d connections to broker %d", b.GetConnections().GetOpen(), b.GetNodeId())
				}
			}
		}
		select {
		case <-ctx.Done():
		case <-time.After(100 * time.Millisecond):
		}
	}
}

// countDials counts the successful and the failed dials in the service's log, and checks that there aren't too many.
func (l *lossTest) countDials(t *testing.T) {
	t.Helper()
	made := strings.Count(l.service.logged(), `"msg":"connected"`)
	refused := strings.Count(l.service.logged(), `"msg":"cannot connect to the broker"`)
	t.Logf("%d connections made, %d dials failed; brokers were down for %.0f s in total and came back %d times", made, refused, l.down.Seconds(), l.returns)
	// Each time a broker starts or comes back, the pool may open maxConnections connections to it. The factor of 2 allows
	// each connection to be replaced once.
	require.LessOrEqual(t, made, 2*maxConnections*(len(l.cluster.Brokers())+l.returns))
	// The dial backoff starts at 100 ms and doubles up to 1 s, with 20% jitter. That allows four quick dials per outage,
	// and then at most one dial every 0.8 s.
	require.LessOrEqual(t, refused, 4*l.returns+int(l.down.Seconds()/0.8))
}

// descriptors counts the open files of a process.
func descriptors(t testing.TB, p *process) int {
	t.Helper()
	open, err := os.ReadDir(filepath.Join("/proc", fmt.Sprint(p.cmd.Process.Pid), "fd"))
	require.NoError(t, err)
	return len(open)
}
