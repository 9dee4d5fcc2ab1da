package test

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/encoding/protojson"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
	"github.com/coordsvc/coordsvc/internal/testkit/testenv"
)

// These are the stages that a broker goes through in a rolling upgrade.
const (
	beforeUpgrade int32 = iota
	inUpgrade
	afterUpgrade
)

// An upgrade holds the state of a rolling upgrade: how far along each broker is, and which FindCoordinator versions it has
// answered with.
type upgrade struct {
	stage    map[string]*atomic.Int32 // by address
	old, new int32                    // FindCoordinator versions
	failures failures

	mu   sync.Mutex
	seen map[string]map[int32]int // counts the results by broker address and API version
}

func (u *upgrade) stages() map[string]int32 {
	now := make(map[string]int32, len(u.stage))
	for addr, s := range u.stage {
		now[addr] = s.Load()
	}
	return now
}

// check records a failure if a lookup failed for any key, or used the wrong FindCoordinator version. The map "before"
// holds the upgrade stage that each broker was in when the lookup began.
func (u *upgrade) check(way string, keys []string, resp *coordsvcv1.FindCoordinatorsResponse, err error, before map[string]int32) {
	if err != nil {
		u.failures.add("%s: the call failed: %v", way, err)
		return
	}
	if len(resp.GetResults()) != len(keys) {
		u.failures.add("%s: %d results for %d keys", way, len(resp.GetResults()), len(keys))
	}
	after := u.stages()
	for _, r := range resp.GetResults() {
		if r.GetError() != nil {
			u.failures.add("%s: %s: %v", way, r.GetKey(), r.GetError())
			return
		}
		u.checkVersion(way, r, before[r.GetAnsweredBy()], after[r.GetAnsweredBy()])
	}
}

// checkVersion checks which FindCoordinator version coordsvc used for a lookup on a broker. It must be u.old until that
// broker's upgrade begins, and u.new once the broker is upgraded. In between, either is fine. The arguments `before` and
// `after` give the broker's stage, such as [inUpgrade], at the start and end of the lookup.
func (u *upgrade) checkVersion(way string, r *coordsvcv1.CoordinatorResult, before, after int32) {
	addr, v := r.GetAnsweredBy(), r.GetApiVersion()
	u.mu.Lock()
	if u.seen[addr] == nil {
		u.seen[addr] = map[int32]int{}
	}
	u.seen[addr][v]++
	u.mu.Unlock()
	switch {
	case u.stage[addr] == nil:
		u.failures.add("%s: answered by %q, which is not a broker", way, addr)
	case v != u.old && v != u.new,
		before == beforeUpgrade && after == beforeUpgrade && v != u.old,
		before == afterUpgrade && v != u.new:
		u.failures.add("%s: %s answered with v%d (stage %d to %d)", way, addr, v, before, after)
	}
}

// awaitAnswer waits until the broker has answered a lookup with the given FindCoordinator version. That can take time,
// because the service may avoid a broker for a while after the broker restarts.
func (u *upgrade) awaitAnswer(t *testing.T, b *kafkatest.Broker, version int32) {
	t.Helper()
	require.Eventually(t, func() bool {
		u.mu.Lock()
		defer u.mu.Unlock()
		return u.seen[b.Addr()][version] > 0
	}, 45*time.Second, 20*time.Millisecond, "broker %d was not used with v%d", b.ID, version)
}

// The test upgrades three brokers one by one during bulk lookups. No lookup may fail, and each connection must use the
// FindCoordinator version that its own broker supports.
func TestKafkaLookupsSucceedDuringARollingUpgrade(t *testing.T) {
	testenv.RequireFullRun(t)
	const from, to = "2.8.2", "3.7.2"
	kafkatest.RequireReal(t, from, to)
	old, newer := expectationsFor(t, from), expectationsFor(t, to)
	cluster := kafkatest.Start(t, kafkatest.Options{
		Version: from, Brokers: 3, Partitions: kafkatest.FewPartitions,
		// With its default inter-broker protocol, Kafka 2.8 sometimes logs "Failed to enqueue ISR change", and the
		// replica then never rejoins the ISR.
		Properties: map[string]string{"inter.broker.protocol.version": "2.6"},
	})
	require.NoError(t, cluster.Warm(t.Context(), numberOf(coordsvcv1.KeyType_GROUP)))
	service := serve(t, cluster.Bootstrap())
	service.ready(t)
	client := service.client(t)

	u := &upgrade{stage: map[string]*atomic.Int32{}, old: int32(old.highest), new: int32(newer.highest), seen: map[string]map[int32]int{}}
	for _, addr := range cluster.Bootstrap() {
		u.stage[addr] = new(atomic.Int32)
	}
	var calls atomic.Int64
	q := question{keyType: coordsvcv1.KeyType_GROUP, keys: kafkatest.WellFormedKeys(0, "rolling", 300)}
	load := startLoad(t, 12, 100*time.Millisecond, func(ctx context.Context, caller int) {
		before := u.stages()
		calls.Add(1)
		if caller%2 == 0 {
			resp, err := client.FindCoordinators(ctx, q.request())
			u.check("gRPC", q.keys, resp, err, before)
			return
		}
		resp, err := askREST(service, q)
		u.check("REST", q.keys, resp, err, before)
	})
	for _, b := range cluster.Brokers() {
		u.awaitAnswer(t, b, u.old)
	}
	for _, b := range cluster.Brokers() {
		begin := time.Now()
		u.stage[b.Addr()].Store(inUpgrade)
		require.NoError(t, b.RestartAs(t.Context(), to))
		u.stage[b.Addr()].Store(afterUpgrade)
		t.Logf("broker %d runs %s after %.1f s", b.ID, to, time.Since(begin).Seconds())
		require.Eventually(t, func() bool { return inSync(b.Addr(), 3) == nil }, time.Minute, 200*time.Millisecond)
	}
	for _, b := range cluster.Brokers() {
		u.awaitAnswer(t, b, u.new)
	}
	load.stop()
	u.failures.report(t)
	t.Logf("%d calls of %d keys; answers by broker and version: %v", calls.Load(), len(q.keys), u.seen)
}

// askREST does a lookup over REST. It returns errors instead of failing the test, so any goroutine may call it.
func askREST(p *process, q question) (*coordsvcv1.FindCoordinatorsResponse, error) {
	resp, err := q.post(p)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		return nil, err
	}
	if resp.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("%s: %s", resp.Status, body)
	}
	m := new(coordsvcv1.FindCoordinatorsResponse)
	return m, protojson.Unmarshal(body, m)
}
