package democluster

import (
	"errors"

	"github.com/coordsvc/coordsvc/kafkawire"
)

// errUnsupported closes the connection, as Kafka does after a request that it cannot read.
var errUnsupported = errors.New("the demo cluster does not support this request")

func (c *Cluster) respond(node int32, key kafkawire.APIKey, v kafkawire.Version, body []byte) (kafkawire.Response, error) {
	switch key {
	case kafkawire.APIKeyAPIVersions:
		return apiVersions(), nil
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
			return &kafkawire.OffsetFetchResponse{GroupID: req.GroupID}
		})
	case kafkawire.APIKeyDescribeTransactions:
		return decoded(body, v, new(kafkawire.DescribeTransactionsRequest), describeTransactions)
	default:
		return nil, errUnsupported
	}
}

// decoded reads body into req, and returns the response to it.
func decoded[Request kafkawire.Request, Response any](body []byte, v kafkawire.Version, req Request, respond func(Request) Response) (resp Response, err error) {
	if err := req.Decode(body, v); err != nil {
		return resp, err
	}
	return respond(req), nil
}

func apiVersions() kafkawire.Response {
	resp := new(kafkawire.APIVersionsResponse)
	for _, key := range []kafkawire.APIKey{
		kafkawire.APIKeyMetadata, kafkawire.APIKeyOffsetFetch, kafkawire.APIKeyFindCoordinator, kafkawire.APIKeyListGroups, kafkawire.APIKeyAPIVersions,
		kafkawire.APIKeyDescribeACLs, kafkawire.APIKeyDescribeConfigs, kafkawire.APIKeyDescribeTransactions, kafkawire.APIKeyListTransactions,
		kafkawire.APIKeyDescribeCluster, kafkawire.APIKeyDescribeQuorum, kafkawire.APIKeyListPartitionReassignments, kafkawire.APIKeyDescribeLogDirs,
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
	return c.topics[t].Partitions[partitionOf(key)].Leader
}

func (c *Cluster) findCoordinator(req *kafkawire.FindCoordinatorRequest) *kafkawire.FindCoordinatorResponse {
	resp := new(kafkawire.FindCoordinatorResponse)
	for _, key := range req.Keys {
		row := kafkawire.Coordinator{Key: key, NodeID: c.leader(req.KeyType, key), Port: -1, ErrorCode: kafkawire.ErrCoordinatorNotAvailable}
		for _, broker := range c.running {
			if broker.NodeID == row.NodeID {
				row.Host, row.Port, row.ErrorCode = broker.Host, broker.Port, kafkawire.ErrNone
			}
		}
		resp.Coordinators = append(resp.Coordinators, row)
	}
	return resp
}

// placeKeys gives each group and each transactional id to its coordinator.
func (c *Cluster) placeKeys() {
	c.groups, c.transactions = map[int32][]kafkawire.ListedGroup{}, map[int32][]kafkawire.ListedTransaction{}
	states := []string{"Stable", "Stable", "Stable", "Stable", "Empty"}
	for i, id := range c.layout.Groups {
		node := c.leader(kafkawire.KeyTypeGroup, id)
		c.groups[node] = append(c.groups[node], kafkawire.ListedGroup{ID: id, ProtocolType: "consumer", State: states[i%len(states)], Type: "consumer"})
	}
	for _, id := range c.layout.TransactionalIDs {
		node := c.leader(kafkawire.KeyTypeTransaction, id)
		c.transactions[node] = append(c.transactions[node], kafkawire.ListedTransaction{ID: id, State: "CompleteCommit"})
	}
}

func describeTransactions(req *kafkawire.DescribeTransactionsRequest) kafkawire.Response {
	resp := new(kafkawire.DescribeTransactionsResponse)
	for _, id := range req.TransactionalIDs {
		resp.Transactions = append(resp.Transactions, kafkawire.DescribedTransaction{ID: id})
	}
	return resp
}
