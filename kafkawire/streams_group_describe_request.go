package kafkawire

// A StreamsGroupDescribeRequest (key 89, v0 and v1) asks the coordinator for the state
// and the members of streams groups.
//
//	GroupIds                     []string
//	IncludeAuthorizedOperations  bool      written as false, not read
//	IncludeTopologyDescription   bool      v1 and later; written as false, not read
//	tagged fields
//
// Request header v2.
//
// Source: StreamsGroupDescribeRequest.json; KIP-1071, KIP-1331 (v1).
type StreamsGroupDescribeRequest struct {
	GroupIDs []string
}

// APIKey returns [APIKeyStreamsGroupDescribe].
func (*StreamsGroupDescribeRequest) APIKey() APIKey { return APIKeyStreamsGroupDescribe }

// Encode appends the body; see [Request].
func (m *StreamsGroupDescribeRequest) Encode(dst []byte, v Version) ([]byte, error) {
	return streamsGroupDescribeRequest.encode(dst, m.GroupIDs, v)
}

// Decode fills the message from a body; see [Request].
func (m *StreamsGroupDescribeRequest) Decode(src []byte, v Version) error {
	return streamsGroupDescribeRequest.decode(&m.GroupIDs, src, v)
}

var streamsGroupDescribeRequest = groupIDsCodec{key: APIKeyStreamsGroupDescribe, message: "StreamsGroupDescribeRequest", ids: "GroupIds", options: layout{
	{name: "IncludeAuthorizedOperations", kind: kindInt8},
	{name: "IncludeTopologyDescription", kind: kindInt8, since: 1},
}}
