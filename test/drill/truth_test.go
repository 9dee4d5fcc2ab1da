package drill

import (
	"fmt"
	"maps"
	"slices"
)

// This file says what is true about Kafka. It knows only what the drill did and what the witness found.

// isCutOff reports whether a broker is running, but cannot reach the controllers or ZooKeeper.
func (r *run) isCutOff(id int32) bool { return r.outdated[id] && !r.down[id] && !r.frozen[id] }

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
	return len(r.outdated) > brokers/2
}

// diskHasFailed reports whether the drill has taken a log directory from a broker.
func (r *run) diskHasFailed(id int32) bool {
	failed := func(f fault) bool { return f.kind == failDisk && r.broker(f.broker).ID == id }
	return r.faulty && slices.ContainsFunc(r.faults, failed)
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

// isListed reports whether the Metadata of an informed broker has a broker.
func (r *run) isListed(id int32) bool {
	l, err := layoutAt(r.informed())
	return err == nil && slices.Contains(l.brokers, id)
}

// flaw returns an error unless every broker is running, every replica is in sync, and every write works.
func (r *run) flaw(found survey) error {
	if len(r.outdated) > 0 {
		return fmt.Errorf("brokers %v are down, frozen or cut off", slices.Sorted(maps.Keys(r.outdated)))
	}
	for p, a := range found {
		if a.inSync < a.replicas {
			return fmt.Errorf("%v has %d of %d replicas in sync", p, a.inSync, a.replicas)
		}
	}
	return found.failure(nil)
}
