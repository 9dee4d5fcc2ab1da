package kafkawire

// A ShareGroupDescribeRequest (key 77, v0 and v1) asks the coordinator for the state
// and the members of share groups.
//
//	GroupIds                     []string
//	IncludeAuthorizedOperations  bool      written as false, not read
//	tagged fields
//
// Request header v2.
//
// Source: ShareGroupDescribeRequest.json; KIP-932. Only Kafka 4.0 has v0.
type ShareGroupDescribeRequest struct {
	GroupIDs []string
}

// APIKey returns [APIKeyShareGroupDescribe].
func (*ShareGroupDescribeRequest) APIKey() APIKey { return APIKeyShareGroupDescribe }

// Encode appends the body; see [Request].
func (m *ShareGroupDescribeRequest) Encode(dst []byte, v Version) ([]byte, error) {
	return shareGroupDescribeRequest.encode(dst, m.GroupIDs, v)
}

// Decode fills the message from a body; see [Request].
func (m *ShareGroupDescribeRequest) Decode(src []byte, v Version) error {
	return shareGroupDescribeRequest.decode(&m.GroupIDs, src, v)
}

var shareGroupDescribeRequest = groupIDsCodec{key: APIKeyShareGroupDescribe, message: "ShareGroupDescribeRequest", ids: "GroupIds", options: layout{
	{name: "IncludeAuthorizedOperations", kind: kindInt8},
}}
