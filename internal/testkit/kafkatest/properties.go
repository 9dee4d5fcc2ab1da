package kafkatest

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// properties returns the broker's server.properties, adapted to its Kafka version.
func (b *Broker) properties() map[string]string {
	c, r := b.cluster, b.release
	replicas := fmt.Sprint(min(3, len(c.brokers))) // with more replicas than brokers, lookups always fail with COORDINATOR_NOT_AVAILABLE
	partitions := fmt.Sprint(cmp.Or(c.options.Partitions, 50))
	p := map[string]string{
		"log.dirs":                         filepath.Join(b.dir, "data"),
		"num.network.threads":              "2",
		"num.io.threads":                   "4",
		"min.insync.replicas":              "1",
		"log.cleaner.dedupe.buffer.size":   "4194304", // 128 MB by default, on the heap
		"offsets.topic.num.partitions":     partitions,
		"offsets.topic.replication.factor": replicas,
	}
	if r.atLeast(0, 11) {
		p["group.initial.rebalance.delay.ms"] = "0"
		p["transaction.state.log.num.partitions"] = partitions
		p["transaction.state.log.replication.factor"] = replicas
		p["transaction.state.log.min.isr"] = "1"
	}
	if r.atLeast(4, 0) {
		p["share.coordinator.state.topic.num.partitions"] = partitions
		p["share.coordinator.state.topic.replication.factor"] = replicas
		p["share.coordinator.state.topic.min.isr"] = "1"
	}
	if i := slices.Index(c.brokers, b); i >= 0 && i < len(c.options.Racks) && c.options.Racks[i] != "" {
		p["broker.rack"] = c.options.Racks[i]
	}
	if c.kraft {
		b.addKRaft(p)
	} else {
		b.addZooKeeper(p)
	}
	b.addListeners(p)
	maps.Copy(p, c.options.Properties)
	maps.Copy(p, b.changed)
	if c.options.Edit != nil {
		c.options.Edit(b, p)
	}
	return p
}

func (b *Broker) addKRaft(p map[string]string) {
	switch {
	case b.controllerOnly():
		p["process.roles"] = "controller"
	case b.controller != 0:
		p["process.roles"] = "broker,controller"
	default:
		p["process.roles"] = "broker"
	}
	var voters []string
	for _, voter := range b.cluster.voters() {
		voters = append(voters, fmt.Sprintf("%d@%s", voter.ID, voter.controllerAddr()))
	}
	p["node.id"] = fmt.Sprint(b.ID)
	p["controller.quorum.voters"] = strings.Join(voters, ",")
	p["controller.listener.names"] = "CONTROLLER"
	if d := b.cluster.options.SessionTimeout; d > 0 {
		p["broker.session.timeout.ms"] = millis(d)
		p["broker.heartbeat.interval.ms"] = millis(d / 6)
	}
}

func (b *Broker) addZooKeeper(p map[string]string) {
	p["broker.id"] = fmt.Sprint(b.ID)
	p["zookeeper.connect"] = b.cluster.zkAddr
	p["zookeeper.connection.timeout.ms"] = "20000"
	if d := b.cluster.options.SessionTimeout; d > 0 {
		p["zookeeper.session.timeout.ms"] = millis(d)
	}
	if b.release.name != b.cluster.oldest.name {
		p["inter.broker.protocol.version"] = b.cluster.oldest.protocol()
	}
}

func millis(d time.Duration) string { return fmt.Sprint(d.Milliseconds()) }

// protocol returns the inter.broker.protocol.version of this Kafka version, such as 2.8 or 0.10.1.
func (r release) protocol() string {
	n := 2
	if r.numbers[0] == 0 {
		n = 3
	}
	return strings.Trim(strings.ReplaceAll(fmt.Sprint(r.numbers[:n]), " ", "."), "[]")
}

func (b *Broker) addListeners(p map[string]string) {
	if b.controllerOnly() {
		p["listeners"] = "CONTROLLER://" + b.controllerAddr()
		p["listener.security.protocol.map"] = "CONTROLLER:" + plaintext
		return
	}
	if !b.release.atLeast(0, 9) { // Kafka 0.8 has only a single plaintext listener
		p["host.name"] = "127.0.0.1"
		p["port"] = fmt.Sprint(b.ports[plaintext])
		return
	}
	open := []string{plaintext + "://" + b.Addr()}
	protocols := []string{plaintext + ":" + plaintext}
	for _, l := range b.listeners() {
		open = append(open, l.Name+"://"+b.AddrOf(l.Name))
		protocols = append(protocols, l.Name+":"+l.protocol())
	}
	p["advertised.listeners"] = strings.Join(open, ",")
	if b.controller != 0 {
		open = append(open, "CONTROLLER://"+b.controllerAddr())
	}
	if b.cluster.kraft {
		protocols = append(protocols, "CONTROLLER:"+plaintext)
	}
	p["listeners"] = strings.Join(open, ",")
	if b.release.atLeast(0, 10, 2) {
		p["listener.security.protocol.map"] = strings.Join(protocols, ",")
	}
}

// listeners returns the broker's listeners in addition to PLAINTEXT.
func (b *Broker) listeners() []Listener {
	return slices.DeleteFunc(slices.Clone(b.cluster.options.Listeners), func(l Listener) bool { return l.Only != 0 && l.Only != b.ID })
}

func (l Listener) protocol() string {
	if l.Protocol == "" {
		return l.Name
	}
	return l.Protocol
}

func writeProperties(file string, p map[string]string) error {
	var b strings.Builder
	for _, name := range slices.Sorted(maps.Keys(p)) {
		// Escape backslashes and newlines, which have a special meaning in a properties file.
		value := strings.NewReplacer(`\`, `\\`, "\n", `\n`).Replace(p[name])
		fmt.Fprintf(&b, "%s=%s\n", name, value)
	}
	if err := os.WriteFile(file, []byte(b.String()), 0o644); err != nil {
		return fmt.Errorf("settings for Kafka: %w", err)
	}
	return nil
}

// Kafka uses log4j 1 before 4.0, and log4j 2 since 4.0. Both configs log to standard output, which goes to the broker's
// log file.
const (
	log4jFile  = "log4j.properties"
	log4j2File = "log4j2.xml"

	log4jSettings = `log4j.rootLogger=INFO, out
log4j.appender.out=org.apache.log4j.ConsoleAppender
log4j.appender.out.layout=org.apache.log4j.PatternLayout
log4j.appender.out.layout.ConversionPattern=[%d] %p %m (%c)%n
`
	log4j2Settings = `<Configuration status="WARN">
<Appenders><Console name="out"><PatternLayout pattern="[%d] %p %m (%c)%n"/></Console></Appenders>
<Loggers><Root level="INFO"><AppenderRef ref="out"/></Root></Loggers>
</Configuration>
`
)

func writeLogSettings(dir string) error {
	for name, text := range map[string]string{log4jFile: log4jSettings, log4j2File: log4j2Settings} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644); err != nil {
			return fmt.Errorf("settings for Kafka: %w", err)
		}
	}
	return nil
}

// zooKeeperAnswers returns nil if ZooKeeper is serving requests. It sends "srvr", the only four-letter command that all
// ZooKeeper versions allow by default.
func zooKeeperAnswers(addr string) error {
	conn, err := net.DialTimeout("tcp", addr, 2*time.Second)
	if err != nil {
		return err
	}
	defer conn.Close()
	conn.SetDeadline(time.Now().Add(2 * time.Second))
	if _, err := conn.Write([]byte("srvr")); err != nil {
		return err
	}
	answer, err := io.ReadAll(conn)
	if err != nil {
		return err
	}
	if !strings.Contains(string(answer), "Mode: ") {
		return fmt.Errorf("ZooKeeper says %q", answer)
	}
	return nil
}
