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
		body, err := sent.Encode(nil, v)
		require.NoError(t, err)
		var whole, each MetadataResponse
		var topics []MetadataTopic
		require.NoError(t, whole.Decode(body, v))
		require.NoError(t, each.DecodeEachTopic(body, v, func(topic *MetadataTopic) { topics = append(topics, *topic) }))
		require.Equal(t, whole.Topics, topics)
		require.Equal(t, whole.Brokers, each.Brokers)
		require.Error(t, each.DecodeEachTopic(body[:len(body)/2], v, func(*MetadataTopic) {}))
	}
}
