package pool

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
	"github.com/coordsvc/coordsvc/kafkawire"
)

// BenchmarkAcquireRelease measures the pool's overhead when an idle connection is available.
func BenchmarkAcquireRelease(b *testing.B) {
	stub := kafkatest.NewStub(b, kafkatest.StubConfig{})
	c := newCluster(b, nil, kafkatest.Addrs(stub))
	b.ReportAllocs()
	for b.Loop() {
		lease, err := c.Acquire(b.Context(), Want{})
		if err != nil {
			b.Fatal(err)
		}
		lease.Release()
	}
}

// BenchmarkAcquireReleaseBusy measures the pool's overhead when many callers compete for four connections.
func BenchmarkAcquireReleaseBusy(b *testing.B) {
	stub := kafkatest.NewStub(b, kafkatest.StubConfig{})
	c := newCluster(b, nil, kafkatest.Addrs(stub))
	b.SetParallelism(50)
	b.ReportAllocs()
	b.RunParallel(func(pb *testing.PB) {
		for pb.Next() {
			lease, err := c.Acquire(b.Context(), Want{})
			if err != nil {
				b.Error(err)
				return
			}
			lease.Release()
		}
	})
}

// BenchmarkExchange measures one request for 50 keys over a loopback socket, including the stub broker's work.
func BenchmarkExchange(b *testing.B) {
	stub := kafkatest.NewStub(b, kafkatest.StubConfig{})
	lease := acquire(b, newCluster(b, nil, kafkatest.Addrs(stub)))
	reqs := []kafkawire.Request{&kafkawire.FindCoordinatorRequest{Keys: numberedGroups(50)}}
	resps := []kafkawire.Response{&kafkawire.FindCoordinatorResponse{}}
	b.ReportAllocs()
	for b.Loop() {
		if _, err := lease.Exchange(b.Context(), reqs, resps, 6, 1); err != nil {
			b.Fatal(err)
		}
	}
}

func BenchmarkPeek(b *testing.B) {
	stub := kafkatest.NewStub(b, kafkatest.StubConfig{})
	lease := acquire(b, newCluster(b, nil, kafkatest.Addrs(stub)))
	b.ReportAllocs()
	for b.Loop() {
		if lease.conn.ClosedByBroker(0) {
			b.Fatal("the broker has closed the connection")
		}
	}
}

// The only allocation should be the Lease itself.
func TestAcquiringAnIdleConnectionAllocatesAtMostOnce(t *testing.T) {
	stub := kafkatest.NewStub(t, kafkatest.StubConfig{})
	c := newCluster(t, nil, kafkatest.Addrs(stub))
	ctx := t.Context()
	allocs := testing.AllocsPerRun(1000, func() {
		lease, err := c.Acquire(ctx, Want{})
		require.NoError(t, err)
		lease.Release()
	})
	require.LessOrEqual(t, allocs, 1.0)
}
