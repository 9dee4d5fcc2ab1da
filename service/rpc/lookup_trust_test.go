package rpc

import (
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/democluster"
	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/service"
)

func TestAllOfAFindersFirstCallsFailIfTheAddressesLeadToTwoClusters(t *testing.T) {
	simulate(t, func(t *testing.T) {
		network := kafkatest.NewNetwork()
		var bootstrap []string
		for _, id := range []string{"first", "second"} {
			layout := democluster.Layout{Brokers: 3, Alter: alterBrokers(func(m *kafkawire.MetadataResponse) { m.ClusterID = id })}
			bootstrap = append(bootstrap, startLayout(t, network, layout)[0])
		}
		finder := serviceAt(t, network, bootstrap).finder

		var calls sync.WaitGroup
		for _, key := range democluster.Names(8) {
			calls.Go(func() {
				results, err := finder.Find(t.Context(), kafkawire.KeyTypeGroup, []string{key})
				if assert.NoError(t, err) && assert.NotNil(t, results[0].Err) {
					assert.Equal(t, service.ReasonMixedClusters, results[0].Err.Reason)
					assert.Equal(t, key, results[0].Key)
				}
			})
		}
		calls.Wait()
	})
}

// The last broker's offset stands still, because the controllers have lost their quorum. Its coordinators are right.
func TestLookupSucceedsWithAWarningWhileTheMetadataStandsStill(t *testing.T) {
	for name, choice := range addressChoices {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var lostAt atomic.Int64 // the highest offset so far
				var isLost atomic.Bool
				layout := democluster.Scene("staging")
				layout.Alter = func(_ int32, resp kafkawire.Response) {
					versions, isVersions := resp.(*kafkawire.APIVersionsResponse)
					if isVersions && isLost.Load() {
						versions.FinalizedFeaturesEpoch = lostAt.Load()
					} else if isVersions {
						lostAt.Store(versions.FinalizedFeaturesEpoch)
					}
				}
				l := newLink(t, layout, time.Millisecond)
				s := l.service(t, choice)
				time.Sleep(time.Minute)
				require.Empty(t, lookUpKey(t, s).GetWarning())

				isLost.Store(true)
				l.kill(1)
				l.kill(3)
				time.Sleep(30 * time.Second)
				for range 60 {
					resp := lookUpKey(t, s)
					require.EqualValues(t, 2, resp.GetResult().GetCoordinator().GetNodeId())
					require.Contains(t, resp.GetWarning(), "no broker that coordsvc can reach is applying metadata")
					time.Sleep(time.Second)
				}

				isLost.Store(false)
				time.Sleep(10 * time.Second)
				require.Empty(t, lookUpKey(t, s).GetWarning())
			})
		})
	}
}

// The stale broker answers a lookup, and has caught up by the time that its response arrives.
func TestResponseIsOutdatedIfItsBrokerWasStaleWhenItWasAsked(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var isStale atomic.Bool
		isStale.Store(true)
		arrive := make(chan struct{})
		layout := democluster.Scene("staging")
		layout.Alter = func(node int32, resp kafkawire.Response) {
			if node != 3 || !isStale.Load() {
				return
			}
			switch resp := resp.(type) {
			case *kafkawire.APIVersionsResponse:
				resp.FinalizedFeaturesEpoch = 1
			case *kafkawire.FindCoordinatorResponse:
				resp.Coordinators[0].NodeID = 3
				isStale.Store(false)
				<-arrive
			}
		}
		l := newLink(t, layout, time.Millisecond)
		s := l.service(t, addressChoices["no discovery"])
		time.Sleep(time.Minute)
		l.kill(1)
		l.kill(2)
		require.Equal(t, []string{brokerAddr(3)}, s.cluster.Outdated())

		go func() {
			defer close(arrive)
			assert.Eventually(t, func() bool { return s.cluster.Outdated() == nil }, time.Minute, time.Millisecond)
		}()
		results, err := s.finder.Find(t.Context(), kafkawire.KeyTypeGroup, []string{groupOnBroker2})
		require.NoError(t, err)
		require.EqualValues(t, 2, results[0].Coordinator.NodeID)
	})
}
