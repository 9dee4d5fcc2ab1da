package rpc

import (
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/internal/democluster"
	"github.com/coordsvc/coordsvc/kafkawire"
)

// layoutWithStaleBroker2 returns a cluster whose broker 2 is still listed, but has missed that its group moved to broker 3.
func layoutWithStaleBroker2() democluster.Layout {
	layout := democluster.Scene("staging")
	layout.Stale = []int32{2}
	layout.Alter = func(node int32, resp kafkawire.Response) {
		if found, ok := resp.(*kafkawire.FindCoordinatorResponse); ok && node != 2 {
			found.Coordinators[0].NodeID = 3
			found.Coordinators[0].Host = "broker-3"
		}
	}
	return layout
}

func TestNewProcessNeverBelievesAStaleBrokerThatItCanCompare(t *testing.T) {
	for name, choice := range addressChoices {
		t.Run(name, func(t *testing.T) {
			onEachLink(t, layoutWithStaleBroker2(), func(t *testing.T, l *link) {
				s := l.service(t, choice)
				for range 20 {
					require.EqualValues(t, 3, lookUpKey(t, s).GetResult().GetCoordinator().GetNodeId())
					time.Sleep(time.Second)
				}
			})
		})
	}
}

// No offset ever grows here, so only their failures tell a broker behind a caching proxy from a healthy one.
func TestLookupsLeaveTheBrokerThatIsAheadOnlyIfItKeepsFailing(t *testing.T) {
	for delay, wantsOtherBroker := range map[time.Duration]bool{2 * time.Second: false, time.Hour: true} {
		synctest.Test(t, func(t *testing.T) {
			var isSlow atomic.Bool
			layout := democluster.Scene("staging")
			layout.Alter = func(node int32, resp kafkawire.Response) {
				switch resp := resp.(type) {
				case *kafkawire.APIVersionsResponse:
					resp.FinalizedFeaturesEpoch = 1000 * int64(node)
				case *kafkawire.FindCoordinatorResponse:
					resp.Coordinators[0].NodeID = node
					if node == 3 && isSlow.Load() {
						select {
						case <-time.After(delay):
						case <-t.Context().Done():
						}
					}
				}
			}
			s := newLink(t, layout, time.Millisecond).service(t)
			time.Sleep(2 * time.Minute)
			isSlow.Store(true)

			for end := time.Now().Add(time.Minute); time.Now().Before(end); time.Sleep(time.Second) {
				_, _ = s.GetCoordinator(t.Context(), &coordsvcv1.GetCoordinatorRequest{Key: "orders"}) // these may time out
			}
			answeredBy := lookUpKey(t, s).GetResult().GetCoordinator().GetNodeId()
			require.NotZero(t, answeredBy, delay)
			require.Equal(t, wantsOtherBroker, answeredBy != 3, delay)
		})
	}
}

func TestNewServiceWaitsForSlowBrokersInsteadOfAskingAStaleOne(t *testing.T) {
	for _, age := range []time.Duration{0, 2 * time.Second} {
		synctest.Test(t, func(t *testing.T) {
			layout := layoutWithStaleBroker2()
			move := layout.Alter
			layout.Alter = func(node int32, resp kafkawire.Response) {
				move(node, resp)
				if resp.APIKey() == kafkawire.APIKeyFindCoordinator && node != 2 {
					time.Sleep(2 * time.Second)
				}
			}
			s := newLink(t, layout, time.Millisecond).service(t)
			time.Sleep(age)

			require.EqualValues(t, 3, lookUpKey(t, s).GetResult().GetCoordinator().GetNodeId(), age)
		})
	}
}

func TestFirstLookupInAHealthyClusterIsRepeatedAtMostOnce(t *testing.T) {
	for _, recordsPerSecond := range []int64{0, 2, 10_000} {
		t.Run(fmt.Sprint(recordsPerSecond, " records per second"), func(t *testing.T) {
			var lookups atomic.Int64
			layout := democluster.Layout{Brokers: 20}
			layout.Alter = func(_ int32, resp kafkawire.Response) {
				switch resp := resp.(type) {
				case *kafkawire.APIVersionsResponse:
					resp.FinalizedFeaturesEpoch = time.Now().UnixMilli()*recordsPerSecond/1000 + 1
				case *kafkawire.FindCoordinatorResponse:
					lookups.Add(1)
				}
			}
			onEachLink(t, layout, func(t *testing.T, l *link) {
				lookups.Store(0)
				require.Empty(t, lookUpKey(t, l.service(t)).GetWarning())
				require.LessOrEqual(t, lookups.Load(), int64(2))
			})
		})
	}
}

// Broker 1 has caught up, which the inspection sees at once, and the pool only in its next round.
func TestExplainAsksAnotherBrokerIfThePoolDoubtsTheFirst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		layout := democluster.Scene("staging")
		layout.Stale = []int32{1}
		l := newLink(t, layout, time.Millisecond)
		s := l.service(t)
		time.Sleep(time.Minute)
		l.brokers.Report(func(layout *democluster.Layout) { layout.Stale = nil })
		require.Equal(t, []string{brokerAddr(1)}, s.cluster.Outdated())

		resp, err := s.FindCoordinators(t.Context(), &coordsvcv1.FindCoordinatorsRequest{Keys: []string{groupOnBroker2}, Explain: true})
		require.NoError(t, err)
		require.EqualValues(t, 2, resp.GetResults()[0].GetCoordinator().GetNodeId())
		require.NotEqual(t, brokerAddr(1), resp.GetResults()[0].GetAnsweredBy())
	})
}

func TestExplainFailsIfOnlyAnOutdatedBrokerResponds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLink(t, layoutWithStaleBroker2(), time.Millisecond)
		s := l.service(t)
		time.Sleep(time.Minute)
		l.kill(1)
		l.kill(3)

		_, err := s.FindCoordinators(t.Context(), &coordsvcv1.FindCoordinatorsRequest{Keys: []string{groupOnBroker2}, Explain: true})
		require.ErrorContains(t, err, "outdated metadata")
	})
}

// A probe that passes once is enough for a rollout to go on.
func TestInstanceIsReadyOnlyOnceItsAddressesLeadToOneCluster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLink(t, layoutWithForeignBroker(2), 50*time.Millisecond)
		clusters := NewClusters(0)
		clusters.Add("", l.service(t))
		require.Never(t, clusters.AnyReady, time.Minute, 10*time.Millisecond)

		l.kill(2)
		require.Eventually(t, clusters.AnyReady, time.Minute, time.Second)
	})
}
