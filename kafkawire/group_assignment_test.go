package kafkawire

import (
	"fmt"
	"math"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestDecodeSummarizesTheAssignmentOfAClassicGroup(t *testing.T) {
	subscription := (&kmsg.ConsumerMemberMetadata{Version: 3, Topics: []string{"orders", "refunds"}, UserData: []byte("sticky")}).AppendTo(nil)
	assigned := func(partitions ...int32) []byte {
		return (&kmsg.ConsumerMemberAssignment{Topics: []kmsg.ConsumerMemberAssignmentTopic{{Topic: "orders", Partitions: partitions}}}).AppendTo(nil)
	}
	summary := func(partitions, highest int32, owned ...int32) *GroupAssignment {
		return &GroupAssignment{
			Members: []MemberAssignment{{Partitions: partitions}}, Topics: []GroupTopic{{"orders", highest}, {"refunds", 0}},
			Owned: map[string][]int32{"orders": owned, "refunds": nil},
		}
	}

	for name, c := range map[string]struct {
		protocol                 string
		subscription, assignment []byte
		want                     *GroupAssignment
	}{
		"stable":                       {"consumer", subscription, assigned(4, 1), summary(2, 5, 1, 4)},
		"member without an assignment": {"consumer", subscription, nil, summary(0, 0)},
		"huge partition number":        {"consumer", subscription, assigned(math.MaxInt32), summary(1, math.MaxInt32, math.MaxInt32)},
		"rebalancing":                  {"consumer", nil, nil, nil},
		"truncated subscription":       {"consumer", subscription[:9], assigned(1), nil},
		"truncated assignment":         {"consumer", subscription, assigned(1)[:17], nil},
		"not the consumer protocol":    {"connect", subscription, assigned(1), nil},
	} {
		member := []kmsg.DescribeGroupsResponseGroupMember{{ProtocolMetadata: c.subscription, MemberAssignment: c.assignment}}
		healthy := []kmsg.DescribeGroupsResponseGroupMember{{ProtocolMetadata: subscription, MemberAssignment: assigned(0)}}
		for _, v := range []int16{0, 6} {
			theirs := kmsg.DescribeGroupsResponse{Version: v, Groups: []kmsg.DescribeGroupsResponseGroup{
				{ProtocolType: c.protocol, Members: member}, {ProtocolType: "consumer", Members: healthy},
			}}

			var got DescribeGroupsResponse
			require.NoError(t, got.Decode(theirs.AppendTo(nil), Version(v)), name)
			require.Equal(t, c.want, got.Groups[0].Assignment, name)
			require.Equal(t, summary(1, 1, 0), got.Groups[1].Assignment, "the group after %q", name)
		}
	}
}

func TestDecodeDetectsClassicGroupMembersThatSubscribeToDifferentTopics(t *testing.T) {
	member := func(assigned string, topics ...string) kmsg.DescribeGroupsResponseGroupMember {
		assignment := kmsg.ConsumerMemberAssignment{Topics: []kmsg.ConsumerMemberAssignmentTopic{{Topic: assigned, Partitions: []int32{0}}, {Topic: "unused"}}}
		return kmsg.DescribeGroupsResponseGroupMember{
			ProtocolMetadata: (&kmsg.ConsumerMemberMetadata{Topics: topics}).AppendTo(nil), MemberAssignment: assignment.AppendTo(nil),
		}
	}
	type members = []kmsg.DescribeGroupsResponseGroupMember

	for name, c := range map[string]struct {
		members     members
		differ      bool
		misassigned bool
	}{
		"same topics in another order":         {members{member("a", "a", "b"), member("b", "b", "a", "a")}, false, false},
		"different topics, assigned correctly": {members{member("a", "a"), member("b", "b")}, true, false},
		"one member has fewer topics":          {members{member("a", "a", "b"), member("a", "a"), member("b", "a", "b")}, true, false},
		"the leader assigns its topic to all":  {members{member("a", "a"), member("a", "b"), member("a", "c")}, true, true},
	} {
		theirs := kmsg.DescribeGroupsResponse{Groups: []kmsg.DescribeGroupsResponseGroup{
			{ProtocolType: "consumer", Members: c.members}, {ProtocolType: "consumer", Members: members{member("z", "z")}},
		}}

		var got DescribeGroupsResponse
		require.NoError(t, got.Decode(theirs.AppendTo(nil), 0), name)
		require.Equal(t, c.differ, got.Groups[0].Assignment.SubscriptionsDiffer, name)
		require.Equal(t, c.misassigned, got.Groups[0].Assignment.Misassigned, name)
		require.False(t, got.Groups[1].Assignment.SubscriptionsDiffer, "the group after %q", name)
		require.False(t, got.Groups[1].Assignment.Misassigned, "the group after %q", name)
	}
}

func TestDecodedConsumerGroupHasPartitionCountsPerMemberAndPerTopic(t *testing.T) {
	of := func(partitions ...int32) kmsg.Assignment {
		return kmsg.Assignment{TopicPartitions: []kmsg.AssignmentTopicPartition{{Topic: "orders", Partitions: partitions}}}
	}
	var many []string
	for n := range 2 * maxGroupTopics {
		many = append(many, fmt.Sprint("topic-", n))
	}
	theirs := kmsg.ConsumerGroupDescribeResponse{Groups: []kmsg.ConsumerGroupDescribeResponseGroup{
		{AssignmentEpoch: 7, Members: []kmsg.ConsumerGroupDescribeResponseGroupMember{
			{MemberEpoch: 6, SubscribedTopicRegex: new("ord.*"), Assignment: of(0, 1, 2), TargetAssignment: of(0)},
			{MemberEpoch: EpochLeft, SubscribedTopics: []string{"orders"}, TargetAssignment: of(1, 2)},
		}},
		{Members: []kmsg.ConsumerGroupDescribeResponseGroupMember{{SubscribedTopics: many}}},
	}}

	var got ConsumerGroupDescribeResponse
	require.NoError(t, got.Decode(theirs.AppendTo(nil), 0))

	want := &GroupAssignment{Epoch: 7, Members: []MemberAssignment{{6, 3, 1}, {EpochLeft, 0, 2}}, Topics: []GroupTopic{{"orders", 3}}, Pattern: "ord.*"}
	require.Equal(t, want, got.Groups[0].Assignment)
	require.Len(t, got.Groups[1].Assignment.Topics, maxGroupTopics)
	require.True(t, got.Groups[1].Assignment.MoreTopics)
}

func TestGroupAssignmentSummarySurvivesEncodeAndDecode(t *testing.T) {
	topics := []GroupTopic{{"orders", 3}, {"refunds", 0}}
	for key, want := range map[APIKey]*GroupAssignment{
		APIKeyDescribeGroups:        {Members: []MemberAssignment{{Partitions: 3}, {}}, Topics: topics, Owned: map[string][]int32{"orders": {0, 1, 2}, "refunds": nil}},
		APIKeyConsumerGroupDescribe: {Epoch: 7, Members: []MemberAssignment{{6, 3, 1}, {7, 0, 2}}, Topics: topics, Pattern: "ord.*"},
		APIKeyShareGroupDescribe:    {Epoch: 7, Members: []MemberAssignment{{6, 3, 0}, {7, 0, 0}}, Topics: topics},
		APIKeyStreamsGroupDescribe:  {Epoch: 7, Members: []MemberAssignment{{6, 3, 1}, {7, 0, 2}}, Topics: []GroupTopic{{Name: "orders"}}, InternalTopics: []string{"a", "b"}},
	} {
		v := Supported(key).Max
		groups := []DescribedGroup{{ProtocolType: "consumer", Members: make([]GroupMember, 2)}}
		m := groupsResponse(key, v, describedGroups{Groups: groups})
		groups[0].Assignment = want
		body, err := encodeAny(m, nil, v)
		require.NoError(t, err)
		got := messageNamed(t, messageName(key, "Response")).new()
		require.NoError(t, got.Decode(body, v))
		require.Equal(t, m, got, key)
	}
}

func TestDuplicatePartitionAssignmentsDoNotWasteMemory(t *testing.T) {
	shared := []int32{0, 2, 4, math.MaxInt32}
	member := kmsg.DescribeGroupsResponseGroupMember{
		ProtocolMetadata: (&kmsg.ConsumerMemberMetadata{Topics: []string{"a"}}).AppendTo(nil),
		MemberAssignment: (&kmsg.ConsumerMemberAssignment{Topics: []kmsg.ConsumerMemberAssignmentTopic{{Topic: "a", Partitions: shared}}}).AppendTo(nil),
	}
	theirs := kmsg.DescribeGroupsResponse{Groups: []kmsg.DescribeGroupsResponseGroup{{ProtocolType: "consumer"}}}
	for range 5000 {
		theirs.Groups[0].Members = append(theirs.Groups[0].Members, member)
	}

	var got DescribeGroupsResponse
	require.NoError(t, got.Decode(theirs.AppendTo(nil), 0))

	owned := got.Groups[0].Assignment.Owned["a"]
	require.Equal(t, shared, owned)
	require.LessOrEqual(t, cap(owned), 4*len(shared))
}
