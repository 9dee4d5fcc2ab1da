package service

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/internal/democluster"
	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/pool"
)

// If a broker doesn't answer the requests of an IsWhole call, the result must say that the broker may be hung. That holds
// even if a response to an earlier request makes it look alive. Here, broker 2 sends such a response just before it hangs,
// and the response arrives only after the call has begun.
func TestClusterIsNotReportedHealthyIfABrokerHasJustStoppedResponding(t *testing.T) {
	for name, c := range map[string]struct {
		roundTrip time.Duration
		hang      func(*link, int32)
	}{
		"plaintext":                             {time.Millisecond, (*link).freeze},
		"SASL":                                  {time.Millisecond, (*link).blockHandlerThreads},
		"a slow link":                           {250 * time.Millisecond, (*link).blockHandlerThreads},
		"the call runs out of time":             {400 * time.Millisecond, (*link).blockHandlerThreads},
		"time runs out for healthy brokers too": {600 * time.Millisecond, (*link).blockHandlerThreads},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				l := newLink(t, democluster.Scene("staging"), c.roundTrip)
				s := l.service(t)
				askEverything(t, s, 15*time.Second).requireHealthy(t)

				node := int32(2)
				lease, err := s.cluster.AcquireFor(t.Context(), pool.Want{Node: &node})
				require.NoError(t, err)
				answered := make(chan error, 1)
				go func() {
					defer lease.Release()
					answered <- lease.Do(t.Context(), new(kafkawire.DescribeClusterRequest), new(kafkawire.DescribeClusterResponse))
				}()
				synctest.Wait() // the request has been sent
				c.hang(l, node)
				hungAt := time.Now()

				resp, err := Call(t.Context(), s, new(coordsvcv1.IsWholeRequest), (*CoordinatorService).IsWhole)
				require.NoError(t, err)
				require.NoError(t, <-answered)
				require.True(t, s.cluster.Contact(node).LastServed.After(hungAt))

				require.False(t, resp.GetWhole())
				causes := map[int32]string{}
				for _, health := range resp.GetBrokerHealth() {
					require.Equal(t, "NOT_CHECKED", health.GetState())
					require.Regexp(t, `^Try again with a longer --timeout`, health.GetAdvice())
					causes[health.GetNodeId()] = health.GetCause()
				}
				require.Contains(t, causes[node], "is hung")
				require.Zero(t, countNotServed(t, s))
			})
		})
	}
}
