package pool

import (
	"context"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/pool/internal/kafkaconn"
)

func TestConnectionsAreReused(t *testing.T) {
	bothNetworks(t, func(t *testing.T, network *kafkatest.Network) {
		stub := kafkatest.NewStub(t, kafkatest.StubConfig{Network: network})
		c := newCluster(t, network, kafkatest.Addrs(stub))
		for i := range 1000 {
			_, err := acquireAndLookup(t.Context(), c, fmt.Sprint(i))
			require.NoError(t, err)
		}
		require.Equal(t, 1, stub.Accepted(), "sequential lookups need only one connection")

		var callers sync.WaitGroup
		for caller := range 20 {
			callers.Go(func() {
				for i := range 450 {
					if _, err := acquireAndLookup(t.Context(), c, fmt.Sprint(caller, i)); err != nil {
						t.Error(err)
						return
					}
				}
			})
		}
		callers.Wait()
		for c.Stats().Dialing > 0 {
			time.Sleep(time.Millisecond)
		}
		require.LessOrEqual(t, stub.Accepted(), 4, "10,000 lookups must not open more connections than the limit")
		require.LessOrEqual(t, stub.MostOpen(), 4)
		s := c.Stats()
		require.EqualValues(t, 10_000, s.Acquired)
		require.EqualValues(t, stub.Accepted(), s.Dials["ok"])
		require.Zero(t, s.InUse+s.Waiting+s.Dialing)
	})
}

func TestPoolDialsADeadBrokerOnlyTwiceFor1000AcquireCalls(t *testing.T) {
	simulated(t, func(t *testing.T, network *kafkatest.Network) {
		c := newCluster(t, network, []string{"dead:9092"})
		var callers sync.WaitGroup
		for range 1000 {
			callers.Go(func() {
				_, err := c.Acquire(t.Context(), Want{})
				requireKind(t, err, Unreachable, "dead:9092", "refused")
			})
		}
		callers.Wait()
		require.Equal(t, 2, network.Dials("dead:9092"), "one dial and its retry")
		_, err := c.Acquire(t.Context(), Want{})
		requireKind(t, err, Unreachable, "refused") // during the backoff, Acquire returns the last error without dialing
		require.Equal(t, 2, network.Dials("dead:9092"))
	})
}

func TestFailedDialsBackOffAndLeakNoConnections(t *testing.T) {
	simulated(t, func(t *testing.T, network *kafkatest.Network) {
		c := newCluster(t, network, []string{"dead:9092"})
		begin := time.Now()
		for range 2000 {
			_, err := c.Acquire(t.Context(), Want{})
			requireKind(t, err, Unreachable)
			time.Sleep(100 * time.Millisecond)
		}
		dials := network.Dials("dead:9092")
		require.Greater(t, dials, 100)
		require.Less(t, dials, int(time.Since(begin)/time.Second)*13/10, "the backoff grows to one second")
		require.Empty(t, c.open)
	})
}

func TestAcquireSkipsBootstrapAddressesThatRefuseConnections(t *testing.T) {
	simulated(t, func(t *testing.T, network *kafkatest.Network) {
		stub := kafkatest.NewStub(t, kafkatest.StubConfig{Network: network})
		for range 20 { // each pool shuffles the bootstrap addresses, so try several
			c := newCluster(t, network, []string{"dead-1:9092", "dead-2:9092", stub.Addr()})
			begin := time.Now()
			lease := acquire(t, c)
			require.Equal(t, stub.Addr(), lease.Addr())
			require.Zero(t, time.Since(begin))
		}
	})
}

func TestAcquireTriesTheNextAddressWhileADialHangs(t *testing.T) {
	simulated(t, func(t *testing.T, network *kafkatest.Network) {
		stub := kafkatest.NewStub(t, kafkatest.StubConfig{Network: network})
		network.SetSilent("lost-1:9092", true)
		network.SetSilent("lost-2:9092", true)
		for range 20 {
			c := newCluster(t, network, []string{"lost-1:9092", "lost-2:9092", stub.Addr()})
			begin := time.Now()
			require.Equal(t, stub.Addr(), acquire(t, c).Addr())
			require.LessOrEqual(t, time.Since(begin), 2*hedgeAfter)
		}
	})
}

func TestUnreachableErrorListsEachAddressAndItsCause(t *testing.T) {
	simulated(t, func(t *testing.T, network *kafkatest.Network) {
		web := kafkatest.NewStub(t, kafkatest.StubConfig{Network: network, Addr: "web:80"})
		web.On(apiVersions, kafkatest.Raw([]byte("HTTP/1.1 400 Bad Request\r\n\r\n")))
		c := newCluster(t, network, []string{"dead:9092", "web:80"})
		_, err := c.Acquire(t.Context(), Want{})
		requireKind(t, err, Unreachable, "dead:9092", "refused", "web:80", "HTTP")
		var each kafkaconn.Causes
		require.ErrorAs(t, err, &each)
		require.Len(t, each, 2)
		require.ElementsMatch(t, []ErrorKind{Unreachable, NotKafka}, []ErrorKind{KindOf(each[0]), KindOf(each[1])})

		network.SetSilent("lost:9092", true)
		c = newCluster(t, network, []string{"lost:9092"})
		begin := time.Now()
		_, err = c.Acquire(t.Context(), Want{})
		requireKind(t, err, Unreachable, "lost:9092", "still connecting")
		require.Equal(t, 2*time.Second, time.Since(begin))
	})
}

// If a caller times out while a dial is in progress, the error must not present an earlier dial's failure as the cause.
func TestAcquireErrorDistinguishesAPendingDialFromAnEarlierFailedDial(t *testing.T) {
	simulated(t, func(t *testing.T, network *kafkatest.Network) {
		stub := kafkatest.NewStub(t, kafkatest.StubConfig{Network: network})
		stub.On(apiVersions, kafkatest.Raw([]byte("HTTP/1.1 400 Bad Request\r\n\r\n")))
		c := newCluster(t, network, kafkatest.Addrs(stub), func(cfg *Config) { cfg.AcquireTimeout = 300 * time.Millisecond })
		_, err := c.Acquire(t.Context(), Want{})
		requireKind(t, err, NotKafka, "HTTP")

		time.Sleep(time.Minute)
		stub.On(apiVersions, kafkatest.After(400*time.Millisecond, kafkatest.Default))
		_, err = c.Acquire(t.Context(), Want{})
		requireKind(t, err, Unreachable, "still connecting", "the previous attempt failed", "HTTP")
		time.Sleep(200 * time.Millisecond)
		acquire(t, c).Release()
	})
}

func TestPoolReportsThatWebServersAreNotKafkaBrokers(t *testing.T) {
	simulated(t, func(t *testing.T, network *kafkatest.Network) {
		var addrs []string
		for _, addr := range []string{"web-1:80", "web-2:80"} {
			web := kafkatest.NewStub(t, kafkatest.StubConfig{Network: network, Addr: addr})
			web.On(apiVersions, kafkatest.Raw([]byte("HTTP/1.1 400 Bad Request\r\n\r\n")))
			addrs = append(addrs, addr)
		}
		_, err := newCluster(t, network, addrs).Acquire(t.Context(), Want{})
		requireKind(t, err, NotKafka, addrs...)
	})
}

func TestLookupsAreSpreadEvenlyOverTheBrokers(t *testing.T) {
	simulated(t, func(t *testing.T, network *kafkatest.Network) {
		stubs := kafkatest.NewStubs(t, 3, kafkatest.StubConfig{Network: network})
		c := newCluster(t, network, kafkatest.Addrs(stubs[0]))
		c.Start()
		synctest.Wait()
		for range 300 {
			_, err := acquireAndLookup(t.Context(), c, "group")
			require.NoError(t, err)
		}
		for _, s := range stubs {
			require.InDelta(t, 100, s.Count(findCoordinator), 5)
			require.Equal(t, 1, s.Accepted())
		}
	})
}

func TestAcquirePrefersTheBrokerWithTheFewestConnectionsInUse(t *testing.T) {
	simulated(t, func(t *testing.T, network *kafkatest.Network) {
		stubs := kafkatest.NewStubs(t, 3, kafkatest.StubConfig{Network: network})
		c := newCluster(t, network, kafkatest.Addrs(stubs[0]))
		c.Start()
		synctest.Wait()

		leases := map[string][]*Lease{}
		for range 12 {
			lease := acquire(t, c)
			leases[lease.Addr()] = append(leases[lease.Addr()], lease)
		}
		for _, s := range stubs {
			require.Len(t, leases[s.Addr()], 4)
			require.Equal(t, 4, s.Open())
		}

		// Each broker has four connections in use. Release one at broker 1, one at broker 2, and all four at broker 3, which
		// is then the least busy.
		leases[stubs[0].Addr()][0].Release()
		leases[stubs[1].Addr()][0].Release()
		for _, lease := range leases[stubs[2].Addr()] {
			lease.Release()
		}

		for range 3 {
			require.Equal(t, stubs[2].Addr(), acquire(t, c).Addr())
		}
	})
}

func TestWaitingAcquireCallsGetAConnectionInOrderOfArrival(t *testing.T) {
	simulated(t, func(t *testing.T, network *kafkatest.Network) {
		stub := kafkatest.NewStub(t, kafkatest.StubConfig{Network: network})
		c := newCluster(t, network, kafkatest.Addrs(stub), oneConnection)
		lease := acquire(t, c)

		order := make(chan int, 100)
		for i := range 100 {
			go func() {
				l, err := c.Acquire(t.Context(), Want{})
				if err != nil {
					t.Error(err)
					return
				}
				order <- i
				l.Release()
			}()
			synctest.Wait()
		}
		require.Equal(t, 100, c.Stats().Waiting)

		lease.Release()
		for i := range 100 {
			require.Equal(t, i, <-order)
		}
		require.Equal(t, 1, stub.Accepted())
	})
}

func TestAcquireFailsIfTheQueueIsFullOrTheTimeoutExpires(t *testing.T) {
	simulated(t, func(t *testing.T, network *kafkatest.Network) {
		stub := kafkatest.NewStub(t, kafkatest.StubConfig{Network: network})
		c := newCluster(t, network, kafkatest.Addrs(stub), oneConnection, func(cfg *Config) { cfg.MaxWaiters = 2 })
		lease := acquire(t, c)

		begin := time.Now()
		var waiters sync.WaitGroup
		for range 2 {
			waiters.Go(func() {
				_, err := c.Acquire(t.Context(), Want{})
				requireKind(t, err, Exhausted, "no connection became free within 2s", "1 connections in use, 0 idle, 0 being opened")
			})
		}
		synctest.Wait()
		_, err := c.Acquire(t.Context(), Want{})
		requireKind(t, err, Exhausted, "too many requests are waiting", "2 callers waiting")
		require.Zero(t, time.Since(begin), "a caller is rejected at once if the queue is full")

		waiters.Wait()
		require.Equal(t, 2*time.Second, time.Since(begin))
		require.EqualValues(t, 3, c.Stats().Exhausted)
		lease.Release()
		acquire(t, c).Release()
	})
}

func TestAcquireStopsWaitingWhenItsContextEnds(t *testing.T) {
	simulated(t, func(t *testing.T, network *kafkatest.Network) {
		stub := kafkatest.NewStub(t, kafkatest.StubConfig{Network: network})
		c := newCluster(t, network, kafkatest.Addrs(stub), oneConnection)
		lease := acquire(t, c)

		ctx, cancel := context.WithCancel(t.Context())
		left := make(chan error)
		go func() {
			_, err := c.Acquire(ctx, Want{})
			left <- err
		}()
		synctest.Wait()
		cancel()
		err := <-left
		require.ErrorIs(t, err, context.Canceled)
		require.Zero(t, KindOf(err))
		require.Zero(t, c.Stats().Waiting)

		ctx, cancel = context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		_, err = c.Acquire(ctx, Want{})
		requireKind(t, err, Timeout, "the caller's deadline")
		require.ErrorIs(t, err, context.DeadlineExceeded)

		lease.Release()
		acquire(t, c).Release()
		_, err = c.Acquire(ctx, Want{})
		require.ErrorIs(t, err, context.DeadlineExceeded, "an expired context gets no connection, even if one is idle")
	})
}

// The pool finishes a dial even if the caller that needed the connection gives up. The next caller gets that connection.
func TestDialContinuesAfterItsCallerTimesOut(t *testing.T) {
	simulated(t, func(t *testing.T, network *kafkatest.Network) {
		stub := kafkatest.NewStub(t, kafkatest.StubConfig{Network: network})
		stub.On(apiVersions, kafkatest.After(time.Second, kafkatest.Default))
		c := newCluster(t, network, kafkatest.Addrs(stub))
		ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
		defer cancel()
		_, err := c.Acquire(ctx, Want{})
		require.ErrorIs(t, err, context.DeadlineExceeded)
		acquire(t, c).Release()
		require.Equal(t, 1, stub.Accepted())
	})
}

// A waiting caller gets the first connection that becomes free, even if the pool has started a dial for that caller.
func TestAcquireTakesAReleasedConnectionInsteadOfWaitingForANewOne(t *testing.T) {
	simulated(t, func(t *testing.T, network *kafkatest.Network) {
		stub := kafkatest.NewStub(t, kafkatest.StubConfig{Network: network})
		c := newCluster(t, network, kafkatest.Addrs(stub))
		lease := acquire(t, c)
		stub.On(apiVersions, kafkatest.After(time.Second, kafkatest.Default))
		time.AfterFunc(10*time.Millisecond, lease.Release)
		begin := time.Now()
		second := acquire(t, c)
		require.Equal(t, 10*time.Millisecond, time.Since(begin))
		require.Equal(t, 1, c.Stats().Dialing)
		second.Release()
		time.Sleep(time.Second)
		require.Equal(t, 2, c.Stats().Idle)
	})
}

func TestAcquirePicksOnlyBrokersThatSupportTheRequiredAPIVersion(t *testing.T) {
	simulated(t, func(t *testing.T, network *kafkatest.Network) {
		stubs := kafkatest.NewStubs(t, 3, kafkatest.StubConfig{Network: network, Release: "2.8.2"})
		stubs[1].SetAPI(findCoordinator, kafkawire.VersionRange{Min: 0, Max: 4})
		stubs[2].SetAPI(findCoordinator, kafkawire.VersionRange{Min: 0, Max: 6})
		c := newCluster(t, network, kafkatest.Addrs(stubs[0]))
		c.Start()
		synctest.Wait()
		for range 10 {
			lease, err := c.Acquire(t.Context(), Want{FindCoordinator: 6})
			require.NoError(t, err)
			require.Equal(t, stubs[2].Addr(), lease.Addr())
			require.EqualValues(t, 3, lease.Node())
			lease.Release()
		}
		got := map[string]bool{}
		for range 20 {
			lease, err := c.Acquire(t.Context(), Want{FindCoordinator: 4})
			require.NoError(t, err)
			got[lease.Addr()] = true
			lease.Release()
		}
		require.Len(t, got, 2)

		// The only broker that supports FindCoordinator v6 goes down. The broker may be back soon, so Acquire fails with
		// Unreachable instead of Unsupported.
		stubs[2].Down()
		time.Sleep(time.Second)
		_, err := c.Acquire(t.Context(), Want{FindCoordinator: 6})
		requireKind(t, err, Unreachable, stubs[2].Addr())

		// The broker comes back with an older Kafka version, so now no broker supports v6.
		stubs[2].SetAPI(findCoordinator, kafkawire.VersionRange{Min: 0, Max: 3})
		stubs[2].Up()
		time.Sleep(5 * time.Second)
		_, err = c.Acquire(t.Context(), Want{FindCoordinator: 6})
		e := requireKind(t, err, Unsupported, "v6 or later", "v4", stubs[1].Addr())
		require.Equal(t, kafkawire.VersionRange{Min: 0, Max: 4}, e.Have)
		require.Equal(t, kafkawire.VersionRange{Min: 6, Max: 6}, e.Want)
	})
}

// If the pool doesn't know yet which API versions a broker supports, it connects to find out.
func TestAcquireDialsBrokersUntilOneSupportsTheRequiredAPIVersion(t *testing.T) {
	simulated(t, func(t *testing.T, network *kafkatest.Network) {
		stubs := kafkatest.NewStubs(t, 3, kafkatest.StubConfig{Network: network, Release: "2.8.2"})
		stubs[2].SetAPI(findCoordinator, kafkawire.VersionRange{Min: 0, Max: 6})
		for range 10 {
			c := newCluster(t, network, kafkatest.Addrs(stubs...), withoutDiscovery)
			lease, err := c.Acquire(t.Context(), Want{FindCoordinator: 6})
			require.NoError(t, err)
			require.Equal(t, stubs[2].Addr(), lease.Addr())
			lease.Release()
			require.NoError(t, c.Close(t.Context()))
		}
	})
}

// One caller is waiting for the only broker with FindCoordinator v6. A later caller that accepts any version must get the
// other broker without waiting.
func TestWaitingForABusyBrokerDoesNotBlockRequestsToOtherBrokers(t *testing.T) {
	simulated(t, func(t *testing.T, network *kafkatest.Network) {
		stubs := kafkatest.NewStubs(t, 2, kafkatest.StubConfig{Network: network, Release: "2.8.2"})
		stubs[1].SetAPI(findCoordinator, kafkawire.VersionRange{Min: 0, Max: 6})
		c := newCluster(t, network, kafkatest.Addrs(stubs...), withoutDiscovery, oneConnection)
		held, err := c.Acquire(t.Context(), Want{FindCoordinator: 6})
		require.NoError(t, err)
		second := make(chan error, 1)
		go func() {
			l, err := c.Acquire(t.Context(), Want{FindCoordinator: 6})
			if err == nil {
				l.Release()
			}
			second <- err
		}()
		synctest.Wait()
		require.Equal(t, stubs[0].Addr(), acquire(t, c).Addr())
		held.Release()
		require.NoError(t, <-second)
	})
}

// lookupsAt makes the given number of lookups, and returns how many of them the stub broker receives.
func lookupsAt(t *testing.T, c *Cluster, stub *kafkatest.Stub, lookups int) int {
	t.Helper()
	stub.Forget()

	for range lookups {
		_, err := acquireAndLookup(t.Context(), c, "group")
		require.NoError(t, err)
		// The pool sometimes spends a millisecond checking that an idle connection to the stub is still open. Lookups can't
		// use that connection meanwhile, so they go to other brokers. Without this pause, many lookups could fall into that
		// millisecond, and the stub would get too few of them.
		time.Sleep(10 * time.Millisecond)
	}

	return stub.Count(findCoordinator)
}

// One of three brokers stops responding. At most four lookups may fail or be slow, one for each connection to that broker.
func TestUnresponsiveBrokerIsAvoidedUntilItRecovers(t *testing.T) {
	simulated(t, func(t *testing.T, network *kafkatest.Network) {
		stubs := kafkatest.NewStubs(t, 3, kafkatest.StubConfig{Network: network})
		c := newCluster(t, network, kafkatest.Addrs(stubs[0]))
		c.Start()
		synctest.Wait()
		stubs[0].On(findCoordinator, kafkatest.Silent)
		stubs[0].On(metadata, kafkatest.Silent)
		stubs[0].On(apiVersions, kafkatest.Silent)

		var failed atomic.Int64
		var slow atomic.Int64
		var callers sync.WaitGroup
		for range 10 {
			callers.Go(func() {
				for range 1000 {
					begin := time.Now()
					if _, err := acquireAndLookup(t.Context(), c, "group"); err != nil {
						failed.Add(1)
					}
					if time.Since(begin) > time.Second {
						slow.Add(1)
					}
					time.Sleep(10 * time.Millisecond)
				}
			})
		}
		callers.Wait()
		require.LessOrEqual(t, failed.Load(), int64(4), "at most one lookup fails per connection to the unresponsive broker")
		require.LessOrEqual(t, slow.Load(), int64(4))
		for _, b := range c.Brokers() {
			require.Equal(t, b.NodeID != 1, b.Reachable, "node %d", b.NodeID)
		}

		for _, key := range []kafkawire.APIKey{findCoordinator, metadata, apiVersions} {
			stubs[0].On(key, nil)
		}
		time.Sleep(15 * time.Second)
		require.InDelta(t, 10, lookupsAt(t, c, stubs[0], 30), 2, "the recovered broker gets a third of the lookups again")
	})
}

// The pool normally avoids a broker after a timeout. If there is no other broker, the next lookup must still go to it.
func TestPoolKeepsUsingABrokerThatTimedOutIfThereIsNoOtherBroker(t *testing.T) {
	simulated(t, func(t *testing.T, network *kafkatest.Network) {
		stub := kafkatest.NewStub(t, kafkatest.StubConfig{Network: network})
		c := newCluster(t, network, kafkatest.Addrs(stub))
		c.Start()
		synctest.Wait()
		stub.On(findCoordinator, kafkatest.First(1, kafkatest.Silent))
		begin := time.Now()
		_, err := acquireAndLookup(t.Context(), c, "group")
		requireKind(t, err, Timeout)
		require.Equal(t, 10*time.Second, time.Since(begin))
		_, err = acquireAndLookup(t.Context(), c, "group")
		require.NoError(t, err)
	})
}

// One broker closes the connection on every lookup, as a proxy without a backend might. The pool sends that broker fewer
// and fewer lookups until it recovers.
func TestBrokerThatAnswersPingsButFailsLookupsIsAvoided(t *testing.T) {
	simulated(t, func(t *testing.T, network *kafkatest.Network) {
		stubs := kafkatest.NewStubs(t, 2, kafkatest.StubConfig{Network: network})
		c := newCluster(t, network, kafkatest.Addrs(stubs[0]))
		c.Start()
		synctest.Wait()
		stubs[0].On(findCoordinator, kafkatest.Hangup)
		failed := 0
		for range 1200 { // two minutes
			if _, err := acquireAndLookup(t.Context(), c, "group"); err != nil {
				failed++
			}
			time.Sleep(100 * time.Millisecond)
		}
		require.Positive(t, failed)
		require.LessOrEqual(t, failed, 10)

		stubs[0].On(findCoordinator, nil)
		time.Sleep(lookupBackoff.max * 6 / 5)
		require.InDelta(t, 10, lookupsAt(t, c, stubs[0], 20), 2, "the recovered broker gets half of the lookups again")
	})
}

// A broker restart makes four lookups fail at once. The pool must count them as one failure, or it would avoid the broker
// for too long. Half a second later, the broker must get its usual share of the lookups again.
func TestRestartedBrokerIsSoonUsedAgainAfterABurstOfFailedLookups(t *testing.T) {
	simulated(t, func(t *testing.T, network *kafkatest.Network) {
		stubs := kafkatest.NewStubs(t, 2, kafkatest.StubConfig{Network: network})
		c := newCluster(t, network, kafkatest.Addrs(stubs...))
		c.Start()
		synctest.Wait()

		stubs[0].On(findCoordinator, kafkatest.Silent)
		var leases []*Lease
		for range 8 {
			leases = append(leases, acquire(t, c))
		}
		var callers sync.WaitGroup
		for _, l := range leases {
			callers.Go(func() {
				defer l.Release()
				_, _ = lookup(t.Context(), l, "group")
			})
		}
		synctest.Wait()
		require.Equal(t, 4, stubs[0].Count(findCoordinator))

		stubs[0].Down()
		stubs[0].Up()
		stubs[0].On(findCoordinator, nil)
		callers.Wait()

		time.Sleep(500 * time.Millisecond)
		require.InDelta(t, 10, lookupsAt(t, c, stubs[0], 20), 2)
	})
}

// franz-go's fake cluster implements the Kafka protocol independently. So it can reveal a mistake that both the pool and
// our own stub brokers make.
func TestLookupsWorkOnEachBrokerOfTheFranzGoFakeCluster(t *testing.T) {
	fake := kafkatest.Fake(t, 3)
	c := newCluster(t, nil, fake.ListenAddrs()[:1])
	c.Start()
	for node, addr := range fake.ListenAddrs() {
		want := int32(node)
		for i := range 10 {
			lease, err := c.Acquire(t.Context(), Want{Node: &want}) // without Want.Node, the pool may skip a slower broker
			require.NoError(t, err)
			require.Equal(t, addr, lease.Addr())
			row, err := lookup(t.Context(), lease, fmt.Sprint("group-", i))
			require.NoError(t, err)
			require.Zero(t, row.ErrorCode)
			lease.Release()
		}
	}
}

func TestShortContextDeadlineDoesNotMarkTheBrokerUnhealthy(t *testing.T) {
	simulated(t, func(t *testing.T, network *kafkatest.Network) {
		stub := kafkatest.NewStub(t, kafkatest.StubConfig{Network: network})
		stub.On(findCoordinator, kafkatest.After(50*time.Millisecond, kafkatest.Default))
		c := newCluster(t, network, kafkatest.Addrs(stub))
		lease := acquire(t, c)
		_, err := lookup(t.Context(), lease, "group")
		require.NoError(t, err)
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Millisecond)
		defer cancel()
		_, err = lookup(ctx, lease, "group")
		requireKind(t, err, Timeout)
		lease.Release()
		acquire(t, c).Release()
		status := c.Brokers()[0]
		require.True(t, status.Reachable)
		require.Nil(t, status.LastError)
	})
}

// If one connection to a broker is lost, the other connections to that broker are probably dead too. The pool closes the
// idle ones, so that no further caller fails on them.
func TestPoolClosesIdleConnectionsToABrokerAfterLosingAConnectionToIt(t *testing.T) {
	bothNetworks(t, func(t *testing.T, network *kafkatest.Network) {
		stub := kafkatest.NewStub(t, kafkatest.StubConfig{Network: network})
		c := newCluster(t, network, kafkatest.Addrs(stub))
		leases := make([]*Lease, 4)
		for i := range leases {
			leases[i] = acquire(t, c)
		}
		for _, l := range leases[:3] {
			l.Release()
		}
		require.Equal(t, 3, c.Stats().Idle)

		stub.Disconnect()
		stub.AwaitOpen(0)
		_, err := lookup(t.Context(), leases[3], "group")
		requireKind(t, err, Unreachable)
		require.Zero(t, c.Stats().Idle, "the pool closes the other connections to the broker")

		leases[3].Release()
		for range 10 {
			_, err = acquireAndLookup(t.Context(), c, "group")
			require.NoError(t, err)
		}
		require.Eventually(t, func() bool { return c.Stats().Retired["reset"] == 3 }, time.Minute, time.Millisecond)
	})
}

// After a broker has closed one connection, the pool stops reusing the other connections to that broker, including those
// that callers are holding.
func TestPoolDiscardsItsOtherConnectionsToABrokerAfterADisconnect(t *testing.T) {
	simulated(t, func(t *testing.T, network *kafkatest.Network) {
		stub := kafkatest.NewStub(t, kafkatest.StubConfig{Network: network})
		stub.On(findCoordinator, kafkatest.First(1, kafkatest.Hangup))
		c := newCluster(t, network, kafkatest.Addrs(stub))
		first, second := acquire(t, c), acquire(t, c)
		_, err := lookup(t.Context(), first, "group")
		requireKind(t, err, Unreachable)
		_, err = lookup(t.Context(), second, "group")
		require.NoError(t, err, "the second connection keeps working until it is released")
		second.Release()
		require.EqualValues(t, 1, c.Stats().Retired["reset"])
		require.Zero(t, c.Stats().Idle)
	})
}

// Brokers close idle connections after connections.max.idle.ms.
func TestLookupsSucceedAfterTheBrokerClosesIdleConnections(t *testing.T) {
	bothNetworks(t, func(t *testing.T, network *kafkatest.Network) {
		stub := kafkatest.NewStub(t, kafkatest.StubConfig{Network: network})
		c := newCluster(t, network, kafkatest.Addrs(stub))
		for range 3 {
			_, err := acquireAndLookup(t.Context(), c, "group")
			require.NoError(t, err)
			stub.Disconnect()
			stub.AwaitOpen(0)
			time.Sleep(1100 * time.Millisecond / time.Duration(map[bool]int{true: 10, false: 1}[network == nil]))
		}
		_, err := acquireAndLookup(t.Context(), c, "group")
		require.NoError(t, err)
		require.EqualValues(t, 3, c.Stats().Retired["stale"])
		require.Nil(t, c.Brokers()[0].LastError)
	})
}

// The broker sends an extra response while the connection is idle. The next caller must not mistake it for its own
// response.
func TestIdleConnectionIsReplacedIfTheBrokerSendsUnexpectedData(t *testing.T) {
	bothNetworks(t, func(t *testing.T, network *kafkatest.Network) {
		stub := kafkatest.NewStub(t, kafkatest.StubConfig{Network: network})
		idle, wrote := make(chan struct{}), make(chan struct{})
		stub.On(findCoordinator, func(r *kafkatest.Request) {
			kafkatest.Default(r)
			if r.Keys[0] == "twice" {
				<-idle
				kafkatest.Default(r)
				close(wrote)
			}
		})
		c := newCluster(t, network, kafkatest.Addrs(stub))

		_, err := acquireAndLookup(t.Context(), c, "twice")
		close(idle)
		require.NoError(t, err)
		<-wrote
		time.Sleep(1100 * time.Millisecond / time.Duration(map[bool]int{true: 10, false: 1}[network == nil]))

		lease := acquire(t, c)
		row, err := lookup(t.Context(), lease, "another")
		require.NoError(t, err)
		require.Equal(t, "another", row.Key)
		require.EqualValues(t, 1, c.Stats().Retired["stale"])
	})
}

func TestConnectionIsClosedAfterMaxIdleTimeOrMaxLifetime(t *testing.T) {
	simulated(t, func(t *testing.T, network *kafkatest.Network) {
		stub := kafkatest.NewStub(t, kafkatest.StubConfig{Network: network})
		c := newCluster(t, network, kafkatest.Addrs(stub))
		acquire(t, c).Release()
		time.Sleep(3*time.Minute + time.Second)
		acquire(t, c).Release()
		require.EqualValues(t, 1, c.Stats().Retired["idle"])

		begin := time.Now()
		for c.Stats().Retired["lifetime"] == 0 {
			acquire(t, c).Release()
			time.Sleep(time.Minute)
		}
		require.InDelta(t, 57, time.Since(begin).Minutes(), 5)
		acquire(t, c).Release() // if the connection expired while it was lent, nothing has replaced it yet
		require.Equal(t, 3, stub.Accepted())
	})
}

// The pool closes idle connections that have passed their maximum lifetime. But a connection in constant use would escape
// that check, so the pool also checks a connection's age when a caller releases it.
func TestConnectionPastMaxLifetimeIsClosedOnRelease(t *testing.T) {
	simulated(t, func(t *testing.T, network *kafkatest.Network) {
		stub := kafkatest.NewStub(t, kafkatest.StubConfig{Network: network})
		c := newCluster(t, network, kafkatest.Addrs(stub))
		lease := acquire(t, c)
		time.Sleep(time.Hour)
		lease.Release()
		require.EqualValues(t, 1, c.Stats().Retired["lifetime"])
	})
}

func TestConnectionLifetimesAreJittered(t *testing.T) {
	simulated(t, func(t *testing.T, network *kafkatest.Network) {
		stub := kafkatest.NewStub(t, kafkatest.StubConfig{Network: network})
		c := newCluster(t, network, kafkatest.Addrs(stub), func(cfg *Config) {
			cfg.MaxConnectionsPerBroker = 100
			cfg.MaxLifetime = time.Second // the jitter is up to a tenth of this, and must not be rounded to zero
		})
		lives := map[time.Duration]bool{}
		for range 100 {
			cn := acquire(t, c).conn
			life := time.Duration(cn.expires - cn.idleSince)
			require.True(t, 900*time.Millisecond <= life && life <= time.Second, life)
			lives[life] = true
		}
		require.Greater(t, len(lives), 90)
	})
}

func TestPanicInDialIsReturnedAsAnError(t *testing.T) {
	c := newCluster(t, nil, []string{"broker:9092"}, func(cfg *Config) {
		cfg.Dial = func(context.Context, string, string) (net.Conn, error) { panic("at the disco") }
	})
	_, err := c.Acquire(t.Context(), Want{})
	requireKind(t, err, Unreachable, "broker:9092", "panic: at the disco")
}

func TestUsingALeaseAfterReleasePanics(t *testing.T) {
	simulated(t, func(t *testing.T, network *kafkatest.Network) {
		stub := kafkatest.NewStub(t, kafkatest.StubConfig{Network: network})
		lease := acquire(t, newCluster(t, network, kafkatest.Addrs(stub)))
		lease.Release()
		require.PanicsWithValue(t, "pool: Release on a lease that was released before", lease.Release)
		require.PanicsWithValue(t, "pool: Exchange on a lease that was released before", func() {
			lookup(t.Context(), lease, "group")
		})
	})
}

func TestCloseRejectsQueuedCallersButWaitsForBorrowedConnections(t *testing.T) {
	simulated(t, func(t *testing.T, network *kafkatest.Network) {
		stub := kafkatest.NewStub(t, kafkatest.StubConfig{Network: network})
		c := newCluster(t, network, kafkatest.Addrs(stub), oneConnection)
		lease := acquire(t, c)
		waiting := make(chan error)
		go func() {
			_, err := c.Acquire(t.Context(), Want{})
			waiting <- err
		}()
		synctest.Wait()
		closed := make(chan error)
		go func() { closed <- c.Close(t.Context()) }()
		requireKind(t, <-waiting, Closed)
		_, err := c.Acquire(t.Context(), Want{})
		requireKind(t, err, Closed)

		_, err = lookup(t.Context(), lease, "group")
		require.NoError(t, err, "a caller that holds a connection can finish its work")
		synctest.Wait()
		select {
		case <-closed:
			t.Fatal("Close did not wait for the lease")
		default:
		}
		lease.Release()
		require.NoError(t, <-closed)
		require.NoError(t, c.Close(t.Context()), "closing twice is fine")
		c.Start() // Start after Close must be harmless
	})
}

func TestCloseAbortsRequestsInFlightWhenItsContextExpires(t *testing.T) {
	simulated(t, func(t *testing.T, network *kafkatest.Network) {
		stub := kafkatest.NewStub(t, kafkatest.StubConfig{Network: network})
		stub.On(findCoordinator, kafkatest.Silent)
		c := newCluster(t, network, kafkatest.Addrs(stub))
		lease := acquire(t, c)
		failed := make(chan error)
		go func() {
			_, err := lookup(t.Context(), lease, "group")
			failed <- err
		}()
		synctest.Wait()

		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		begin := time.Now()
		err := c.Close(ctx)
		require.ErrorIs(t, err, context.DeadlineExceeded)
		require.ErrorContains(t, err, "1 connections still open")
		require.Equal(t, time.Second+closeGrace, time.Since(begin))

		requireKind(t, <-failed, Closed)
		lease.Release()
	})
}

// Only the pool's own Metadata request is in flight. Close cancels that request, and has no reason to report an error.
func TestClosingThePoolSucceedsDuringAMetadataRefresh(t *testing.T) {
	simulated(t, func(t *testing.T, network *kafkatest.Network) {
		stub := kafkatest.NewStub(t, kafkatest.StubConfig{Network: network})
		c := newCluster(t, network, kafkatest.Addrs(stub))
		c.Start()
		synctest.Wait()
		_, err := acquireAndLookup(t.Context(), c, "group")
		require.NoError(t, err)
		stub.On(metadata, kafkatest.Silent) // leaves the pool's background request unanswered
		time.Sleep(10 * time.Second)
		ended, cancel := context.WithCancel(t.Context())
		cancel()
		require.NoError(t, c.Close(ended))
		require.Zero(t, c.Stats().InUse)
	})
}

func TestCloseCancelsDialsInProgress(t *testing.T) {
	for name, hang := range map[string]func(*kafkatest.Network, *kafkatest.Stub){
		"during the TCP connect": func(n *kafkatest.Network, s *kafkatest.Stub) { n.SetSilent(s.Addr(), true) },
		"during ApiVersions":     func(_ *kafkatest.Network, s *kafkatest.Stub) { s.On(apiVersions, kafkatest.Silent) },
	} {
		t.Run(name, func(t *testing.T) {
			simulated(t, func(t *testing.T, network *kafkatest.Network) {
				stub := kafkatest.NewStub(t, kafkatest.StubConfig{Network: network})
				hang(network, stub)
				c := newCluster(t, network, kafkatest.Addrs(stub))
				c.Start()

				waiting := make(chan error)
				go func() {
					_, err := c.Acquire(t.Context(), Want{})
					waiting <- err
				}()
				synctest.Wait()

				begin := time.Now()
				require.NoError(t, c.Close(t.Context()))
				require.Zero(t, time.Since(begin))
				requireKind(t, <-waiting, Closed)
				require.EqualValues(t, 1, c.Stats().Dials["closed"])
			})
		})
	}
}

// This stress test is meant for the race detector. Callers time out, a broker restarts and connections break, all at the
// same time.
func TestConnectionCountsStayConsistentUnderConcurrentFailures(t *testing.T) {
	bothNetworks(t, func(t *testing.T, network *kafkatest.Network) {
		stubs := kafkatest.NewStubs(t, 3, kafkatest.StubConfig{Network: network})
		unit := time.Millisecond
		if network == nil {
			unit *= 10 // on real sockets, a busy machine may need longer than the callers' timeouts (up to 40 units)
		}
		c := newCluster(t, network, kafkatest.Addrs(stubs[0]), func(cfg *Config) {
			cfg.MaxConnectionsPerBroker = 2
			cfg.RequestTimeout = 50 * unit
			cfg.AcquireTimeout = 50 * unit
			cfg.MaxLifetime = 20 * unit
			cfg.MaxWaiters = 20
		})
		c.Start()

		for i, s := range stubs {
			var n atomic.Int64
			s.On(findCoordinator, func(r *kafkatest.Request) {
				switch n.Add(1) % 20 {
				case int64(i):
					r.Conn.Close()
				case int64(i + 3):
					r.Conn.Reset()
				case int64(i + 6): // send no response
				default:
					kafkatest.Default(r)
				}
			})
		}

		ctx, stop := context.WithTimeout(t.Context(), time.Second)
		defer stop()
		var callers sync.WaitGroup
		var good atomic.Int64
		for i := range 30 {
			callers.Go(func() {
				for n := 0; ctx.Err() == nil; n++ {
					patience, cancel := context.WithTimeout(ctx, time.Duration(1+(i*n)%40)*unit)
					if _, err := acquireAndLookup(patience, c, "group"); err == nil {
						good.Add(1)
					}
					cancel()
					time.Sleep(unit / 10) // otherwise callers that are rejected at once would use up all the CPU
				}
			})
		}
		callers.Go(func() {
			for ctx.Err() == nil {
				assertCountsMatchPuddle(t, c)
				time.Sleep(unit / 10)
			}
		})
		callers.Go(func() {
			for ctx.Err() == nil {
				stubs[1].Down()
				time.Sleep(30 * time.Millisecond)
				stubs[1].Up()
				time.Sleep(30 * time.Millisecond)
			}
		})

		callers.Wait()
		require.Positive(t, good.Load())
	})
}

// Every dial succeeds, but the broker closes the connection at the first lookup. The pool must not redial for each lookup.
func TestDialsBackOffIfTheBrokerDisconnectsOnEveryLookup(t *testing.T) {
	simulated(t, func(t *testing.T, network *kafkatest.Network) {
		stub := kafkatest.NewStub(t, kafkatest.StubConfig{Network: network})
		stub.On(findCoordinator, func(r *kafkatest.Request) { r.Conn.Close() })
		c := newCluster(t, network, kafkatest.Addrs(stub))
		calls := 0
		for began := time.Now(); time.Since(began) < 20*time.Second; calls++ {
			_, err := acquireAndLookup(t.Context(), c, "group")
			require.Equal(t, Unreachable, KindOf(err))
			require.ErrorContains(t, err, "closed the connection")
			time.Sleep(5 * time.Millisecond)
		}
		require.Greater(t, calls, 1_000)
		require.Less(t, stub.Accepted(), 60, "too many dials for %d lookups", calls)

		stub.On(findCoordinator, nil)
		time.Sleep(2 * time.Second)
		_, err := acquireAndLookup(t.Context(), c, "group")
		require.NoError(t, err)
	})
}
