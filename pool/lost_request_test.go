package pool

import (
	"context"
	"fmt"
	"net"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
	"github.com/coordsvc/coordsvc/kafkawire"
)

// A laneRequest returns a request that uses a lane, and its response.
type laneRequest func() (kafkawire.Request, kafkawire.Response)

func logDirsRequest() (kafkawire.Request, kafkawire.Response) {
	return new(kafkawire.DescribeLogDirsRequest), new(kafkawire.DescribeLogDirsResponse)
}

func transactionsRequest() (kafkawire.Request, kafkawire.Response) {
	return new(kafkawire.ListTransactionsRequest), new(kafkawire.ListTransactionsResponse)
}

func configsRequest(topics int) laneRequest {
	return func() (kafkawire.Request, kafkawire.Response) {
		req := new(kafkawire.DescribeConfigsRequest)
		for n := range topics {
			req.Resources = append(req.Resources, kafkawire.ConfigResource{Type: kafkawire.ConfigResourceTopic, Name: fmt.Sprint("topic-", n)})
		}
		return req, new(kafkawire.DescribeConfigsResponse)
	}
}

var laneRequests = map[string]laneRequest{
	"DescribeLogDirs":  logDirsRequest,
	"ListTransactions": transactionsRequest,
	"DescribeConfigs":  configsRequest(1),
}

// start sends a request to the first broker for a caller who waits a minute. It returns once the request has been sent, or
// is waiting in its lane.
func (o *outage) start(t *testing.T, request laneRequest) <-chan error {
	result := make(chan error, 1)
	go func() {
		ctx, cancel := context.WithTimeout(Yielding(t.Context(), nil), time.Minute)
		defer cancel()
		lease, err := o.Acquire(ctx, o.first())
		if err == nil {
			req, resp := request()
			err = lease.Do(ctx, req, resp)
			lease.Release()
		}
		result <- err
	}()
	time.Sleep(5 * time.Millisecond) // the pool takes a millisecond to check an idle connection
	return result
}

func (o *outage) first() Want { return Want{Addr: o.stubs[0].Addr()} }

// switchConnection delays one ping to the first broker, as a busy network thread does, so that the pool replaces that
// connection.
func (o *outage) switchConnection(t *testing.T) {
	lease, err := o.Acquire(t.Context(), o.first())
	require.NoError(t, err)
	defer lease.Release()

	before := lease.conn.Conn
	o.stubs[0].On(kafkawire.APIKeyMetadata, kafkatest.First(1, kafkatest.After(time.Second, kafkatest.Default)))
	require.NoError(t, lease.ping(t.Context()))
	require.NotSame(t, before, lease.conn.Conn)
}

func requestTimeout(d time.Duration) func(*Config) {
	return func(cfg *Config) { cfg.RequestTimeout = d }
}

func TestRequestSurvivesAStallOfAnotherConnection(t *testing.T) {
	for name, request := range laneRequests {
		for _, age := range []time.Duration{0, time.Second, 8 * time.Second, 30 * time.Second} {
			t.Run(fmt.Sprint(name, " after ", age), func(t *testing.T) {
				inOutage(t, func(t *testing.T, o *outage) {
					running := o.start(t, request)
					time.Sleep(age)
					o.switchConnection(t)
					time.Sleep(1500 * time.Millisecond)
					o.end.Open()
					require.NoError(t, <-running)
					assertCountsMatchPuddle(t, o.Cluster)

					require.NoError(t, <-o.start(t, request), "the lane has not paused")
				}, requestTimeout(5*time.Minute))
			})
		}
	}
}

func TestCallerBehindASlowRequestSurvivesAStall(t *testing.T) {
	inOutage(t, func(t *testing.T, o *outage) {
		running := o.start(t, logDirsRequest)
		queued := o.start(t, logDirsRequest)
		o.switchConnection(t)
		time.Sleep(8 * time.Second)
		o.end.Open()
		require.NoError(t, <-running)
		require.NoError(t, <-queued)
	})
}

func TestSuspectedRequestIsClosedAfterTenSecondsAndItsExpectedWork(t *testing.T) {
	tests := map[string]struct {
		request laneRequest
		limit   time.Duration
	}{
		"DescribeLogDirs":         {logDirsRequest, 10 * time.Second},
		"configs of 1,001 topics": {configsRequest(1001), 12 * time.Second},
	}
	for name, test := range tests {
		for _, timeout := range []time.Duration{400 * time.Millisecond, 5 * time.Minute} {
			t.Run(fmt.Sprint(name, ", request timeout ", timeout), func(t *testing.T) {
				inOutage(t, func(t *testing.T, o *outage) {
					running := o.start(t, test.request)
					began := time.Now()
					o.switchConnection(t)
					req, _ := test.request()
					held := o.stubs[0].Requests(req.APIKey())[0].Conn

					require.False(t, held.Sleep(time.Minute), "the connection is still open")
					require.InDelta(t, test.limit, time.Since(began), float64(10*time.Millisecond))
					require.Error(t, <-running)

					o.end.Open()
					time.Sleep(firstPause - time.Second)
					requireOverdue(t, <-o.start(t, test.request), "tries again after")
					time.Sleep(2 * time.Second)
					require.NoError(t, <-o.start(t, test.request))
				}, requestTimeout(timeout))
			})
		}
	}
}

func TestSuspicionEndsWithItsRequest(t *testing.T) {
	inOutage(t, func(t *testing.T, o *outage) {
		running := o.start(t, logDirsRequest)
		o.switchConnection(t)
		o.end.Open()
		require.NoError(t, <-running)

		o.end = kafkatest.NewGate() // the disk hangs
		o.hold(o.stubs[0], new(kafkawire.DescribeLogDirsResponse))
		require.Error(t, <-o.start(t, logDirsRequest))
		time.Sleep(time.Hour)
		requireOverdue(t, <-o.start(t, logDirsRequest), "has not responded to an earlier request")
		require.EqualValues(t, 2, o.held.Load())
	})
}

func TestLostRequestsLeaveTheConnectionsToOtherCallers(t *testing.T) {
	tests := map[int][]laneRequest{
		2: {logDirsRequest},
		4: {logDirsRequest, transactionsRequest, configsRequest(1)},
	}
	for connections, requests := range tests {
		t.Run(fmt.Sprint(connections, " connections"), func(t *testing.T) {
			var firewall kafkatest.Firewall
			behindFirewall := wrapConns(func(nc net.Conn) net.Conn {
				passed, _ := firewall.Pass(nc, nil)
				return passed
			})
			limit := func(cfg *Config) { cfg.MaxConnectionsPerBroker = connections }

			inOutage(t, func(t *testing.T, o *outage) {
				var lost []<-chan error
				for _, request := range requests {
					lost = append(lost, o.start(t, request))
				}
				pinging, err := o.Acquire(t.Context(), o.first())
				require.NoError(t, err)
				firewall.Forget()
				require.NoError(t, pinging.ping(t.Context()))
				pinging.Release()

				began := time.Now()
				require.NoError(t, yieldingLookup(t.Context(), o.Cluster, o.first()))
				var leases []*Lease
				for range connections {
					lease, err := o.Acquire(t.Context(), o.first())
					require.NoError(t, err)
					leases = append(leases, lease)
				}
				require.Equal(t, began, time.Now(), "nobody has waited")
				for _, lease := range leases {
					lease.Release()
				}

				for _, result := range lost {
					require.Error(t, <-result)
				}
				assertCountsMatchPuddle(t, o.Cluster)
			}, behindFirewall, limit)
		})
	}
}

func TestCallersBehindALostRequestMakeRoomForOthers(t *testing.T) {
	for _, after := range []time.Duration{0, 3 * time.Second} {
		t.Run(after.String(), func(t *testing.T) {
			inOutage(t, func(t *testing.T, o *outage) {
				lost := o.start(t, logDirsRequest)
				o.switchConnection(t)
				var queued sync.WaitGroup
				for range o.yieldingLimit() {
					result := o.start(t, logDirsRequest)
					queued.Go(func() { assert.ErrorAs(t, <-result, new(*OverdueError)) })
				}

				time.Sleep(after)
				began := time.Now()
				require.NoError(t, yieldingLookup(t.Context(), o.Cluster, o.first()))
				require.LessOrEqual(t, time.Since(began), longestStall)
				queued.Wait()
				require.Error(t, <-lost)
				require.EqualValues(t, 1, o.held.Load())
			}, func(cfg *Config) { cfg.AcquireTimeout = time.Minute })
		})
	}
}

func TestCloseWaitsForTheLeaseOfASuspectedRequest(t *testing.T) {
	inOutage(t, func(t *testing.T, o *outage) {
		running := o.start(t, logDirsRequest)
		o.switchConnection(t)

		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		require.ErrorContains(t, o.Close(ctx), "1 connections still open")
		require.Error(t, <-running)
	})
}

func TestSuspectedRequestIsNoSignThatZooKeeperIsDown(t *testing.T) {
	inOutage(t, func(t *testing.T, o *outage) {
		running := o.start(t, configsRequest(1))
		time.Sleep(2 * time.Second)
		require.True(t, requireOverdue(t, o.describeConfigs(t.Context(), 1), "ZooKeeper is probably down").ZooKeeper)

		o.switchConnection(t)
		overdue := requireOverdue(t, o.describeConfigs(t.Context(), 1), "may have lost its connection")
		require.False(t, overdue.ZooKeeper)
		require.True(t, overdue.Backoff)

		o.end.Open()
		require.NoError(t, <-running)
		require.NoError(t, o.describeConfigs(t.Context(), 1))
	})
}
