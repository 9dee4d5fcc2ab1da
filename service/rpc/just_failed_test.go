package rpc

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/status"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/internal/democluster"
)

// Kafka keeps listing a broker for some seconds after it has failed. These tests check the advice in that time.

// afterEachFailure lets broker 2 fail in several ways, on several kinds of clusters, and runs check each time. It also runs
// check without a failure.
func afterEachFailure(t *testing.T, check func(t *testing.T, s *CoordinatorService, failed bool)) {
	failures := map[string]func(*link, int32){
		"crashed":  (*link).kill,
		"frozen":   (*link).freeze,
		"firewall": (*link).dropPackets,
		"tunnel":   (*link).hangUp,
		"healthy":  nil,
	}
	for _, scene := range []string{"staging", "zookeeper", "hidden-quorum"} {
		for name, fail := range failures {
			t.Run(scene+"/"+name, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					l := newLink(t, democluster.Scene(scene), time.Millisecond)
					s := l.service(t)
					time.Sleep(time.Second)
					if fail != nil {
						fail(l, 2)
					}
					check(t, s, fail != nil)
				})
			})
		}
	}
}

func TestOneAtATimeIsNotAdvisedRightAfterABrokerFailed(t *testing.T) {
	t.Parallel()
	afterEachFailure(t, func(t *testing.T, s *CoordinatorService, failed bool) {
		req := &coordsvcv1.OkToStopRequest{NodeIds: []int32{1, 3}, Strict: new(false)}
		resp, err := invoke(t.Context(), s, req, (*CoordinatorService).OkToStop)
		require.NoError(t, err)
		require.Equal(t, coordsvcv1.OkToStopResponse_NOT_SAFE, resp.GetVerdict())
		require.False(t, resp.GetWaitingHelps())

		action := resp.GetSummary().GetAction()
		if failed {
			require.Regexp(t, `^Broker 1 alone doesn't pass this check either\. .*broker 2`, action)
			require.Contains(t, resp.GetAdvice(), "broker 2")
		} else {
			require.Equal(t, "Stop them one at a time, and run this check before each stop.", action)
		}
	})
}

func TestIgnoredBrokerIsCalledRunningOnlyIfItResponds(t *testing.T) {
	t.Parallel()
	const (
		running     = "Broker 2 is running, but an exception excludes it from the check."
		stillListed = "Ignoring a broker doesn't skip the check of broker 2, because Kafka still lists it."
	)
	ignored := []int32{2}

	afterEachFailure(t, func(t *testing.T, s *CoordinatorService, failed bool) {
		stopRequest := &coordsvcv1.OkToStopRequest{NodeIds: []int32{1}, IgnoreBrokers: ignored, Strict: new(false)}
		stop, err := invoke(t.Context(), s, stopRequest, (*CoordinatorService).OkToStop)
		require.NoError(t, err)
		require.Equal(t, !failed, stop.GetVerdict() == coordsvcv1.OkToStopResponse_SAFE)

		wholeRequest := &coordsvcv1.IsWholeRequest{IgnoreBrokers: ignored, Strict: new(false)}
		whole, err := invoke(t.Context(), s, wholeRequest, (*CoordinatorService).IsWhole)
		require.NoError(t, err)
		require.Equal(t, !failed, whole.GetWhole())

		for _, warnings := range [][]string{stop.GetWarnings(), whole.GetWarnings()} {
			text := strings.Join(warnings, " ")
			require.Equal(t, !failed, strings.Contains(text, running), text)
			require.Equal(t, failed, strings.Contains(text, stillListed), text)
		}
	})
}

func TestErrorAboutAnUnknownBrokerCallsNoFailedBrokerRunning(t *testing.T) {
	t.Parallel()
	afterEachFailure(t, func(t *testing.T, s *CoordinatorService, failed bool) {
		_, err := invoke(t.Context(), s, &coordsvcv1.OkToStopRequest{NodeIds: []int32{7}}, (*CoordinatorService).OkToStop)

		want := "The running brokers are 1, 2 and 3"
		if failed {
			want = "Kafka lists brokers 1, 2 and 3"
		}
		require.Contains(t, status.Convert(err).Message(), want)
	})
}
