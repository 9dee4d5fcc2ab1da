package democluster

import (
	"slices"
	"strings"

	"github.com/coordsvc/coordsvc/kafkawire"
)

// Orders is a healthy topic on brokers 1 to 3.
var Orders = Topic{Name: "orders", Partitions: 12, Replicas: []int32{2, 3, 1}, MinInSync: 2}

// Scene returns a predefined Layout by its name, such as "outage". It panics if the name is unknown.
// cmd/coordsvc/scenes_test.go lists what coordsvc must answer for most of these layouts.
func Scene(name string) Layout {
	groups, ids := Names(2386), Names(540)
	lagging := map[int32][]int32{43: {1, 3}, 4: {3}, 9: {3}} // the group billing-daily is in partition 43
	catchingUp := []Topic{
		{Name: "orders", Partitions: 12, Replicas: []int32{2, 3, 1}, Lagging: []int32{1}, MinInSync: 2},
		{Name: "clicks", Replicas: []int32{2, 1}, Lagging: []int32{1}, MinInSync: 1, Unclean: true},
		{Name: "moving", Replicas: []int32{1, 2, 3}, Adding: []int32{3}, MinInSync: 1},
	}
	retired := []Topic{{Name: "logs", Replicas: []int32{2, 3, 4}, MinInSync: 1}}

	layout, ok := map[string]Layout{
		"staging":          {Brokers: 3, Groups: Names(20), Topics: []Topic{Orders}},
		"catching-up":      {Brokers: 3, Groups: Names(20), Topics: catchingUp},
		"scratch":          {Brokers: 3, Groups: Names(20), Topics: []Topic{Orders, {Name: "scratch", Replicas: []int32{2}, MinInSync: 1}}},
		"retired":          {Brokers: 4, Down: []int32{4}, Unused: true, Topics: retired},
		"controllers":      {Brokers: 3, Groups: Names(20), Voters: []int32{1, 8, 9}, Observers: []int32{2, 3}, Down: []int32{9}},
		"resized":          {Brokers: 3, Groups: Names(20), TransactionalIDs: Names(20), OldPartitions: 7},
		"no-quorum":        {Brokers: 3, Groups: Names(20), Voters: []int32{1, 8, 9}, Down: []int32{8, 9}},
		"hidden-topic":     {Brokers: 3, Groups: Names(20), Topics: []Topic{Orders, {Name: "salaries", Replicas: []int32{2}, Hidden: true}}},
		"hidden-quorum":    {Brokers: 3, Groups: Names(20), Alter: denyQuorum},
		"prod-eu":          {Brokers: 3, Groups: groups, TransactionalIDs: ids, Lagging: lagging, Topics: catchingUp[:1]},
		"prod-us":          {Brokers: 30, Groups: groups, TransactionalIDs: ids, Down: []int32{14}, Alter: denyAudit},
		"outage":           {Brokers: 3, Groups: groups, Lagging: lagging, Down: []int32{2}, Alter: denyAudit},
		"demo-outage":      {Brokers: 3, Groups: Names(20), Topics: []Topic{Orders}, Lagging: map[int32][]int32{43: {1, 3}}, Down: []int32{2}},
		"healing":          {Brokers: 3, Groups: groups, Lagging: map[int32][]int32{0: {2}}, Topics: []Topic{{Name: "logs", Replicas: []int32{1, 2, 3}, Lagging: []int32{2}, MinInSync: 1}}},
		"empty":            {Brokers: 3, Unused: true},
		"vendor":           {Brokers: 3, Groups: Names(20), Alter: failInternalTopics(kafkawire.ErrUnknownTopicOrPartition)},
		"hidden":           {Brokers: 3, Groups: groups, Alter: failInternalTopics(kafkawire.ErrTopicAuthorizationFailed)},
		"crashed":          {Brokers: 3, Groups: groups, Crashed: []int32{2}},
		"gone":             {Brokers: 3, Down: []int32{1, 2, 3}},
		"no-controller":    {Brokers: 3, Groups: Names(20), Alter: dropController},
		"loading":          {Brokers: 3, Groups: Names(20), Alter: loadOnBrokerOne},
		"hidden-minimum":   {Brokers: 3, Groups: Names(20), Alter: denySettings},
		"redpanda":         {Brokers: 3, Groups: Names(20), Alter: playRedpanda},
		"old-single":       {Brokers: 1, Groups: Names(20), Alter: playKafka27},
		"no-address":       {Brokers: 3, Groups: Names(20), Alter: dropAddresses},
		"one-down":         {Brokers: 3, Groups: Names(20), Topics: []Topic{Orders}, Down: []int32{1}},
		"one-replica":      {Brokers: 3, Groups: Names(20), OneReplica: true},
		"one-replica-down": {Brokers: 3, Groups: Names(20), OneReplica: true, Down: []int32{2}},
		"refused-quorum":   {Brokers: 3, Groups: Names(20), Alter: refuseQuorum},
		"no-quorum-api":    {Brokers: 3, Groups: Names(20), Alter: dropQuorumAPI},
		"poisoned":         {Brokers: 3, Groups: Names(20), Alter: failRequestsWithPoison},
	}[name]

	if !ok {
		layout, ok = sickScenes()[name]
	}
	if !ok {
		panic("democluster: there is no scene " + name)
	}
	return layout
}

// coordinators returns the rows of a FindCoordinator response, or nil for other responses.
func coordinators(resp kafkawire.Response) []kafkawire.Coordinator {
	if found, ok := resp.(*kafkawire.FindCoordinatorResponse); ok {
		return found.Coordinators
	}
	return nil
}

func fail(row *kafkawire.Coordinator, code kafkawire.ErrorCode) {
	*row = kafkawire.Coordinator{Key: row.Key, NodeID: kafkawire.NoNode, ErrorCode: code}
}

func denyAudit(_ int32, resp kafkawire.Response) {
	rows := coordinators(resp)
	for i := range rows {
		if strings.HasPrefix(rows[i].Key, "audit") {
			fail(&rows[i], kafkawire.ErrGroupAuthorizationFailed)
		}
	}
}

// failRequestsWithPoison fails all keys of a FindCoordinator request if one of them is "poison".
func failRequestsWithPoison(_ int32, resp kafkawire.Response) {
	rows := coordinators(resp)
	if slices.ContainsFunc(rows, func(row kafkawire.Coordinator) bool { return row.Key == "poison" }) {
		for i := range rows {
			fail(&rows[i], kafkawire.ErrInvalidRequest)
		}
	}
}

func dropAddresses(_ int32, resp kafkawire.Response) {
	rows := coordinators(resp)
	for i := range rows {
		rows[i].Host, rows[i].Port = "", -1
	}
}

func failInternalTopics(code kafkawire.ErrorCode) func(int32, kafkawire.Response) {
	return func(_ int32, resp kafkawire.Response) {
		if m, ok := resp.(*kafkawire.MetadataResponse); ok {
			for i := range m.Topics {
				if m.Topics[i].Internal {
					m.Topics[i] = kafkawire.MetadataTopic{Name: m.Topics[i].Name, ErrorCode: code}
				}
			}
		}
	}
}

func dropController(_ int32, resp kafkawire.Response) {
	if m, ok := resp.(*kafkawire.MetadataResponse); ok {
		m.ControllerID = kafkawire.NoNode
	}
}

func loadOnBrokerOne(node int32, resp kafkawire.Response) {
	if list, ok := resp.(*kafkawire.ListGroupsResponse); ok && node == 1 {
		list.ErrorCode = kafkawire.ErrCoordinatorLoadInProgress
	}
}

func denySettings(_ int32, resp kafkawire.Response) {
	if described, ok := resp.(*kafkawire.DescribeConfigsResponse); ok {
		for i := range described.Resources {
			described.Resources[i].ErrorCode, described.Resources[i].Settings = kafkawire.ErrTopicAuthorizationFailed, nil
		}
	}
}

// denyQuorum simulates a cluster in which coordsvc has no ACLs on the cluster resource. DescribeQuorum fails, and
// FindCoordinator fails for share partitions.
func denyQuorum(node int32, resp kafkawire.Response) {
	if m, ok := resp.(*kafkawire.MetadataResponse); ok {
		m.ClusterOperations = 0
	}

	rows := coordinators(resp)
	for i := range rows {
		if isSharePartition := strings.Count(rows[i].Key, ":") >= 2; isSharePartition {
			fail(&rows[i], kafkawire.ErrClusterAuthorizationFailed)
		}
	}

	refuseQuorum(node, resp)
}

// refuseQuorum fails DescribeQuorum with an authorization error, whatever permissions Metadata reports.
func refuseQuorum(_ int32, resp kafkawire.Response) {
	if quorum, ok := resp.(*kafkawire.DescribeQuorumResponse); ok {
		*quorum = kafkawire.DescribeQuorumResponse{ErrorCode: kafkawire.ErrClusterAuthorizationFailed}
	}
}

func playRedpanda(_ int32, resp kafkawire.Response) {
	if m, ok := resp.(*kafkawire.MetadataResponse); ok {
		m.ClusterID = "redpanda.demo"
	}
}

// playKafka27 edits the ApiVersions response, so that the brokers look like Kafka 2.7. coordsvc should then assume that
// there is no controller quorum, and that the brokers don't cap min.insync.replicas at the number of replicas. Without
// that cap, min.insync.replicas=2 blocks acks=all writes to a partition with only one replica.
func playKafka27(_ int32, resp kafkawire.Response) {
	if offered, ok := resp.(*kafkawire.APIVersionsResponse); ok {
		i := slices.IndexFunc(offered.APIs, func(api kafkawire.APIVersionRange) bool { return api.Key == kafkawire.APIKeyMetadata })
		offered.APIs[i].Max = 9
		offered.APIs = append(offered.APIs, kafkawire.APIVersionRange{Key: 4}) // LeaderAndIsr
		offered.APIs = slices.DeleteFunc(offered.APIs, func(api kafkawire.APIVersionRange) bool {
			return api.Key == kafkawire.APIKeyDescribeCluster || api.Key == kafkawire.APIKeyDescribeQuorum
		})
	}
}

// dropQuorumAPI removes DescribeQuorum from ApiVersions responses. It simulates a cluster that runs without ZooKeeper, but
// whose controller quorum coordsvc cannot inspect.
func dropQuorumAPI(_ int32, resp kafkawire.Response) {
	if offered, ok := resp.(*kafkawire.APIVersionsResponse); ok {
		offered.APIs = slices.DeleteFunc(offered.APIs, func(api kafkawire.APIVersionRange) bool { return api.Key == kafkawire.APIKeyDescribeQuorum })
	}
}
