package kafkawire

import (
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// The tests in this file compare kafkawire with kmsg, the codec that franz-go generates from Kafka's schemas.

// A kmsgMessage is a request or response of kmsg.
type kmsgMessage interface {
	AppendTo(dst []byte) []byte
	ReadFrom(src []byte) error
	SetVersion(v int16)
}

// For random messages of every version, kafkawire must encode the same bytes as kmsg, and must decode kmsg's bytes back
// to the original message.
func TestAgainstKmsg(t *testing.T) {
	eachVersion(t, func(t *testing.T, m message, v Version) {
		rng := rand.New(rand.NewPCG(uint64(m.key), uint64(v)))
		for range 200 {
			ours := randomMessage(rng, m, v)
			theirs := toKmsg(ours, v)
			theirs.SetVersion(int16(v))
			want := theirs.AppendTo(nil)

			got, err := encodeAny(ours, nil, v)
			require.NoError(t, err)
			require.Equal(t, want, got)

			decoded := m.new()
			require.NoError(t, decoded.Decode(want, v))
			require.Equal(t, ours, decoded)
		}
	})
}

// randomMessage returns a message of m's type with random values. Fields that version v doesn't have keep their defaults.
func randomMessage(rng *rand.Rand, m message, v Version) anyMessage {
	g := generator{rng}
	switch m.new().(type) {
	case *APIVersionsRequest:
		return g.apiVersionsRequest(v)
	case *APIVersionsResponse:
		return g.apiVersionsResponse(v)
	case *DescribeACLsRequest:
		return new(DescribeACLsRequest)
	case *DescribeACLsResponse:
		return &DescribeACLsResponse{ThrottleMillis: g.int32(), ErrorCode: ErrorCode(g.int16()), ErrorMessage: g.string()}
	case *DescribeClusterRequest:
		return new(DescribeClusterRequest)
	case *DescribeClusterResponse:
		return &DescribeClusterResponse{ThrottleMillis: g.int32(), ErrorCode: ErrorCode(g.int16()), ErrorMessage: g.string(), ClusterID: g.string(),
			Brokers: few(g, func() ClusterBroker {
				return ClusterBroker{MetadataBroker{g.int32(), g.string(), g.int32(), g.string()}, v >= 2 && g.bool()}
			})}
	case *DescribeConfigsRequest:
		return &DescribeConfigsRequest{Resources: few(g, func() ConfigResource {
			return ConfigResource{ConfigResourceType(g.int16()), g.string(), g.strings()}
		})}
	case *DescribeConfigsResponse:
		return g.describeConfigsResponse()
	case *DescribeGroupsRequest:
		return &DescribeGroupsRequest{GroupIDs: g.strings()}
	case *ConsumerGroupDescribeRequest:
		return &ConsumerGroupDescribeRequest{GroupIDs: g.strings()}
	case *ShareGroupDescribeRequest:
		return &ShareGroupDescribeRequest{GroupIDs: g.strings()}
	case *StreamsGroupDescribeRequest:
		return &StreamsGroupDescribeRequest{GroupIDs: g.strings()}
	case *DescribeGroupsResponse, *ConsumerGroupDescribeResponse, *ShareGroupDescribeResponse, *StreamsGroupDescribeResponse:
		return g.groupsResponse(m.key, v)
	case *DescribeLogDirsRequest:
		return new(DescribeLogDirsRequest)
	case *DescribeLogDirsResponse:
		return g.describeLogDirsResponse(v)
	case *DescribeQuorumRequest:
		return new(DescribeQuorumRequest)
	case *DescribeQuorumResponse:
		return g.describeQuorumResponse(v)
	case *ReadShareGroupStateSummaryRequest:
		return &ReadShareGroupStateSummaryRequest{g.string(), [16]byte{7: byte(g.int16())}, g.int32s()}
	case *ReadShareGroupStateSummaryResponse:
		return &ReadShareGroupStateSummaryResponse{[16]byte{7: byte(g.int16())}, few(g, func() ShareStateSummary {
			return ShareStateSummary{g.int32(), ErrorCode(g.int16())}
		})}
	case *DescribeTransactionsRequest:
		return &DescribeTransactionsRequest{TransactionalIDs: g.strings()}
	case *DescribeTransactionsResponse:
		return &DescribeTransactionsResponse{ThrottleMillis: g.int32(), Transactions: few(g, func() DescribedTransaction {
			return DescribedTransaction{ErrorCode(g.int16()), g.string(), g.string(), g.int64(), g.int32(), g.strings()}
		})}
	case *FindCoordinatorRequest:
		return g.findCoordinatorRequest(v)
	case *FindCoordinatorResponse:
		return g.findCoordinatorResponse(v)
	case *ListGroupsRequest:
		return g.listGroupsRequest(v)
	case *ListGroupsResponse:
		return g.listGroupsResponse(v)
	case *ListPartitionReassignmentsRequest:
		return &ListPartitionReassignmentsRequest{TimeoutMillis: g.int32()}
	case *ListPartitionReassignmentsResponse:
		return g.listPartitionReassignmentsResponse()
	case *ListTransactionsRequest:
		return new(ListTransactionsRequest)
	case *ListTransactionsResponse:
		return &ListTransactionsResponse{ThrottleMillis: g.int32(), ErrorCode: ErrorCode(g.int16()), Transactions: few(g, func() ListedTransaction {
			return ListedTransaction{g.string(), g.string()}
		})}
	case *MetadataRequest:
		return g.metadataRequest(v)
	case *MetadataResponse:
		return g.metadataResponse(v)
	case *OffsetFetchRequest:
		return g.offsetFetchRequest(v)
	case *OffsetFetchResponse:
		return g.offsetFetchResponse(v)
	case *SaslAuthenticateRequest:
		return &SaslAuthenticateRequest{AuthBytes: g.bytes()}
	case *SaslAuthenticateResponse:
		r := &SaslAuthenticateResponse{ErrorCode: ErrorCode(g.int16()), ErrorMessage: g.string(), AuthBytes: g.bytes()}
		if v >= 1 {
			r.SessionLifetimeMillis = int64(rng.Uint64())
		}
		return r
	case *SaslHandshakeRequest:
		return &SaslHandshakeRequest{Mechanism: g.string()}
	case *SaslHandshakeResponse:
		return &SaslHandshakeResponse{ErrorCode: ErrorCode(g.int16()), Mechanisms: g.strings()}
	}
	panic(m.name)
}

type generator struct{ *rand.Rand }

func (g generator) int16() int16 { return int16(g.Uint32()) }
func (g generator) int32() int32 { return int32(g.Uint32()) }
func (g generator) int64() int64 { return int64(g.Uint64()) }
func (g generator) bool() bool   { return g.Uint32()&1 == 0 }

// length returns a random length. Most are short, but some are near 127 or 16,383, where the varint of a compact length
// needs one more byte.
func (g generator) length() int {
	switch g.IntN(10) {
	case 0:
		return 0
	case 1:
		return 125 + g.IntN(5)
	case 2:
		return 16381 + g.IntN(5)
	}
	return g.IntN(20)
}

func (g generator) string() string {
	return strings.Repeat(string(rune(g.IntN(0x3000))), 1) + string(make([]byte, g.length()))
}

func (g generator) bytes() []byte {
	var b []byte
	for range g.length() {
		b = append(b, byte(g.Uint32()))
	}
	return b
}

// few returns a list of zero to three elements, each made by the given function.
func few[T any](g generator, one func() T) []T {
	var list []T
	for range g.IntN(4) {
		list = append(list, one())
	}
	return list
}

func (g generator) strings() []string { return few(g, g.string) }
func (g generator) int32s() []int32   { return few(g, g.int32) }

func (g generator) apiVersionsRequest(v Version) *APIVersionsRequest {
	m := &APIVersionsRequest{NodeID: NoNode}
	if v >= 3 {
		m.ClientSoftwareName, m.ClientSoftwareVersion = g.string(), g.string()
	}
	if v >= 5 && g.bool() {
		cluster := g.string()
		m.ClusterID, m.NodeID = &cluster, g.int32()&0x7fffffff
	}
	return m
}

func (g generator) apiVersionsResponse(v Version) *APIVersionsResponse {
	m := &APIVersionsResponse{ErrorCode: ErrorCode(g.IntN(30))}
	m.APIs = few(g, func() APIVersionRange {
		return APIVersionRange{APIKey(g.int16()), Version(g.int16()), Version(g.int16())}
	})
	if v >= 1 {
		m.ThrottleMillis = g.int32()
	}
	if v >= 3 && g.bool() {
		m.FinalizedFeaturesEpoch = g.Int64()
	}
	return m
}

func (g generator) findCoordinatorRequest(v Version) *FindCoordinatorRequest {
	m := &FindCoordinatorRequest{}
	if v >= 1 {
		m.KeyType = KeyType(g.IntN(2))
	}
	if v >= 6 {
		m.KeyType = KeyType(g.IntN(3))
	}
	if v < 4 {
		m.Keys = []string{g.string()}
		return m
	}
	m.Keys = g.strings()
	if g.IntN(10) == 0 {
		for range 130 {
			m.Keys = append(m.Keys, fmt.Sprint(len(m.Keys)))
		}
	}
	return m
}

func (g generator) findCoordinatorResponse(v Version) *FindCoordinatorResponse {
	m := &FindCoordinatorResponse{}
	if v >= 1 {
		m.ThrottleMillis = g.int32()
	}
	row := func() Coordinator {
		c := Coordinator{NodeID: g.int32(), Host: g.string(), Port: g.int32(), ErrorCode: ErrorCode(g.int16())}
		if v >= 1 {
			c.ErrorMessage = g.string()
		}
		if v >= 4 {
			c.Key = g.string()
		}
		return c
	}
	if v < 4 {
		m.Coordinators = []Coordinator{row()}
		return m
	}
	m.Coordinators = few(g, row)
	return m
}

func (g generator) metadataRequest(v Version) *MetadataRequest {
	m := &MetadataRequest{Topics: g.strings(), AllowAutoTopicCreation: v < 4 || g.bool()}
	m.AllTopics = m.Topics == nil && (v == 0 || g.bool())
	m.ClusterOperations = v >= 8 && v <= 10 && g.bool()
	return m
}

func (g generator) describeConfigsResponse() *DescribeConfigsResponse {
	m := &DescribeConfigsResponse{ThrottleMillis: g.int32()}
	m.Resources = few(g, func() DescribedConfigs {
		return DescribedConfigs{ErrorCode(g.int16()), ConfigResourceType(g.int16()), g.string(), g.string(), few(g, func() ConfigSetting {
			return ConfigSetting{g.string(), g.string(), g.bool()}
		})}
	})
	return m
}

func (g generator) describeLogDirsResponse(v Version) *DescribeLogDirsResponse {
	m := &DescribeLogDirsResponse{ThrottleMillis: g.int32()}
	if v >= 3 {
		m.ErrorCode = ErrorCode(g.int16())
	}
	m.Dirs = few(g, func() LogDir {
		return LogDir{ErrorCode(g.int16()), g.string(), few(g, func() LogDirTopic { return LogDirTopic{g.string(), g.int32s()} })}
	})
	return m
}

func (g generator) describeQuorumResponse(v Version) *DescribeQuorumResponse {
	replica := func() QuorumReplica {
		if v == 0 {
			return QuorumReplica{g.int32(), g.int64(), -1, -1}
		}
		return QuorumReplica{g.int32(), g.int64(), g.int64(), g.int64()}
	}
	p := &QuorumPartition{ErrorCode(g.int16()), "", g.int32(), g.int32(), g.int64(), few(g, replica), few(g, replica)}
	m := &DescribeQuorumResponse{ErrorCode: ErrorCode(g.int16())}
	if g.bool() {
		m.Partition = p
	}
	if v >= 2 && g.bool() {
		m.ErrorMessage, p.ErrorMessage = g.string(), g.string()
	}
	if v >= 2 {
		m.Nodes = few(g, func() QuorumNode {
			return QuorumNode{g.int32(), few(g, func() QuorumListener { return QuorumListener{g.string(), g.string(), uint16(g.int16())} })}
		})
	}
	return m
}

func (g generator) listPartitionReassignmentsResponse() *ListPartitionReassignmentsResponse {
	m := &ListPartitionReassignmentsResponse{ThrottleMillis: g.int32(), ErrorCode: ErrorCode(g.int16()), ErrorMessage: g.string()}
	m.Topics = few(g, func() ReassignedTopic {
		return ReassignedTopic{g.string(), few(g, func() Reassignment { return Reassignment{g.int32(), g.int32s(), g.int32s(), g.int32s()} })}
	})
	return m
}

func (g generator) listGroupsRequest(v Version) *ListGroupsRequest {
	m := new(ListGroupsRequest)
	if v >= 4 {
		m.States = g.strings()
	}
	return m
}

func (g generator) listGroupsResponse(v Version) *ListGroupsResponse {
	m := &ListGroupsResponse{ErrorCode: ErrorCode(g.int16())}
	if v >= 1 {
		m.ThrottleMillis = g.int32()
	}
	m.Groups = few(g, func() ListedGroup {
		group := ListedGroup{ID: g.string(), ProtocolType: g.string()}
		if v >= 4 {
			group.State = g.string()
		}
		if v >= 5 {
			group.Type = g.string()
		}
		return group
	})
	return m
}

func (g generator) offsetFetchRequest(v Version) *OffsetFetchRequest {
	m := &OffsetFetchRequest{GroupID: g.string(), AllTopics: g.bool(), RequireStable: v >= 7 && g.bool()}
	if !m.AllTopics {
		m.Topics = few(g, func() OffsetFetchTopic { return OffsetFetchTopic{g.string(), few(g, g.int32)} })
	}
	return m
}

func (g generator) offsetFetchResponse(v Version) *OffsetFetchResponse {
	m := &OffsetFetchResponse{ErrorCode: ErrorCode(g.int16())}
	m.Topics = few(g, func() FetchedTopic {
		return FetchedTopic{g.string(), few(g, func() FetchedOffset { return FetchedOffset{g.int32(), ErrorCode(g.int16()), g.int64()} })}
	})
	if v >= 3 {
		m.ThrottleMillis = g.int32()
	}
	if v >= 8 {
		m.GroupID = g.string()
	}
	return m
}

func (g generator) metadataResponse(v Version) *MetadataResponse {
	m := &MetadataResponse{ControllerID: NoNode}
	if v >= 8 && v <= 10 {
		m.ClusterOperations = ACLOperations(g.IntN(1 << 13))
	}
	if v >= 1 {
		m.ControllerID = g.int32()
	}
	if v >= 2 && g.bool() {
		m.ClusterID = g.string()
	}
	if v >= 3 {
		m.ThrottleMillis = g.int32()
	}

	m.Brokers = few(g, func() MetadataBroker {
		b := MetadataBroker{NodeID: g.int32(), Host: g.string(), Port: g.int32()}
		if v >= 1 && g.bool() {
			b.Rack = g.string()
		}
		return b
	})
	m.Topics = few(g, func() MetadataTopic { return g.metadataTopic(v) })
	return m
}

func (g generator) metadataTopic(v Version) MetadataTopic {
	t := MetadataTopic{ErrorCode: ErrorCode(g.int16()), Internal: v >= 1 && g.bool()}
	if v < 12 || g.bool() {
		t.Name = g.string()
	}
	if v >= 10 {
		t.TopicID = [16]byte{byte(g.Uint32()), 15: byte(g.Uint32())}
	}
	t.Partitions = few(g, func() MetadataPartition {
		p := MetadataPartition{ErrorCode: ErrorCode(g.int16()), Partition: g.int32(), Leader: g.int32(), LeaderEpoch: -1, Replicas: g.int32s(), ISR: g.int32s()}
		if v >= 5 {
			p.OfflineReplicas = g.int32s()
		}
		if v >= 7 {
			p.LeaderEpoch = g.int32()
		}
		return p
	})
	return t
}

// toKmsg converts a kafkawire message to the equivalent kmsg message.
func toKmsg(m anyMessage, v Version) kmsgMessage {
	switch m := m.(type) {
	case *APIVersionsRequest:
		k := kmsg.NewPtrApiVersionsRequest()
		k.ClientSoftwareName, k.ClientSoftwareVersion = m.ClientSoftwareName, m.ClientSoftwareVersion
		k.ClusterID, k.NodeID = m.ClusterID, m.NodeID
		return k
	case *APIVersionsResponse:
		k := kmsg.NewPtrApiVersionsResponse()
		k.ErrorCode, k.ThrottleMillis = int16(m.ErrorCode), m.ThrottleMillis
		if m.FinalizedFeaturesEpoch != 0 {
			k.FinalizedFeaturesEpoch = m.FinalizedFeaturesEpoch
		}
		for _, a := range m.APIs {
			row := kmsg.NewApiVersionsResponseApiKey()
			row.ApiKey, row.MinVersion, row.MaxVersion = int16(a.Key), int16(a.Min), int16(a.Max)
			k.ApiKeys = append(k.ApiKeys, row)
		}
		return k
	case *DescribeACLsRequest:
		k := kmsg.NewPtrDescribeACLsRequest()
		k.ResourceType, k.ResourceName = kmsg.ACLResourceTypeGroup, new(string)
		k.ResourcePatternType = kmsg.ACLResourcePatternTypeLiteral
		k.Operation, k.PermissionType = kmsg.ACLOperationAny, kmsg.ACLPermissionTypeAny
		return k
	case *DescribeACLsResponse:
		k := kmsg.NewPtrDescribeACLsResponse()
		k.ThrottleMillis, k.ErrorCode, k.ErrorMessage = m.ThrottleMillis, int16(m.ErrorCode), nilIfEmpty(m.ErrorMessage)
		return k
	case *DescribeClusterRequest:
		k := kmsg.NewPtrDescribeClusterRequest()
		k.EndpointType, k.IncludeFencedBrokers = endpointBrokers, true
		return k
	case *DescribeClusterResponse:
		return describeClusterResponseToKmsg(m)
	case *DescribeConfigsRequest:
		k := kmsg.NewPtrDescribeConfigsRequest()
		for _, c := range m.Resources {
			resource := kmsg.NewDescribeConfigsRequestResource()
			resource.ResourceType, resource.ResourceName = kmsg.ConfigResourceType(c.Type), c.Name
			resource.ConfigNames = append([]string{}, c.Settings...)
			k.Resources = append(k.Resources, resource)
		}
		return k
	case *DescribeConfigsResponse:
		return describeConfigsResponseToKmsg(m)
	case *DescribeGroupsRequest:
		return &kmsg.DescribeGroupsRequest{Groups: m.GroupIDs}
	case *ConsumerGroupDescribeRequest:
		return &kmsg.ConsumerGroupDescribeRequest{Groups: m.GroupIDs}
	case *ShareGroupDescribeRequest:
		return &kmsg.ShareGroupDescribeRequest{GroupIDs: m.GroupIDs}
	case *StreamsGroupDescribeRequest:
		return &kmsg.StreamsGroupDescribeRequest{Groups: m.GroupIDs}
	case *DescribeGroupsResponse, *ConsumerGroupDescribeResponse, *ShareGroupDescribeResponse, *StreamsGroupDescribeResponse:
		return groupsResponseToKmsg(m, setDefaults)
	case *DescribeLogDirsRequest:
		return kmsg.NewPtrDescribeLogDirsRequest()
	case *DescribeLogDirsResponse:
		return describeLogDirsResponseToKmsg(m)
	case *DescribeQuorumRequest:
		k := kmsg.NewPtrDescribeQuorumRequest()
		k.Topics = []kmsg.DescribeQuorumRequestTopic{{Topic: "__cluster_metadata", Partitions: make([]kmsg.DescribeQuorumRequestTopicPartition, 1)}}
		return k
	case *DescribeQuorumResponse:
		return describeQuorumResponseToKmsg(m)
	case *ReadShareGroupStateSummaryRequest:
		topic := kmsg.ReadShareGroupStateSummaryRequestTopic{TopicID: m.TopicID}
		for _, p := range m.Partitions {
			topic.Partitions = append(topic.Partitions, kmsg.ReadShareGroupStateSummaryRequestTopicPartition{Partition: p})
		}
		return &kmsg.ReadShareGroupStateSummaryRequest{GroupID: m.GroupID, Topics: []kmsg.ReadShareGroupStateSummaryRequestTopic{topic}}
	case *ReadShareGroupStateSummaryResponse:
		topic := kmsg.ReadShareGroupStateSummaryResponseTopic{TopicID: m.TopicID}
		for _, p := range m.Partitions {
			topic.Partitions = append(topic.Partitions, kmsg.ReadShareGroupStateSummaryResponseTopicPartition{Partition: p.Partition, ErrorCode: int16(p.ErrorCode)})
		}
		return &kmsg.ReadShareGroupStateSummaryResponse{Topics: []kmsg.ReadShareGroupStateSummaryResponseTopic{topic}}
	case *DescribeTransactionsRequest:
		k := kmsg.NewPtrDescribeTransactionsRequest()
		k.TransactionalIDs = m.TransactionalIDs
		return k
	case *DescribeTransactionsResponse:
		k := kmsg.NewPtrDescribeTransactionsResponse()
		k.ThrottleMillis = m.ThrottleMillis
		for _, t := range m.Transactions {
			state := kmsg.NewDescribeTransactionsResponseTransactionState()
			state.ErrorCode, state.TransactionalID, state.State = int16(t.ErrorCode), t.ID, t.State
			state.StartTimestamp, state.TimeoutMillis = t.StartMillis, t.TimeoutMillis
			for _, topic := range t.Topics {
				state.Topics = append(state.Topics, kmsg.DescribeTransactionsResponseTransactionStateTopic{Topic: topic})
			}
			k.TransactionStates = append(k.TransactionStates, state)
		}
		return k
	case *FindCoordinatorRequest:
		k := kmsg.NewPtrFindCoordinatorRequest()
		k.CoordinatorType, k.CoordinatorKeys = int8(m.KeyType), m.Keys
		if v < 4 {
			k.CoordinatorKey = m.Keys[0]
		}
		return k
	case *FindCoordinatorResponse:
		return findCoordinatorResponseToKmsg(m, v)
	case *ListGroupsRequest:
		k := kmsg.NewPtrListGroupsRequest()
		k.StatesFilter = m.States
		return k
	case *ListGroupsResponse:
		k := kmsg.NewPtrListGroupsResponse()
		k.ThrottleMillis, k.ErrorCode = m.ThrottleMillis, int16(m.ErrorCode)
		for _, g := range m.Groups {
			group := kmsg.NewListGroupsResponseGroup()
			group.Group, group.ProtocolType, group.GroupState, group.GroupType = g.ID, g.ProtocolType, g.State, g.Type
			k.Groups = append(k.Groups, group)
		}
		return k
	case *ListPartitionReassignmentsRequest:
		k := kmsg.NewPtrListPartitionReassignmentsRequest()
		k.TimeoutMillis = m.TimeoutMillis
		return k
	case *ListPartitionReassignmentsResponse:
		return listPartitionReassignmentsResponseToKmsg(m)
	case *ListTransactionsRequest:
		return kmsg.NewPtrListTransactionsRequest()
	case *ListTransactionsResponse:
		k := kmsg.NewPtrListTransactionsResponse()
		k.ThrottleMillis, k.ErrorCode = m.ThrottleMillis, int16(m.ErrorCode)
		for _, t := range m.Transactions {
			state := kmsg.NewListTransactionsResponseTransactionState()
			state.TransactionalID, state.TransactionState = t.ID, t.State
			k.TransactionStates = append(k.TransactionStates, state)
		}
		return k
	case *MetadataRequest:
		return metadataRequestToKmsg(m)
	case *MetadataResponse:
		return metadataResponseToKmsg(m)
	case *OffsetFetchRequest:
		k := kmsg.NewPtrOffsetFetchRequest()
		k.Group, k.Topics = m.GroupID, []kmsg.OffsetFetchRequestTopic{}
		group := kmsg.NewOffsetFetchRequestGroup()
		group.Group, group.Topics = m.GroupID, []kmsg.OffsetFetchRequestGroupTopic{}
		for _, t := range m.Topics {
			k.Topics = append(k.Topics, kmsg.OffsetFetchRequestTopic{Topic: t.Name, Partitions: t.Partitions})
			group.Topics = append(group.Topics, kmsg.OffsetFetchRequestGroupTopic{Topic: t.Name, Partitions: t.Partitions})
		}
		if m.AllTopics {
			k.Topics, group.Topics = nil, nil
		}
		k.RequireStable = m.RequireStable
		k.Groups = append(k.Groups, group)
		return k
	case *OffsetFetchResponse:
		k := kmsg.NewPtrOffsetFetchResponse()
		k.ThrottleMillis, k.ErrorCode = m.ThrottleMillis, int16(m.ErrorCode)
		group := kmsg.NewOffsetFetchResponseGroup()
		group.Group, group.ErrorCode = m.GroupID, int16(m.ErrorCode)
		for _, t := range m.Topics {
			old, topic := kmsg.OffsetFetchResponseTopic{Topic: t.Name}, kmsg.OffsetFetchResponseGroupTopic{Topic: t.Name}
			for _, p := range t.Partitions {
				row := kmsg.OffsetFetchResponseTopicPartition{Partition: p.Partition, Offset: p.Offset, LeaderEpoch: -1, ErrorCode: int16(p.ErrorCode)}
				old.Partitions = append(old.Partitions, row)
				topic.Partitions = append(topic.Partitions, kmsg.OffsetFetchResponseGroupTopicPartition(row))
			}
			k.Topics, group.Topics = append(k.Topics, old), append(group.Topics, topic)
		}
		k.Groups = append(k.Groups, group)
		return k
	case *SaslAuthenticateRequest:
		k := kmsg.NewPtrSASLAuthenticateRequest()
		k.SASLAuthBytes = m.AuthBytes
		return k
	case *SaslAuthenticateResponse:
		k := kmsg.NewPtrSASLAuthenticateResponse()
		k.ErrorCode, k.ErrorMessage = int16(m.ErrorCode), &m.ErrorMessage
		k.SASLAuthBytes, k.SessionLifetimeMillis = m.AuthBytes, m.SessionLifetimeMillis
		return k
	case *SaslHandshakeRequest:
		k := kmsg.NewPtrSASLHandshakeRequest()
		k.Mechanism = m.Mechanism
		return k
	case *SaslHandshakeResponse:
		k := kmsg.NewPtrSASLHandshakeResponse()
		k.ErrorCode, k.SupportedMechanisms = int16(m.ErrorCode), m.Mechanisms
		return k
	}
	panic(fmt.Sprintf("%T", m))
}

func findCoordinatorResponseToKmsg(m *FindCoordinatorResponse, v Version) kmsgMessage {
	k := kmsg.NewPtrFindCoordinatorResponse()
	k.ThrottleMillis = m.ThrottleMillis
	if v < 4 {
		row := &m.Coordinators[0]
		k.NodeID, k.Host, k.Port = row.NodeID, row.Host, row.Port
		k.ErrorCode, k.ErrorMessage = int16(row.ErrorCode), &row.ErrorMessage
		return k
	}
	for i := range m.Coordinators {
		row := &m.Coordinators[i]
		c := kmsg.NewFindCoordinatorResponseCoordinator()
		c.Key, c.NodeID, c.Host, c.Port = row.Key, row.NodeID, row.Host, row.Port
		c.ErrorCode, c.ErrorMessage = int16(row.ErrorCode), &row.ErrorMessage
		k.Coordinators = append(k.Coordinators, c)
	}
	return k
}

func describeClusterResponseToKmsg(m *DescribeClusterResponse) kmsgMessage {
	k := kmsg.NewPtrDescribeClusterResponse()
	k.ThrottleMillis, k.ErrorCode, k.ErrorMessage = m.ThrottleMillis, int16(m.ErrorCode), nilIfEmpty(m.ErrorMessage)
	k.EndpointType, k.ClusterID, k.ControllerID = endpointBrokers, m.ClusterID, NoNode
	for _, b := range m.Brokers {
		broker := kmsg.NewDescribeClusterResponseBroker()
		broker.NodeID, broker.Host, broker.Port, broker.Rack, broker.IsFenced = b.NodeID, b.Host, b.Port, nilIfEmpty(b.Rack), b.Fenced
		k.Brokers = append(k.Brokers, broker)
	}
	return k
}

func describeConfigsResponseToKmsg(m *DescribeConfigsResponse) kmsgMessage {
	k := kmsg.NewPtrDescribeConfigsResponse()
	k.ThrottleMillis = m.ThrottleMillis
	for _, d := range m.Resources {
		resource := kmsg.NewDescribeConfigsResponseResource()
		resource.ErrorCode, resource.ErrorMessage = int16(d.ErrorCode), nilIfEmpty(d.ErrorMessage)
		resource.ResourceType, resource.ResourceName = kmsg.ConfigResourceType(d.Type), d.Name
		for _, s := range d.Settings {
			config := kmsg.NewDescribeConfigsResponseResourceConfig()
			config.Name, config.Value, config.Source = s.Name, nilIfEmpty(s.Value), configSourceUnknown
			if config.IsDefault = s.Inherited; s.Inherited {
				config.Source = kmsg.ConfigSourceDefaultConfig
			}
			resource.Configs = append(resource.Configs, config)
		}
		k.Resources = append(k.Resources, resource)
	}
	return k
}

func describeLogDirsResponseToKmsg(m *DescribeLogDirsResponse) kmsgMessage {
	k := kmsg.NewPtrDescribeLogDirsResponse()
	k.ThrottleMillis, k.ErrorCode = m.ThrottleMillis, int16(m.ErrorCode)
	for _, d := range m.Dirs {
		dir := kmsg.NewDescribeLogDirsResponseDir()
		dir.ErrorCode, dir.Dir = int16(d.ErrorCode), d.Path
		for _, t := range d.Topics {
			topic := kmsg.DescribeLogDirsResponseDirTopic{Topic: t.Name}
			for _, p := range t.Partitions {
				topic.Partitions = append(topic.Partitions, kmsg.DescribeLogDirsResponseDirTopicPartition{Partition: p})
			}
			dir.Topics = append(dir.Topics, topic)
		}
		k.Dirs = append(k.Dirs, dir)
	}
	return k
}

func describeQuorumResponseToKmsg(m *DescribeQuorumResponse) kmsgMessage {
	k := kmsg.NewPtrDescribeQuorumResponse()
	k.ErrorCode, k.ErrorMessage = int16(m.ErrorCode), nilIfEmpty(m.ErrorMessage)
	if p := m.Partition; p != nil {
		k.Topics = []kmsg.DescribeQuorumResponseTopic{{Topic: "__cluster_metadata", Partitions: []kmsg.DescribeQuorumResponseTopicPartition{{
			ErrorCode: int16(p.ErrorCode), ErrorMessage: nilIfEmpty(p.ErrorMessage),
			LeaderID: p.Leader, LeaderEpoch: p.LeaderEpoch, HighWatermark: p.HighWatermark,
			CurrentVoters: quorumReplicasToKmsg(p.Voters), Observers: quorumReplicasToKmsg(p.Observers),
		}}}}
	}
	for _, n := range m.Nodes {
		node := kmsg.DescribeQuorumResponseNode{NodeID: n.NodeID}
		for _, l := range n.Listeners {
			node.Listeners = append(node.Listeners, kmsg.DescribeQuorumResponseNodeListener{Name: l.Name, Host: l.Host, Port: l.Port})
		}
		k.Nodes = append(k.Nodes, node)
	}
	return k
}

func quorumReplicasToKmsg(replicas []QuorumReplica) (states []kmsg.DescribeQuorumResponseTopicPartitionReplicaState) {
	for _, r := range replicas {
		states = append(states, kmsg.DescribeQuorumResponseTopicPartitionReplicaState{
			ReplicaID: r.NodeID, LogEndOffset: r.LogEndOffset, LastFetchTimestamp: r.LastFetchMillis, LastCaughtUpTimestamp: r.LastCaughtUpMillis,
		})
	}
	return states
}

func listPartitionReassignmentsResponseToKmsg(m *ListPartitionReassignmentsResponse) kmsgMessage {
	k := kmsg.NewPtrListPartitionReassignmentsResponse()
	k.ThrottleMillis, k.ErrorCode, k.ErrorMessage = m.ThrottleMillis, int16(m.ErrorCode), nilIfEmpty(m.ErrorMessage)
	for _, t := range m.Topics {
		topic := kmsg.ListPartitionReassignmentsResponseTopic{Topic: t.Name}
		for _, p := range t.Partitions {
			topic.Partitions = append(topic.Partitions, kmsg.ListPartitionReassignmentsResponseTopicPartition{
				Partition: p.Partition, Replicas: p.Replicas, AddingReplicas: p.Adding, RemovingReplicas: p.Removing,
			})
		}
		k.Topics = append(k.Topics, topic)
	}
	return k
}

func metadataRequestToKmsg(m *MetadataRequest) kmsgMessage {
	k := kmsg.NewPtrMetadataRequest()
	k.AllowAutoTopicCreation, k.IncludeClusterAuthorizedOperations = m.AllowAutoTopicCreation, m.ClusterOperations
	if !m.AllTopics {
		k.Topics = []kmsg.MetadataRequestTopic{}
	}
	for i := range m.Topics {
		topic := kmsg.NewMetadataRequestTopic()
		topic.Topic = &m.Topics[i]
		k.Topics = append(k.Topics, topic)
	}
	return k
}

func metadataResponseToKmsg(m *MetadataResponse) kmsgMessage {
	k := kmsg.NewPtrMetadataResponse()
	k.ThrottleMillis, k.ClusterID, k.ControllerID = m.ThrottleMillis, nilIfEmpty(m.ClusterID), m.ControllerID
	k.AuthorizedOperations = m.ClusterOperations.orNotAsked()

	for _, b := range m.Brokers {
		broker := kmsg.NewMetadataResponseBroker()
		broker.NodeID, broker.Host, broker.Port, broker.Rack = b.NodeID, b.Host, b.Port, nilIfEmpty(b.Rack)
		k.Brokers = append(k.Brokers, broker)
	}

	for _, t := range m.Topics {
		topic := kmsg.NewMetadataResponseTopic()
		topic.ErrorCode, topic.Topic, topic.TopicID, topic.IsInternal = int16(t.ErrorCode), nilIfEmpty(t.Name), t.TopicID, t.Internal
		for _, p := range t.Partitions {
			partition := kmsg.NewMetadataResponseTopicPartition()
			partition.ErrorCode, partition.Partition = int16(p.ErrorCode), p.Partition
			partition.Leader, partition.LeaderEpoch = p.Leader, p.LeaderEpoch
			partition.Replicas, partition.ISR, partition.OfflineReplicas = p.Replicas, p.ISR, p.OfflineReplicas
			topic.Partitions = append(topic.Partitions, partition)
		}
		k.Topics = append(k.Topics, topic)
	}
	return k
}

func nilIfEmpty(s string) *string {
	if s == "" {
		return nil
	}
	return &s
}

func emptyIfNil(s *string) string {
	if s == nil {
		return ""
	}
	return *s
}

// These fuzz targets decode arbitrary bytes with both kafkawire and kmsg, and compare the results. checkAgainstKmsg
// defines which differences are allowed. For example, kafkawire rejects some input that kmsg accepts (see stricterErrors).

func FuzzFindCoordinatorAgainstKmsg(f *testing.F) {
	fuzzAgainstKmsg(f, messageNamed(f, "FindCoordinatorRequest"), messageNamed(f, "FindCoordinatorResponse"))
}

func FuzzAPIVersionsAgainstKmsg(f *testing.F) {
	f.Add(true, int16(4), []byte{0, 35, 0, 0, 0, 1, 0, 18, 0, 0, 0, 0, 3}) // UNSUPPORTED_VERSION with a trailing byte
	fuzzAgainstKmsg(f, messageNamed(f, "ApiVersionsRequest"), messageNamed(f, "ApiVersionsResponse"))
}

func fuzzAgainstKmsg(f *testing.F, request, response message) {
	for _, m := range []message{request, response} {
		versions := Supported(m.key)
		for v := versions.Min; v <= versions.Max; v++ {
			_, encoded := sample(f, m, v)
			f.Add(m.response, int16(v), encoded)
		}
		for _, body := range recordedBodies(f, m) {
			f.Add(m.response, int16(body.version), body.bytes)
		}
	}
	f.Fuzz(func(t *testing.T, isResponse bool, version int16, src []byte) {
		m, v := request, Version(version)
		if isResponse {
			m = response
		}
		if Supported(m.key).Contains(v) {
			checkAgainstKmsg(t, m, v, src)
		}
	})
}

// stricterErrors are the errors that kafkawire may return for input that the more lenient kmsg accepts. For example, kmsg
// ignores trailing bytes (ErrTrailingBytes), and reads a null array as empty (ErrNull). It also accepts strings of any
// length (ErrInvalidLength).
var stricterErrors = []error{ErrTrailingBytes, ErrNull, ErrInvalidLength, ErrInvalidVarint}

// isCountOverflow reports whether err rejects an array because its element count doesn't fit into an int32.
func isCountOverflow(err error) bool {
	found := regexp.MustCompile(`: (\d+) elements`).FindStringSubmatch(err.Error())
	if found == nil {
		return false
	}
	count, _ := strconv.ParseUint(found[1], 10, 64)
	return errors.Is(err, ErrTruncated) && count > math.MaxInt32
}

func checkAgainstKmsg(t *testing.T, m message, v Version, src []byte) {
	layout := v
	unsupported := m.name == "ApiVersionsResponse" && len(src) >= 2 && src[0] == 0 && src[1] == 35
	if unsupported {
		layout = 0 // brokers send UNSUPPORTED_VERSION (35) in the v0 format, and kmsg doesn't detect that by itself
	}

	theirs := newKmsg(m)
	theirs.SetVersion(int16(layout))
	theirErr := theirs.ReadFrom(src)
	ours := m.new()
	err := ours.Decode(src, v)

	switch {
	case unsupported && theirErr == nil && len(theirs.AppendTo(nil)) < len(src):
		// The input is an UNSUPPORTED_VERSION response with extra bytes at the end. Both decoders accept it, but their results
		// can differ, because kafkawire keeps only the error code of such a response.
		require.NoError(t, err)
		require.Equal(t, &APIVersionsResponse{ErrorCode: ErrUnsupportedVersion}, ours)
	case err == nil && theirErr == nil:
		require.Equal(t, fromKmsg(theirs, layout), ours)
	case err == nil:
		// kafkawire accepts the input, but kmsg rejects it. kafkawire may be more lenient than kmsg only for responses. For
		// example, kafkawire tolerates a null host and a missing throttle time, and doesn't parse the tagged fields that list
		// a broker's features.
		require.True(t, m.response, "kafkawire accepts a request that kmsg rejects: %v", theirErr)

		// Encoding the response again must produce bytes that kmsg accepts.
		again, err := encodeAny(ours, nil, v)
		require.NoError(t, err)
		require.NoError(t, theirs.ReadFrom(again))
		require.Equal(t, fromKmsg(theirs, layout), ours)
	case theirErr == nil:
		for _, reason := range stricterErrors {
			if errors.Is(err, reason) {
				return
			}
		}
		// Tolerate this difference: kafkawire rejects an array length over 2,147,483,647, but kmsg reads it as a negative
		// number, which stands for a null array.
		if isCountOverflow(err) {
			return
		}
		t.Errorf("kmsg accepts a body that kafkawire rejects: %v", err)
	}
}

func newKmsg(m message) kmsgMessage {
	switch m.name {
	case "ApiVersionsRequest":
		return kmsg.NewPtrApiVersionsRequest()
	case "ApiVersionsResponse":
		return kmsg.NewPtrApiVersionsResponse()
	case "FindCoordinatorRequest":
		return kmsg.NewPtrFindCoordinatorRequest()
	case "FindCoordinatorResponse":
		return kmsg.NewPtrFindCoordinatorResponse()
	}
	panic(m.name)
}

// fromKmsg converts an ApiVersions or FindCoordinator message from its kmsg type to the equivalent kafkawire type.
func fromKmsg(k kmsgMessage, v Version) anyMessage {
	switch k := k.(type) {
	case *kmsg.ApiVersionsRequest:
		return &APIVersionsRequest{k.ClientSoftwareName, k.ClientSoftwareVersion, k.ClusterID, k.NodeID}
	case *kmsg.ApiVersionsResponse:
		m := &APIVersionsResponse{ErrorCode: ErrorCode(k.ErrorCode), ThrottleMillis: k.ThrottleMillis}
		m.FinalizedFeaturesEpoch = max(0, k.FinalizedFeaturesEpoch)
		for _, a := range k.ApiKeys {
			m.APIs = append(m.APIs, APIVersionRange{APIKey(a.ApiKey), Version(a.MinVersion), Version(a.MaxVersion)})
		}
		return m
	case *kmsg.FindCoordinatorRequest:
		m := &FindCoordinatorRequest{KeyType: KeyType(k.CoordinatorType), Keys: append([]string(nil), k.CoordinatorKeys...)}
		if v < 4 {
			m.Keys = []string{k.CoordinatorKey}
		}
		return m
	case *kmsg.FindCoordinatorResponse:
		m := &FindCoordinatorResponse{ThrottleMillis: k.ThrottleMillis}
		if v < 4 {
			m.Coordinators = []Coordinator{{"", k.NodeID, k.Host, k.Port, ErrorCode(k.ErrorCode), emptyIfNil(k.ErrorMessage)}}
			return m
		}
		for _, c := range k.Coordinators {
			m.Coordinators = append(m.Coordinators, Coordinator{c.Key, c.NodeID, c.Host, c.Port, ErrorCode(c.ErrorCode), emptyIfNil(c.ErrorMessage)})
		}
		return m
	}
	panic(fmt.Sprintf("%T", k))
}
