package poll

import (
	"context"
	"io"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

func TestPollingEndsWithAFinalResponseAnErrorOrTheDeadline(t *testing.T) {
	for name, c := range map[string]struct {
		finalCall, failingCall int
		cancelAfter            time.Duration
		wantCalls              int
		wantErr                error
	}{
		"final response": {finalCall: 2, cancelAfter: time.Hour, wantCalls: 2},
		"error":          {failingCall: 2, cancelAfter: time.Hour, wantCalls: 2, wantErr: io.EOF},
		"deadline":       {cancelAfter: time.Hour, wantCalls: 5},
		"context":        {cancelAfter: time.Millisecond, wantCalls: 1, wantErr: context.DeadlineExceeded},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), c.cancelAfter)
			defer cancel()
			calls := 0
			ask := func() (*int, error) {
				calls++
				if calls == c.failingCall {
					return nil, io.EOF
				}
				return &calls, nil
			}

			resp, err := Until(ctx, time.Now().Add(3500*time.Millisecond), time.Second, ask, func(n *int) bool { return *n == c.finalCall })

			require.ErrorIs(t, err, c.wantErr, name)
			require.Equal(t, c.wantCalls, calls, name)
			require.Equal(t, c.wantErr == nil, resp != nil, name)
		})
	}
}
