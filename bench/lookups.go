package main

import (
	"context"
	"fmt"
	"time"
)

// ourName is the contender coordsvc, called over gRPC.
const ourName = "coordsvc"

func (b *bench) load(callers, keys int) load { return load{callers, keys, b.duration} }

// lookups measures everything except lists.
func (b *bench) lookups(ctx context.Context) error {
	if err := b.onKafka(ctx, batchedKafka, b.oneKey, b.manyCallers, b.manyKeys, b.replicas); err != nil {
		return err
	}
	if err := b.onKafka(ctx, aclKafka, b.mainLoads("ACLs")); err != nil {
		return err
	}
	if err := b.onKafka(ctx, perKeyKafka, b.mainLoads("old Kafka")); err != nil {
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

// match compares coordsvc under a load with the kadm service, and with the contenders that others adds.
func (b *bench) match(name string, c *cluster, l load, others func(*team)) error {
	t := &team{b: b, c: c}
	defer t.stop()
	t.coordsvc(ourName, connectionsOfCallers, logQuiet...)
	t.service(kadmService, connectionsOfCallers)
	if others != nil {
		others(t)
	}
	if t.err != nil {
		return t.err
	}
	return b.compare(name, c, l, t.members...)
}

func (b *bench) oneKey(c *cluster) error {
	return b.match("one key", c, b.load(1, 1), func(t *team) {
		t.rest("REST")
		t.direct("direct kgo", 1, false)
	})
}

func (b *bench) manyCallers(c *cluster) error {
	if err := b.match("4 callers", c, b.load(4, 1), nil); err != nil {
		return err
	}
	if err := b.match("64 callers", c, b.load(64, 1), func(t *team) {
		t.direct("direct kgo", 64, false)
		t.service(noopService, connectionsOfCallers)
		t.oneThread(connectionsOfCallers)
		t.coordsvc("log.level info", connectionsOfCallers)
	}); err != nil {
		return err
	}
	return b.match("256 callers", c, b.load(256, 1), func(t *team) { t.direct("direct kgo", 256, false) })
}

func (b *bench) manyKeys(c *cluster) error {
	if err := b.match("100 keys", c, b.load(4, 100), nil); err != nil {
		return err
	}
	if err := b.match("1,000 keys", c, b.load(1, 1000), nil); err != nil {
		return err
	}
	return b.match("10,000 keys", c, b.load(1, 10_000), func(t *team) {
		t.rest("REST")
		t.direct("direct kadm", 1, true)
	})
}

// mainLoads returns the measurements of 64 callers and of 10,000 keys for another kind of cluster.
func (b *bench) mainLoads(kind string) func(*cluster) error {
	return func(c *cluster) error {
		if err := b.match("64 callers, "+kind, c, b.load(64, 1), nil); err != nil {
			return err
		}
		return b.match("10,000 keys, "+kind, c, b.load(1, 10_000), func(t *team) { t.direct("direct kadm", 1, true) })
	}
}

// distant measures 64 callers on stub brokers with a round trip of trip.
func (b *bench) distant(trip time.Duration) error {
	c, err := stubCluster(brokersOfRows, stubOptions{delay: trip}, keysOfRows)
	if err != nil {
		return err
	}
	defer c.stop()
	return b.match(fmt.Sprintf("64 callers, %v", trip), c, b.load(64, 1), nil)
}
