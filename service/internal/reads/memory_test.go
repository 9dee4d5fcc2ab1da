package reads

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/kafkawire"
)

// Concurrent calls must leave an eighth of the memory limit free for Kafka's responses. Here the limit is 80 bytes and
// each call asks for 10, so only seven calls succeed.
func TestConcurrentCallsLeaveAnEighthOfTheMemoryLimitFree(t *testing.T) {
	m := NewMemory(80)
	admitted := 0
	for range 10 {
		ctx, end := m.BeginCall(t.Context())
		t.Cleanup(func() { _ = end() })
		if Reserve(ctx, 10) == nil {
			admitted++
		}
	}
	require.Equal(t, 7, admitted)
}

func TestOneCallCanReserveTheWholeMemoryBudget(t *testing.T) {
	m := NewMemory(80)
	for range 2 {
		ctx, end := m.BeginCall(t.Context())
		require.NoError(t, Reserve(ctx, 80))
		require.Nil(t, end())
	}
}

// A call that is refused memory gets an error with the fields Need and Max. If Need > Max, a retry can't help, because the
// call alone exceeds the limit. Here the limit is 80 bytes, and the call holds 10 and asks for more. If no other call
// holds memory, Need is the sum of both amounts. Otherwise Need is only the amount that the call asked for.
func TestMemoryLimitErrorTellsWhetherARetryCouldSucceed(t *testing.T) {
	for _, tc := range []struct {
		others, more int64
		isFinal      bool
	}{{0, 75, true}, {30, 75, false}, {30, 81, true}} {
		m := NewMemory(80)
		require.Nil(t, m.NewAccount().take(t.Context(), tc.others, 0))

		ctx, end := m.BeginCall(t.Context())
		require.NoError(t, Reserve(ctx, 10))
		require.Error(t, Reserve(ctx, tc.more))

		refusal := end()
		require.Equal(t, tc.isFinal, refusal.Need > refusal.Max, tc)
	}
}

// coordsvc sometimes asks two brokers, and cancels the slower request. If that request is canceled while it waits for
// memory for its response, the API call must not fail. But if it times out while it waits for memory, the call must fail.
func TestWaitingForMemoryFailsTheCallOnTimeoutButNotOnCancellation(t *testing.T) {
	const timeout = time.Second

	for cancelAfter, isRefused := range map[time.Duration]bool{timeout / 2: false, 2 * timeout: true} {
		synctest.Test(t, func(t *testing.T) {
			call, end := NewMemory(100).BeginCall(t.Context())
			admit := callOf(call).admit
			resp := new(kafkawire.DescribeConfigsResponse)

			decoded, err := admit(call, resp, 15)
			require.NoError(t, err)
			defer decoded()

			request, cancel := context.WithTimeout(call, timeout)
			defer cancel()
			time.AfterFunc(cancelAfter, cancel)

			_, err = admit(request, resp, 15)
			require.Error(t, err)
			require.Equal(t, isRefused, end() != nil, "canceled after %v", cancelAfter)
		})
	}
}
