package inspect

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/pool"
	"github.com/coordsvc/coordsvc/service/internal/partitions"
	"github.com/coordsvc/coordsvc/service/internal/reads"
)

// On a slow network, two seconds without a response don't prove that a broker has failed.
func TestBrokerIsNotDeclaredUnresponsiveTooEarlyOnASlowNetwork(t *testing.T) {
	const silence = 2 * time.Second
	for name, c := range map[string]struct {
		pace latency
		want partitions.BrokerState
	}{
		"a fast link":                {latency{}, partitions.BrokerSilent},
		"a slightly slow link":       {latency{dial: 900 * time.Millisecond, total: 600 * time.Millisecond, request: 300 * time.Millisecond}, partitions.BrokerSilent},
		"slow dials":                 {latency{dial: 1100 * time.Millisecond}, partitions.BrokerNotChecked},
		"long waits for connections": {latency{total: 700 * time.Millisecond}, partitions.BrokerNotChecked},
		"slow requests":              {latency{request: 400 * time.Millisecond}, partitions.BrokerNotChecked},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(t *testing.T) {
				s := newFakeCluster(t)
				i, view := s.view(t)
				view.roll.latency = c.pace
				s.stubs[2].Pause()

				ctx, cancel := context.WithTimeout(t.Context(), silence)
				defer cancel()
				err := i.askForList(ctx, 3).err
				require.Error(t, err)

				require.InDelta(t, silence, i.cluster.Contact(3).Silence, float64(10*time.Millisecond))
				require.Equal(t, c.want, i.observe(view, 3, err).Broker().State)
			})
		})
	}
}

func TestWithoutTheQuorumOnlyAnUnexplainedDelaySuggestsAHang(t *testing.T) {
	simulate(t, func(t *testing.T) {
		i, view := newFakeCluster(t).view(t)
		require.Equal(t, partitions.QuorumUnknown, view.statusInQuorum(3))
		causeOf := func(err error) string { return i.observe(view, 3, err).Broker().Cause }

		require.Contains(t, causeOf(context.DeadlineExceeded), "is hung")
		require.Contains(t, causeOf(&pool.Error{Kind: pool.Unreachable, Err: pool.ErrStillConnecting}), "is hung")
		require.NotContains(t, causeOf(&pool.Error{Kind: pool.Timeout, Err: new(pool.QuotaError)}), "is hung")
		require.NotContains(t, causeOf(&pool.Error{Kind: pool.Timeout, Err: new(pool.OverdueError)}), "is hung")
		require.NotContains(t, causeOf(&pool.Error{Kind: pool.Exhausted, Err: new(reads.MemoryError)}), "is hung")
	})
}

// While the controller quorum is down, the pool may briefly remove a broker from its list. A request to that broker then
// fails unsent, which leaves its state at BrokerNotChecked. [Inspector.VisitMissing] must dial it, even if the pool lists
// it again by then. If the dial is refused, the state must become BrokerDown. If it succeeds, the state must not change.
func TestBrokerInAnUnknownStateIsMarkedDownIfItRefusesConnections(t *testing.T) {
	for isDead, want := range map[bool]partitions.BrokerState{true: partitions.BrokerDown, false: partitions.BrokerNotChecked} {
		simulate(t, func(t *testing.T) {
			s := newFakeCluster(t)
			i, view := s.view(t)
			i.noteResult(view, 3, &pool.Error{Kind: pool.Unreachable, Op: "acquire", Err: pool.ErrDropped})
			if isDead {
				s.stubs[2].Down()
			}
			require.False(t, i.cluster.Contact(3).Dropped)

			i.VisitMissing(t.Context(), view)
			require.Equal(t, want, view.Evidence.Broker(3).State)
		})
	}
}
