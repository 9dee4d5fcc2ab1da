package main

import (
	"fmt"
	"strconv"
)

// bulk is who is asked for many keys a call.
type bulk struct{ ours, svc, direct, raw, raws *contender }

// manyConnections is a pool.max-connections-per-broker beyond which nothing is gained on two cores.
const manyConnections = 16

// bulk makes them; so many callers ask Kafka directly at a time.
func (t *team) bulk(callers int) bulk {
	return bulk{
		ours: t.coordsvc("coordsvc", connectionsOfCallers, logQuiet...), svc: t.service(kadmService, connectionsOfCallers),
		direct: t.direct("direct kadm", callers, true),
		raw:    t.raw("raw connection", 1), raws: t.raw("raw, a connection a broker", brokersOfRows),
	}
}

// byOneCaller has each, and the others, asked for so many keys a call by one caller, and names the row.
func (k bulk) byOneCaller(b *bench, c *cluster, keys int, others ...*contender) (what string, r results, err error) {
	r, err = b.compare(fmt.Sprintf("one caller, %d keys", keys), c, b.load(1, keys), c.keyset, append(others, k.ours, k.svc, k.direct, k.raw, k.raws)...)
	return fmt.Sprintf("one caller, %s keys: p50, ms", number(float64(keys))), r, err
}

// bulkBatched is row 4 on Kafka 4.4.0.
func (b *bench) bulkBatched(c *cluster) error {
	t := &team{b: b, c: c}
	defer t.stop()
	k := t.bulk(4)
	if t.err != nil {
		return t.err
	}
	r, err := b.compare("4 callers, 1,000 keys", c, b.load(4, 1000), c.keyset, k.ours, k.svc, k.direct)
	if err != nil {
		return err
	}
	b.bulkKeyCost = r.of(k.svc, brokersCPU).median()
	add := b.report.section("4", "Bulk, many keys a request ("+c.name+")")
	add(b.judged(c, k.ours, b.load(4, 1000), compared("4 callers, 1,000 keys: keys/s", kadmService, r.of(k.ours, keysPerSecond), r.of(k.svc, keysPerSecond)).aims(atLeast(4),
		"a call still sends a tenth of its keys, and the callers need as long to decode either response. "+r.budget(k.ours, k.svc),
		fewerPartitions+", or separate cores for the brokers")))
	add(compared("4 callers, 1,000 keys: keys/s", "direct kadm", r.of(k.ours, keysPerSecond), r.of(k.direct, keysPerSecond)))
	add(compared("4 callers, 1,000 keys: service CPU, µs a key", kadmService, r.of(k.ours, serverCPU), r.of(k.svc, serverCPU)))
	add(compared("4 callers, 1,000 keys: brokers' CPU, µs a key", kadmService, r.of(k.ours, brokersCPU), r.of(k.svc, brokersCPU)).aims(atMost(0.2),
		"a call sends at least two keys for each partition", fewerPartitions))
	add(compared("4 callers, 1,000 keys: callers' CPU, µs a key", kadmService, r.of(k.ours, callersCPU), r.of(k.svc, callersCPU)))
	for _, keys := range []int{1000, 10_000} {
		what, r, err := k.byOneCaller(b, c, keys)
		if err != nil {
			return err
		}
		add(b.judged(c, k.ours, b.load(1, keys), compared(what, kadmService, r.of(k.ours, p50), r.of(k.svc, p50)).aims(onlyFor(keys == 10_000, atMost(1.0/8)),
			"coordsvc sends its response after the last key, and the brokers are idle meanwhile",
			"an RPC that streams its results")))
		add(compared(what, "direct kadm", r.of(k.ours, p50), r.of(k.direct, p50)))
		add(compared(what, "raw connection", r.of(k.ours, p50), r.of(k.raw, p50)))
		add(compared(what, "raw, a connection a broker", r.of(k.ours, p50), r.of(k.raws, p50)))
	}
	return nil
}

// bulkPerKey is row 4 on Kafka 2.4.1.
func (b *bench) bulkPerKey(c *cluster) error {
	t := &team{b: b, c: c}
	defer t.stop()
	k := t.bulk(1)
	more := t.coordsvc(fmt.Sprintf("coordsvc, %d connections a broker", manyConnections), connectionsOfCallers,
		append([]string{"--pool-max-connections-per-broker", strconv.Itoa(manyConnections)}, logQuiet...)...)
	if t.err != nil {
		return t.err
	}
	add := b.report.section("4", "Bulk, one key a request ("+c.name+")")
	for _, keys := range []int{1000, 10_000} {
		what, r, err := k.byOneCaller(b, c, keys, more)
		if err != nil {
			return err
		}
		add(b.judged(c, k.ours, b.load(1, keys), compared(what, "direct kadm", r.of(k.ours, p50), r.of(k.direct, p50)).aims(onlyFor(keys == 10_000, atMost(0.05)),
			"these brokers take one key per request, and answer one request per connection at a time. "+r.budget(k.ours, k.direct),
			fmt.Sprintf("pool.max-connections-per-broker: %d instead of 4, which needs %s times the time of %s and costs the brokers %s µs a key; "+
				"or Kafka 3.0 and later, which takes many keys per request", manyConnections, number(r.of(more, p50).over(r.of(k.direct, p50)).median()), k.direct.name,
				number(r.of(more, brokersCPU).median())))))
		add(compared(what, kadmService, r.of(k.ours, p50), r.of(k.svc, p50)))
		add(compared(what, "raw connection", r.of(k.ours, p50), r.of(k.raw, p50)))
		add(compared(what, "raw, a connection a broker", r.of(k.ours, p50), r.of(k.raws, p50)))
		add(compared(fmt.Sprintf("%d connections a broker, %s", manyConnections, what), "direct kadm", r.of(more, p50), r.of(k.direct, p50)))
		if keys == 10_000 && !b.stubs {
			const spent = "one caller, 10,000 keys: brokers' CPU, µs a key"
			add(compared(spent, "direct kadm", r.of(k.ours, brokersCPU), r.of(k.direct, brokersCPU)))
			add(compared(fmt.Sprintf("%d connections a broker, %s", manyConnections, spent), "direct kadm", r.of(more, brokersCPU), r.of(k.direct, brokersCPU)))
		}
	}
	return nil
}

// onStub is row 4 without Java, and row 5.
func (b *bench) onStub() error {
	c, err := stubCluster(brokersOfRows, stubOptions{}, 4*10_000)
	if err != nil {
		return err
	}
	defer c.stop()
	t := &team{b: b, c: c}
	defer t.stop()
	logged := t.coordsvc("coordsvc, a log line a call", connectionsOfCallers)
	ours := t.coordsvc("coordsvc, gRPC", connectionsOfCallers, logQuiet...)
	rest := t.rest("coordsvc, REST")
	noop := t.service(noopService, connectionsOfCallers)
	kadm := t.service(kadmService, connectionsOfCallers)
	if t.err != nil {
		return t.err
	}
	if b.wants("4") {
		r, err := b.compare("4 callers, 1,000 keys", c, b.load(4, 1000), c.keyset, ours, noop, kadm)
		if err != nil {
			return err
		}
		add := b.report.section("4", "Bulk, where Java is no limit ("+c.name+")")
		add(b.judged(c, ours, b.load(4, 1000), compared("4 callers, 1,000 keys: keys/s", noopService, r.of(ours, keysPerSecond), r.of(noop, keysPerSecond)).aims(atLeast(0.8),
			"the CPU time of the lookup, on cores that the callers and the stub brokers use, too",
			"more cores")))
		add(compared("4 callers, 1,000 keys: keys/s", kadmService, r.of(ours, keysPerSecond), r.of(kadm, keysPerSecond)))
		add(compared("4 callers, 1,000 keys: service CPU, µs a key", noopService, r.of(ours, serverCPU), r.of(noop, serverCPU)))
		add(compared("4 callers, 1,000 keys: service CPU, µs a key", kadmService, r.of(ours, serverCPU), r.of(kadm, serverCPU)))
	}
	if !b.wants("5") {
		return nil
	}
	add := b.report.section("5", "REST against gRPC, 4 callers ("+c.name+")")
	for _, keys := range []int{1, 100, 10_000} {
		contenders := []*contender{ours, rest}
		if keys == 1 {
			contenders = append(contenders, logged)
		}
		r, err := b.compare(fmt.Sprintf("REST and gRPC, %d keys", keys), c, b.load(4, keys), c.keyset, contenders...)
		if err != nil {
			return err
		}
		what := fmt.Sprintf("REST, %s keys: ", number(float64(keys)))
		if keys == 1 {
			what = "REST, one key: "
		}
		var most *target
		if keys != 100 {
			most = atMost(2)
		}
		add(b.judged(c, rest, b.load(4, keys), compared(what+string(serverCPU), "coordsvc, gRPC", r.of(rest, serverCPU), r.of(ours, serverCPU)).aims(most,
			"JSON and the headers of HTTP/1.1 are longer than their counterparts in gRPC", "gRPC")))
		add(compared(what+string(keysPerSecond), "coordsvc, gRPC", r.of(rest, keysPerSecond), r.of(ours, keysPerSecond)))
		if keys == 1 {
			add(compared("gRPC, one key, log.level info: "+string(serverCPU), "log.level warn", r.of(logged, serverCPU), r.of(ours, serverCPU)))
		}
	}
	return nil
}
