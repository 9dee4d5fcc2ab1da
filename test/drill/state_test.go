package drill

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

const zooKeeperRelease = "2.8.2"

var releases = []string{"4.4.0", "3.9.2", zooKeeperRelease}

// A role is a placeholder for a broker id, needed because the drill plans its faults before Kafka has elected a controller.
// Role 0 is the active controller, or broker 1 if the controller is dedicated. The next roles take the next ids, wrapping
// around: if Kafka elects broker 2, roles 0, 1 and 2 are brokers 2, 3 and 1. Because replicas are spread evenly, a plan
// works the same way whichever broker Kafka elects.
type role int

// String prints the roles as A, B and C.
func (r role) String() string { return string(rune('A' + r)) }

// A kind is a type of fault. The drill injects faults in the order of these constants, because the first kinds need a
// working controller, which the kinds further down may break.
type kind int

const (
	damage kind = iota
	throttle
	cutReplication
	failDisk
	killController // kills the dedicated controller
	stop
	kill
	freeze
	cutFromControllers
	cut
	startSlowly
	quickRestart
	briefPause
	suspendHandlers
	stallMetadata
	moveLeaders // makes a broker the leader of more partitions, which is harmless unless a broker is stalled
	slowBroker
	stopZooKeeper
	freezeZooKeeper
	dropConnections // this kind and all kinds below it leave Kafka healthy
	slowLink
	loseResponse
	delayResponse
	cutConnection
	topicChurn
	kinds // the number of kinds
)

var kindNames = [kinds]string{
	"damage a partition", "throttle a replica", "cut replication", "fail a disk", "kill the dedicated controller",
	"stop", "kill", "freeze", "cut from the controllers", "cut from all nodes", "a slow start", "a quick restart", "a brief pause",
	"stuck request handlers", "stalled metadata", "move leaders",
	"a slow broker", "stop ZooKeeper", "freeze ZooKeeper", "silently drop connections",
	"a slow link", "lose a response", "delay a response", "cut a connection", "topic creation and reassignment",
}

func (k kind) String() string { return kindNames[k] }

func (k kind) hitsBroker() bool { return k <= slowBroker && k != killController && k != moveLeaders }

func (k kind) hitsZooKeeper() bool { return k == stopZooKeeper || k == freezeZooKeeper }

func (k kind) hitsKafka() bool { return k < dropConnections }

func (k kind) hitsResponse() bool { return k >= loseResponse && k <= cutConnection }

// removesBroker reports whether this kind of fault takes the broker out of the cluster until the drill repairs the fault.
func (k kind) removesBroker() bool { return k >= stop && k <= startSlowly }

type fault struct {
	kind   kind
	broker role
	api    kmsg.Key      // the API whose responses are affected
	count  int           // how many responses are affected
	delay  time.Duration // how late a slow broker responds
}

func (f fault) String() string {
	if f.kind.hitsResponse() {
		return fmt.Sprintf("%v (%d of %s)", f.kind, f.count, f.api.Name())
	}
	if f.kind == slowBroker {
		return fmt.Sprintf("%v (%v, %v for %s)", f.kind, f.broker, f.delay, f.api.Name())
	}
	if f.kind == moveLeaders {
		return fmt.Sprintf("%v (to %v)", f.kind, f.broker)
	}
	if !f.kind.hitsBroker() {
		return f.kind.String()
	}
	return fmt.Sprintf("%v (%v)", f.kind, f.broker)
}

// excludes reports whether the two faults can't be injected together.
func (f fault) excludes(other fault) bool {
	if f.kind.removesBroker() && other.kind.removesBroker() {
		return f.broker == other.broker
	}
	bothZooKeeper := f.kind.hitsZooKeeper() && other.kind.hitsZooKeeper()
	return f.kind == other.kind || bothZooKeeper
}

type topic struct {
	name     string
	replicas int
	min      int
}

// A state is one scenario of the drill: a cluster configuration with faults. The seed determines all of its fields.
type state struct {
	seed        uint64
	release     string
	topics      []topic // the user topics; the first always has more than one replica
	internalMin int
	faults      []fault
	secure      bool   // coordsvc uses TLS and logs in
	order       []role // the order of the brokers, both in the bootstrap list and as candidates for a stop
}

func (s state) usesZooKeeper() bool { return s.release == zooKeeperRelease }

// hasDedicatedController reports whether the scenario s needs a cluster in which no broker is a controller.
func (s state) hasDedicatedController() bool { return s.has(killController) }

func (s state) has(wanted ...kind) bool {
	return slices.ContainsFunc(s.faults, func(f fault) bool { return slices.Contains(wanted, f.kind) })
}

// isTransient reports whether the fault is a quick restart or a brief pause. The drill polls coordsvc during such a
// fault.
func (s state) isTransient() bool { return s.has(quickRestart, briefPause) }

// stopsStalledBroker reports whether the drill tests a SAFE answer for a broker that has stopped applying metadata. The
// stop ends the fault, so the other half of the seeds keep the broker running, and follow coordsvc's advice instead.
func (s state) stopsStalledBroker() bool { return s.inSecondHalf() }

// kafkaIsHealthy reports whether Kafka itself is free of faults. Topic churn and faults in coordsvc's
// connections don't count.
func (s state) kafkaIsHealthy() bool {
	return !slices.ContainsFunc(s.faults, func(f fault) bool { return f.kind.hitsKafka() })
}

// onlyTroublesCoordsvc reports whether the scenario has at least one fault, but none that harms Kafka itself. For example,
// a slow link from coordsvc to Kafka affects only coordsvc.
func (s state) onlyTroublesCoordsvc() bool { return len(s.faults) > 0 && s.kafkaIsHealthy() }

// survivesStop reports whether every partition can lose one broker and still meet min.insync.replicas. It assumes that all
// replicas are in sync.
func (s state) survivesStop() bool {
	needsAll := func(t topic) bool { return t.min == t.replicas }
	return s.internalMin < brokers && !slices.ContainsFunc(s.topics, needsAll)
}

func (s state) String() string {
	var faults, topics []string
	for _, f := range s.faults {
		faults = append(faults, f.String())
	}
	if s.secure {
		faults = append(faults, "TLS and SCRAM")
	}
	for _, t := range s.topics {
		topics = append(topics, fmt.Sprintf("%d replicas min %d", t.replicas, t.min))
	}
	return fmt.Sprintf("Kafka %s, %s; topics with %s, internal min %d",
		s.release, cmp.Or(strings.Join(faults, " + "), "no fault"), strings.Join(topics, " and "), s.internalMin)
}
