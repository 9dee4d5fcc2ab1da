package kafkawire

import "math"

// A StreamsGroupDescribeResponse (key 89, v0 and v1) has each group of the request.
//
//	ThrottleTimeMs  int32
//	Groups          []Group  laid out in streamsGroupDescribeResponse
//	tagged fields
//
// Response header v1.
//
// Source: StreamsGroupDescribeResponse.json; KIP-1071, KIP-1331 and KIP-1357 (v1).
type StreamsGroupDescribeResponse struct {
	// ThrottleMillis is the time for which the broker holds back further requests.
	ThrottleMillis int32
	Groups         []DescribedGroup
}

// APIKey returns [APIKeyStreamsGroupDescribe].
func (*StreamsGroupDescribeResponse) APIKey() APIKey { return APIKeyStreamsGroupDescribe }

// Encode appends the body; see [Request]. It omits fields that the version lacks, and
// writes as empty the fields that [DescribedGroup] lacks.
func (m *StreamsGroupDescribeResponse) Encode(dst []byte, v Version) ([]byte, error) {
	return streamsGroupDescribeResponse.encode(dst, describedGroups(*m), v)
}

// Decode fills the message from a body; see [Request].
func (m *StreamsGroupDescribeResponse) Decode(src []byte, v Version) error {
	return streamsGroupDescribeResponse.decode((*describedGroups)(m), src, v)
}

var streamsGroupDescribeResponse = groupsCodec{key: APIKeyStreamsGroupDescribe, message: "StreamsGroupDescribeResponse", group: layout{
	{name: "ErrorCode", kind: keepErrorCode},
	{name: "ErrorMessage", kind: kindNullableString},
	{name: "GroupId", kind: keepID},
	{name: "GroupState", kind: keepState},
	{name: "GroupEpoch", kind: kindInt32},
	{name: "AssignmentEpoch", kind: sumAssignmentEpoch},
	{name: "Topology", kind: sumTopology},
	{name: "Members", kind: keepMembers, of: layout{
		{name: "MemberId", kind: keepMemberID},
		{name: "MemberEpoch", kind: sumMemberEpoch},
		{name: "InstanceId", kind: keepInstanceID},
		{name: "RackId", kind: kindNullableString},
		{name: "ClientId", kind: keepClientID},
		{name: "ClientHost", kind: keepClientHost},
		{name: "TopologyEpoch", kind: kindInt32},
		{name: "ProcessId", kind: kindString},
		{name: "UserEndpoint", kind: kindNullableStruct, of: layout{
			{name: "Host", kind: kindString},
			{name: "Port", kind: kindInt16},
		}},
		{name: "ClientTags", kind: kindStructs, of: streamsKeyValue},
		{name: "TaskOffsets", kind: kindStructs, of: streamsTaskOffset},
		{name: "TaskEndOffsets", kind: kindStructs, of: streamsTaskOffset},
		{name: "Assignment", kind: sumTasks},
		{name: "TargetAssignment", kind: sumTargetTasks},
		{name: "IsClassic", kind: kindInt8},
	}},
	{name: "AuthorizedOperations", kind: kindInt32, empty: math.MinInt32},
	{name: "TopologyDescription", kind: kindNullableStruct, since: 1, of: streamsDescription},
	{name: "TopologyDescriptionStatus", kind: kindInt8, since: 1},
	{name: "AssignorName", kind: kindNullableString, since: 1},
}}

// streamsAfterSources is the rest of a subtopology.
var streamsAfterSources = layout{
	{name: "RepartitionSinkTopics", kind: kindStrings},
	{name: "StateChangelogTopics", kind: kindStructs, of: streamsTopic},
	{name: "RepartitionSourceTopics", kind: kindStructs, of: streamsTopic},
}

var streamsTopic = layout{
	{name: "Name", kind: kindString},
	{name: "Partitions", kind: kindInt32},
	{name: "ReplicationFactor", kind: kindInt16},
	{name: "TopicConfigs", kind: kindStructs, of: streamsKeyValue},
}

var streamsKeyValue = layout{
	{name: "Key", kind: kindString},
	{name: "Value", kind: kindString},
}

var streamsTaskOffset = layout{
	{name: "SubtopologyId", kind: kindString},
	{name: "Partition", kind: kindInt32},
	{name: "Offset", kind: kindInt64},
}

// streamsAfterActiveTasks is the rest of an assignment.
var streamsAfterActiveTasks = layout{
	{name: "StandbyTasks", kind: kindStructs, of: streamsTasks},
	{name: "WarmupTasks", kind: kindStructs, of: streamsTasks},
}

var streamsTasks = layout{
	{name: "SubtopologyId", kind: kindString},
	{name: "Partitions", kind: kindInt32s},
}

var streamsDescription = layout{
	{name: "Subtopologies", kind: kindStructs, of: layout{
		{name: "SubtopologyId", kind: kindString},
		{name: "Nodes", kind: kindStructs, of: streamsNode},
	}},
	{name: "GlobalStores", kind: kindStructs, of: layout{
		{name: "Source", kind: kindStruct, of: streamsNode},
		{name: "Processor", kind: kindStruct, of: streamsNode},
	}},
}

var streamsNode = layout{
	{name: "Name", kind: kindString},
	{name: "NodeType", kind: kindInt8},
	{name: "SourceTopics", kind: kindStrings},
	{name: "SinkTopic", kind: kindNullableString},
	{name: "Stores", kind: kindStrings},
	{name: "Successors", kind: kindStrings},
}
