package kafkawire

import (
	"errors"
	"os"
	"runtime/metrics"
	"testing"

	"github.com/stretchr/testify/require"
)

// Each decoder has a fuzz target, which feeds it an arbitrary version and body. The decoder must not panic, or allocate
// far more memory than the body's size. [checkMessage] also checks the decoded message or the error.
//
// Run the targets with -fuzzminimizetime 200x. Otherwise a short run spends most of its time minimizing inputs.

func FuzzAPIVersionsRequest(f *testing.F)           { fuzzMessage(f, "ApiVersionsRequest") }
func FuzzAPIVersionsResponse(f *testing.F)          { fuzzMessage(f, "ApiVersionsResponse") }
func FuzzDescribeACLsRequest(f *testing.F)          { fuzzMessage(f, "DescribeACLsRequest") }
func FuzzDescribeACLsResponse(f *testing.F)         { fuzzMessage(f, "DescribeACLsResponse") }
func FuzzDescribeClusterRequest(f *testing.F)       { fuzzMessage(f, "DescribeClusterRequest") }
func FuzzDescribeClusterResponse(f *testing.F)      { fuzzMessage(f, "DescribeClusterResponse") }
func FuzzDescribeConfigsRequest(f *testing.F)       { fuzzMessage(f, "DescribeConfigsRequest") }
func FuzzDescribeConfigsResponse(f *testing.F)      { fuzzMessage(f, "DescribeConfigsResponse") }
func FuzzDescribeLogDirsRequest(f *testing.F)       { fuzzMessage(f, "DescribeLogDirsRequest") }
func FuzzDescribeLogDirsResponse(f *testing.F)      { fuzzMessage(f, "DescribeLogDirsResponse") }
func FuzzDescribeQuorumRequest(f *testing.F)        { fuzzMessage(f, "DescribeQuorumRequest") }
func FuzzDescribeQuorumResponse(f *testing.F)       { fuzzMessage(f, "DescribeQuorumResponse") }
func FuzzDescribeTransactionsRequest(f *testing.F)  { fuzzMessage(f, "DescribeTransactionsRequest") }
func FuzzDescribeTransactionsResponse(f *testing.F) { fuzzMessage(f, "DescribeTransactionsResponse") }
func FuzzFindCoordinatorRequest(f *testing.F)       { fuzzMessage(f, "FindCoordinatorRequest") }
func FuzzFindCoordinatorResponse(f *testing.F)      { fuzzMessage(f, "FindCoordinatorResponse") }
func FuzzListGroupsRequest(f *testing.F)            { fuzzMessage(f, "ListGroupsRequest") }
func FuzzListGroupsResponse(f *testing.F)           { fuzzMessage(f, "ListGroupsResponse") }
func FuzzReassignmentsRequest(f *testing.F)         { fuzzMessage(f, "ListPartitionReassignmentsRequest") }
func FuzzReassignmentsResponse(f *testing.F)        { fuzzMessage(f, "ListPartitionReassignmentsResponse") }
func FuzzListTransactionsRequest(f *testing.F)      { fuzzMessage(f, "ListTransactionsRequest") }
func FuzzListTransactionsResponse(f *testing.F)     { fuzzMessage(f, "ListTransactionsResponse") }
func FuzzMetadataRequest(f *testing.F)              { fuzzMessage(f, "MetadataRequest") }
func FuzzMetadataResponse(f *testing.F)             { fuzzMessage(f, "MetadataResponse") }
func FuzzOffsetFetchRequest(f *testing.F)           { fuzzMessage(f, "OffsetFetchRequest") }
func FuzzOffsetFetchResponse(f *testing.F)          { fuzzMessage(f, "OffsetFetchResponse") }
func FuzzSaslAuthenticateRequest(f *testing.F)      { fuzzMessage(f, "SaslAuthenticateRequest") }
func FuzzSaslAuthenticateResponse(f *testing.F)     { fuzzMessage(f, "SaslAuthenticateResponse") }
func FuzzSaslHandshakeRequest(f *testing.F)         { fuzzMessage(f, "SaslHandshakeRequest") }
func FuzzSaslHandshakeResponse(f *testing.F)        { fuzzMessage(f, "SaslHandshakeResponse") }
func FuzzDescribeGroupsRequest(f *testing.F)        { fuzzMessage(f, "DescribeGroupsRequest") }
func FuzzDescribeGroupsResponse(f *testing.F)       { fuzzMessage(f, "DescribeGroupsResponse") }
func FuzzConsumerGroupRequest(f *testing.F)         { fuzzMessage(f, "ConsumerGroupDescribeRequest") }
func FuzzConsumerGroupResponse(f *testing.F)        { fuzzMessage(f, "ConsumerGroupDescribeResponse") }
func FuzzShareGroupRequest(f *testing.F)            { fuzzMessage(f, "ShareGroupDescribeRequest") }
func FuzzShareGroupResponse(f *testing.F)           { fuzzMessage(f, "ShareGroupDescribeResponse") }
func FuzzShareStateRequest(f *testing.F)            { fuzzMessage(f, "ReadShareGroupStateSummaryRequest") }
func FuzzShareStateResponse(f *testing.F)           { fuzzMessage(f, "ReadShareGroupStateSummaryResponse") }
func FuzzStreamsGroupRequest(f *testing.F)          { fuzzMessage(f, "StreamsGroupDescribeRequest") }
func FuzzStreamsGroupResponse(f *testing.F)         { fuzzMessage(f, "StreamsGroupDescribeResponse") }

func fuzzMessage(f *testing.F, name string) {
	m := messageNamed(f, name)
	addSeeds(f, m)
	f.Fuzz(func(t *testing.T, version int16, src []byte) {
		checkMessage(t, m, Version(version), src)
	})
}

func TestEachMessageHasAFuzzTarget(t *testing.T) {
	source, err := os.ReadFile("fuzz_test.go")
	require.NoError(t, err)
	for _, m := range messages {
		require.Contains(t, string(source), "{ fuzzMessage(f, \""+m.name+"\") }")
	}
}

func addSeeds(f *testing.F, m message) {
	versions := Supported(m.key)
	for v := versions.Min; v <= versions.Max; v++ {
		_, encoded := sample(f, m, v)
		f.Add(int16(v), encoded)
		f.Add(int16(v), encoded[:len(encoded)/2])
	}
	for _, body := range recordedBodies(f, m) {
		f.Add(int16(body.version), body.bytes)
	}
}

func checkMessage(t *testing.T, m message, v Version, src []byte) {
	first := m.new()
	var err error
	checkAllocation(t, len(src), func() { err = first.Decode(src, v) })
	// After a failure, the message must be empty, and the error's offset must be within the body.
	if err != nil {
		require.Equal(t, m.new(), first, "a failed Decode must leave the message empty")
		checkDecodeError(t, err, m.name, v, len(src))
		return
	}
	// A decoded message must survive being encoded and decoded again, apart from its group assignments.
	encoded, err := encodeAny(withoutAssignments(first), nil, v)
	if errors.Is(err, ErrKeyType) || errors.Is(err, ErrNotExpressible) {
		return // Decode accepts some invalid requests, so that a test broker can answer them, but Encode rejects them
	}
	require.NoError(t, err)
	second, _ := sample(t, m, v) // Decode must overwrite all of the sample's values
	require.NoError(t, second.Decode(encoded, v))
	require.Equal(t, first, withoutAssignments(second))
	again, err := encodeAny(second, nil, v)
	require.NoError(t, err)
	require.Equal(t, encoded, again)
}

// checkAllocation fails the test if decode allocates far more than the size of its input. The margin is generous, because
// the runtime's counter is imprecise for small allocations. It still catches an unchecked length field, which allocates
// megabytes.
//
// The test fails only if three attempts all exceed the limit, because the counter includes the allocations of other
// goroutines, such as the fuzzer's. A faulty decoder would exceed the limit every time.
func checkAllocation(t testing.TB, bytes int, decode func()) {
	var grown uint64
	for range 3 {
		before := allocated()
		decode()
		grown = allocated() - before
		if grown <= uint64(1<<20+16*bytes) {
			return
		}
	}
	t.Errorf("decoding %d bytes allocated %d", bytes, grown)
}

func allocated() uint64 {
	sample := [1]metrics.Sample{{Name: "/gc/heap/allocs:bytes"}}
	metrics.Read(sample[:])
	return sample[0].Value.Uint64()
}

func FuzzRequestHeader(f *testing.F) {
	for _, m := range messages {
		if m.response {
			continue
		}
		versions := Supported(m.key)
		for v := versions.Min; v <= versions.Max; v++ {
			filled, _ := sample(f, m, v)
			frame, err := AppendRequest(nil, RequestHeader{Version: v, CorrelationID: 7, ClientID: "coordsvc"}, filled.(Request))
			require.NoError(f, err)
			f.Add(frame[sizeLength:])
		}
	}

	f.Fuzz(func(t *testing.T, frame []byte) {
		key, h, body, err := DecodeRequestHeader(frame)
		if err != nil {
			var decode *DecodeError
			require.ErrorAs(t, err, &decode)
			require.Nil(t, body)
			return
		}
		if !Supported(key).Contains(h.Version) {
			return
		}

		again, err := AppendRequest(nil, h, rawMessage{key, body})
		require.NoError(t, err)
		key2, h2, body2, err := DecodeRequestHeader(again[sizeLength:])
		require.NoError(t, err)
		require.Equal(t, []any{key, h}, []any{key2, h2})
		require.Equal(t, string(body), string(body2))
	})
}

func FuzzResponseHeader(f *testing.F) {
	for _, m := range messages {
		if !m.response {
			continue
		}
		versions := Supported(m.key)
		for v := versions.Min; v <= versions.Max; v++ {
			filled, _ := sample(f, m, v)
			frame, err := AppendResponse(nil, 7, v, filled.(Response))
			require.NoError(f, err)
			f.Add(int16(m.key), int16(v), frame[sizeLength:])
		}
	}

	f.Fuzz(func(t *testing.T, k, v int16, frame []byte) {
		key, version := APIKey(k), Version(v)
		id, body, err := DecodeResponseHeader(frame, key, version)
		if err != nil {
			var decode *DecodeError
			require.ErrorAs(t, err, &decode)
			require.Nil(t, body)
			return
		}
		if !Supported(key).Contains(version) {
			return
		}

		again, err := AppendResponse(nil, id, version, rawMessage{key, body})
		require.NoError(t, err)
		id2, body2, err := DecodeResponseHeader(again[sizeLength:], key, version)
		require.NoError(t, err)
		require.Equal(t, id, id2)
		require.Equal(t, string(body), string(body2))
	})
}

// A rawMessage is a request or a response that is encoded as the given body.
type rawMessage struct {
	key  APIKey
	body []byte
}

func (m rawMessage) APIKey() APIKey                               { return m.key }
func (m rawMessage) Encode(dst []byte, _ Version) ([]byte, error) { return append(dst, m.body...), nil }
func (m rawMessage) Decode([]byte, Version) error                 { panic("not for decoding") }

func (m rawMessage) fields(c *codec) {
	if c.writing {
		c.w.dst = append(c.w.dst, m.body...)
		c.w.flexible = false // the body already ends in its tagged fields
	}
}

func FuzzSharePartition(f *testing.F) {
	for _, key := range []string{"sg:nT3i4OXyR0mr0my1RZx9pQ:0", "a:b:nT3i4OXyR0mr0my1RZx9pQ:2147483647", "::", "", " :nT3i4OXyR0mr0my1RZx9pQ:1"} {
		f.Add(key)
	}
	f.Fuzz(func(t *testing.T, key string) {
		p, err := ParseSharePartition(key)
		if err != nil {
			require.ErrorIs(t, err, ErrSharePartitionKey)
			require.Equal(t, SharePartition{}, p)
			require.Less(t, len(err.Error()), 2000)
			return
		}
		again, err := ParseSharePartition(p.String())
		require.NoError(t, err)
		require.Equal(t, p, again)
	})
}
