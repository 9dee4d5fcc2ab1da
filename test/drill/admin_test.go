package drill

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
)

// changeTimeout is how long Kafka may take to make a change, or to react to a fault.
const changeTimeout = 30 * time.Second

// administer sends an admin request to the broker that Metadata names as the controller. With KRaft, that broker forwards
// the request. administer retries until check accepts the response, or changeTimeout has passed.
func administer[Response kmsg.Response](c *cluster, request kmsg.Request, check func(Response) error) error {
	return eventually(changeTimeout, func() error {
		l, err := metadataAt(c.upToDateBroker())
		if err != nil {
			return err
		}
		if l.controller < 1 {
			return errors.New("the cluster has no active controller")
		}
		response, err := send[Response](c.Broker(l.controller), request)
		if err != nil {
			return err
		}
		if err := check(response); err != nil {
			return fmt.Errorf("%s: %w", kmsg.NameForKey(request.Key()), err)
		}
		return nil
	})
}

// errorUnless converts a Kafka error code to an error. The first argument is the error that means "already
// done", which counts as success. For example, a retried CreateTopics gets TOPIC_ALREADY_EXISTS if an
// earlier attempt created the topic.
func errorUnless(done *kerr.Error, code int16) error {
	if code == done.Code {
		return nil
	}
	return kerr.ErrorForCode(code)
}

// chooseDisks tells the brokers where to store a topic that doesn't exist yet. Partitions 0 to 2 go into each broker's
// first log directory, and partitions 3 to 5 into the second.
func (c *cluster) chooseDisks(name string) error {
	for _, b := range c.Brokers() {
		// Ask the broker to move the partitions to these directories. It returns an error because the topic doesn't exist
		// yet, but it remembers the directories and later creates the partitions there.
		request := kmsg.NewPtrAlterReplicaLogDirsRequest()
		for index, onDisk := range [][]int32{{0, 1, 2}, {3, 4, 5}} {
			topics := []kmsg.AlterReplicaLogDirsRequestDirTopic{{Topic: name, Partitions: onDisk}}
			request.Dirs = append(request.Dirs, kmsg.AlterReplicaLogDirsRequestDir{Dir: disk(b, int32(index)), Topics: topics})
		}
		err := eventually(changeTimeout, func() error {
			_, err := send[kmsg.Response](b, request)
			return err
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// createTopic creates a topic, and spreads its partitions over all brokers and disks.
func (c *cluster) createTopic(t topic, cleanupPolicy string) error {
	if err := c.chooseDisks(t.name); err != nil {
		return err
	}

	wanted := kmsg.CreateTopicsRequestTopic{Topic: t.name, NumPartitions: -1, ReplicationFactor: -1}
	wanted.Configs = []kmsg.CreateTopicsRequestTopicConfig{
		{Name: "min.insync.replicas", Value: new(strconv.Itoa(t.min))},
		{Name: "cleanup.policy", Value: &cleanupPolicy},
	}
	for p := range int32(partitions) {
		assignment := kmsg.CreateTopicsRequestTopicReplicaAssignment{Partition: p, Replicas: replicasOf(p, t.replicas)}
		wanted.ReplicaAssignment = append(wanted.ReplicaAssignment, assignment)
	}
	return c.create(wanted)
}

func (c *cluster) create(wanted kmsg.CreateTopicsRequestTopic) error {
	request := kmsg.NewPtrCreateTopicsRequest()
	request.Topics = append(request.Topics, wanted)
	return administer(c, request, func(r *kmsg.CreateTopicsResponse) error {
		return errorUnless(kerr.TopicAlreadyExists, r.Topics[0].ErrorCode)
	})
}

func (c *cluster) deleteTopic(name string) error {
	request := kmsg.NewPtrDeleteTopicsRequest()
	request.TopicNames = []string{name}
	request.Topics = []kmsg.DeleteTopicsRequestTopic{{Topic: &name}}
	return administer(c, request, func(r *kmsg.DeleteTopicsResponse) error {
		return errorUnless(kerr.UnknownTopicOrPartition, r.Topics[0].ErrorCode)
	})
}

func alterConfig(of kmsg.ConfigResourceType, name, setting, value string) kmsg.Request {
	request := kmsg.NewPtrIncrementalAlterConfigsRequest()
	request.Resources = []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: of,
		ResourceName: name,
		Configs:      []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: setting, Value: &value}},
	}}
	return request
}

// setTopicConfig changes one config of a topic.
func (c *cluster) setTopicConfig(name, setting, value string) error {
	request := alterConfig(kmsg.ConfigResourceTypeTopic, name, setting, value)
	return administer(c, request, func(r *kmsg.IncrementalAlterConfigsResponse) error {
		return kerr.ErrorForCode(r.Resources[0].ErrorCode)
	})
}

// setThrottle limits how many bytes per second a broker fetches for its throttled replicas.
func setThrottle(b *kafkatest.Broker, rate int) error {
	request := alterConfig(kmsg.ConfigResourceTypeBroker, fmt.Sprint(b.ID), "follower.replication.throttled.rate", strconv.Itoa(rate))
	return eventually(changeTimeout, func() error {
		response, err := send[*kmsg.IncrementalAlterConfigsResponse](b, request)
		if err != nil {
			return err
		}
		return kerr.ErrorForCode(response.Resources[0].ErrorCode)
	})
}

// reassign starts to move a partition to other replicas.
func (c *cluster) reassign(p topicPartition, replicas []int32) error {
	request := kmsg.NewPtrAlterPartitionAssignmentsRequest()
	request.Topics = []kmsg.AlterPartitionAssignmentsRequestTopic{{
		Topic:      p.topic,
		Partitions: []kmsg.AlterPartitionAssignmentsRequestTopicPartition{{Partition: p.partition, Replicas: replicas}},
	}}
	return administer(c, request, func(r *kmsg.AlterPartitionAssignmentsResponse) error {
		return kerr.ErrorForCode(r.ErrorCode)
	})
}

// reorder changes the order of a partition's replicas, and waits until the new first replica is the leader.
func (c *cluster) reorder(p topicPartition, replicas []int32) error {
	if err := c.reassign(p, replicas); err != nil {
		return err
	}
	return c.await(func(l metadataView) error {
		if l.partitions[p].Leader == replicas[0] {
			return nil
		}
		return errors.Join(fmt.Errorf("broker %d does not lead %v", replicas[0], p), c.electPreferred())
	})
}

// expireRecords deletes all records of a compacted topic, and waits until they are gone from every replica of partition
// p. It uses retention, because Kafka refuses DeleteRecords for an internal topic.
func (c *cluster) expireRecords(leader *kafkatest.Broker, p topicPartition) error {
	const latest, earliest = -1, -2
	end, err := listOffset(leader, p, latest)
	if err != nil {
		return err
	}
	if err := errors.Join(c.setTopicConfig(p.topic, "cleanup.policy", "delete"), c.setTopicConfig(p.topic, "retention.ms", "1")); err != nil {
		return err
	}
	err = eventually(2*changeTimeout, func() error {
		for _, b := range c.Brokers() {
			if start, err := listOffset(b, p, earliest); err != nil || start < end {
				return errors.Join(fmt.Errorf("broker %d still has the records of %v", b.ID, p), err)
			}
		}
		return nil
	})
	return errors.Join(err, c.setTopicConfig(p.topic, "cleanup.policy", "compact"))
}

func (c *cluster) electPreferred() error {
	return administer(c, kmsg.NewPtrElectLeadersRequest(), func(r *kmsg.ElectLeadersResponse) error {
		return kerr.ErrorForCode(r.ErrorCode)
	})
}

// await polls Metadata until check returns nil. After [changeTimeout], it gives up and returns the last error.
func (c *cluster) await(check func(metadataView) error) error {
	return eventually(changeTimeout, func() error {
		l, err := metadataAt(c.upToDateBroker())
		if err != nil {
			return err
		}
		return check(l)
	})
}

// restoreLeaders waits until every broker sees all replicas in sync, and each partition led by its preferred leader. It
// triggers preferred leader elections as needed.
func (c *cluster) restoreLeaders() error {
	return eventually(changeTimeout, func() error {
		for _, b := range c.Brokers() {
			l, err := metadataAt(b)
			if err != nil {
				return err
			}
			for name, p := range l.partitions {
				if len(p.ISR) < len(p.Replicas) {
					return fmt.Errorf("broker %d sees only %v in sync for %v", b.ID, p.ISR, name)
				}
			}
			for name, p := range l.partitions {
				if slices.Index(p.Replicas, p.Leader) != 0 {
					return errors.Join(fmt.Errorf("%v is not led by its preferred leader", name), c.electPreferred())
				}
			}
		}
		return nil
	})
}

func (c *cluster) activeController(usesZooKeeper bool) (id int32, err error) {
	if usesZooKeeper {
		l, err := metadataAt(c.upToDateBroker())
		return l.controller, err
	}
	quorum, err := c.describeQuorum()
	return quorum.LeaderID, err
}

func (c *cluster) describeQuorum() (quorum kmsg.DescribeQuorumResponseTopicPartition, err error) {
	err = administer(c, quorumRequest(), func(r *kmsg.DescribeQuorumResponse) error {
		if r.ErrorCode != 0 {
			return kerr.ErrorForCode(r.ErrorCode)
		}
		quorum = r.Topics[0].Partitions[0]
		return kerr.ErrorForCode(quorum.ErrorCode)
	})
	return quorum, err
}

func quorumRequest() kmsg.Request {
	request := kmsg.NewPtrDescribeQuorumRequest()
	request.Topics = []kmsg.DescribeQuorumRequestTopic{{Topic: "__cluster_metadata", Partitions: []kmsg.DescribeQuorumRequestTopicPartition{{}}}}
	return request
}

// awaitNoQuorum waits until DescribeQuorum fails, which shows that Kafka has noticed the loss of its controller quorum.
// Kafka needs a few seconds for that. Until then, coordsvc can't see the loss either.
func (c *cluster) awaitNoQuorum() error {
	return eventually(changeTimeout, func() error {
		response, err := send[*kmsg.DescribeQuorumResponse](c.upToDateBroker(), quorumRequest())
		hasLeader := err == nil && response.ErrorCode == 0 && response.Topics[0].Partitions[0].ErrorCode == 0
		if hasLeader {
			return errors.New("the quorum still has a leader")
		}
		return nil
	})
}
