package inspect

import (
	"fmt"
	"math/rand/v2"
	"runtime"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/service/internal/reads"
)

func TestMemorySavingMetadataDecoderReturnsTheSameTopicsAsTheRegularOne(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	someNodes := func() (nodes []int32) {
		for range random.IntN(4) {
			nodes = append(nodes, random.Int32())
		}
		return nodes
	}

	sent := kafkawire.MetadataResponse{
		Brokers: []kafkawire.MetadataBroker{{NodeID: 1, Host: "a"}}, ClusterID: "c", ControllerID: 1, ClusterOperations: kafkawire.ACLOperationDescribe,
	}
	for n := range 50 {
		topic := kafkawire.MetadataTopic{Name: fmt.Sprint("topic-", n)}
		for range n * random.IntN(4) {
			topic.Partitions = append(topic.Partitions, kafkawire.MetadataPartition{
				ErrorCode: kafkawire.ErrorCode(random.IntN(80)), Partition: random.Int32(), Leader: random.Int32N(5) - 1, LeaderEpoch: 7,
				Replicas: someNodes(), ISR: someNodes(), OfflineReplicas: someNodes(),
			})
		}
		sent.Topics = append(sent.Topics, topic)
	}
	const internal = 20
	sent.Topics[internal].Name = "__consumer_offsets"

	for v := range kafkawire.Supported(kafkawire.APIKeyMetadata).Max + 1 {
		body, err := kafkawire.EncodeResponse(nil, &sent, v)
		require.NoError(t, err)
		var whole kafkawire.MetadataResponse
		require.NoError(t, whole.Decode(body, v))

		var got allTopics
		require.Error(t, got.Decode(body[:len(body)-1], v))
		require.Error(t, got.Decode(append(body, 0), v))
		require.NoError(t, got.Decode(body, v))
		clear(body) // the connection reuses its buffer

		all := whole.Topics
		whole.Topics = all[internal : internal+1]
		require.Equal(t, whole, got.MetadataResponse)
		require.Len(t, got.packed, len(all))
		for n, topic := range all {
			for p := range topic.Partitions {
				topic.Partitions[p].LeaderEpoch = 0
			}
			require.Equal(t, topic.Name, got.packed[n].name)
			require.Equal(t, topic.Partitions, slices.Collect(got.packed[n].all()))
		}
	}
}

// Decoding a Metadata response into the compact form must not need more memory than [reads.Memory] estimates for it. The
// test uses topics with one partition and one replica, because they need the most memory per byte of the response.
func TestDecodingMetadataIntoTheCompactFormAllocatesLittle(t *testing.T) {
	for _, v := range []kafkawire.Version{1, 9, internalTopicsByName} {
		for _, nameLength := range []int{5, 17, 33} {
			partition := kafkawire.MetadataPartition{Replicas: []int32{1}, ISR: []int32{1}}
			topic := kafkawire.MetadataTopic{Name: fmt.Sprintf("%0*d", nameLength, 0), Partitions: []kafkawire.MetadataPartition{partition}}
			sent := kafkawire.MetadataResponse{Topics: slices.Repeat([]kafkawire.MetadataTopic{topic}, 20_000)}
			body, err := kafkawire.EncodeResponse(nil, &sent, v)
			require.NoError(t, err)

			var got allTopics
			got.release.Metadata = v

			var before, after runtime.MemStats
			runtime.ReadMemStats(&before)
			require.NoError(t, got.Decode(body, v))
			runtime.ReadMemStats(&after)

			needed := int64(after.TotalAlloc-before.TotalAlloc) + int64(len(body))
			require.LessOrEqual(t, reads.NewMemory(needed).RoomFor(&got), int64(len(body)), "the estimate is too low for v%d and %s", v, topic.Name)
		}
	}
}
