package kafkawire

import "math"

// A ConsumerGroupDescribeResponse (key 69, v0 and v1) has each group of the request.
//
//	ThrottleTimeMs  int32
//	Groups          []Group  laid out in consumerGroupDescribeResponse
//	tagged fields
//
// Response header v1.
//
// Source: ConsumerGroupDescribeResponse.json; KIP-848, KIP-1099 (v1).
type ConsumerGroupDescribeResponse struct {
	// ThrottleMillis is the time for which the broker holds back further requests.
	ThrottleMillis int32
	Groups         []DescribedGroup
}

// APIKey returns [APIKeyConsumerGroupDescribe].
func (*ConsumerGroupDescribeResponse) APIKey() APIKey { return APIKeyConsumerGroupDescribe }

// Encode appends the body; see [Request]. It omits fields that the version lacks, and
// writes as empty the fields that [DescribedGroup] lacks.
func (m *ConsumerGroupDescribeResponse) Encode(dst []byte, v Version) ([]byte, error) {
	return consumerGroupDescribeResponse.encode(dst, describedGroups(*m), v)
}

// Decode fills the message from a body; see [Request].
func (m *ConsumerGroupDescribeResponse) Decode(src []byte, v Version) error {
	return consumerGroupDescribeResponse.decode((*describedGroups)(m), src, v)
}

var consumerGroupDescribeResponse = groupsCodec{key: APIKeyConsumerGroupDescribe, message: "ConsumerGroupDescribeResponse", group: layout{
	{name: "ErrorCode", kind: keepErrorCode},
	{name: "ErrorMessage", kind: kindNullableString},
	{name: "GroupId", kind: keepID},
	{name: "GroupState", kind: keepState},
	{name: "GroupEpoch", kind: kindInt32},
	{name: "AssignmentEpoch", kind: sumAssignmentEpoch},
	{name: "AssignorName", kind: kindString},
	{name: "Members", kind: keepMembers, of: layout{
		{name: "MemberId", kind: keepMemberID},
		{name: "InstanceId", kind: keepInstanceID},
		{name: "RackId", kind: kindNullableString},
		{name: "MemberEpoch", kind: sumMemberEpoch},
		{name: "ClientId", kind: keepClientID},
		{name: "ClientHost", kind: keepClientHost},
		{name: "SubscribedTopicNames", kind: sumTopics},
		{name: "SubscribedTopicRegex", kind: sumPattern},
		{name: "Assignment", kind: sumAssignment},
		{name: "TargetAssignment", kind: sumTarget},
		{name: "MemberType", kind: kindInt8, since: 1, empty: -1},
	}},
	{name: "AuthorizedOperations", kind: kindInt32, empty: math.MinInt32},
}}
