package kafkawire

import "math"

// A DescribeGroupsResponse (key 15, v0 to v6) has each group of the request.
//
//	ThrottleTimeMs  int32    v1 and later
//	Groups          []Group  laid out in describeGroupsResponse
//	tagged fields            v5 and later
//
// Response header v0 for v0 to v4, v1 for v5 and later.
//
// Source: DescribeGroupsResponse.json; KIP-430 (v3), KIP-345 (v4), KIP-1043 (v6).
type DescribeGroupsResponse struct {
	// ThrottleMillis is the time for which the broker holds back further requests.
	ThrottleMillis int32
	Groups         []DescribedGroup
}

// APIKey returns [APIKeyDescribeGroups].
func (*DescribeGroupsResponse) APIKey() APIKey { return APIKeyDescribeGroups }

// Encode appends the body; see [Request]. It omits fields that the version lacks, and
// writes as empty the fields that [DescribedGroup] lacks.
func (m *DescribeGroupsResponse) Encode(dst []byte, v Version) ([]byte, error) {
	return describeGroupsResponse.encode(dst, describedGroups(*m), v)
}

// Decode fills the message from a body; see [Request].
func (m *DescribeGroupsResponse) Decode(src []byte, v Version) error {
	return describeGroupsResponse.decode((*describedGroups)(m), src, v)
}

var describeGroupsResponse = groupsCodec{key: APIKeyDescribeGroups, message: "DescribeGroupsResponse", throttleSince: 1, group: layout{
	{name: "ErrorCode", kind: keepErrorCode},
	{name: "ErrorMessage", kind: kindNullableString, since: 6},
	{name: "GroupId", kind: keepID},
	{name: "GroupState", kind: keepState},
	{name: "ProtocolType", kind: keepProtocolType},
	{name: "ProtocolData", kind: kindString},
	{name: "Members", kind: keepMembers, of: layout{
		{name: "MemberId", kind: keepMemberID},
		{name: "GroupInstanceId", kind: keepInstanceID, since: 4},
		{name: "ClientId", kind: keepClientID},
		{name: "ClientHost", kind: keepClientHost},
		{name: "MemberMetadata", kind: sumClassicSubscription},
		{name: "MemberAssignment", kind: sumClassicAssignment},
	}},
	{name: "AuthorizedOperations", kind: kindInt32, since: 3, empty: math.MinInt32},
}}
