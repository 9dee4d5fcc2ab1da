package main

import (
	"context"
	"fmt"
	"time"
)

// ourName labels the results of calling coordsvc over gRPC.
const ourName = "coordsvc"

func (b *bench) load(callers, keys int) load { return load{callers, keys, b.duration} }

// lookups measures the speed and cost of coordinator lookups, on real Kafka and on stub brokers.
func (b *bench) lookups(ctx context.Context) error {
	if err := b.onKafka(ctx, batchedKafka, b.oneKey, b.manyCallers, b.manyKeys, b.replicas); err != nil {
		return err
	}
	if err := b.onKafka(ctx, aclKafka, b.mainLoads("ACLs")); err != nil {
		return err
	}
	if err := b.onKafka(ctx, perKeyKafka, b.mainLoads("old Kafka"), b.distantOldKafka); err != nil {
		return err
	}
	for _, trip := range []time.Duration{time.Millisecond, 5 * time.Millisecond} {
		if err := b.distant(trip); err != nil {
			return err
		}
	}
	return b.memory()
}

// onKafka starts a cluster, warms it up, and makes the measurements.
func (b *bench) onKafka(ctx context.Context, s setup, measurements ...func(*cluster) error) error {
	c, err := b.cluster(ctx, s)
	if err != nil {
		return err
	}
	defer c.stop()
	if err := b.warmJVM(c); err != nil {
		return err
	}
	for _, measure := range measurements {
		if err := measure(c); err != nil {
			return err
		}
	}
	return nil
}

// compareWithKadm measures coordsvc and a minimal kadm-based gRPC service under load l. The callback "others", if not
// nil, adds more services or clients to the comparison.
func (b *bench) compareWithKadm(name string, c *cluster, l load, others func(*contenderSet)) error {
	set := &contenderSet{b: b, c: c}
	defer set.stop()
	set.coordsvc(ourName, connectionsOfCallers)
	set.service(kadmService, connectionsOfCallers)
	if others != nil {
		others(set)
	}
	if set.err != nil {
		return set.err
	}
	return b.compare(name, c, l, set.members...)
}

func (b *bench) oneKey(c *cluster) error {
	set := &contenderSet{b: b, c: c}
	defer set.stop()
	set.coordsvc(ourName, connectionsOfCallers)
	set.rest("REST")
	set.coordsvc("log.level warn", connectionsOfCallers, "--log-level", "warn")
	set.service(kadmService, connectionsOfCallers)
	set.direct("direct kgo", 1, false)
	if set.err != nil {
		return set.err
	}
	return b.compareLatency("one key", c, set.members...)
}

func (b *bench) manyCallers(c *cluster) error {
	if err := b.compareWithKadm("4 callers", c, b.load(4, 1), nil); err != nil {
		return err
	}
	if err := b.compareWithKadm("64 callers", c, b.load(64, 1), func(set *contenderSet) {
		set.direct("direct kgo", 64, false)
		set.service(noopService, connectionsOfCallers)
		set.oneThread(connectionsOfCallers)
		set.coordsvc("log.level warn", connectionsOfCallers, "--log-level", "warn")
	}); err != nil {
		return err
	}
	return b.compareWithKadm("256 callers", c, b.load(256, 1), func(set *contenderSet) { set.direct("direct kgo", 256, false) })
}

func (b *bench) manyKeys(c *cluster) error {
	if err := b.compareWithKadm("100 keys", c, b.load(4, 100), nil); err != nil {
		return err
	}
	if err := b.compareWithKadm("1,000 keys", c, b.load(1, 1000), nil); err != nil {
		return err
	}
	return b.compareWithKadm("10,000 keys", c, b.load(1, 10_000), func(set *contenderSet) {
		set.rest("REST")
		set.direct("direct kadm", 1, true)
	})
}

// mainLoads returns a function that measures two loads: 64 callers with one key per call, and one caller with 10,000.
// The argument "kind" describes the cluster, such as "ACLs", and is appended to each measurement's name.
func (b *bench) mainLoads(kind string) func(*cluster) error {
	return func(c *cluster) error {
		if err := b.compareWithKadm("64 callers, "+kind, c, b.load(64, 1), nil); err != nil {
			return err
		}
		return b.compareWithKadm("10,000 keys, "+kind, c, b.load(1, 10_000), func(set *contenderSet) { set.direct("direct kadm", 1, true) })
	}
}

func (b *bench) distantOldKafka(c *cluster) error {
	return b.compareWithKadm("64 callers, distant old Kafka", c.distant, b.load(64, 1), nil)
}

// distant measures 64 callers against stub brokers that simulate the given round-trip time.
func (b *bench) distant(trip time.Duration) error {
	c, err := stubCluster(brokersOfRows, stubOptions{delay: trip}, keysOfRows)
	if err != nil {
		return err
	}
	defer c.stop()
	return b.compareWithKadm(fmt.Sprintf("64 callers, %v", trip), c, b.load(64, 1), nil)
}
