package drill

import (
	"errors"
	"fmt"
	"maps"
	"slices"
)

// This file determines Kafka's real condition, without asking coordsvc. It uses only the injected faults and the results
// of the drill's own Kafka requests.

// isCutOff reports whether a broker is running, but cannot reach the controllers or ZooKeeper.
func (r *run) isCutOff(id int32) bool {
	return r.outdated[id] && !r.down[id] && !r.frozen[id] && !r.isStarting(id) && !r.isStalled(id)
}

// isStalled reports whether a broker is running, but has stopped applying metadata.
func (r *run) isStalled(id int32) bool { return r.stalled[id] != nil }

// isStarting reports whether a broker is running, but still loading its logs.
func (r *run) isStarting(id int32) bool { return r.starting[id] != nil }

// isKnownToBeStarting reports whether a broker is starting in a cluster where coordsvc can detect that. coordsvc learns of
// a starting broker from the KRaft controller quorum, so the result is always false in a ZooKeeper cluster.
func (r *run) isKnownToBeStarting(id int32) bool { return r.isStarting(id) && !r.usesZooKeeper() }

// isSlow reports whether the proxy delays the broker's OffsetFetch responses to coordsvc.
func (r *run) isSlow(id int32) bool { return r.hasFault(id, slowBroker) }

// mayLookSilent reports whether coordsvc is allowed to mistake the broker for a hung one because it is slow. By design,
// coordsvc gives up on a broker after two probes time out, and may then say that commits fail on it. The drill accepts
// this mistake, unless it called coordsvc with a long timeout.
func (r *run) mayLookSilent(id int32) bool { return r.isSlow(id) && !r.usesLongTimeout }

// zooKeeperLooksDown reports whether coordsvc may conclude that ZooKeeper is down even though it is running. By design,
// coordsvc blames ZooKeeper when a broker doesn't answer requests for topic configs. But the broker may just be cut off,
// or have stuck request handlers.
func (r *run) zooKeeperLooksDown() bool {
	return r.usesZooKeeper() && len(r.cutOff())+len(r.stuck) > 0
}

// cutOff returns the sorted ids of the running brokers that can't reach the controllers or ZooKeeper.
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
	lostVoters := len(r.outdated) - len(r.starting) - len(r.stalled) // a node votes even while its broker is starting or stalled
	return lostVoters > brokers/2
}

// diskHasFailed reports whether the drill has made one of the broker's log directories fail.
func (r *run) diskHasFailed(id int32) bool { return r.hasFault(id, failDisk) }

// hasFault reports whether a fault of the given kind currently affects the broker.
func (r *run) hasFault(id int32, by kind) bool {
	hits := func(f fault) bool { return f.kind == by && r.broker(f.broker).ID == id }
	return r.faulty && slices.ContainsFunc(r.faults, hits)
}

// faultyBrokers returns the brokers that currently have a fault.
func (r *run) faultyBrokers() (ids []int32) {
	for _, f := range r.faults {
		if r.faulty && f.kind.hitsBroker() {
			ids = append(ids, r.broker(f.broker).ID)
		}
	}
	return slices.Compact(ids)
}

// surelyWorking counts the partitions of a topic that coordsvc must report as working. A partition counts if it accepted
// the drill's test write and its leader responds within coordsvc's timeout (see [run.mayLookSilent]).
func (r *run) surelyWorking(found survey, topic string) (count int) {
	for p, a := range found {
		if p.topic == topic && r.surelyWorks(a) {
			count++
		}
	}
	return count
}

func (r *run) surelyWorks(a attempt) bool { return a.err == nil && !r.mayLookSilent(a.leader) }

// isListed reports whether the cluster's current Metadata lists the broker.
func (r *run) isListed(id int32) bool {
	l, err := metadataAt(r.upToDateBroker())
	return err == nil && slices.Contains(l.brokers, id)
}

// checkHealthy returns an error unless every broker is running, every replica is in sync, and every write works.
func (r *run) checkHealthy(found survey) error {
	if len(r.outdated) > 0 {
		return fmt.Errorf("brokers %v are down, starting, frozen, stalled or cut off", slices.Sorted(maps.Keys(r.outdated)))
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
