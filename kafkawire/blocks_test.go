package kafkawire

import (
	"fmt"
	"runtime"
	"testing"

	"github.com/stretchr/testify/require"
)

// largeMetadata returns a Metadata response with ten partitions per topic, and the same response encoded as v10.
func largeMetadata(t testing.TB, topics int) (*MetadataResponse, []byte) {
	t.Helper()
	m := new(MetadataResponse)
	for i := range int32(topics) {
		topic := MetadataTopic{Name: fmt.Sprintf("topic-%05d", i)}
		for p := range int32(10) {
			topic.Partitions = append(topic.Partitions, MetadataPartition{Partition: p, Replicas: []int32{i, p, 3}, ISR: []int32{p, i}})
		}
		m.Topics = append(m.Topics, topic)
	}
	body, err := encodeAny(m, nil, 10)
	require.NoError(t, err)
	return m, body
}

// Decoding a Metadata response with 200,000 partitions takes fewer than 150 allocations.
func TestDecodingALargeMetadataResponseAllocatesLittle(t *testing.T) {
	_, body := largeMetadata(t, 20_000)
	var err error
	allocs := testing.AllocsPerRun(1, func() { err = new(MetadataResponse).Decode(body, 10) })
	require.NoError(t, err)
	require.Less(t, allocs, 150.0)
}

// DecodeBrokers must not copy the whole Metadata response. coordsvc pings brokers with Metadata requests, and before Kafka
// 0.10 the response always lists all topics, so a copy would double the memory that each ping needs.
func TestReadingOnlyTheBrokerListFromAMetadataResponseAllocatesLittle(t *testing.T) {
	m, _ := largeMetadata(t, 5_000)
	m.Brokers = []MetadataBroker{{NodeID: 1, Host: "kafka-1.example", Port: 9092}}
	body, err := encodeAny(m, nil, 0)
	require.NoError(t, err)

	var got MetadataResponse
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	err = got.DecodeBrokers(body, 0)
	runtime.ReadMemStats(&after)
	require.NoError(t, err)
	require.Less(t, after.TotalAlloc-before.TotalAlloc, uint64(len(body)/10))

	clear(body) // the decoded brokers must stay valid when the caller reuses its buffer
	require.Equal(t, m.Brokers, got.Brokers)
}

func TestAppendingToADecodedSliceDoesNotOverwriteAnotherSlice(t *testing.T) {
	want, body := largeMetadata(t, 100)
	got := new(MetadataResponse)
	require.NoError(t, got.Decode(body, 10))
	for _, topic := range got.Topics {
		_ = append(topic.Partitions, MetadataPartition{Partition: -1})
		for _, p := range topic.Partitions {
			_, _ = append(p.Replicas, -1), append(p.ISR, -1)
		}
	}
	require.Equal(t, want, got)
}

// In a large message, many small slices share one preallocated block of memory. A new block has room for a quarter as many
// elements as have been decoded so far, or fewer if the rest of the message is too short to fill it. Each case decodes a
// one-element slice, and checks how much of the new block is still free. For example, 400 earlier elements give a block of
// 100, with 99 free.
func TestDecoderLimitsHowMuchMemoryItPreallocates(t *testing.T) {
	for name, c := range map[string]struct{ taken, bytesAfter, wantFree int }{
		"small message":       {minSharedElements - 1, 4000, 0},
		"large message":       {400, 4000, 99},
		"few remaining bytes": {400, 11, 2},
	} {
		r := reader{src: append(unhex(t, "00000001 00000007"), make([]byte, c.bytesAfter)...)}
		r.numbers.taken = c.taken
		require.Equal(t, []int32{7}, r.int32s("Replicas"), name)
		require.Len(t, r.numbers.free, c.wantFree, name)
	}
}

func BenchmarkDecodeMetadata(b *testing.B) {
	for _, topics := range []int{1, 5, 20_000} {
		b.Run(fmt.Sprintf("partitions=%d", 10*topics), func(b *testing.B) {
			_, body := largeMetadata(b, topics)
			b.ReportAllocs()
			for b.Loop() {
				if err := new(MetadataResponse).Decode(body, 10); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
