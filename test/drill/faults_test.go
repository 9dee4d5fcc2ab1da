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

// fillerBytes is the size of a record that fills one fetch of a follower.
const fillerBytes = 32 << 10

// apply builds a fault, notes its repair, and waits until Kafka has reacted.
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
	case slowBroker:
		for _, p := range r.proxies {
			p.delayAll(f.api, f.delay)
		}
		return nil
	case stopZooKeeper:
		r.KillZooKeeper()
		r.revivals = append(r.revivals, func() error { return r.RestartZooKeeper(r.ctx) })
		return nil
	case freezeZooKeeper:
		r.revivals = append(r.revivals, r.ResumeZooKeeper)
		return r.PauseZooKeeper()
	case forget:
		return nil // it happens before each round of questions
	default:
		return r.remove(f.kind, b)
	}
}

// remove takes a broker out of the cluster.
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
		return r.awaitNoQuorum() // Metadata no longer changes
	}
	return r.await(func(l layout) error {
		if slices.Contains(l.brokers, b.ID) {
			return fmt.Errorf("broker %d is still in Metadata", b.ID)
		}
		return nil
	})
}

// stop stops a broker as a service manager does, which kills it if the handover hangs.
func (r *run) stop(b *kafkatest.Broker) {
	grace := 15 * time.Second
	if r.outdated[b.ID] {
		grace = time.Second // a broker that is cut off cannot hand anything over
	}
	if r.isStuck(b.ID) {
		grace = 3 * time.Second // it hands over its partitions, and then waits for its request handlers forever
	}
	_ = b.StopWithin(grace)
	_ = r.resumeHandlers(b.ID) // only closes the debugger's connection
	r.outdated[b.ID] = true
	r.down[b.ID] = true
}

// startSlowly restarts a broker, which then keeps loading its logs.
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

// damage makes the broker load a partition of __consumer_offsets with an unreadable record.
// Kafka 4 then refuses its groups. Older releases serve them without their offsets.
func (r *run) damage(b *kafkatest.Broker) error {
	p := place{offsetsTopic, (b.ID + 1) % brokers} // the broker is its second replica
	original := replicasOf(p.partition, brokers)
	truncatedKey := []byte{0, 1, 0, 100, 'g'} // announces a group name of 100 bytes
	// Only this client id may write to an internal topic.
	if err := produce(r.Broker(original[0]), p, truncatedKey, []byte{0, 0}, kgo.ClientID("__admin_client")); err != nil {
		return err
	}
	r.cleanups = append(r.cleanups, func() error {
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

// throttle keeps one replica on the broker out of sync. Kafka throttles only a replica that
// lags, so the broker misses some writes first.
func (r *run) throttle(b *kafkatest.Broker) error {
	p, leader := r.followedBy(b)
	if err := r.slowCatchUp(b, p); err != nil {
		return err
	}
	r.network.block(func(way route) bool { return replicationOf(b)(way) && way.from == b.ID })
	defer r.network.heal()
	if err := writeBacklog(leader, p, 30); err != nil {
		return err
	}
	return r.await(func(l layout) error {
		if slices.Contains(l.partitions[p].ISR, b.ID) {
			return fmt.Errorf("broker %d is still in sync for %v", b.ID, p)
		}
		return nil
	})
}

// followedBy returns a partition whose second replica is on the broker, and its preferred leader.
func (r *run) followedBy(b *kafkatest.Broker) (p place, leader *kafkatest.Broker) {
	p = place{r.topics[0].name, (b.ID + 1) % brokers}
	return p, r.Broker(replicasOf(p.partition, 1)[0])
}

// slowCatchUp throttles a follower whenever it lags, until the repair.
func (r *run) slowCatchUp(b *kafkatest.Broker, p place) error {
	r.throttled = b
	return errors.Join(
		setThrottle(b, 1),
		r.set(p.topic, "follower.replication.throttled.replicas", fmt.Sprintf("%d:%d", p.partition, b.ID)),
	)
}

// writeBacklog writes large records. A throttled follower copies one in about 10 seconds.
func writeBacklog(leader *kafkatest.Broker, p place, records int) error {
	for range records {
		if err := produce(leader, p, nil, make([]byte, fillerBytes), kgo.RequiredAcks(kgo.LeaderAck()), kgo.DisableIdempotentWrite()); err != nil {
			return err
		}
	}
	return nil
}

// cutReplication cuts the fetches from and to a broker. The controller still reaches it.
func (r *run) cutReplication(b *kafkatest.Broker) error {
	r.network.block(replicationOf(b))
	return r.await(func(l layout) error {
		for partition := range int32(partitions) {
			inSync := l.partitions[place{transactionsTopic, partition}].ISR
			if len(inSync) > 1 && slices.Contains(inSync, b.ID) {
				r.witness.survey() // a follower lags only after a write
				return fmt.Errorf("broker %d is still in sync with others", b.ID)
			}
		}
		return nil
	})
}

// failDisk puts a file in the place of the broker's second log directory.
func (r *run) failDisk(b *kafkatest.Broker) error {
	dir := disk(b, 1)
	if err := errors.Join(os.Rename(dir, dir+".failed"), os.WriteFile(dir, nil, 0o644)); err != nil {
		return err
	}
	r.revivals = append(r.revivals, func() error {
		b.Kill()
		r.down[b.ID] = true
		delete(r.frozen, b.ID)
		return errors.Join(os.Remove(dir), os.Rename(dir+".failed", dir))
	})
	return r.await(func(l layout) error {
		for partition := int32(brokers); partition < partitions; partition++ {
			if l.partitions[place{transactionsTopic, partition}].Leader == b.ID {
				return fmt.Errorf("broker %d still leads a partition on its failed disk", b.ID)
			}
		}
		return nil
	})
}
