package drill

import (
	"errors"
	"fmt"
	"maps"
	"slices"
)

// This file says what is true about Kafka. It knows only what the drill did and what the witness found.

// isCutOff reports whether a broker is running, but cannot reach the controllers or ZooKeeper.
func (r *run) isCutOff(id int32) bool {
	return r.outdated[id] && !r.down[id] && !r.frozen[id] && !r.isStarting(id)
}

// isStarting reports whether a broker is running, but still loading its logs.
func (r *run) isStarting(id int32) bool { return r.starting[id] != nil }

// isKnownToBeStarting reports whether coordsvc can tell that a broker is starting. Only the controller quorum shows that.
func (r *run) isKnownToBeStarting(id int32) bool { return r.isStarting(id) && !r.usesZooKeeper() }

// isSlow reports whether the coordinator of a broker answers coordsvc late.
func (r *run) isSlow(id int32) bool { return r.isHit(id, slowBroker) }

// mayLookSilent reports whether coordsvc may say that commits to a broker fail, although they work. Two probes that
// get no answer in time count as evidence by design.
func (r *run) mayLookSilent(id int32) bool { return r.isSlow(id) && !r.patient }

// zooKeeperLooksDown reports whether a broker leaves requests for topic configs unanswered, although ZooKeeper may be
// up. That counts as evidence by design.
func (r *run) zooKeeperLooksDown() bool {
	return r.usesZooKeeper() && len(r.cutOff())+len(r.stuck) > 0
}

// cutOff returns the brokers that are cut off, in order.
func (r *run) cutOff() []int32 {
	ids := slices.Sorted(maps.Keys(r.outdated))
	return slices.DeleteFunc(ids, func(id int32) bool { return !r.isCutOff(id) })
}

// quorumIsLost reports whether the controller quorum or ZooKeeper is down.
func (r *run) quorumIsLost() bool {
	if r.usesZooKeeper() {
		return r.faulty && r.has(stopZooKeeper, freezeZooKeeper)
	}
	if r.dedicated {
		return r.controllerIsDown
	}
	lostVoters := len(r.outdated) - len(r.starting) // a node votes before it loads its logs
	return lostVoters > brokers/2
}

// diskHasFailed reports whether the drill has taken a log directory from a broker.
func (r *run) diskHasFailed(id int32) bool { return r.isHit(id, failDisk) }

// isHit reports whether a broker has a kind of fault now.
func (r *run) isHit(id int32, by kind) bool {
	hits := func(f fault) bool { return f.kind == by && r.broker(f.broker).ID == id }
	return r.faulty && slices.ContainsFunc(r.faults, hits)
}

// hitBrokers returns the brokers that have a fault now.
func (r *run) hitBrokers() (ids []int32) {
	for _, f := range r.faults {
		if r.faulty && f.kind.hitsBroker() {
			ids = append(ids, r.broker(f.broker).ID)
		}
	}
	return slices.Compact(ids)
}

// surelyWorking returns in how many partitions of a topic a write works, and coordsvc has no reason to doubt that.
func (r *run) surelyWorking(found survey, topic string) (count int) {
	for p, a := range found {
		if p.topic == topic && r.surelyWorks(a) {
			count++
		}
	}
	return count
}

func (r *run) surelyWorks(a attempt) bool { return a.err == nil && !r.mayLookSilent(a.leader) }

// isListed reports whether the Metadata of an informed broker has a broker.
func (r *run) isListed(id int32) bool {
	l, err := layoutAt(r.informed())
	return err == nil && slices.Contains(l.brokers, id)
}

// flaw returns an error unless every broker is running, every replica is in sync, and every write works.
func (r *run) flaw(found survey) error {
	if len(r.outdated) > 0 {
		return fmt.Errorf("brokers %v are down, starting, frozen or cut off", slices.Sorted(maps.Keys(r.outdated)))
	}
	if r.controllerIsDown {
		return errors.New("the dedicated controller is down")
	}
	for p, a := range found {
		if a.inSync < a.replicas {
			return fmt.Errorf("%v has %d of %d replicas in sync", p, a.inSync, a.replicas)
		}
	}
	return found.failure(nil)
}
