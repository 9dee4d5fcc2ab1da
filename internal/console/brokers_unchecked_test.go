package console_test

import (
	"net/http"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/democluster"
	"github.com/coordsvc/coordsvc/kafkawire"
)

// simulateSlowness is like [simulateCluster]. Once coordsvc has connected, it delays the responses that isSlow selects.
func simulateSlowness(t *testing.T, layout democluster.Layout, isSlow func(int32, kafkawire.Response) bool, test func(*testing.T, client)) {
	t.Helper()
	var connected atomic.Bool
	layout.Alter = func(node int32, resp kafkawire.Response) {
		if connected.Load() && isSlow(node, resp) {
			time.Sleep(2 * time.Second)
		}
	}
	simulateCluster(t, layout, func(t *testing.T, c client) {
		c.get("brokers")
		connected.Store(true)
		test(t, c)
	})
}

// slowBrokers selects the responses by which the given brokers show that they serve their keys.
func slowBrokers(nodes ...int32) func(int32, kafkawire.Response) bool {
	return func(node int32, resp kafkawire.Response) bool {
		switch resp.(type) {
		case *kafkawire.ListGroupsResponse, *kafkawire.ListTransactionsResponse, *kafkawire.OffsetFetchResponse, *kafkawire.DescribeTransactionsResponse:
			return slices.Contains(nodes, node)
		default:
			return false
		}
	}
}

func TestHeadlineOfBrokersCountsOnlyTheCheckedBrokers(t *testing.T) {
	for want, test := range map[string]struct{ slow, down []int32 }{
		"coordsvc could not check brokers 1, 2 and 3":                             {slow: []int32{1, 2, 3}},
		"2 brokers are up, and coordsvc could not check broker 2":                 {slow: []int32{2}},
		"1 broker is up, broker 3 is down, and coordsvc could not check broker 2": {slow: []int32{2}, down: []int32{3}},
		"2 of 3 brokers are up, and broker 3 is down":                             {down: []int32{3}},
	} {
		layout := democluster.Layout{Brokers: 3, Groups: []string{"orders"}, Down: test.down}
		simulateSlowness(t, layout, slowBrokers(test.slow...), func(t *testing.T, c client) {
			headline, _ := c.get("brokers?timeout=1s").headline()
			require.Equal(t, want, headline)
		})
	}
}

func TestHeadlineOfPartitionsCountsTheUncheckedBesideTheFailing(t *testing.T) {
	layout := democluster.Layout{Brokers: 3, Groups: []string{"orders"}, OneReplica: true, Down: []int32{3}}
	simulateSlowness(t, layout, slowBrokers(2), func(t *testing.T, c client) {
		headline, tone := c.get("partitions?keyType=GROUP&timeout=1s").headline()
		require.Equal(t, "16 of 50 coordinator partitions for groups are failing; coordsvc could not check 17 more", headline)
		require.Equal(t, "bad", tone)
	})
}

func TestBrokersPageSaysThatItCouldNotReadTheActiveControllerInTime(t *testing.T) {
	slowQuorum := func(_ int32, resp kafkawire.Response) bool {
		_, isQuorum := resp.(*kafkawire.DescribeQuorumResponse)
		return isQuorum
	}
	simulateSlowness(t, democluster.Layout{Brokers: 3}, slowQuorum, func(t *testing.T, c client) {
		c.get("brokers").requireText(t, http.StatusOK, "All 3 brokers are up", "coordsvc could not check which node is the active controller.",
			"Could not check: which node is the active controller")

		stopAll := c.get("ok-to-stop?nodeIds=1,2,3")
		stopAll.requireText(t, http.StatusOK, "No broker would remain")
		require.NotContains(t, stopAll.text(), "active controller", "this page doesn't show it")
	})

	simulateCluster(t, democluster.Scene("hidden-quorum"), func(t *testing.T, c client) {
		require.NotContains(t, c.get("brokers").text(), "active controller", "an ACL is missing")
	})
}
