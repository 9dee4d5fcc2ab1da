package verdict

import (
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/service/internal/partitions"
)

func TestIndexingPartitionsByBrokerDoesNotChangeOkToStopAnswers(t *testing.T) {
	r := rand.New(rand.NewPCG(31, 1))
	summarized := 0
	for range 1000 {
		m := randomModel(r)
		facts := m.facts()
		options := Options{IgnoreTopics: []string{"topic-2"}[:r.IntN(2)]}
		plain := judgeOf(facts, options)
		indexed := judgeOf(facts, options)
		facts.Evidence.Set(r.Int32N(modelNodes), partitions.Broker{State: partitions.BrokerNotChecked, Cause: "it is slow"})
		indexed.IndexByBroker()

		for place, node := range facts.Brokers {
			want := plain.Stop([]int32{node})
			got := indexed.Stop([]int32{node})
			got.Judge = want.Judge
			require.Equal(t, want, got, "broker %d of %+v", node, m)
			summarized += indexed.resilient[place].topics
		}
	}
	require.Greater(t, summarized, 300, "the random clusters must include topics that the index only counts")
}

func TestIndexDoesNotOverlookAnOfflineReplicaInTheISR(t *testing.T) {
	j := newJudge(topicWith(2, layout{leader: "2", replicas: "231", isr: "231", offline: "3"}))
	want := j.Stop(broker2).Message
	j.IndexByBroker()
	require.Equal(t, want, j.Stop(broker2).Message)
}
