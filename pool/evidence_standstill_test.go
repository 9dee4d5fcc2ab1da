package pool

import (
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/testkit/testenv"
)

// loseQuorum makes the offset stand still on all brokers.
func (k *kraftCluster) loseQuorum() {
	lostAt := k.current()
	k.report(func(int32, int64) int64 { return lostAt })
}

func (k *kraftCluster) accepted() int {
	return k.stubs[0].Accepted() + k.stubs[1].Accepted() + k.stubs[2].Accepted()
}

func TestLostQuorumIsAStandstillAndNoBrokerIsStale(t *testing.T) {
	for name, c := range map[string]struct {
		stopped      int
		hasBalancer  bool
		dialsPerHour int
	}{
		"all brokers respond": {},
		"one broker is left":  {stopped: 2, dialsPerHour: 84 * searchDials},
		"load balancer":       {hasBalancer: true, dialsPerHour: 84 * searchDials},
	} {
		t.Run(name, func(t *testing.T) {
			var log testenv.Buffer
			adjust := []func(*Config){func(cfg *Config) {
				cfg.Logger = slog.New(slog.NewTextHandler(&log, nil))
				cfg.MaxLifetime = 24 * time.Hour
			}}
			if c.hasBalancer {
				adjust = append(adjust, new(roundRobin).asOnlyWay, withoutDiscovery)
			}
			withKRaft(t, kraftOptions{adjust: adjust}, func(t *testing.T, k *kraftCluster) {
				require.Never(t, k.StandsStill, time.Minute, time.Second)
				k.loseQuorum()
				for _, stub := range k.stubs[:c.stopped] {
					stub.Down()
				}
				time.Sleep(staleWithin)
				require.True(t, k.StandsStill())
				k.requireNeverStale(t)

				accepted := k.accepted()
				time.Sleep(10 * time.Minute)
				require.LessOrEqual(t, k.accepted()-accepted, c.dialsPerHour/6)
				require.Equal(t, 1, strings.Count(log.String(), "no broker that coordsvc can reach is applying metadata"))

				k.report(healthyOffsets)
				time.Sleep(offsetsInterval + time.Second)
				require.False(t, k.StandsStill())
			})
		})
	}
}

// That is so with metadata.max.idle.interval.ms=0, and behind a proxy that caches ApiVersions.
func TestOffsetThatRarelyGrowsCausesNoWarningAndFewConnections(t *testing.T) {
	for name, offsets := range map[string]offsetFunc{
		"never":            func(int32, int64) int64 { return 100 },
		"every 60 seconds": func(_ int32, current int64) int64 { return current / 120 },
	} {
		t.Run(name, func(t *testing.T) {
			adjust := []func(*Config){new(roundRobin).asOnlyWay, withoutDiscovery}
			withKRaft(t, kraftOptions{offsets: offsets, adjust: adjust}, func(t *testing.T, k *kraftCluster) {
				time.Sleep(15 * time.Minute)
				accepted := k.accepted()
				require.Never(t, func() bool { return k.StandsStill() || k.Outdated() != nil }, 30*time.Minute, offsetsInterval)
				require.LessOrEqual(t, k.accepted()-accepted, 3*searchDials)
			})
		})
	}
}
