package drill

import (
	"fmt"
	"slices"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/sync/errgroup"
)

// startTopicChurn keeps creating topics and reassigning their replicas until the returned function is called. These topics
// must not change the answers of "ok-to-stop" and "is-whole", because they always have at least two in-sync replicas, and
// their min.insync.replicas is 1.
func (r *run) startTopicChurn() (end func() error) {
	var ended atomic.Bool
	var work errgroup.Group
	var names []string
	work.Go(func() error {
		for !ended.Load() {
			name := fmt.Sprintf("drill-%d-busy-%d", r.seed, len(names))
			names = append(names, name)
			if err := r.createAndMove(name); err != nil {
				return fmt.Errorf("%v: %w", topicChurn, err)
			}
		}
		return nil
	})
	return func() error {
		ended.Store(true)
		err := work.Wait()
		r.created = append(r.created, names...)
		return err
	}
}

// createAndMove creates a topic with one partition and two replicas, and reassigns the partition to each pair of brokers
// in turn.
func (c *cluster) createAndMove(name string) error {
	const replicas = 2
	wanted := kmsg.CreateTopicsRequestTopic{Topic: name, NumPartitions: -1, ReplicationFactor: -1}
	wanted.ReplicaAssignment = []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Replicas: replicasOf(0, replicas)}}
	if err := c.create(wanted); err != nil {
		return err
	}

	p := topicPartition{name, 0}
	for step := range int32(brokers) {
		target := replicasOf(step+1, replicas)
		if err := c.reassign(p, target); err != nil {
			return err
		}
		err := c.await(func(l metadataView) error {
			if !slices.Equal(l.partitions[p].Replicas, target) {
				return fmt.Errorf("%v has not moved to brokers %v", p, target)
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}
