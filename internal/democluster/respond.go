package democluster

import (
	"errors"

	"github.com/coordsvc/coordsvc/kafkawire"
)

// errUnsupported makes the broker close the connection, as Kafka does after a request that it cannot read.
var errUnsupported = errors.New("the demo cluster does not support this request")

func (c *Cluster) respond(node int32, key kafkawire.APIKey, v kafkawire.Version, body []byte) (kafkawire.Response, error) {
	switch key {
	case kafkawire.APIKeyAPIVersions:
		return apiVersions(c.appliedOffset(node)), nil
	case kafkawire.APIKeyMetadata:
		return decoded(body, v, new(kafkawire.MetadataRequest), c.metadata)
	case kafkawire.APIKeyFindCoordinator:
		resp, err := decoded(body, v, new(kafkawire.FindCoordinatorRequest), c.findCoordinator)
		if err == nil && v < kafkawire.FirstBatched {
			resp.Coordinators[0].Key = ""
		}
		return resp, err
	case kafkawire.APIKeyDescribeACLs:
		return c.describeACLs(), nil
	case kafkawire.APIKeyDescribeCluster:
		return c.describeCluster(), nil
	case kafkawire.APIKeyDescribeQuorum:
		return c.describeQuorum(), nil
	case kafkawire.APIKeyListPartitionReassignments:
		return c.listReassignments(), nil
	case kafkawire.APIKeyDescribeLogDirs:
		return c.describeLogDirs(node), nil
	case kafkawire.APIKeyDescribeConfigs:
		return decoded(body, v, new(kafkawire.DescribeConfigsRequest), c.describeConfigs)
	case kafkawire.APIKeyListGroups:
		return &kafkawire.ListGroupsResponse{Groups: c.groups[node]}, nil
	case kafkawire.APIKeyListTransactions:
		return &kafkawire.ListTransactionsResponse{Transactions: c.transactions[node]}, nil
	case kafkawire.APIKeyOffsetFetch:
		return decoded(body, v, new(kafkawire.OffsetFetchRequest), func(req *kafkawire.OffsetFetchRequest) kafkawire.Response {
			return c.fetchOffsets(node, req)
		})
	case kafkawire.APIKeyDescribeTransactions:
		return decoded(body, v, new(kafkawire.DescribeTransactionsRequest), func(req *kafkawire.DescribeTransactionsRequest) kafkawire.Response {
			return c.describeTransactions(node, req.TransactionalIDs)
		})
	case kafkawire.APIKeyReadShareGroupStateSummary:
		return decoded(body, v, new(kafkawire.ReadShareGroupStateSummaryRequest), func(req *kafkawire.ReadShareGroupStateSummaryRequest) kafkawire.Response {
			return c.readShareStates(node, req)
		})
	case kafkawire.APIKeyDescribeGroups:
		return decoded(body, v, new(kafkawire.DescribeGroupsRequest), func(req *kafkawire.DescribeGroupsRequest) kafkawire.Response {
			return &kafkawire.DescribeGroupsResponse{Groups: c.describeGroups(node, req.GroupIDs, "classic")}
		})
	case kafkawire.APIKeyConsumerGroupDescribe:
		return decoded(body, v, new(kafkawire.ConsumerGroupDescribeRequest), func(req *kafkawire.ConsumerGroupDescribeRequest) kafkawire.Response {
			return &kafkawire.ConsumerGroupDescribeResponse{Groups: c.describeGroups(node, req.GroupIDs, "consumer")}
		})
	case kafkawire.APIKeyShareGroupDescribe:
		return decoded(body, v, new(kafkawire.ShareGroupDescribeRequest), func(req *kafkawire.ShareGroupDescribeRequest) kafkawire.Response {
			return &kafkawire.ShareGroupDescribeResponse{Groups: c.describeGroups(node, req.GroupIDs, "share")}
		})
	case kafkawire.APIKeyStreamsGroupDescribe:
		return decoded(body, v, new(kafkawire.StreamsGroupDescribeRequest), func(req *kafkawire.StreamsGroupDescribeRequest) kafkawire.Response {
			return &kafkawire.StreamsGroupDescribeResponse{Groups: c.describeGroups(node, req.GroupIDs, "streams")}
		})
	default:
		return nil, errUnsupported
	}
}

// decoded decodes body into req, passes req to the function respond, and returns its response.
func decoded[Request kafkawire.Request, Response any](body []byte, v kafkawire.Version, req Request, respond func(Request) Response) (resp Response, err error) {
	if err := req.Decode(body, v); err != nil {
		return resp, err
	}
	return respond(req), nil
}

func apiVersions(appliedOffset int64) kafkawire.Response {
	resp := &kafkawire.APIVersionsResponse{FinalizedFeaturesEpoch: appliedOffset}
	for _, key := range []kafkawire.APIKey{
		kafkawire.APIKeyMetadata, kafkawire.APIKeyOffsetFetch, kafkawire.APIKeyFindCoordinator, kafkawire.APIKeyListGroups, kafkawire.APIKeyAPIVersions,
		kafkawire.APIKeyDescribeACLs, kafkawire.APIKeyDescribeConfigs, kafkawire.APIKeyDescribeTransactions, kafkawire.APIKeyListTransactions,
		kafkawire.APIKeyDescribeCluster, kafkawire.APIKeyDescribeQuorum, kafkawire.APIKeyListPartitionReassignments, kafkawire.APIKeyDescribeLogDirs,
		kafkawire.APIKeyDescribeGroups, kafkawire.APIKeyConsumerGroupDescribe, kafkawire.APIKeyShareGroupDescribe, kafkawire.APIKeyStreamsGroupDescribe,
		kafkawire.APIKeyReadShareGroupStateSummary,
	} {
		versions := kafkawire.Supported(key)
		resp.APIs = append(resp.APIs, kafkawire.APIVersionRange{Key: key, Min: versions.Min, Max: versions.Max})
	}
	return resp
}

// leader returns the coordinator of a key, or NoNode.
func (c *Cluster) leader(t kafkawire.KeyType, key string) int32 {
	if t < 0 || t > kafkawire.KeyTypeShare {
		return kafkawire.NoNode
	}
	if t == kafkawire.KeyTypeShare {
		share, _ := kafkawire.ParseSharePartition(key) // coordsvc sends no invalid key
		key = share.String()
	}
	return c.topics[t].Partitions[c.layout.partitionOf(key)].Leader
}

func (c *Cluster) findCoordinator(req *kafkawire.FindCoordinatorRequest) *kafkawire.FindCoordinatorResponse {
	resp := new(kafkawire.FindCoordinatorResponse)
	for _, key := range req.Keys {
		row := kafkawire.Coordinator{Key: key, NodeID: c.leader(req.KeyType, key), Port: -1, ErrorCode: kafkawire.ErrCoordinatorNotAvailable}
		for _, broker := range c.listed {
			if broker.NodeID == row.NodeID {
				row.Host, row.Port, row.ErrorCode = broker.Host, broker.Port, kafkawire.ErrNone
			}
		}
		resp.Coordinators = append(resp.Coordinators, row)
	}
	return resp
}
