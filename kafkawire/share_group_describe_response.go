package kafkawire

import "math"

// A ShareGroupDescribeResponse (key 77, v0 and v1) has each group of the request.
//
//	ThrottleTimeMs  int32
//	Groups          []Group  laid out in shareGroupDescribeResponse
//	tagged fields
//
// Response header v1.
//
// Source: ShareGroupDescribeResponse.json; KIP-932. Only Kafka 4.0 has v0.
type ShareGroupDescribeResponse struct {
	// ThrottleMillis is the time for which the broker holds back further requests.
	ThrottleMillis int32
	Groups         []DescribedGroup
}

// APIKey returns [APIKeyShareGroupDescribe].
func (*ShareGroupDescribeResponse) APIKey() APIKey { return APIKeyShareGroupDescribe }

// Encode appends the body; see [Request]. It omits fields that the version lacks, and
// writes as empty the fields that [DescribedGroup] lacks.
func (m *ShareGroupDescribeResponse) Encode(dst []byte, v Version) ([]byte, error) {
	return shareGroupDescribeResponse.encode(dst, describedGroups(*m), v)
}

// Decode fills the message from a body; see [Request].
func (m *ShareGroupDescribeResponse) Decode(src []byte, v Version) error {
	return shareGroupDescribeResponse.decode((*describedGroups)(m), src, v)
}

var shareGroupDescribeResponse = groupsCodec{key: APIKeyShareGroupDescribe, message: "ShareGroupDescribeResponse", group: layout{
	{name: "ErrorCode", kind: keepErrorCode},
	{name: "ErrorMessage", kind: kindNullableString},
	{name: "GroupId", kind: keepID},
	{name: "GroupState", kind: keepState},
	{name: "GroupEpoch", kind: kindInt32},
	{name: "AssignmentEpoch", kind: sumAssignmentEpoch},
	{name: "AssignorName", kind: kindString},
	{name: "Members", kind: keepMembers, of: layout{
		{name: "MemberId", kind: keepMemberID},
		{name: "RackId", kind: kindNullableString},
		{name: "MemberEpoch", kind: sumMemberEpoch},
		{name: "ClientId", kind: keepClientID},
		{name: "ClientHost", kind: keepClientHost},
		{name: "SubscribedTopicNames", kind: sumTopics},
		{name: "Assignment", kind: sumAssignment},
	}},
	{name: "AuthorizedOperations", kind: kindInt32, empty: math.MinInt32},
}}
