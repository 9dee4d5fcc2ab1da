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

// ignoreFirstDescribeConfigs makes the brokers leave the first DescribeConfigs request unanswered. It returns a context
// that expires before that request would time out.
func (s *fakeCluster) ignoreFirstDescribeConfigs(t *testing.T) context.Context {
	var asked atomic.Bool
	for _, stub := range s.stubs {
		stub.On(kafkawire.APIKeyDescribeConfigs, func(r *kafkatest.Request) {
			if asked.Swap(true) {
				s.handleDescribeConfigs(r)
			}
		})
	}
	ctx, cancel := context.WithTimeout(t.Context(), 8*time.Second)
	t.Cleanup(cancel)
	return ctx
}

func TestUnansweredDescribeConfigsRequestIsSentAgain(t *testing.T) {
	simulate(t, func(t *testing.T) {
		s := newFakeCluster(t)
		ctx := s.ignoreFirstDescribeConfigs(t)
		view, err := s.inspector(t).View(ctx, kafkawire.KeyTypeGroup)
		require.NoError(t, err)
		require.NoError(t, ctx.Err())
		require.EqualValues(t, 2, view.Topics[0].MinInSync)
	})
}

func TestExplainStillFindsTheCauseIfOneRequestGetsNoResponse(t *testing.T) {
	simulate(t, func(t *testing.T) {
		s := newFakeCluster(t)
		s.topics = nil
		s.minInSync.Settings = []kafkawire.ConfigSetting{{Name: "offsets.topic.replication.factor", Value: "4"}}
		i, view := s.view(t)
		require.Equal(t, TopicCannotBeCreated, i.explainMissing(s.ignoreFirstDescribeConfigs(t), view, &view.Topics[0]).Finding)
	})
}
