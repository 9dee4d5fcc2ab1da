package rpc

import (
	"context"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/internal/democluster"
	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/pool"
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

// onEachLink runs test on fast and slow links, with and without a login. It repeats each, because the pool starts with a
// random address.
func onEachLink(t *testing.T, layout democluster.Layout, test func(*testing.T, *link)) {
	t.Helper()
	for _, roundTrip := range []time.Duration{time.Millisecond, 50 * time.Millisecond, 200 * time.Millisecond} {
		for _, loginTrips := range []int{0, 4} {
			t.Run(fmt.Sprintf("%v,%d login trips", roundTrip, loginTrips), func(t *testing.T) {
				for range 10 {
					synctest.Test(t, func(t *testing.T) {
						l := newLink(t, layout, roundTrip)
						l.loginTrips = loginTrips
						test(t, l)
					})
				}
			})
		}
	}
}

// layoutWithForeignBroker returns a cluster whose last broker reports another cluster's id.
func layoutWithForeignBroker(brokers int32) democluster.Layout {
	layout := democluster.Layout{Brokers: brokers}
	layout.Alter = func(node int32, resp kafkawire.Response) {
		if metadata, ok := resp.(*kafkawire.MetadataResponse); ok && node == brokers {
			metadata.ClusterID = "other"
		}
	}
	return layout
}

func TestFirstLookupFailsIfOneOfManyAddressesLeadsToAnotherCluster(t *testing.T) {
	for _, name := range []string{"discovery", "no discovery"} {
		t.Run(name, func(t *testing.T) {
			onEachLink(t, layoutWithForeignBroker(6), func(t *testing.T, l *link) {
				s := l.service(t, addressChoices[name])
				_, err := s.GetCoordinator(t.Context(), &coordsvcv1.GetCoordinatorRequest{Key: groupOnBroker2})
				require.ErrorContains(t, err, "different clusters")
			})
		})
	}
}

// Clusters with the same id are told apart by their configs and topics, which takes many round trips.
func TestFirstLookupFailsIfTwoClustersHaveTheSameID(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		layout := democluster.Layout{Brokers: 2}
		layout.Alter = func(node int32, resp kafkawire.Response) {
			if metadata, ok := resp.(*kafkawire.MetadataResponse); ok {
				metadata.Brokers = metadata.Brokers[node-1 : node]
				metadata.Topics = nil // a shared topic id would prove that it is one cluster
			}
		}
		s := newLink(t, layout, 200*time.Millisecond).service(t)
		_, err := s.GetCoordinator(t.Context(), &coordsvcv1.GetCoordinatorRequest{Key: groupOnBroker2})
		require.ErrorContains(t, err, "different clusters")
	})
}

// serviceWithDistantCluster returns a service with two addresses. The second leads to another cluster over a slower link,
// where the first response comes after 400 ms.
func serviceWithDistantCluster(t *testing.T) *CoordinatorService {
	t.Helper()
	near := newLink(t, layoutWithForeignBroker(2), time.Millisecond)
	far := &link{network: near.network, roundTrip: 200 * time.Millisecond}
	return near.service(t, func(cfg *pool.Config) {
		cfg.Dial = func(ctx context.Context, network, addr string) (net.Conn, error) {
			if addr == brokerAddr(2) {
				return far.dial(ctx, network, addr)
			}
			return near.dial(ctx, network, addr)
		}
	})
}

func TestFirstLookupWaitsForADistantAddressThatResponds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, err := serviceWithDistantCluster(t).GetCoordinator(t.Context(), &coordsvcv1.GetCoordinatorRequest{Key: groupOnBroker2})
		require.ErrorContains(t, err, "different clusters")
	})
}

func TestCallThatCannotWaitForTheCheckDoesNotEndItForOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := serviceWithDistantCluster(t)
		awaitConnection(t, s)
		request := &coordsvcv1.GetCoordinatorRequest{Key: groupOnBroker2}

		hurried, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
		defer cancel()
		_, err := s.GetCoordinator(hurried, request)
		require.NoError(t, err)

		_, err = s.GetCoordinator(t.Context(), request)
		require.ErrorContains(t, err, "different clusters")
	})
}

func TestClosingTheFinderDoesNotLetAWaitingCallSkipTheCheck(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := serviceWithDistantCluster(t)
		awaitConnection(t, s)
		time.AfterFunc(50*time.Millisecond, func() { assert.NoError(t, s.finder.Close(t.Context())) })

		_, err := s.GetCoordinator(t.Context(), &coordsvcv1.GetCoordinatorRequest{Key: groupOnBroker2})
		require.ErrorContains(t, err, "different clusters")
	})
}

func TestLookupsAtAnAddressWithoutMetadataDoNotProlongTheCheck(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLink(t, democluster.Scene("staging"), time.Millisecond)
		l.alsoLose(kafkawire.APIKeyMetadata, time.Minute)
		s := l.service(t, addressChoices["no discovery"])

		var lookups sync.WaitGroup
		defer lookups.Wait()
		for n := range 100 {
			lookups.Go(func() {
				time.Sleep(time.Duration(n) * 30 * time.Millisecond)
				_, err := s.finder.Find(t.Context(), kafkawire.KeyTypeGroup, []string{groupOnBroker2})
				assert.NoError(t, err)
			})
		}

		began := time.Now()
		s.cluster.CheckBootstrap(t.Context())
		require.Less(t, time.Since(began), 1100*time.Millisecond)
	})
}

func TestFirstLookupKeepsTimeToAskAnotherBroker(t *testing.T) {
	var fenced atomic.Bool
	fenced.Store(true)
	for range 20 { // the pool starts with a random address
		synctest.Test(t, func(t *testing.T) {
			l := newLink(t, layoutWithFencedBroker2(&fenced), time.Millisecond)
			l.dropPackets(3)
			s := l.service(t)
			awaitConnection(t, s)

			hurried, cancel := context.WithTimeout(t.Context(), 300*time.Millisecond)
			defer cancel()
			resp, err := s.GetCoordinator(hurried, &coordsvcv1.GetCoordinatorRequest{Key: groupOnBroker2})
			require.NoError(t, err)
			require.EqualValues(t, 3, resp.GetResult().GetCoordinator().GetNodeId())
		})
	}
}

// awaitConnection waits until the pool has its first connection, because it may try a slow address first.
func awaitConnection(t *testing.T, s *CoordinatorService) {
	t.Helper()
	require.Eventually(t, func() bool { return s.cluster.DialTime() > 0 }, time.Minute, time.Millisecond)
}

func TestOnlyTheFirstLookupWaitsForACheckThatCannotFinish(t *testing.T) {
	tests := map[string]struct {
		fault   func(*link)
		maxWait time.Duration
	}{
		"an address refuses connections": {func(l *link) { l.kill(3) }, 100 * time.Millisecond},
		"an address is silent":           {func(l *link) { l.dropPackets(3) }, 600 * time.Millisecond},
		"Metadata gets no response":      {func(l *link) { l.alsoLose(kafkawire.APIKeyMetadata, time.Minute) }, 2100 * time.Millisecond},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				l := newLink(t, democluster.Scene("staging"), time.Millisecond)
				test.fault(l)
				s := l.service(t)
				awaitConnection(t, s)

				for _, limit := range []time.Duration{test.maxWait, 100 * time.Millisecond} {
					began := time.Now()
					results, err := s.finder.Find(t.Context(), kafkawire.KeyTypeGroup, []string{groupOnBroker2})
					require.NoError(t, err)
					require.Nil(t, results[0].Err)
					require.Less(t, time.Since(began), limit)
				}
			})
		})
	}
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
