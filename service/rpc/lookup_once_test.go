package rpc

import (
	"context"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/service"
)

// explainWith looks up the keys with Explain set, on a cluster with one broker. For each key, it returns the finding (such
// as SERVING) and any error reason. The function alter edits each FindCoordinator response before the broker sends it.
func explainWith(t *testing.T, keys []string, alter func(*kafkawire.FindCoordinatorResponse)) (outcomes []string) {
	t.Helper()
	s, stub := serviceOver(t, kafkawire.MetadataTopic{
		Name: "__consumer_offsets", Partitions: []kafkawire.MetadataPartition{{Leader: 1, Replicas: []int32{1}, ISR: []int32{1}}},
	})
	s.finder = service.NewFinder(s.cluster, service.FinderConfig{ChunkKeys: 2})
	defer s.finder.Close(t.Context())
	stub.On(kafkawire.APIKeyFindCoordinator, func(r *kafkatest.Request) {
		resp := r.DefaultAnswer().(*kafkawire.FindCoordinatorResponse)
		if len(resp.Coordinators) > 2 {
			t.Errorf("a request has %d keys, more than ChunkKeys", len(resp.Coordinators))
		}
		alter(resp)
		r.Reply(resp)
	})
	resp, err := s.FindCoordinators(t.Context(), &coordsvcv1.FindCoordinatorsRequest{Keys: keys, Explain: true})
	require.NoError(t, err)
	for _, r := range resp.GetResults() {
		outcomes = append(outcomes, strings.TrimSpace(r.GetExplanation().GetFinding()+" "+r.GetError().GetReason()))
	}
	return outcomes
}

func TestExplainReportsAnErrorIfTheFindCoordinatorResponseOmitsAKey(t *testing.T) {
	simulate(t, func(t *testing.T) {
		got := explainWith(t, []string{"lost", "b", "a", "b", "c"}, func(resp *kafkawire.FindCoordinatorResponse) {
			slices.Reverse(resp.Coordinators)
			resp.Coordinators = slices.DeleteFunc(resp.Coordinators, func(c kafkawire.Coordinator) bool { return c.Key == "lost" })
		})
		require.Equal(t, []string{"INVALID_ANSWER NOT_IN_ANSWER", "SERVING", "SERVING", "SERVING", "SERVING"}, got)
	})
}

func TestExplainRetriesAfterAnInvalidResponse(t *testing.T) {
	simulate(t, func(t *testing.T) {
		var once sync.Once
		got := explainWith(t, []string{"a"}, func(resp *kafkawire.FindCoordinatorResponse) {
			once.Do(func() { resp.Coordinators[0].Port = -1 })
		})
		require.Equal(t, []string{"SERVING"}, got)
	})
}

// The broker sends an invalid response to the first request, and no response to the retry. The explanation must report the
// invalid response, instead of saying that Kafka didn't respond.
func TestExplainReportsAnInvalidBrokerResponseEvenIfALaterAttemptTimesOut(t *testing.T) {
	simulate(t, func(t *testing.T) {
		s, stub := serviceOver(t, kafkawire.MetadataTopic{
			Name: "__consumer_offsets", Partitions: []kafkawire.MetadataPartition{{Leader: 1, Replicas: []int32{1}, ISR: []int32{1}}},
		})
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		var requests atomic.Int32
		stub.On(kafkawire.APIKeyFindCoordinator, func(r *kafkatest.Request) {
			if requests.Add(1) > 1 {
				cancel() // ends the call as its deadline would
				return
			}
			resp := r.DefaultAnswer().(*kafkawire.FindCoordinatorResponse)
			resp.Coordinators[0].Port = -1
			r.Reply(resp)
		})
		resp, err := s.FindCoordinators(ctx, &coordsvcv1.FindCoordinatorsRequest{Keys: []string{"a"}, Explain: true})
		require.NoError(t, err)
		require.Equal(t, "INVALID_ANSWER", resp.GetResults()[0].GetExplanation().GetFinding())
	})
}
