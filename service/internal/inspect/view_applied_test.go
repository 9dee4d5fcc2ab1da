package inspect

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/pool"
	"github.com/coordsvc/coordsvc/service/internal/partitions"
)

func TestGracePeriodForAnOffsetCoversOnlyTheWaitForAConnection(t *testing.T) {
	const timeout, grace, dialTime = 400 * time.Millisecond, 2 * time.Second, time.Second

	for name, c := range map[string]struct {
		needsDial, hangs bool
		wantTime         time.Duration
	}{
		"healthy, after a dial":       {needsDial: true, wantTime: dialTime},
		"hung, on an open connection": {hangs: true, wantTime: timeout},
		"hung, during a dial":         {needsDial: true, hangs: true, wantTime: timeout + grace},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(t *testing.T) {
				s := newFakeClusterOf(t, 1)
				s.dialTime = dialTime
				i := s.inspector(t)
				time.Sleep(3 * dialTime)

				ctx := pool.Yielding(t.Context(), nil)
				node := int32(1)
				if c.needsDial {
					lease, err := i.cluster.Acquire(ctx, pool.Want{Node: &node})
					require.NoError(t, err)
					defer lease.Release()
				}
				if c.hangs {
					s.stubs[0].On(kafkawire.APIKeyAPIVersions, func(*kafkatest.Request) {})
				}
				began := time.Now()

				offsets := i.readOffsets(ctx, partitions.Nodes{node}, timeout, grace)

				require.Equal(t, c.hangs, offsets.failed.Has(node), offsets.errs)
				require.WithinDuration(t, began.Add(c.wantTime), time.Now(), 10*time.Millisecond)
			})
		})
	}
}
