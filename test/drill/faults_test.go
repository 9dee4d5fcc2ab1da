package drill

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
)

// fillerBytes is the size of each record that [writeBacklog] writes. The brokers also use it as replica.fetch.max.bytes,
// so a follower copies only one such record per fetch.
const fillerBytes = 32 << 10

// apply injects a fault, and remembers how to repair it. For most faults in a broker, it also waits until Kafka has
// reacted.
func (r *run) apply(f fault) error {
	b := r.broker(f.broker)
	switch f.kind {
	case damage:
		return r.damage(b)
	case throttle:
		return r.throttle(b)
	case cutReplication:
		return r.cutReplication(b)
	case failDisk:
		return r.failDisk(b)
	case killController:
		r.Controller(dedicatedController).Kill()
		r.controllerIsDown = true
		return nil
	case stop:
		if err := r.remove(stop, b); err != nil {
			return err
		}
		return r.awaitNoFetches(b.ID)
	case startSlowly:
		return r.startSlowly(b)
	case suspendHandlers:
		return r.suspendHandlers(b)
	case stallMetadata:
		return r.stallMetadata(b)
	case moveLeaders:
		return r.moveLeaders(b)
	case slowBroker:
		for _, p := range r.proxies {
			p.delayAll(f.api, f.delay)
		}
		return nil
	case stopZooKeeper:
		r.KillZooKeeper()
		r.repairsBeforeStart = append(r.repairsBeforeStart, func() error { return r.RestartZooKeeper(r.ctx) })
		return nil
	case freezeZooKeeper:
		r.repairsBeforeStart = append(r.repairsBeforeStart, r.ResumeZooKeeper)
		return r.PauseZooKeeper()
	case dropConnections:
		return nil // askInState drops the connections before each round of queries
	default:
		return r.remove(f.kind, b)
	}
}

// remove stops, kills, freezes or cuts off a broker, and waits until Kafka has noticed.
func (r *run) remove(how kind, b *kafkatest.Broker) error {
	switch how {
	case stop:
		r.stop(b)
	case kill:
		b.Kill()
		r.down[b.ID] = true
	case freeze:
		r.frozen[b.ID] = true
		if err := b.Pause(); err != nil {
			return err
		}
	case cutFromControllers:
		r.network.block(func(way route) bool {
			return way.crosses(b.ID) && (way.traffic == toController || way.traffic == toZooKeeper)
		})
	case cut:
		r.network.block(func(way route) bool { return way.crosses(b.ID) && way.traffic != fromCoordsvc })
	}
	r.outdated[b.ID] = true

	if !r.usesZooKeeper() && r.quorumIsLost() {
		return r.awaitNoQuorum() // without a quorum, the broker is never dropped from Metadata
	}
	return r.await(func(l metadataView) error {
		if slices.Contains(l.brokers, b.ID) {
			return fmt.Errorf("broker %d is still in Metadata", b.ID)
		}
		return nil
	})
}

// stop stops a broker as systemd would: it asks for a controlled shutdown, and kills the broker if that takes too long.
func (r *run) stop(b *kafkatest.Broker) {
	grace := 15 * time.Second
	if r.outdated[b.ID] {
		grace = time.Second // a broker that is cut off or stalled can't complete a controlled shutdown
	}
	if r.isStuck(b.ID) {
		grace = 3 * time.Second // the broker gives up its partitions, but then waits forever for its handlers
	}
	_ = b.StopWithin(grace)
	_ = r.resumeHandlers(b.ID) // the broker has exited, so this only disconnects the debugger that suspended its handlers
	r.outdated[b.ID] = true
	r.down[b.ID] = true
	_ = r.resumeMetadata(b.ID) // if this cleanup fails, so does the next start
}

// startSlowly restarts a broker, and keeps it in the log-loading phase until the function in r.starting is called.
func (r *run) startSlowly(b *kafkatest.Broker) error {
	if err := r.remove(stop, b); err != nil {
		return err
	}
	finish, err := b.StartSlowly(r.ctx)
	if err != nil {
		return err
	}
	delete(r.down, b.ID)
	r.starting[b.ID] = finish
	return nil
}

func (r *run) suspendHandlers(b *kafkatest.Broker) error {
	resume, err := b.SuspendHandlers()
	if err != nil {
		return err
	}
	r.stuck[b.ID] = resume
	r.stuckSince = time.Now()
	return nil
}

// damage writes a corrupt record to a partition of __consumer_offsets. It then makes broker b the partition's leader, so
// that b has to load the record. Kafka 4 then refuses requests for the partition's groups. Older versions serve the groups
// without their offsets.
func (r *run) damage(b *kafkatest.Broker) error {
	p := topicPartition{offsetsTopic, (b.ID + 1) % brokers} // a partition whose second replica is on b
	original := replicasOf(p.partition, brokers)
	truncatedKey := []byte{0, 1, 0, 100, 'g'} // announces a group name of 100 bytes
	// Only this client id may write to an internal topic.
	if err := produce(r.Broker(original[0]), p, truncatedKey, []byte{0, 0}, kgo.ClientID("__admin_client")); err != nil {
		return err
	}
	r.repairsAfterStart = append(r.repairsAfterStart, func() error {
		if err := r.expireRecords(b, p); err != nil {
			return err
		}
		return r.reorder(p, original)
	})
	return r.reorder(p, replicasOf(p.partition+1, brokers))
}

func replicationOf(b *kafkatest.Broker) func(route) bool {
	return func(way route) bool { return way.crosses(b.ID) && strings.Contains(way.clientID, "fetcher") }
}

// throttle makes one of the broker's replicas drop out of the ISR, and uses a replication throttle to keep it out.
func (r *run) throttle(b *kafkatest.Broker) error {
	p, leader := r.followedBy(b)
	if err := r.slowCatchUp(b, p); err != nil {
		return err
	}

	// Kafka doesn't throttle a replica that is in sync. So block the broker's fetches until the replica has left the ISR.
	r.network.block(func(way route) bool { return replicationOf(b)(way) && way.from == b.ID })
	defer r.network.heal()
	if err := writeBacklog(leader, p, 30); err != nil {
		return err
	}
	return r.await(func(l metadataView) error {
		if slices.Contains(l.partitions[p].ISR, b.ID) {
			return fmt.Errorf("broker %d is still in sync for %v", b.ID, p)
		}
		return nil
	})
}

// followedBy finds a partition in which broker b is the second replica (a follower). It also returns the partition's
// preferred leader.
func (r *run) followedBy(b *kafkatest.Broker) (p topicPartition, leader *kafkatest.Broker) {
	p = topicPartition{r.topics[0].name, (b.ID + 1) % brokers}
	return p, r.Broker(replicasOf(p.partition, 1)[0])
}

// slowCatchUp throttles the broker's replica of p, so that the replica stays out of sync once it lags. The throttle stays
// until run.repair lifts it.
func (r *run) slowCatchUp(b *kafkatest.Broker, p topicPartition) error {
	r.throttled = b
	return errors.Join(
		setThrottle(b, 1),
		r.setTopicConfig(p.topic, "follower.replication.throttled.replicas", fmt.Sprintf("%d:%d", p.partition, b.ID)),
	)
}

// writeBacklog writes large records. A throttled follower needs about 10 seconds to copy each record.
func writeBacklog(leader *kafkatest.Broker, p topicPartition, records int) error {
	for range records {
		if err := produce(leader, p, nil, make([]byte, fillerBytes), kgo.RequiredAcks(kgo.LeaderAck()), kgo.DisableIdempotentWrite()); err != nil {
			return err
		}
	}
	return nil
}

// cutReplication blocks all replica fetches from and to a broker. The broker stays connected to the controller.
func (r *run) cutReplication(b *kafkatest.Broker) error {
	r.network.block(replicationOf(b))
	return r.await(func(l metadataView) error {
		for partition := range int32(partitions) {
			inSync := l.partitions[topicPartition{transactionsTopic, partition}].ISR
			if len(inSync) > 1 && slices.Contains(inSync, b.ID) {
				r.witness.survey() // writes to every partition, because a follower lags only once it has missed a write
				return fmt.Errorf("broker %d is still in sync with others", b.ID)
			}
		}
		return nil
	})
}

// failDisk simulates a disk failure by replacing the broker's second log directory with a plain file.
func (r *run) failDisk(b *kafkatest.Broker) error {
	dir := disk(b, 1)
	if err := errors.Join(os.Rename(dir, dir+".failed"), os.WriteFile(dir, nil, 0o644)); err != nil {
		return err
	}
	r.repairsBeforeStart = append(r.repairsBeforeStart, func() error {
		b.Kill()
		r.down[b.ID] = true
		delete(r.frozen, b.ID)
		return errors.Join(os.Remove(dir), os.Rename(dir+".failed", dir))
	})
	return r.await(func(l metadataView) error {
		for partition := int32(brokers); partition < partitions; partition++ {
			if l.partitions[topicPartition{transactionsTopic, partition}].Leader == b.ID {
				return fmt.Errorf("broker %d still leads a partition on its failed disk", b.ID)
			}
		}
		return nil
	})
}
