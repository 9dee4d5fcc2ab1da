package kafkawire

import (
	"reflect"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

// anyMessage is a [Request] or a [Response].
type anyMessage interface {
	APIKey() APIKey
	Decode(src []byte, v Version) error
}

func encodeAny(m anyMessage, dst []byte, v Version) ([]byte, error) {
	if request, ok := m.(Request); ok {
		return request.Encode(dst, v)
	}
	return EncodeResponse(dst, m.(Response), v)
}

// A message describes one request or response type. The tests and fuzz targets loop over the table of all these types.
type message struct {
	name     string
	key      APIKey
	response bool
	new      func() anyMessage // returns an empty message
}

var messages = []message{
	{"ApiVersionsRequest", APIKeyAPIVersions, false, func() anyMessage { return new(APIVersionsRequest) }},
	{"ApiVersionsResponse", APIKeyAPIVersions, true, func() anyMessage { return new(APIVersionsResponse) }},
	{"DescribeACLsRequest", APIKeyDescribeACLs, false, func() anyMessage { return new(DescribeACLsRequest) }},
	{"DescribeACLsResponse", APIKeyDescribeACLs, true, func() anyMessage { return new(DescribeACLsResponse) }},
	{"DescribeClusterRequest", APIKeyDescribeCluster, false, func() anyMessage { return new(DescribeClusterRequest) }},
	{"DescribeClusterResponse", APIKeyDescribeCluster, true, func() anyMessage { return new(DescribeClusterResponse) }},
	{"DescribeConfigsRequest", APIKeyDescribeConfigs, false, func() anyMessage { return new(DescribeConfigsRequest) }},
	{"DescribeConfigsResponse", APIKeyDescribeConfigs, true, func() anyMessage { return new(DescribeConfigsResponse) }},
	{"DescribeLogDirsRequest", APIKeyDescribeLogDirs, false, func() anyMessage { return new(DescribeLogDirsRequest) }},
	{"DescribeLogDirsResponse", APIKeyDescribeLogDirs, true, func() anyMessage { return new(DescribeLogDirsResponse) }},
	{"DescribeQuorumRequest", APIKeyDescribeQuorum, false, func() anyMessage { return new(DescribeQuorumRequest) }},
	{"DescribeQuorumResponse", APIKeyDescribeQuorum, true, func() anyMessage { return new(DescribeQuorumResponse) }},
	{"DescribeTransactionsRequest", APIKeyDescribeTransactions, false, func() anyMessage { return new(DescribeTransactionsRequest) }},
	{"DescribeTransactionsResponse", APIKeyDescribeTransactions, true, func() anyMessage { return new(DescribeTransactionsResponse) }},
	{"FindCoordinatorRequest", APIKeyFindCoordinator, false, func() anyMessage { return new(FindCoordinatorRequest) }},
	{"FindCoordinatorResponse", APIKeyFindCoordinator, true, func() anyMessage { return new(FindCoordinatorResponse) }},
	{"ListGroupsRequest", APIKeyListGroups, false, func() anyMessage { return new(ListGroupsRequest) }},
	{"ListGroupsResponse", APIKeyListGroups, true, func() anyMessage { return new(ListGroupsResponse) }},
	{"ListPartitionReassignmentsRequest", APIKeyListPartitionReassignments, false, func() anyMessage { return new(ListPartitionReassignmentsRequest) }},
	{"ListPartitionReassignmentsResponse", APIKeyListPartitionReassignments, true, func() anyMessage { return new(ListPartitionReassignmentsResponse) }},
	{"ListTransactionsRequest", APIKeyListTransactions, false, func() anyMessage { return new(ListTransactionsRequest) }},
	{"ListTransactionsResponse", APIKeyListTransactions, true, func() anyMessage { return new(ListTransactionsResponse) }},
	{"MetadataRequest", APIKeyMetadata, false, func() anyMessage { return new(MetadataRequest) }},
	{"MetadataResponse", APIKeyMetadata, true, func() anyMessage { return new(MetadataResponse) }},
	{"OffsetFetchRequest", APIKeyOffsetFetch, false, func() anyMessage { return new(OffsetFetchRequest) }},
	{"OffsetFetchResponse", APIKeyOffsetFetch, true, func() anyMessage { return new(OffsetFetchResponse) }},
	{"ReadShareGroupStateSummaryRequest", APIKeyReadShareGroupStateSummary, false, func() anyMessage { return new(ReadShareGroupStateSummaryRequest) }},
	{"ReadShareGroupStateSummaryResponse", APIKeyReadShareGroupStateSummary, true, func() anyMessage { return new(ReadShareGroupStateSummaryResponse) }},
	{"SaslAuthenticateRequest", APIKeySaslAuthenticate, false, func() anyMessage { return new(SaslAuthenticateRequest) }},
	{"SaslAuthenticateResponse", APIKeySaslAuthenticate, true, func() anyMessage { return new(SaslAuthenticateResponse) }},
	{"SaslHandshakeRequest", APIKeySaslHandshake, false, func() anyMessage { return new(SaslHandshakeRequest) }},
	{"SaslHandshakeResponse", APIKeySaslHandshake, true, func() anyMessage { return new(SaslHandshakeResponse) }},
	{"DescribeGroupsRequest", APIKeyDescribeGroups, false, func() anyMessage { return new(DescribeGroupsRequest) }},
	{"DescribeGroupsResponse", APIKeyDescribeGroups, true, func() anyMessage { return new(DescribeGroupsResponse) }},
	{"ConsumerGroupDescribeRequest", APIKeyConsumerGroupDescribe, false, func() anyMessage { return new(ConsumerGroupDescribeRequest) }},
	{"ConsumerGroupDescribeResponse", APIKeyConsumerGroupDescribe, true, func() anyMessage { return new(ConsumerGroupDescribeResponse) }},
	{"ShareGroupDescribeRequest", APIKeyShareGroupDescribe, false, func() anyMessage { return new(ShareGroupDescribeRequest) }},
	{"ShareGroupDescribeResponse", APIKeyShareGroupDescribe, true, func() anyMessage { return new(ShareGroupDescribeResponse) }},
	{"StreamsGroupDescribeRequest", APIKeyStreamsGroupDescribe, false, func() anyMessage { return new(StreamsGroupDescribeRequest) }},
	{"StreamsGroupDescribeResponse", APIKeyStreamsGroupDescribe, true, func() anyMessage { return new(StreamsGroupDescribeResponse) }},
}

func messageNamed(t testing.TB, name string) message {
	t.Helper()
	i := slices.IndexFunc(messages, func(m message) bool { return m.name == name })
	require.GreaterOrEqual(t, i, 0, name)
	return messages[i]
}

// eachVersion runs a subtest for every version of every message.
func eachVersion(t *testing.T, test func(t *testing.T, m message, v Version)) {
	for _, m := range messages {
		versions := Supported(m.key)
		for v := versions.Min; v <= versions.Max; v++ {
			t.Run(describeLocation(m.name, v, ""), func(t *testing.T) { test(t, m, v) })
		}
	}
}

func TestEveryMessageReturnsItsAPIKey(t *testing.T) {
	for _, m := range messages {
		require.Equal(t, m.key, m.new().APIKey(), m.name)
	}
	require.Len(t, messages, 2*len(apis), "messages must list a request and a response for every API")
}

// sample returns a message of m's type that is filled with example values for version v, and that message's encoding.
func sample(t testing.TB, m message, v Version) (anyMessage, []byte) {
	t.Helper()
	filled := samples[m.name](v)
	encoded, err := encodeAny(filled, nil, v)
	require.NoError(t, err)
	return filled, encoded
}

var samples = map[string]func(v Version) anyMessage{
	"ApiVersionsRequest": func(v Version) anyMessage {
		m := &APIVersionsRequest{NodeID: NoNode}
		if v >= 3 {
			m.ClientSoftwareName, m.ClientSoftwareVersion = "coordsvc", "1.0.0"
		}
		if v >= 5 {
			cluster := "nT3i4OXyR0mr0my1RZx9pQ"
			m.ClusterID, m.NodeID = &cluster, 3
		}
		return m
	},
	"ApiVersionsResponse": func(v Version) anyMessage {
		m := &APIVersionsResponse{APIs: []APIVersionRange{{APIKeyFindCoordinator, 0, 6}, {APIKeyAPIVersions, 0, 4}}}
		if v >= 1 {
			m.ThrottleMillis = 25
		}
		return m
	},
	"DescribeACLsRequest": func(Version) anyMessage { return new(DescribeACLsRequest) },
	"DescribeACLsResponse": func(Version) anyMessage {
		return &DescribeACLsResponse{ThrottleMillis: 25, ErrorCode: ErrSecurityDisabled, ErrorMessage: "No Authorizer is configured"}
	},
	"DescribeClusterRequest": func(Version) anyMessage { return new(DescribeClusterRequest) },
	"DescribeClusterResponse": func(v Version) anyMessage {
		m := &DescribeClusterResponse{ThrottleMillis: 25, ErrorCode: ErrInvalidRequest, ErrorMessage: "no", ClusterID: "nT3i4OXyR0mr0my1RZx9pQ",
			Brokers: []ClusterBroker{{MetadataBroker: MetadataBroker{NodeID: 1, Host: "b1", Port: 9092, Rack: "r1"}}, {}}}
		m.Brokers[0].Fenced = v >= 2
		return m
	},
	"DescribeConfigsRequest": func(Version) anyMessage {
		return &DescribeConfigsRequest{Resources: []ConfigResource{
			{ConfigResourceBroker, "2", []string{"offsets.topic.replication.factor"}},
			{ConfigResourceTopic, "__consumer_offsets", []string{"min.insync.replicas", "unclean.leader.election.enable"}},
		}}
	},
	"DescribeConfigsResponse": func(Version) anyMessage {
		return &DescribeConfigsResponse{ThrottleMillis: 25, Resources: []DescribedConfigs{
			{ErrorCode: ErrTopicAuthorizationFailed, ErrorMessage: "no", Type: ConfigResourceTopic, Name: "orders"},
			{Type: ConfigResourceBroker, Name: "2", Settings: []ConfigSetting{{"offsets.topic.replication.factor", "3", true}, {"ssl.key.password", "", false}}},
		}}
	},
	"DescribeLogDirsRequest": func(Version) anyMessage { return new(DescribeLogDirsRequest) },
	"DescribeLogDirsResponse": func(v Version) anyMessage {
		m := &DescribeLogDirsResponse{ThrottleMillis: 25, Dirs: []LogDir{
			{Path: "/data/1", Topics: []LogDirTopic{{"orders", []int32{0, 7}}, {Name: "empty"}}},
			{ErrorCode: ErrUnknownServerError, Path: "/data/2"},
		}}
		if v >= 3 {
			m.ErrorCode = ErrClusterAuthorizationFailed
		}
		return m
	},
	"DescribeQuorumRequest":  func(Version) anyMessage { return new(DescribeQuorumRequest) },
	"DescribeQuorumResponse": func(v Version) anyMessage { return sampleQuorum(v) },
	"ReadShareGroupStateSummaryRequest": func(Version) anyMessage {
		return &ReadShareGroupStateSummaryRequest{GroupID: "billing", TopicID: [16]byte{1, 15: 2}, Partitions: []int32{3, 40}}
	},
	"ReadShareGroupStateSummaryResponse": func(Version) anyMessage {
		return &ReadShareGroupStateSummaryResponse{TopicID: [16]byte{1, 15: 2}, Partitions: []ShareStateSummary{{40, ErrNotCoordinator}, {3, ErrNone}}}
	},
	"DescribeTransactionsRequest": func(Version) anyMessage {
		return &DescribeTransactionsRequest{TransactionalIDs: []string{"billing", ""}}
	},
	"DescribeTransactionsResponse": func(Version) anyMessage {
		return &DescribeTransactionsResponse{ThrottleMillis: 25, Transactions: []DescribedTransaction{
			{ID: "billing", State: "Ongoing", StartMillis: 1_700_000_000_000, TimeoutMillis: 60_000, Topics: []string{"orders"}},
			{ErrorCode: ErrTransactionalIDNotFound, ID: "other"},
		}}
	},
	"FindCoordinatorRequest": func(v Version) anyMessage {
		m := &FindCoordinatorRequest{Keys: []string{"orders"}}
		if v >= 1 {
			m.KeyType = KeyTypeTransaction
		}
		if v >= 4 {
			m.Keys = append(m.Keys, "", "gruppe-ä")
		}
		return m
	},
	"FindCoordinatorResponse": func(v Version) anyMessage {
		m := &FindCoordinatorResponse{Coordinators: []Coordinator{{NodeID: 1, Host: "b1", Port: 9092}}}
		if v >= 1 {
			m.ThrottleMillis = 25
			m.Coordinators[0].ErrorMessage = "NONE"
		}
		if v >= 4 {
			m.Coordinators[0].Key = "orders"
			m.Coordinators = append(m.Coordinators, Coordinator{Key: "other", NodeID: NoNode, Port: -1, ErrorCode: ErrCoordinatorNotAvailable})
		}
		return m
	},
	"ListGroupsRequest": func(v Version) anyMessage {
		m := new(ListGroupsRequest)
		if v >= 4 {
			m.States = []string{"Stable", "Empty"}
		}
		return m
	},
	"ListGroupsResponse": func(v Version) anyMessage {
		m := &ListGroupsResponse{ErrorCode: ErrCoordinatorLoadInProgress, Groups: []ListedGroup{{ID: "orders", ProtocolType: "consumer"}, {ID: "gruppe-ä"}}}
		if v >= 1 {
			m.ThrottleMillis = 25
		}
		if v >= 4 {
			m.Groups[0].State = "Stable"
		}
		if v >= 5 {
			m.Groups[0].Type = "classic"
		}
		return m
	},
	"ListPartitionReassignmentsRequest": func(Version) anyMessage { return &ListPartitionReassignmentsRequest{TimeoutMillis: 5000} },
	"ListPartitionReassignmentsResponse": func(Version) anyMessage {
		return &ListPartitionReassignmentsResponse{ThrottleMillis: 25, ErrorCode: ErrNotController, ErrorMessage: "no", Topics: []ReassignedTopic{
			{"orders", []Reassignment{{7, []int32{3, 1, 2}, []int32{3}, []int32{2}}, {Partition: 8}}}, {Name: "empty"},
		}}
	},
	"ListTransactionsRequest": func(Version) anyMessage { return new(ListTransactionsRequest) },
	"ListTransactionsResponse": func(Version) anyMessage {
		return &ListTransactionsResponse{ThrottleMillis: 25, ErrorCode: ErrCoordinatorLoadInProgress, Transactions: []ListedTransaction{{"billing", "Ongoing"}, {"", "Empty"}}}
	},
	"MetadataRequest": func(v Version) anyMessage {
		return &MetadataRequest{Topics: []string{"__consumer_offsets", "orders"}, AllowAutoTopicCreation: v < 4, ClusterOperations: v >= 8 && v <= 10}
	},
	"MetadataResponse": func(v Version) anyMessage { return sampleMetadata(v) },
	"OffsetFetchRequest": func(v Version) anyMessage {
		return &OffsetFetchRequest{GroupID: "orders", Topics: []OffsetFetchTopic{{"sales", []int32{0, 2}}}, RequireStable: v >= 7}
	},
	"OffsetFetchResponse": func(v Version) anyMessage {
		m := &OffsetFetchResponse{ErrorCode: ErrNotCoordinator, Topics: []FetchedTopic{{"sales", []FetchedOffset{{2, ErrUnstableOffsetCommit, -1}}}}}
		if v >= 3 {
			m.ThrottleMillis = 25
		}
		if v >= 8 {
			m.GroupID = "orders"
		}
		return m
	},
	"SaslAuthenticateRequest": func(Version) anyMessage {
		return &SaslAuthenticateRequest{AuthBytes: []byte("\x00alice\x00secret")}
	},
	"SaslAuthenticateResponse": func(v Version) anyMessage {
		m := &SaslAuthenticateResponse{ErrorCode: ErrSaslAuthenticationFailed, ErrorMessage: "no", AuthBytes: []byte("e=other-error")}
		if v >= 1 {
			m.SessionLifetimeMillis = 3_600_000
		}
		return m
	},
	"SaslHandshakeRequest": func(Version) anyMessage { return &SaslHandshakeRequest{Mechanism: "SCRAM-SHA-256"} },
	"SaslHandshakeResponse": func(Version) anyMessage {
		return &SaslHandshakeResponse{ErrorCode: ErrUnsupportedSaslMechanism, Mechanisms: []string{"PLAIN", "OAUTHBEARER"}}
	},
	"DescribeGroupsRequest":         func(Version) anyMessage { return &DescribeGroupsRequest{GroupIDs: []string{"orders", ""}} },
	"DescribeGroupsResponse":        func(v Version) anyMessage { return sampleGroups(APIKeyDescribeGroups, v) },
	"ConsumerGroupDescribeRequest":  func(Version) anyMessage { return &ConsumerGroupDescribeRequest{GroupIDs: []string{"orders", ""}} },
	"ConsumerGroupDescribeResponse": func(v Version) anyMessage { return sampleGroups(APIKeyConsumerGroupDescribe, v) },
	"ShareGroupDescribeRequest":     func(Version) anyMessage { return &ShareGroupDescribeRequest{GroupIDs: []string{"orders", ""}} },
	"ShareGroupDescribeResponse":    func(v Version) anyMessage { return sampleGroups(APIKeyShareGroupDescribe, v) },
	"StreamsGroupDescribeRequest":   func(Version) anyMessage { return &StreamsGroupDescribeRequest{GroupIDs: []string{"orders", ""}} },
	"StreamsGroupDescribeResponse":  func(v Version) anyMessage { return sampleGroups(APIKeyStreamsGroupDescribe, v) },
}

func sampleQuorum(v Version) *DescribeQuorumResponse {
	p := &QuorumPartition{
		ErrorCode: ErrNotLeaderOrFollower, Leader: 8, LeaderEpoch: 4, HighWatermark: 120,
		Voters:    []QuorumReplica{{8, 121, -1, -1}, {9, -1, -1, -1}},
		Observers: []QuorumReplica{{2, 119, -1, -1}},
	}
	m := &DescribeQuorumResponse{ErrorCode: ErrRequestTimedOut, Partition: p}
	if v >= 1 {
		p.Voters[0].LastFetchMillis, p.Voters[0].LastCaughtUpMillis = 1_700_000_000_500, 1_700_000_000_000
	}
	if v >= 2 {
		m.ErrorMessage, p.ErrorMessage = "too late", "not the leader"
		m.Nodes = []QuorumNode{{8, []QuorumListener{{"CONTROLLER", "c8", 49093}}}, {NodeID: 9}}
	}
	return m
}

func sampleMetadata(v Version) *MetadataResponse {
	m := &MetadataResponse{
		Brokers:      []MetadataBroker{{NodeID: 1, Host: "b1", Port: 9092}, {NodeID: 2, Host: "b2", Port: 9092}},
		ControllerID: NoNode,
		Topics: []MetadataTopic{
			{ErrorCode: ErrUnknownTopicOrPartition, Name: "absent"},
			{Name: "__consumer_offsets", Partitions: []MetadataPartition{
				{Partition: 0, Leader: 1, LeaderEpoch: -1, Replicas: []int32{1, 2}, ISR: []int32{1}},
				{Partition: 1, Leader: NoNode, LeaderEpoch: -1, ErrorCode: ErrLeaderNotAvailable, Replicas: []int32{3}},
			}},
		},
	}

	offsets := &m.Topics[1]
	if v >= 1 {
		m.Brokers[0].Rack, m.ControllerID, offsets.Internal = "r1", 2, true
	}
	if v >= 2 {
		m.ClusterID = "nT3i4OXyR0mr0my1RZx9pQ"
	}
	if v >= 3 {
		m.ThrottleMillis = 25
	}
	if v >= 5 {
		offsets.Partitions[1].OfflineReplicas = []int32{3}
	}
	if v >= 7 {
		offsets.Partitions[0].LeaderEpoch = 4
	}
	if v >= 8 && v <= 10 {
		m.ClusterOperations = ACLOperationDescribe | 1<<3
	}
	if v >= 10 {
		offsets.TopicID = [16]byte{1, 2, 15: 16}
	}

	return m
}

func TestEveryMessageSurvivesEncodeAndDecode(t *testing.T) {
	eachVersion(t, func(t *testing.T, m message, v Version) {
		want, encoded := sample(t, m, v)
		got := m.new()
		src := append([]byte(nil), encoded...)
		require.NoError(t, got.Decode(src, v))
		clear(src) // the decoded message must not depend on the caller's buffer
		require.Equal(t, want, got)

		// Decoding into a message that is already filled in must replace all of its values.
		other, _ := sample(t, m, Supported(m.key).Max)
		require.NoError(t, other.Decode(encoded, v))
		require.Equal(t, want, other)
	})
}

func TestEncodeAppendsToTheGivenBuffer(t *testing.T) {
	eachVersion(t, func(t *testing.T, m message, v Version) {
		filled, encoded := sample(t, m, v)
		got, err := encodeAny(filled, []byte("before"), v)
		require.NoError(t, err)
		require.Equal(t, append([]byte("before"), encoded...), got)
	})
}

// The test cuts each body off at every offset. Decode must return ErrTruncated and leave the message empty. The exception
// is a cut just before the throttle time of an ApiVersions v1 or v2 response, because that field is optional.
func TestDecodeRejectsTruncatedMessages(t *testing.T) {
	eachVersion(t, func(t *testing.T, m message, v Version) {
		_, encoded := sample(t, m, v)
		for n := range encoded {
			if m.name == "ApiVersionsResponse" && (v == 1 || v == 2) && n == len(encoded)-4 {
				continue // the throttle time may be missing: see TestAPIVersionsResponseMayOmitTheThrottleTime
			}
			got, _ := sample(t, m, v)
			err := got.Decode(encoded[:n:n], v)
			require.ErrorIs(t, err, ErrTruncated, "first %d of %d bytes", n, len(encoded))
			require.Equal(t, m.new(), got, "first %d of %d bytes", n, len(encoded))
			checkDecodeError(t, err, m.name, v, n)
		}
	})
}

func checkDecodeError(t *testing.T, err error, name string, v Version, length int) {
	t.Helper()
	var decode *DecodeError
	require.ErrorAs(t, err, &decode)
	require.Equal(t, name, decode.Message)
	require.Equal(t, v, decode.Version)
	require.GreaterOrEqual(t, decode.Offset, 0)
	require.LessOrEqual(t, decode.Offset, length)
}

func TestDecodeRejectsTrailingBytes(t *testing.T) {
	eachVersion(t, func(t *testing.T, m message, v Version) {
		_, encoded := sample(t, m, v)
		got := m.new()
		err := got.Decode(append(encoded, 0), v)
		require.ErrorIs(t, err, ErrTrailingBytes)
		require.Equal(t, m.new(), got)
		checkDecodeError(t, err, m.name, v, len(encoded)+1)
	})
}

func TestEncodeAndDecodeRejectUnsupportedVersions(t *testing.T) {
	for _, m := range messages {
		for _, v := range []Version{-1, Supported(m.key).Max + 1, 32767, -32768} {
			filled, encoded := sample(t, m, Supported(m.key).Min)
			dst := []byte("before")
			got, err := encodeAny(filled, dst, v)
			require.ErrorIs(t, err, ErrVersion, m.name)
			require.Equal(t, []byte("before"), got, m.name)
			require.ErrorIs(t, filled.Decode(encoded, v), ErrVersion, m.name)
			require.Equal(t, m.new(), filled, m.name)
		}
	}
}

// withTags returns a copy of an encoded message with tagged fields added. The message's last byte is its count of tagged
// fields (0). That byte is replaced by tags, which must begin with the new count.
func withTags(encoded []byte, tags string) []byte {
	return append(append([]byte(nil), encoded[:len(encoded)-1]...), tags...)
}

func TestUnknownTaggedFieldsAreSkipped(t *testing.T) {
	eachVersion(t, func(t *testing.T, m message, v Version) {
		if !m.key.flexible(v) {
			return // only flexible versions have tagged fields
		}
		want, encoded := sample(t, m, v)
		got := m.new()
		require.NoError(t, got.Decode(withTags(encoded, "\x02\x00\x00\x85\x01\x03abc"), v))
		require.Equal(t, want, got)

		for name, tags := range map[string]string{
			"count without fields":  "\x01",
			"tag without size":      "\x01\x00",
			"size beyond the end":   "\x01\x00\x05abcd",
			"size of 4 GiB":         "\x01\x00\xff\xff\xff\xff\x0f",
			"4 Gi fields":           "\xff\xff\xff\xff\x0f",
			"count of 33 bits":      "\xff\xff\xff\xff\x1f",
			"count of six bytes":    "\x80\x80\x80\x80\x80\x00",
			"count cut off":         "\x80\x80",
			"tag of six bytes":      "\x01\x80\x80\x80\x80\x80\x00\x00",
			"field size six bytes":  "\x01\x00\x80\x80\x80\x80\x80\x00",
			"second field is short": "\x02\x00\x01a\x01\x02b",
		} {
			require.Error(t, got.Decode(withTags(encoded, tags), v), name)
		}
	})
}

// The test writes a huge length at every offset of every message. Decode must not allocate the amount of memory that the
// length claims.
func TestHugeLengthFieldsDoNotCauseLargeAllocations(t *testing.T) {
	huge := []string{"\x7f\xff\xff\xff", "\xff\xff\xff\xff\x07", "\xff\xff\xff\xff\x0f", "\x7f\xff", "\x80\x00", "\xff\xff\xff\xfe", "\x80\x80\x04"}
	eachVersion(t, func(t *testing.T, m message, v Version) {
		_, encoded := sample(t, m, v)
		for at := range encoded {
			for _, h := range huge {
				src := append([]byte(nil), encoded...)
				copy(src[at:], h)
				checkAllocation(t, len(src), func() { _ = m.new().Decode(src, v) })
			}
		}
	})
}

// The Go struct for an array element may be at most ten times as large as the element's smallest encoding, so that
// decoding a small response can't use much memory. FetchedTopic, ListedGroup, LogDirTopic and ReassignedTopic are exempt,
// because their decoders limit the number of elements instead.
func TestArrayElementStructsAreAtMostTenTimesTheirMinimumWireSize(t *testing.T) {
	const most = 10
	for name, size := range map[string]struct {
		element any
		bytes   int
	}{
		"Coordinator":          {Coordinator{}, minCoordinator},
		"APIVersionRange":      {APIVersionRange{}, 6},
		"ClusterBroker":        {ClusterBroker{}, minClusterBroker},
		"MetadataBroker":       {MetadataBroker{}, 4 + 1 + 4},
		"MetadataTopic":        {MetadataTopic{}, minMetadataTopic},
		"MetadataPartition":    {MetadataPartition{}, minMetadataPartition},
		"ListedTransaction":    {ListedTransaction{}, minListedTransaction},
		"DescribedTransaction": {DescribedTransaction{}, minDescribedTransaction},
		"DescribedGroup":       {DescribedGroup{}, minDescribedGroup},
		"GroupMember":          {GroupMember{}, minGroupMember},
		"DescribedConfigs":     {DescribedConfigs{}, minDescribedConfigs},
		"LogDir":               {LogDir{}, minLogDir},
		"QuorumReplica":        {QuorumReplica{}, minQuorumReplica},
		"QuorumNode":           {QuorumNode{}, minQuorumNode},
		"QuorumListener":       {QuorumListener{}, minQuorumListener},
		"Reassignment":         {Reassignment{}, minReassignment},
		"ConfigSetting":        {ConfigSetting{}, minConfigSetting},
	} {
		require.LessOrEqual(t, int(reflect.TypeOf(size.element).Size()), most*size.bytes, name)
	}
}

func TestDecodeRejectsMoreThanAMillionTopics(t *testing.T) {
	topics := append([]byte{0xc2, 0x84, 0x3d}, make([]byte, 3*(maxTopics+1))...)
	err := new(ListPartitionReassignmentsResponse).Decode(append(unhex(t, "00000000 0000 00"), topics...), 0)
	require.ErrorContains(t, err, "Topics at byte 7: invalid length: 1000001 topics; no cluster has more than 1000000")
	err = new(DescribeLogDirsResponse).Decode(append(unhex(t, "00000000 02 0000 01"), topics...), 2)
	require.ErrorContains(t, err, "Results[0].Topics at byte 8: invalid length: 1000001 topics")
}

func TestDecodeRejectsMoreThanAMillionGroups(t *testing.T) {
	body := append([]byte{0, 0, 0, 0x0f, 0x42, 0x41}, make([]byte, 4*(maxListedGroups+1))...)
	err := new(ListGroupsResponse).Decode(body, 0)
	require.EqualError(t, err, "kafkawire: cannot decode ListGroupsResponse v0, Groups at byte 2: invalid length: 1000001 groups; no broker has more than 1000000")
}
