package democluster

import (
	"slices"
	"sync/atomic"

	"github.com/coordsvc/coordsvc/kafkawire"
)

// sickScenes returns layouts for [Scene], keyed by name. Most of them simulate something other than a stopped broker, such
// as a failed disk or a lost controller quorum.
func sickScenes() map[string]Layout {
	groups := Names(20)
	dedicated := []int32{7, 8, 9}
	scratch := Topic{Name: "scratch", Replicas: []int32{1}, MinInSync: 1}
	aroundFour := []Topic{{Name: "ledger", Replicas: []int32{1, 4}, MinInSync: 2}, {Name: "logs", Replicas: []int32{2, 4, 3}, MinInSync: 1}}
	return map[string]Layout{
		"damaged":            {Brokers: 3, Groups: groups, TransactionalIDs: groups, Damaged: []int32{43}},
		"failed-disk":        {Brokers: 3, Groups: groups, Topics: []Topic{scratch}, Alter: failDiskOnBroker1},
		"failed-disks":       {Brokers: 3, Groups: groups, TransactionalIDs: groups, Alter: failDiskOnBroker2},
		"cut-off":            {Brokers: 3, Unused: true, Topics: []Topic{Orders}, Voters: dedicated, Observers: []int32{2, 3}, Alter: cutOffOne},
		"unheard-topic":      {Brokers: 3, Groups: groups, Topics: []Topic{scratch}, Alter: missTopic(scratch.Name)},
		"frozen":             {Brokers: 3, Groups: groups, Crashed: []int32{1, 3}, Alter: loseQuorum},
		"behind":             {Brokers: 3, Groups: groups, Voters: dedicated, Observers: []int32{2, 3}, Alter: addObserver(1, false)},
		"stale":              {Brokers: 3, Groups: groups, Topics: []Topic{Orders}, Stale: []int32{3}},
		"migration":          {Brokers: 3, Groups: groups, Alter: playMigration(kafkawire.ErrNone)},
		"zookeeper":          {Brokers: 3, Groups: groups, Alter: playMigration(kafkawire.ErrNotController)},
		"migration-frozen":   {Brokers: 3, Groups: groups, Alter: playMigration(kafkawire.ErrRequestTimedOut)},
		"no-listener":        {Brokers: 4, Unused: true, Topics: aroundFour, Alter: hideFour},
		"no-listener-hidden": {Brokers: 4, Unused: true, Topics: []Topic{{Name: "ledger", Replicas: []int32{1, 4}, Hidden: true}}, Alter: hideFourAndTopics},
		"racks":              {Brokers: 3, Groups: groups, Voters: dedicated, Observers: []int32{1, 2, 3}, Down: []int32{9}},
		"starting":           {Brokers: 2, Groups: groups, Voters: dedicated, Observers: []int32{2}, Down: []int32{1}},
		"loading-logs":       {Brokers: 3, Groups: groups, Topics: []Topic{Orders, scratch}, Voters: dedicated, Observers: []int32{2, 3}, Down: []int32{1}, Alter: addObserver(1, true)},
		"no-controllers":     {Brokers: 3, Groups: groups, Topics: []Topic{Orders}, Voters: dedicated, Down: dedicated, Crashed: []int32{3}},
		"observer":           {Brokers: 3, Groups: groups, Alter: addObserver(8, true)},
		"new-disk":           {Brokers: 3, Groups: groups, Voters: dedicated, Observers: []int32{1, 2, 3}, Down: []int32{9}, Alter: addObserver(9, true)},
	}
}

// editPartitions calls the given function for each partition in a Metadata response. It copies the partitions first,
// because all responses share them.
func editPartitions(resp kafkawire.Response, edit func(topic string, p *kafkawire.MetadataPartition)) {
	m, ok := resp.(*kafkawire.MetadataResponse)
	if !ok {
		return
	}
	for i := range m.Topics {
		topic := &m.Topics[i]
		topic.Partitions = slices.Clone(topic.Partitions)
		for j := range topic.Partitions {
			edit(topic.Name, &topic.Partitions[j])
		}
	}
}

// failDiskOnBroker1 simulates a failed disk on broker 1. The broker's replicas of the topic "scratch" and of
// __consumer_offsets-43 go offline. That partition stores the group billing-daily.
func failDiskOnBroker1(_ int32, resp kafkawire.Response) {
	editPartitions(resp, func(topic string, p *kafkawire.MetadataPartition) {
		switch {
		case topic == "scratch":
			p.Leader = kafkawire.NoNode
			p.OfflineReplicas = []int32{1}
		case topic == "__consumer_offsets" && p.Partition == 43:
			p.ISR = []int32{2, 3}
			p.OfflineReplicas = []int32{1}
		}
	})
}

// failDiskOnBroker2 simulates a failed disk on broker 2. The disk held the only replica of partition 43 of each
// internal topic.
func failDiskOnBroker2(_ int32, resp kafkawire.Response) {
	editPartitions(resp, func(_ string, p *kafkawire.MetadataPartition) {
		if two := []int32{2}; p.Partition == 43 {
			*p = kafkawire.MetadataPartition{
				Partition: p.Partition, Leader: kafkawire.NoNode, ErrorCode: kafkawire.ErrLeaderNotAvailable, Replicas: two, ISR: two, OfflineReplicas: two,
			}
		}
	})
	rows := coordinators(resp)
	for i := range rows {
		if new(Layout).partitionOf(rows[i].Key) == 43 {
			fail(&rows[i], kafkawire.ErrCoordinatorNotAvailable)
		}
	}
}

// cutOffOne simulates that Kafka has fenced broker 1. The other brokers no longer list broker 1, but broker 1 doesn't
// know that, and still describes a healthy cluster.
func cutOffOne(node int32, resp kafkawire.Response) {
	if node == 1 {
		return
	}
	if m, ok := resp.(*kafkawire.MetadataResponse); ok {
		m.Brokers = m.Brokers[1:]
		m.ControllerID = node
	}
	editPartitions(resp, func(_ string, p *kafkawire.MetadataPartition) {
		p.ISR = slices.DeleteFunc(slices.Clone(p.ISR), func(replica int32) bool { return replica == 1 })
		p.Leader = p.ISR[0]
		p.OfflineReplicas = []int32{1}
	})
}

// missTopic makes every second DescribeConfigs request for the named topic fail as if the topic were unknown: the first,
// the third, and so on.
func missTopic(name string) func(int32, kafkawire.Response) {
	var requests atomic.Int32
	return func(_ int32, resp kafkawire.Response) {
		described, ok := resp.(*kafkawire.DescribeConfigsResponse)
		if !ok {
			return
		}
		for i := range described.Resources {
			if d := &described.Resources[i]; d.Name == name && requests.Add(1)%2 == 1 {
				d.ErrorCode = kafkawire.ErrUnknownTopicOrPartition
				d.Settings = nil
			}
		}
	}
}

func loseQuorum(_ int32, resp kafkawire.Response) {
	if quorum, ok := resp.(*kafkawire.DescribeQuorumResponse); ok {
		*quorum = kafkawire.DescribeQuorumResponse{ErrorCode: kafkawire.ErrRequestTimedOut}
	}
}

// addObserver adds a node to the observers in DescribeQuorum responses. The node is caught up if the argument current
// is true, and five seconds behind otherwise.
func addObserver(node int32, current bool) func(int32, kafkawire.Response) {
	return func(_ int32, resp kafkawire.Response) {
		quorum, ok := resp.(*kafkawire.DescribeQuorumResponse)
		if !ok {
			return
		}
		observer := quorum.Partition.Voters[0]
		observer.NodeID = node
		if !current {
			observer.LastFetchMillis -= 5000
			observer.LastCaughtUpMillis -= 5000
		}
		quorum.Partition.Observers = append(quorum.Partition.Observers, observer)
	}
}

// playMigration simulates brokers in ZooKeeper mode that answer ListPartitionReassignments with the given error code.
// During a migration to KRaft, brokers forward that request to the controller quorum, so coordsvc uses it to test the
// quorum. For example, ErrRequestTimedOut simulates a migration whose quorum is down.
func playMigration(ofQuorum kafkawire.ErrorCode) func(int32, kafkawire.Response) {
	const leaderAndIsr = 4
	return func(_ int32, resp kafkawire.Response) {
		switch resp := resp.(type) {
		case *kafkawire.APIVersionsResponse:
			i := slices.IndexFunc(resp.APIs, func(api kafkawire.APIVersionRange) bool { return api.Key == kafkawire.APIKeyDescribeQuorum })
			resp.APIs[i].Key = leaderAndIsr
		case *kafkawire.ListPartitionReassignmentsResponse:
			resp.ErrorCode = ofQuorum
		}
	}
}

// hideFour simulates a broker 4 that is healthy, but lacks the listener that coordsvc uses, so Metadata leaves it out.
func hideFour(node int32, resp kafkawire.Response) {
	addObserver(4, true)(node, resp)
	if m, ok := resp.(*kafkawire.MetadataResponse); ok {
		m.Brokers = m.Brokers[:3]
	}
	editPartitions(resp, func(_ string, p *kafkawire.MetadataPartition) { p.OfflineReplicas = []int32{4} })
}

// hideFourAndTopics leaves broker 4 out of Metadata, as hideFour does. It also simulates ACLs that hide some
// topics from coordsvc.
func hideFourAndTopics(node int32, resp kafkawire.Response) {
	hideFour(node, resp)
	if m, ok := resp.(*kafkawire.MetadataResponse); ok && len(m.Topics) == 0 {
		m.Topics = []kafkawire.MetadataTopic{{Name: "any", ErrorCode: kafkawire.ErrTopicAuthorizationFailed}}
	}
}
