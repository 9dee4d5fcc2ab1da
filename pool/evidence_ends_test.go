package pool

import (
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// The tests in this file check that each conclusion ends with its cause, and lasts while the cause does.

// withoutIdleRecords runs a test on a cluster whose offset changes only if the test changes it.
func withoutIdleRecords(t *testing.T, adjust []func(*Config), test func(*testing.T, *kraftCluster, *atomic.Int64)) {
	t.Helper()
	var offset atomic.Int64
	offset.Store(1000)
	options := kraftOptions{offsets: func(int32, int64) int64 { return offset.Load() }, adjust: adjust}
	withKRaft(t, options, func(t *testing.T, k *kraftCluster) { test(t, k, &offset) })
}

// createTopics writes the records of one topic after each pause, for the duration d.
func createTopics(offset *atomic.Int64, pause, d time.Duration) {
	for range d / pause {
		time.Sleep(pause)
		offset.Add(9)
	}
}

func (k *kraftCluster) requireNoDoubtFor(t *testing.T, d time.Duration) {
	t.Helper()
	require.Never(t, func() bool { return k.StandsStill() || k.Outdated() != nil }, d, time.Second)
}

func (k *kraftCluster) disconnectAll() {
	for _, stub := range k.stubs {
		stub.Disconnect()
	}
}

// routeChoices returns ways to reach the three brokers.
func routeChoices() map[string][]func(*Config) {
	return map[string][]func(*Config){
		"advertised":    nil,
		"no discovery":  {withoutDiscovery},
		"aliases":       {viaAliases},
		"load balancer": {new(roundRobin).asOnlyWay, withoutDiscovery},
	}
}

func TestNewTopicsAndARestoreCauseNoDoubtWithoutIdleRecords(t *testing.T) {
	for name, adjust := range routeChoices() {
		for _, topics := range []struct{ after, pause time.Duration }{
			{0, 3 * time.Second}, {time.Minute, 3 * time.Second}, {time.Minute, 100 * time.Millisecond},
		} {
			t.Run(fmt.Sprint(name, topics), func(t *testing.T) {
				withoutIdleRecords(t, adjust, func(t *testing.T, k *kraftCluster, offset *atomic.Int64) {
					time.Sleep(topics.after)
					createTopics(offset, topics.pause, 30*time.Second)
					time.Sleep(settleTime)
					k.requireNoDoubtFor(t, time.Minute)

					offset.Store(500)
					k.disconnectAll()
					time.Sleep(pingInterval + 2*settleTime)
					k.requireNoDoubtFor(t, time.Minute)
				})
			})
		}
	}
}

func TestWarningEndsOnceSingleChangesShowThatThereAreNoIdleRecords(t *testing.T) {
	withoutIdleRecords(t, nil, func(t *testing.T, k *kraftCluster, offset *atomic.Int64) {
		createTopics(offset, 100*time.Millisecond, time.Minute) // nothing tells this from idle records
		for range maxStandstills {
			time.Sleep(staleWithin)
			require.True(t, k.StandsStill())
			offset.Add(9)
		}
		time.Sleep(staleWithin)
		k.requireNoDoubtFor(t, time.Minute)
	})
}

func TestEachLossOfTheQuorumHasItsWarning(t *testing.T) {
	for name, interval := range map[string]int64{"default idle records": 1, "one in five seconds": 10} {
		t.Run(name, func(t *testing.T) {
			working := func(_ int32, current int64) int64 { return current / interval }
			withKRaft(t, kraftOptions{offsets: working}, func(t *testing.T, k *kraftCluster) {
				time.Sleep(steadyAfter)
				for range 2 * maxStandstills {
					time.Sleep(staleWithin)
					require.False(t, k.StandsStill())

					lostAt := k.current() / interval
					k.report(func(int32, int64) int64 { return lostAt })
					time.Sleep(staleWithin)
					require.Never(t, func() bool { return !k.StandsStill() }, time.Minute, time.Second)
					k.report(working)
				}
			})
		})
	}
}

func TestLastBrokerIsOutdatedOnlyIfItLacksMoreThanAFewRecords(t *testing.T) {
	for missing, isOutdated := range map[int64]bool{1: false, 2: false, tolerance: false, tolerance + 1: true} {
		withKRaft(t, kraftOptions{}, func(t *testing.T, k *kraftCluster) {
			time.Sleep(time.Minute)
			lostAt := k.current() + missing
			k.report(func(node int32, _ int64) int64 {
				return map[int32]int64{1: lostAt, 2: lostAt, 3: lostAt - missing}[node]
			})
			time.Sleep(staleWithin)
			k.stubs[0].Down()
			k.stubs[1].Down()
			time.Sleep(5 * time.Minute)

			require.Equal(t, isOutdated, acquire(t, k.Cluster).IsOutdated(), "%d records", missing)
		})
	}
}

// Kafka doesn't promise that the field stays an offset.
func TestFloorEndsWithTheLastBrokerThatReportsOffsets(t *testing.T) {
	withKRaft(t, kraftOptions{}, func(t *testing.T, k *kraftCluster) {
		for i, stub := range k.stubs {
			time.Sleep(time.Minute)
			stub.Down()
			k.report(func(node int32, current int64) int64 {
				if int(node) <= i+1 {
					return 7
				}
				return current
			})
			stub.Up()
		}

		time.Sleep(2 * pingInterval)
		k.requireNoDoubtFor(t, time.Minute)
	})
}

func TestRoundLeavesCallersAnIdleConnection(t *testing.T) {
	withKRaft(t, kraftOptions{roundTrip: 100 * time.Millisecond, adjust: []func(*Config){withoutDiscovery}}, func(t *testing.T, k *kraftCluster) {
		time.Sleep(2*offsetsInterval + 50*time.Millisecond - time.Since(k.began))
		require.GreaterOrEqual(t, k.Stats().InUse, 2, "the round has begun")
		require.Positive(t, k.Stats().Idle)
	})
}

func TestLostQuorumKeepsItsWarningWhileConnectionsComeAndGo(t *testing.T) {
	for name, adjust := range routeChoices() {
		t.Run(name, func(t *testing.T) {
			withKRaft(t, kraftOptions{adjust: adjust, roundTrip: 5 * time.Millisecond}, func(t *testing.T, k *kraftCluster) {
				time.Sleep(time.Minute)
				k.loseQuorum()
				for range 2 * maxStandstills {
					time.Sleep(time.Minute)
					require.True(t, k.StandsStill())
					k.disconnectAll()
				}
			})
		})
	}
}

// The last records before the loss of a quorum don't reach all brokers, so a new connection may report another offset.
func TestLostQuorumKeepsItsWarningIfASearchFindsABrokerThatIsOnlyAFewRecordsAhead(t *testing.T) {
	for ahead, keepsWarning := range map[int64]bool{1: true, tolerance: true, 100: false} {
		balancer := new(roundRobin)
		balancer.sticks.Store(true)
		withKRaft(t, kraftOptions{adjust: []func(*Config){balancer.asOnlyWay, withoutDiscovery}}, func(t *testing.T, k *kraftCluster) {
			time.Sleep(time.Minute)
			lostAt := k.current()
			k.report(func(node int32, _ int64) int64 { return lostAt + map[int32]int64{1: ahead}[node] })
			time.Sleep(staleWithin)
			require.True(t, k.StandsStill())

			balancer.sticks.Store(false)
			hasKeptWarning := true
			for range 2 * maxSearchPause / time.Second {
				time.Sleep(time.Second)
				hasKeptWarning = hasKeptWarning && k.StandsStill()
			}
			require.Equal(t, keepsWarning, hasKeptWarning, "%d records ahead", ahead)

			k.report(healthyOffsets)
			time.Sleep(offsetsInterval + time.Second)
			require.False(t, k.StandsStill())
		})
	}
}

func TestFloorEndsIfAProxyKeepsTheConnectionsDuringARestore(t *testing.T) {
	withoutIdleRecords(t, nil, func(t *testing.T, k *kraftCluster, offset *atomic.Int64) {
		createTopics(offset, time.Minute, 2*time.Minute)
		offset.Store(500)
		time.Sleep(staleWithin)
		k.requireNoDoubtFor(t, time.Minute)
	})
}

func TestReadsOfADoubtedConnectionKeepItFromExpiring(t *testing.T) {
	shortIdleTime := func(cfg *Config) { cfg.MaxIdleTime = 2 * time.Second }
	withKRaft(t, kraftOptions{adjust: []func(*Config){shortIdleTime}}, func(t *testing.T, k *kraftCluster) {
		k.stall()
		time.Sleep(time.Minute)
		accepted := k.stubs[2].Accepted()
		time.Sleep(5 * time.Minute)
		require.Equal(t, accepted, k.stubs[2].Accepted())
	})
}

func TestRetryAvoidsABrokerThatIsFarBehindAtAnyAge(t *testing.T) {
	for missing, leaves := range map[int64]bool{tolerance: true, tolerance + 1: false} {
		offsets := func(node int32, _ int64) int64 { return 1000 - missing*min(1, int64(3-node)) }
		withKRaft(t, kraftOptions{offsets: offsets}, func(t *testing.T, k *kraftCluster) {
			ahead := k.stubs[2].Addr()
			for _, wait := range []time.Duration{offsetsInterval + 2*time.Second, time.Minute, 20 * time.Minute} {
				time.Sleep(wait)
				require.Equal(t, map[string]bool{ahead: true}, k.choices(t))

				retry, err := k.Acquire(t.Context(), Want{Avoid: []string{ahead}})
				require.NoError(t, err)
				require.Equal(t, leaves, retry.Addr() != ahead, "%d records, after %s", missing, wait)
				retry.Release()
			}
		})
	}
}

// Brokers 2 and 3 both count as far behind until the connection to broker 1 closes. The retry is already waiting then, so
// it is served before the background work can judge the connections again. Broker 2 is busy, so a pool that still ranks
// the two equally always chooses broker 3.
func TestRetryGoesToTheLessStaleBrokerOnceTheFreshestConnectionHasClosed(t *testing.T) {
	offsets := func(node int32, _ int64) int64 { return map[int32]int64{1: 300, 2: 200, 3: 100}[node] }
	withKRaft(t, kraftOptions{offsets: offsets, adjust: []func(*Config){oneConnection}}, func(t *testing.T, k *kraftCluster) {
		time.Sleep(tickWithin / 2) // all brokers are connected, and no read is due
		freshest := acquire(t, k.Cluster)
		require.Equal(t, k.stubs[0].Addr(), freshest.Addr())
		lessStale, err := k.Acquire(t.Context(), Want{Addr: k.stubs[1].Addr()})
		require.NoError(t, err)

		retriedAt := make(chan string, 1)
		go func() {
			defer close(retriedAt)
			retry, err := k.Acquire(t.Context(), Want{Avoid: []string{freshest.Addr()}})
			if assert.NoError(t, err) {
				retriedAt <- retry.Addr()
				retry.Release()
			}
		}()
		synctest.Wait()

		k.stubs[0].Down()
		_, err = lookup(t.Context(), freshest, "orders")
		require.Error(t, err)
		freshest.Release()
		lessStale.Release()

		require.Equal(t, k.stubs[1].Addr(), <-retriedAt)
	})
}

// Nothing else would visit this address, because the pool still has a connection to its broker.
func TestMoveEndsWhenAnAdvertisedAddressLeadsBack(t *testing.T) {
	withMovingNames(t, func(t *testing.T, m *movingNames) {
		m.point("east", eastAddr)
		m.startPool(t)
		m.point("east", westAddr)
		held := acquire(t, m.Cluster)
		_, err := m.Acquire(t.Context(), Want{})
		require.Error(t, err)
		held.Release()
		time.Sleep(pingInterval)
		requireOnlyProblem(t, m.Cluster, MixedClusters)

		m.point("east", eastAddr)
		time.Sleep(oneRound)
		require.Empty(t, m.AddressProblems())
	})
}
