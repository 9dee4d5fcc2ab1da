package inspect

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/kafkatest"
	"github.com/coordsvc/coordsvc/kafkawire"
)

func TestViewDoesNotWaitForASilentBroker(t *testing.T) {
	s := newScript(t)
	var asked atomic.Bool
	for _, stub := range s.stubs {
		stub.On(kafkawire.APIKeyDescribeConfigs, func(r *kafkatest.Request) {
			if asked.Swap(true) {
				s.configure(r)
			}
		})
	}
	ctx, cancel := context.WithTimeout(t.Context(), 8*time.Second) // less than the timeout of a request
	defer cancel()
	view, err := s.inspector(t).View(ctx, kafkawire.KeyTypeGroup)
	require.NoError(t, err)
	require.NoError(t, ctx.Err())
	require.EqualValues(t, 2, view.Topics[0].MinInSync)
}
