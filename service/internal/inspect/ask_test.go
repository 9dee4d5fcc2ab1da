package inspect

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
	"github.com/coordsvc/coordsvc/kafkawire"
)

// ignoreFirst leaves the first DescribeConfigs without a response. The context ends before that request does.
func (s *script) ignoreFirst(t *testing.T) context.Context {
	var asked atomic.Bool
	for _, stub := range s.stubs {
		stub.On(kafkawire.APIKeyDescribeConfigs, func(r *kafkatest.Request) {
			if asked.Swap(true) {
				s.configure(r)
			}
		})
	}
	ctx, cancel := context.WithTimeout(t.Context(), 8*time.Second)
	t.Cleanup(cancel)
	return ctx
}

func TestViewDoesNotWaitForASilentBroker(t *testing.T) {
	simulate(t, func(t *testing.T) {
		s := newScript(t)
		ctx := s.ignoreFirst(t)
		view, err := s.inspector(t).View(ctx, kafkawire.KeyTypeGroup)
		require.NoError(t, err)
		require.NoError(t, ctx.Err())
		require.EqualValues(t, 2, view.Topics[0].MinInSync)
	})
}

func TestMissingTopicDoesNotWaitForASilentBroker(t *testing.T) {
	simulate(t, func(t *testing.T) {
		s := newScript(t)
		s.topics = nil
		s.minInSync.Settings = []kafkawire.ConfigSetting{{Name: "offsets.topic.replication.factor", Value: "4"}}
		i, view := s.view(t)
		require.Equal(t, TopicCannotBeCreated, i.explainMissing(s.ignoreFirst(t), view, &view.Topics[0]).Finding)
	})
}
