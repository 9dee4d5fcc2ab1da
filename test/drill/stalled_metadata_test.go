package drill

import (
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/sync/errgroup"

	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
)

// This file makes a KRaft broker stop applying metadata, and moves leaders without that broker noticing.

// noticeableLag is the number of unapplied metadata records at which coordsvc must notice a stalled broker. An idle
// controller writes that many in four seconds.
const noticeableLag = 8

// stallMetadata makes broker b hang while it creates a partition. The broker leads that partition, so no ISR shrinks to
// give the fault away.
func (r *run) stallMetadata(b *kafkatest.Broker) error {
	p := topicPartition{fmt.Sprintf("drill-%d-stall", r.seed), 0}
	r.created = append(r.created, p.topic)
	if err := r.chooseDisks(p.topic); err != nil {
		return err
	}
	wanted := kmsg.CreateTopicsRequestTopic{Topic: p.topic, NumPartitions: -1, ReplicationFactor: -1}
	wanted.ReplicaAssignment = []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Replicas: replicasOf(b.ID-1, brokers)}}
	resume, err := b.StallMetadata(r.ctx, filepath.Join(disk(b, 0), p.String()), func() error { return r.create(wanted) })
	if err != nil {
		return err
	}
	r.stalled[b.ID] = resume
	r.stalledSince = time.Now()
	r.outdated[b.ID] = true

	stalledAt, err := appliedOffset(b)
	if err != nil {
		return err
	}
	return awaitApplied(r.upToDateBroker(), stalledAt+noticeableLag)
}

// resumeMetadata ends a broker's stall, if it has one. Unless the broker is down, it also waits until the broker has
// caught up.
func (r *run) resumeMetadata(id int32) error {
	resume := r.stalled[id]
	if resume == nil {
		return nil
	}
	delete(r.stalled, id)
	if err := resume(); err != nil || r.down[id] {
		return err
	}

	current, err := appliedOffset(r.upToDateBroker())
	if err != nil {
		return err
	}
	delete(r.outdated, id)
	return awaitApplied(r.Broker(id), current)
}

// appliedOffset returns the offset of the last metadata record that a KRaft broker has applied.
func appliedOffset(b *kafkatest.Broker) (int64, error) {
	request := &kmsg.ApiVersionsRequest{ClientSoftwareName: "drill", ClientSoftwareVersion: "1"}
	response, err := send[*kmsg.ApiVersionsResponse](b, request)
	if err != nil {
		return 0, err
	}
	return response.FinalizedFeaturesEpoch, kerr.ErrorForCode(response.ErrorCode)
}

func awaitApplied(b *kafkatest.Broker, offset int64) error {
	return eventually(changeTimeout, func() error {
		applied, err := appliedOffset(b)
		if err == nil && applied < offset {
			return fmt.Errorf("broker %d has applied metadata up to offset %d, but not %d", b.ID, applied, offset)
		}
		return err
	})
}

// moveLeaders makes broker b the leader of the partitions on its first disk. If b is stalled, it never takes over, so
// writes fail although the ISRs stay full. If another broker is stalled, that broker drops out of the ISRs without knowing.
func (r *run) moveLeaders(b *kafkatest.Broker) error {
	l, err := metadataAt(r.upToDateBroker())
	if err != nil {
		return err
	}
	original := map[topicPartition][]int32{}
	moved := map[topicPartition][]int32{}
	for _, name := range []string{offsetsTopic, transactionsTopic, r.topics[0].name} {
		for partition := range int32(brokers) {
			p := topicPartition{name, partition}
			replicas := l.partitions[p].Replicas
			if i := slices.Index(replicas, b.ID); i > 0 {
				original[p] = replicas
				moved[p] = slices.Concat(replicas[i:], replicas[:i])
			}
		}
	}
	r.repairsAfterStart = append(r.repairsAfterStart, func() error { return r.reorderAll(original) })
	if err := r.reorderAll(moved); err != nil || r.isStalled(b.ID) {
		return err
	}

	return r.await(func(l metadataView) error {
		for p := range moved {
			if slices.ContainsFunc(l.partitions[p].ISR, r.isStalled) {
				r.witness.survey() // writes to every partition, because a follower lags only once it has missed a write
				return fmt.Errorf("the stalled broker is still in sync for %v", p)
			}
		}
		return nil
	})
}

// reorderAll calls [cluster.reorder] for several partitions at once.
func (c *cluster) reorderAll(replicas map[topicPartition][]int32) error {
	var changes errgroup.Group
	for p, order := range replicas {
		changes.Go(func() error { return c.reorder(p, order) })
	}
	return changes.Wait()
}

// isStalledAt reports whether the address belongs to a stalled broker.
func (r *run) isStalledAt(addr string) bool {
	return slices.ContainsFunc(r.Brokers(), func(b *kafkatest.Broker) bool { return r.isStalled(b.ID) && r.listenerOf(b) == addr })
}

// stalledBrokerNames reports whether a stalled broker's Metadata names the given broker as the leader of p.
func (r *run) stalledBrokerNames(leader int32, p topicPartition) bool {
	for id := range r.stalled {
		if l, err := metadataAt(r.Broker(id)); err == nil && l.partitions[p].Leader == leader {
			return true
		}
	}
	return false
}
