package inspect

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/service/internal/partitions"
)

func TestShareStateIsNotCheckedIfASilentFollowerIsInSync(t *testing.T) {
	for want, inSync := range map[string][]int32{"there is no response from broker 3, so commits may stall": {1, 2, 3}, "": {1, 2}} {
		topic := &Topic{Evidence: new(partitions.Evidence), Responses: Responses{0: partitions.Serves}}
		topic.Partitions = []partitions.Partition{{Leader: 1, Replicas: []int32{1, 2, 3}, InSync: inSync}}
		topic.Evidence.Set(3, partitions.Broker{State: partitions.BrokerSilent, Remedy: partitions.TryLonger})

		require.Equal(t, want, topic.whyNotChecked().Text)
	}
}
