package democluster

import (
	"fmt"
	"slices"
	"strings"

	"github.com/coordsvc/coordsvc/kafkawire"
)

// This file has the responses about groups and transactional ids.

// placeKeys assigns the groups and transactional ids to their coordinators, and sorts each coordinator's lists by id. It
// leaves out the keys in damaged partitions (see Layout.Damaged).
func (c *Cluster) placeKeys() {
	c.groups, c.transactions = map[int32][]kafkawire.ListedGroup{}, map[int32][]kafkawire.ListedTransaction{}

	states := []string{"Stable", "Stable", "Stable", "Stable", "Empty"}
	groups := slices.Clone(c.layout.OddGroups)
	for i, id := range c.layout.Groups {
		groups = append(groups, kafkawire.ListedGroup{ID: id, ProtocolType: "consumer", State: states[i%len(states)], Type: "consumer"})
	}
	slices.SortFunc(groups, func(a, b kafkawire.ListedGroup) int { return strings.Compare(a.ID, b.ID) })

	for _, group := range groups {
		if c.isInDamagedPartition(group.ID) {
			continue
		}
		node := c.leader(kafkawire.KeyTypeGroup, group.ID)
		c.groups[node] = append(c.groups[node], group)
	}

	for _, id := range slices.Sorted(slices.Values(c.layout.TransactionalIDs)) {
		if c.isInDamagedPartition(id) {
			continue
		}
		node, state := c.leader(kafkawire.KeyTypeTransaction, id), "CompleteCommit"
		if _, open := c.layout.OpenSince[id]; open {
			state = "Ongoing"
		}
		c.transactions[node] = append(c.transactions[node], kafkawire.ListedTransaction{ID: id, State: state})
	}
}

// isInDamagedPartition reports whether a key belongs to a partition that its leader could not load (see Layout.Damaged).
func (c *Cluster) isInDamagedPartition(key string) bool {
	return slices.Contains(c.layout.Damaged, c.layout.partitionOf(key))
}

// refusal returns the error code with which the given broker answers a request about the key. That is NOT_COORDINATOR if
// the broker can't serve the key, and NONE otherwise.
func (c *Cluster) refusal(node int32, t kafkawire.KeyType, key string) kafkawire.ErrorCode {
	if c.layout.Unused || c.leader(t, key) != node || c.isInDamagedPartition(key) {
		return kafkawire.ErrNotCoordinator
	}
	return kafkawire.ErrNone
}

func (c *Cluster) describeGroups(node int32, ids []string, groupType string) []kafkawire.DescribedGroup {
	rows := make([]kafkawire.DescribedGroup, len(ids))
	for n, id := range ids {
		rows[n] = kafkawire.DescribedGroup{ID: id, ErrorCode: c.refusal(node, kafkawire.KeyTypeGroup, id)}
		at, found := slices.BinarySearchFunc(c.groups[node], id, func(g kafkawire.ListedGroup, id string) int { return strings.Compare(g.ID, id) })
		switch {
		case rows[n].ErrorCode != kafkawire.ErrNone:
		case !found || c.groups[node][at].Type != groupType:
			rows[n].ErrorCode = kafkawire.ErrGroupIDNotFound
		default:
			group := c.groups[node][at]
			rows[n].State, rows[n].ProtocolType, rows[n].Members = group.State, group.ProtocolType, members(group)
			rows[n].Assignment = assignment(group, len(rows[n].Members))
			if group.State == "Stable" {
				rows[n].Assignor = "range"
			}
		}
	}
	return rows
}

func members(group kafkawire.ListedGroup) (list []kafkawire.GroupMember) {
	const perGroup = 2
	for n := 1; n <= perGroup && group.State != "Empty"; n++ {
		client := fmt.Sprintf("%.200s-%d", group.ID, n)
		list = append(list, kafkawire.GroupMember{MemberID: client + "-demo", ClientID: client, ClientHost: fmt.Sprintf("/192.0.2.%d", n)})
	}
	return list
}

// A group member that has an assignment owns partitionsPerMember partitions of demoTopic. Open transactions
// write to that topic too.
const (
	demoTopic           = "orders"
	partitionsPerMember = 6
)

// assignment returns the partitions that a group's members own. Like Kafka, it returns none for a classic group that is
// not stable.
func assignment(group kafkawire.ListedGroup, members int) *kafkawire.GroupAssignment {
	if group.Type == "classic" && group.State != "Stable" {
		return nil
	}
	member := kafkawire.MemberAssignment{Epoch: 1, Partitions: partitionsPerMember, Target: partitionsPerMember}
	return &kafkawire.GroupAssignment{Epoch: 1, Members: slices.Repeat([]kafkawire.MemberAssignment{member}, members), Topics: []kafkawire.GroupTopic{{Name: demoTopic}}}
}

// fetchOffsets responds as if the group had committed offset 0 for partition 0 of each requested topic, and nothing for
// other partitions. A request for all topics gets only demoTopic.
func (c *Cluster) fetchOffsets(node int32, req *kafkawire.OffsetFetchRequest) kafkawire.Response {
	resp := &kafkawire.OffsetFetchResponse{GroupID: req.GroupID, ErrorCode: c.refusal(node, kafkawire.KeyTypeGroup, req.GroupID)}
	if resp.ErrorCode != kafkawire.ErrNone {
		return resp
	}
	topics := req.Topics
	if req.AllTopics {
		topics = []kafkawire.OffsetFetchTopic{{Name: demoTopic, Partitions: []int32{0}}}
	}
	for _, topic := range topics {
		fetched := kafkawire.FetchedTopic{Name: topic.Name}
		for _, p := range topic.Partitions {
			fetched.Partitions = append(fetched.Partitions, kafkawire.FetchedOffset{Partition: p, Offset: -int64(min(p, 1))})
		}
		resp.Topics = append(resp.Topics, fetched)
	}
	return resp
}

func (c *Cluster) describeTransactions(node int32, ids []string) kafkawire.Response {
	resp := new(kafkawire.DescribeTransactionsResponse)
	for _, id := range ids {
		row := kafkawire.DescribedTransaction{ID: id, ErrorCode: c.refusal(node, kafkawire.KeyTypeTransaction, id), StartMillis: -1}
		at, found := slices.BinarySearchFunc(c.transactions[node], id, func(t kafkawire.ListedTransaction, id string) int { return strings.Compare(t.ID, id) })
		switch {
		case row.ErrorCode != kafkawire.ErrNone:
		case !found:
			row.ErrorCode = kafkawire.ErrTransactionalIDNotFound
		default:
			row.State = c.transactions[node][at].State
			if since, open := c.layout.OpenSince[id]; open {
				row.StartMillis = since.UnixMilli()
				row.Topics = []string{demoTopic}
			}
		}
		resp.Transactions = append(resp.Transactions, row)
	}
	return resp
}

func (c *Cluster) readShareStates(node int32, req *kafkawire.ReadShareGroupStateSummaryRequest) kafkawire.Response {
	resp := &kafkawire.ReadShareGroupStateSummaryResponse{TopicID: req.TopicID}
	for _, partition := range req.Partitions {
		key := kafkawire.SharePartition{GroupID: req.GroupID, TopicID: req.TopicID, Partition: partition}
		code := c.refusal(node, kafkawire.KeyTypeShare, key.String())
		if topic := c.topics[kafkawire.KeyTypeShare]; code == kafkawire.ErrNone && req.TopicID != topic.TopicID { // user topics have no ids here, so only the id of __share_group_state is accepted
			code = kafkawire.ErrUnknownTopicOrPartition
		}
		resp.Partitions = append(resp.Partitions, kafkawire.ShareStateSummary{Partition: partition, ErrorCode: code})
	}
	return resp
}
