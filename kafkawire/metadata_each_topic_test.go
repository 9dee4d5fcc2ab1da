package kafkawire

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestDecodingMetadataTopicByTopicMatchesDecodingItAllAtOnce(t *testing.T) {
	sent := MetadataResponse{Brokers: []MetadataBroker{{NodeID: 1, Host: "a", Port: 9092}}, ControllerID: NoNode, Topics: []MetadataTopic{
		{Name: "orders", Partitions: []MetadataPartition{{Leader: 1, LeaderEpoch: -1, Replicas: []int32{1, 2}, ISR: []int32{1}}}}, {Name: "empty"},
	}}
	for v := range Supported(APIKeyMetadata).Max + 1 {
		body, err := EncodeResponse(nil, &sent, v)
		require.NoError(t, err)
		var whole, each MetadataResponse
		require.NoError(t, whole.Decode(body, v))
		visited := 0
		require.NoError(t, each.Scan(body, v, func(topic *MetadataTopic, total int) {
			require.Equal(t, whole.Topics[visited], *topic)
			require.Len(t, whole.Topics, total)
			visited++
		}))
		require.Len(t, whole.Topics, visited)
		require.Equal(t, whole.Brokers, each.Brokers)
		require.Error(t, each.Scan(body[:len(body)/2], v, func(*MetadataTopic, int) {}))
	}
}
