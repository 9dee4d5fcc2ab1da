package pool

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
	"github.com/coordsvc/coordsvc/kafkawire"
)

// An outage is a test setup with a pool and three brokers that act as if ZooKeeper were down. They don't respond to
// DescribeConfigs, DescribeLogDirs or ListTransactions until the test calls end.Open.
type outage struct {
	*Cluster

	stubs []*kafkatest.Stub
	end   *kafkatest.Gate
	held  atomic.Int32 // how many requests for those three APIs the brokers have received
}

func inOutage(t *testing.T, test func(*testing.T, *outage), adjust ...func(*Config)) {
	t.Helper()
	simulated(t, func(t *testing.T, network *kafkatest.Network) {
		o := &outage{stubs: kafkatest.NewStubs(t, 3, kafkatest.StubConfig{Network: network}), end: kafkatest.NewGate()}
		for _, stub := range o.stubs {
			stub.SetAPI(4, kafkawire.VersionRange{Max: 7}) // offering LeaderAndIsr shows that the broker uses ZooKeeper
			o.hold(stub, &kafkawire.DescribeConfigsResponse{Resources: []kafkawire.DescribedConfigs{{Name: "orders"}}})
			o.hold(stub, new(kafkawire.DescribeLogDirsResponse))
			o.hold(stub, new(kafkawire.ListTransactionsResponse))
		}
		o.Cluster = newCluster(t, network, kafkatest.Addrs(o.stubs...), adjust...)
		o.Start()
		time.Sleep(time.Second)
		test(t, o)
	})
}

func (o *outage) hold(stub *kafkatest.Stub, resp kafkawire.Response) {
	reply := o.end.Hold(func(r *kafkatest.Request) { r.Reply(resp) })
	stub.SetAPI(resp.APIKey(), kafkawire.Supported(resp.APIKey()))
	stub.On(resp.APIKey(), func(r *kafkatest.Request) {
		o.held.Add(1)
		reply(r)
	})
}

// send sends a request to one broker as a low-priority caller, with a timeout of two seconds.
func (o *outage) send(ctx context.Context, broker int, req kafkawire.Request, resp kafkawire.Response) error {
	ctx, cancel := context.WithTimeout(Yielding(ctx, nil), 2*time.Second)
	defer cancel()
	lease, err := o.Acquire(ctx, Want{Addr: o.stubs[broker].Addr()})
	if err != nil {
		return err
	}
	defer lease.Release()
	return lease.Do(ctx, req, resp)
}

func (o *outage) describeConfigs(ctx context.Context, broker int) error {
	req := &kafkawire.DescribeConfigsRequest{Resources: []kafkawire.ConfigResource{{Type: kafkawire.ConfigResourceTopic, Name: "orders"}}}
	return o.send(ctx, broker, req, new(kafkawire.DescribeConfigsResponse))
}

func (o *outage) logDirs(ctx context.Context, broker int) error {
	return o.send(ctx, broker, new(kafkawire.DescribeLogDirsRequest), new(kafkawire.DescribeLogDirsResponse))
}

// dropConnections makes the brokers close all connections, and sleeps long enough for the pool to reconnect.
func (o *outage) dropConnections() {
	for _, stub := range o.stubs {
		stub.Disconnect()
	}
	time.Sleep(pingInterval + time.Second)
}

func requireOverdue(t *testing.T, err error, text string) *OverdueError {
	t.Helper()
	requireKind(t, err, Timeout, text)
	var overdue *OverdueError
	require.ErrorAs(t, err, &overdue)
	return overdue
}

func TestPoolKeepsOnlyOneDescribeConfigsInFlightWhileZooKeeperIsDown(t *testing.T) {
	inOutage(t, func(t *testing.T, o *outage) {
		var callers sync.WaitGroup
		for n := range 9 {
			callers.Go(func() { assert.ErrorContains(t, o.describeConfigs(t.Context(), n%3), "ZooKeeper is probably down") })
		}
		callers.Wait()
		time.Sleep(2 * time.Hour) // longer than MaxLifetime, which must not close the blocked request's connection
		began := time.Now()
		require.True(t, requireOverdue(t, o.describeConfigs(t.Context(), 1), "ZooKeeper is probably down").ZooKeeper)
		require.Less(t, time.Since(began), slowAfter)
		require.EqualValues(t, 1, o.held.Load())
		require.True(t, o.WaitsForZooKeeper())

		o.end.Open()
		synctest.Wait()
		require.NoError(t, o.describeConfigs(OneHandler(t.Context()), 1))
		require.False(t, o.WaitsForZooKeeper())
	})
}

func TestDescribeLogDirsIsNotSentAgainToABrokerThatHasYetToAnswerIt(t *testing.T) {
	inOutage(t, func(t *testing.T, o *outage) {
		requireKind(t, o.logDirs(t.Context(), 0), Timeout)
		require.False(t, requireOverdue(t, o.logDirs(t.Context(), 0), "an earlier request (DescribeLogDirs)").ZooKeeper)
		require.EqualValues(t, 1, o.held.Load())
		requireKind(t, o.logDirs(t.Context(), 1), Timeout)
		require.EqualValues(t, 2, o.held.Load())

		o.end.Open()
		synctest.Wait()
		require.NoError(t, o.logDirs(t.Context(), 0))
	})
}

// When the response to a ListTransactions request gets lost, the pool assumes that a broker thread is blocked. It refuses
// to send that broker another ListTransactions. The error must tell the user to restart the service or rerun the command.
func TestErrorAboutAStuckRequestSaysHowToRecover(t *testing.T) {
	const (
		heldBack  = "coordsvc is holding the request back, because the broker has not responded to an earlier request (ListTransactions)"
		zooKeeper = "ZooKeeper is probably down: a broker has not responded to a request that needs it"
	)
	for name, c := range map[string]struct {
		isCommand             bool
		forList, forZooKeeper string
	}{
		"service": {false, heldBack + "; if that response was lost, a restart of this coordsvc instance ends the wait",
			zooKeeper + "; if ZooKeeper is up, the response may have been lost, and a restart of this coordsvc instance ends the wait"},
		"command": {true, heldBack + "; if that response was lost, run the command again", zooKeeper},
	} {
		t.Run(name, func(t *testing.T) {
			inOutage(t, func(t *testing.T, o *outage) {
				list := func() error {
					return o.send(t.Context(), 0, new(kafkawire.ListTransactionsRequest), new(kafkawire.ListTransactionsResponse))
				}
				requireKind(t, list(), Timeout)
				requireKind(t, o.describeConfigs(t.Context(), 1), Timeout)
				time.Sleep(2 * time.Hour) // longer than MaxLifetime, which must not close the blocked connections
				require.EqualError(t, requireOverdue(t, list(), heldBack), c.forList)
				require.EqualError(t, requireOverdue(t, o.describeConfigs(t.Context(), 1), zooKeeper), c.forZooKeeper)
				require.EqualValues(t, 2, o.held.Load())

				o.dropConnections()
				require.NotContains(t, requireOverdue(t, list(), "its connection was lost").Error(), "response was lost")
			}, func(cfg *Config) { cfg.OneHandler = c.isCommand })
		})
	}
}

func TestFullPoolReclaimsConnectionsFromStuckRequests(t *testing.T) {
	inOutage(t, func(t *testing.T, o *outage) {
		recalled := make(chan error, 2)
		for broker := range 2 { // the first request is sent, and the second is queued behind it
			go func() { recalled <- o.describeConfigs(t.Context(), broker) }()
			o.stubs[0].Await(kafkawire.APIKeyDescribeConfigs, 1)
			synctest.Wait()
		}
		for _, broker := range []int{1, 0} {
			lease, err := o.Acquire(t.Context(), Want{Addr: o.stubs[broker].Addr()})
			require.NoError(t, err)
			lease.Release()
			requireKind(t, <-recalled, Exhausted)
		}
		requireOverdue(t, o.describeConfigs(t.Context(), 2), "ZooKeeper is probably down")
		require.EqualValues(t, 1, o.held.Load())

		o.end.Open()
		synctest.Wait()
		require.NoError(t, o.describeConfigs(t.Context(), 2), "taking over the connection must not count as losing the request")
	}, oneConnection)
}

func TestDescribeConfigsIsSentOnlyAFewTimesInADayLongZooKeeperOutage(t *testing.T) {
	t.Parallel()
	inOutage(t, func(t *testing.T, o *outage) {
		for range 24 * 60 / 10 { // a day in which brokers close the connections every ten minutes
			requireOverdue(t, o.describeConfigs(t.Context(), 0), "ZooKeeper")
			time.Sleep(10 * time.Minute)
			o.dropConnections()
			requireOverdue(t, o.describeConfigs(t.Context(), 1), "ZooKeeper")
		}
		require.EqualValues(t, 7, o.held.Load())
	}, withoutDiscovery, func(cfg *Config) { cfg.Bootstrap = cfg.Bootstrap[:2] })
}

func TestZooKeeperOutagePausesBackgroundConfigReads(t *testing.T) {
	inOutage(t, func(t *testing.T, o *outage) {
		background := OneHandler(t.Context())
		requireOverdue(t, o.describeConfigs(background, 0), "ZooKeeper is probably down")
		o.dropConnections()
		held := requireOverdue(t, o.describeConfigs(t.Context(), 1), "coordsvc tries again after 2000-01-01 00:00:33 UTC")
		require.True(t, held.Backoff)
		require.False(t, held.ZooKeeper, "the pool wouldn't know if ZooKeeper were back")
		o.end.Open()
		time.Sleep(firstPause)
		require.True(t, requireOverdue(t, o.describeConfigs(background, 1), "a connection was lost").Final)
		require.EqualValues(t, 1, o.held.Load())

		require.NoError(t, o.describeConfigs(t.Context(), 1))
		require.NoError(t, o.describeConfigs(background, 1))
	})
}

// The pool must assume that a ZooKeeper outage continues until a broker returns a topic's configs. A DescribeConfigs
// response with an empty list or an error doesn't count, because the broker can send it without contacting ZooKeeper.
func TestPoolAssumesZooKeeperIsDownUntilABrokerReturnsTopicConfigs(t *testing.T) {
	for name, resources := range map[string][]kafkawire.DescribedConfigs{
		"no topic":        nil,
		"a refused topic": {{Name: "orders", ErrorCode: kafkawire.ErrTopicAuthorizationFailed}},
	} {
		t.Run(name, func(t *testing.T) {
			inOutage(t, func(t *testing.T, o *outage) {
				requireOverdue(t, o.describeConfigs(t.Context(), 0), "ZooKeeper is probably down")
				o.dropConnections()
				o.end.Open()
				time.Sleep(firstPause)

				o.hold(o.stubs[1], &kafkawire.DescribeConfigsResponse{Resources: resources})
				require.NoError(t, o.describeConfigs(t.Context(), 1))
				require.True(t, o.WaitsForZooKeeper())

				// The request that got stuck above might still be blocking a broker thread. So the pool must keep refusing
				// requests that could block a second thread (see [OneHandler]). Only a response that contains configs proves that
				// ZooKeeper is back, and the response above had none.
				requireOverdue(t, o.describeConfigs(OneHandler(t.Context()), 2), "a connection was lost")

				require.NoError(t, o.describeConfigs(t.Context(), 2))
				require.False(t, o.WaitsForZooKeeper(), "broker 3 has returned configs")
			})
		})
	}
}

func TestPoolCanBeConfiguredNotToRetryDescribeConfigsWhileZooKeeperIsDown(t *testing.T) {
	inOutage(t, func(t *testing.T, o *outage) {
		requireOverdue(t, o.describeConfigs(t.Context(), 0), "ZooKeeper is probably down")
		o.dropConnections()
		time.Sleep(time.Hour)
		require.True(t, requireOverdue(t, o.describeConfigs(t.Context(), 1), "a connection was lost").Final)
		require.EqualValues(t, 1, o.held.Load())
	}, func(cfg *Config) { cfg.OneHandler = true })
}

func TestBackgroundDescribeConfigsRequestsResumeAfterALostConnection(t *testing.T) {
	inOutage(t, func(t *testing.T, o *outage) {
		o.end.Open()
		o.stubs[0].On(kafkawire.APIKeyDescribeConfigs, kafkatest.Hangup)
		requireKind(t, o.describeConfigs(t.Context(), 0), Unreachable)
		require.False(t, requireOverdue(t, o.describeConfigs(OneHandler(t.Context()), 1), "a connection was lost").Final)
		require.NoError(t, o.describeConfigs(t.Context(), 1))

		time.Sleep(pingInterval)
		requireKind(t, o.describeConfigs(t.Context(), 0), Unreachable)
		time.Sleep(firstPause + time.Second)
		require.NoError(t, o.describeConfigs(OneHandler(t.Context()), 1), "one closed connection must not stop background requests for good")
	})
}

// The pool sends DescribeConfigs requests that need ZooKeeper one at a time. Suppose that ZooKeeper is down, and call A is
// stuck in a broker. Call B takes a connection from the pool, and then waits for A. A long wait would keep that connection
// from all other callers. So B must give up within a second (overdueAfter).
func TestDescribeConfigsFailsQuicklyWhileAnEarlierOneWaitsForZooKeeper(t *testing.T) {
	inOutage(t, func(t *testing.T, o *outage) {
		first := make(chan error)
		go func() { first <- o.describeConfigs(t.Context(), 0) }()
		o.stubs[0].Await(kafkawire.APIKeyDescribeConfigs, 1)
		began := time.Now()
		requireOverdue(t, o.describeConfigs(t.Context(), 1), "ZooKeeper is probably down")
		require.LessOrEqual(t, time.Since(began), overdueAfter)
		o.end.Open()
		require.NoError(t, <-first)
		require.NoError(t, o.describeConfigs(t.Context(), 1))
	})
}

func TestDescribeConfigsTimeoutAtAFrozenBrokerIsNotBlamedOnZooKeeper(t *testing.T) {
	inOutage(t, func(t *testing.T, o *outage) {
		o.end.Open()
		o.stubs[0].Pause()
		require.NotContains(t, o.describeConfigs(t.Context(), 0).Error(), "ZooKeeper")
		require.NoError(t, o.describeConfigs(t.Context(), 1))
	})
}

func TestRequestsSucceedAgainAfterAHungBrokerLeavesTheCluster(t *testing.T) {
	inOutage(t, func(t *testing.T, o *outage) {
		o.stubs[0].On(kafkawire.APIKeyDescribeConfigs, kafkatest.Silent)
		requireOverdue(t, o.describeConfigs(t.Context(), 0), "ZooKeeper is probably down")
		o.stubs[0].Pause()
		o.end.Open()
		time.Sleep(pingInterval + time.Second)
		requireOverdue(t, o.describeConfigs(t.Context(), 1), o.stubs[0].Addr()+" does not respond at all")
		for _, stub := range o.stubs[1:] {
			stub.SetBrokers(o.stubs[1].Broker(), o.stubs[2].Broker())
		}
		time.Sleep(time.Minute)
		require.NoError(t, o.describeConfigs(OneHandler(t.Context()), 1))
	})
}
