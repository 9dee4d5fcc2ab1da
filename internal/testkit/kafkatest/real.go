package kafkatest

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"
)

// Options describes the Kafka cluster to start. If only Version is set, the cluster has one broker.
type Options struct {
	// Version is the Kafka version of every broker, such as "4.4.0". With 3.3 or later, the brokers are also KRaft
	// controllers. Older versions use a single ZooKeeper server.
	Version string

	// Brokers is the number of brokers; 0 means 1. Their ids start at 1.
	Brokers int

	// Controllers is how many brokers are also KRaft controllers, starting with broker 1. 0 means all. Kafka needs a
	// majority of the controllers to elect leaders, which limits the brokers that a test can stop. With [NoBrokers],
	// the nodes in ControllerOnly are the only voters.
	Controllers int

	// ControllerOnly has the ids of additional KRaft voters that are not brokers, such as 8 and 9. They run the oldest
	// Kafka version in the cluster. [Cluster.Controller] returns them.
	ControllerOnly []int32

	// Versions gives each broker its own Kafka version, and overrides Version and Brokers. All brokers use the
	// inter-broker protocol of the oldest version. If that version is below 3.3, the cluster uses ZooKeeper, so no
	// broker can be 4.0 or later.
	Versions []string

	// Racks has the broker.rack of broker 1, 2 and so on. A broker with "" or without an
	// entry has no rack.
	Racks []string

	// Partitions is the number of partitions of each internal topic. 0 means Kafka's default, 50. With fewer
	// partitions, brokers start, stop and answer lookups sooner.
	Partitions int

	// Listeners are opened in addition to PLAINTEXT. Each listener gets its own port on each broker.
	Listeners []Listener

	// Properties are added to every server.properties, and override the generated values.
	Properties map[string]string

	// Edit, if set, can change a node's server.properties each time the node starts. The only methods that it may call
	// on b are Addr, AddrOf and Log.
	Edit func(b *Broker, properties map[string]string)

	// FormatArgs are added to the command that formats a KRaft broker's storage,
	// for example "--add-scram", "SCRAM-SHA-256=[name=alice,password=secret]".
	FormatArgs []string

	// JVMArgs are added to the brokers' java command.
	JVMArgs []string

	// Debuggable gives each broker a debug agent on 127.0.0.1, which [Broker.SuspendHandlers] needs.
	Debuggable bool

	// SessionTimeout is how long Kafka takes to notice that a broker has died. 0 means Kafka's default (9 s with KRaft,
	// 6 s or 18 s with ZooKeeper). Below 3 s, healthy brokers lose their sessions on a busy machine.
	SessionTimeout time.Duration

	// Dir is where data and logs go. Empty means a temporary directory that
	// Close removes.
	Dir string
}

// NoBrokers is the value of [Options.Controllers] for a cluster that has only dedicated controllers.
const NoBrokers = -1

// FewPartitions is a small value for [Options.Partitions]. It is still large enough to spread a stopped broker's
// partitions over the other two brokers in a cluster of three.
const FewPartitions = 12

// Listener describes an additional broker listener.
type Listener struct {
	Name     string // a protocol such as "SASL_SSL"; Kafka 0.10.2 and later allow any name
	Protocol string // PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL; empty means Name
	// Only is the id of the one broker that has the listener. 0 means that all have it.
	Only int32
}

// plaintext is the name of the inter-broker listener, which every broker has.
const plaintext = "PLAINTEXT"

// startTimeout limits a start or restart, not counting the download of jars. A JVM takes 2 to 8 s to start on two idle
// cores.
const startTimeout = 2 * time.Minute

// stopGrace is how long a broker may take to stop. With ZooKeeper, a controlled shutdown retries for 15 s if a
// partition's other replica is stopping too.
const stopGrace = time.Minute

// Cluster is a running Apache Kafka cluster.
type Cluster struct {
	options   Options
	dir       string
	ownDir    bool
	java      string
	oldest    release
	newest    release
	kraft     bool // false means ZooKeeper
	started   bool // every broker has answered
	zookeeper *process
	zkAddr    string
	brokers   []*Broker
	nodes     []*Broker // the brokers, then the controller-only nodes
	unreserve []func()
	once      sync.Once
}

// Broker is one broker of a Cluster, or a controller-only node. Its methods may be called from different goroutines,
// but not concurrently.
type Broker struct {
	ID int32

	cluster    *Cluster
	dir        string
	ports      map[string]int // by listener name
	controller int            // port of the KRaft controller, or 0
	debugPort  int            // port of the JVM's debug agent, or 0

	mu      sync.Mutex
	changed map[string]string // broker configs overridden by Set
	release release
	process *process
}

// Start calls Launch, and fails the test on an error. It closes the cluster when the test ends, and keeps the logs if
// the test has failed.
func Start(t testing.TB, o Options) *Cluster {
	t.Helper()
	c, err := Launch(t.Context(), o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if t.Failed() && c.ownDir {
			c.ownDir = false
			t.Logf("logs of Kafka %s are kept in %s", o.Version, c.dir)
		}
		if err := c.Close(); err != nil {
			t.Log(err)
		}
	})
	return c
}

// Launch starts a cluster. It returns once every broker responds and knows all other brokers, and every controller-only
// node has caught up with the KRaft quorum leader. The caller must call Close. If the start fails, the logs are kept.
// On Linux, the brokers are killed when this process exits for any reason.
func Launch(ctx context.Context, o Options) (*Cluster, error) {
	if err := Available(); err != nil {
		return nil, err
	}
	c := &Cluster{options: o}
	if err := c.start(ctx); err != nil {
		c.ownDir = false // keep the logs
		c.Close()
		return nil, err
	}
	c.started = true
	return c, nil
}

func (c *Cluster) start(ctx context.Context) error {
	releases, err := c.options.releases()
	if err != nil {
		return err
	}
	c.oldest, c.newest = slices.MinFunc(releases, release.compare), slices.MaxFunc(releases, release.compare)
	c.kraft = c.oldest.kraft()
	if err := c.checkControllerOnly(len(releases)); err != nil {
		return err
	}
	for _, r := range releases { // download first, so that it doesn't count toward startTimeout
		if _, err := jars(ctx, r); err != nil {
			return err
		}
	}
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	if err := c.prepare(releases); err != nil {
		return err
	}
	if !c.kraft {
		if err := c.startZooKeeper(ctx, c.newest); err != nil {
			return err
		}
	}
	if err := c.startNodes(ctx); err != nil {
		return err
	}
	for c.lostBootstrapRecords() {
		if err := c.eraseNodes(); err != nil {
			return err
		}
		if err := c.startNodes(ctx); err != nil { // startTimeout ends this loop
			return err
		}
	}
	return nil
}

// startNodes starts all brokers and controllers, and waits until they are ready.
func (c *Cluster) startNodes(ctx context.Context) error {
	var all []int32
	for _, b := range c.brokers {
		all = append(all, b.ID)
	}
	group, groupCtx := errgroup.WithContext(ctx)
	for _, b := range c.nodes {
		group.Go(func() error { return b.start(groupCtx) })
	}
	if err := group.Wait(); err != nil {
		return err
	}
	for _, b := range c.nodes {
		if err := b.waitReady(ctx, all); err != nil {
			return err
		}
	}
	return nil
}

// releases returns the Kafka version of each broker.
func (o Options) releases() ([]release, error) {
	versions := o.Versions
	if len(versions) == 0 {
		versions = slices.Repeat([]string{o.Version}, max(1, o.Brokers))
	}
	var list []release
	for _, v := range versions {
		r, err := parseRelease(v)
		if err != nil {
			return nil, err
		}
		list = append(list, r)
	}
	for _, r := range list {
		if r.atLeast(4, 0) && !slices.MinFunc(list, release.compare).kraft() {
			return nil, fmt.Errorf("kafka %s cannot join a cluster that uses ZooKeeper, as brokers below 3.3 do here", r.name)
		}
	}
	return list, nil
}

// prepare creates the directories and reserves the ports.
func (c *Cluster) prepare(releases []release) error {
	var err error
	if c.java, err = javaPath(); err != nil {
		return err
	}
	if c.dir = c.options.Dir; c.dir == "" {
		if c.dir, err = os.MkdirTemp("", "coordsvc-kafka-"); err != nil {
			return fmt.Errorf("folder for Kafka: %w", err)
		}
		c.ownDir = true
	} else if c.dir, err = filepath.Abs(c.dir); err != nil {
		return fmt.Errorf("folder for Kafka: %w", err)
	}
	for i, r := range releases {
		b := &Broker{ID: int32(i + 1), cluster: c, release: r, ports: make(map[string]int)}
		b.dir = filepath.Join(c.dir, fmt.Sprintf("broker-%d", b.ID))
		if err := os.MkdirAll(b.dir, 0o755); err != nil {
			return fmt.Errorf("folder for Kafka: %w", err)
		}
		for _, l := range append([]Listener{{Name: plaintext}}, b.listeners()...) {
			if b.ports[l.Name], err = c.reserve(); err != nil {
				return err
			}
		}
		if c.kraft && (c.options.Controllers == 0 || i < c.options.Controllers) {
			if b.controller, err = c.reserve(); err != nil {
				return err
			}
		}
		if c.options.Debuggable {
			if b.debugPort, err = c.reserve(); err != nil {
				return err
			}
		}
		c.brokers = append(c.brokers, b)
	}
	c.nodes = slices.Clone(c.brokers)
	if err := c.prepareControllerOnly(); err != nil {
		return err
	}
	return writeLogSettings(c.dir)
}

func (c *Cluster) reserve() (int, error) {
	port, unreserve, err := reservePort()
	if err != nil {
		return 0, err
	}
	c.unreserve = append(c.unreserve, unreserve)
	return port, nil
}

// Bootstrap returns the host:port of every broker's PLAINTEXT listener.
func (c *Cluster) Bootstrap() []string { return c.BootstrapOf(plaintext) }

// BootstrapOf returns the address of the named listener on every broker that has it.
func (c *Cluster) BootstrapOf(listener string) []string {
	var list []string
	for _, b := range c.brokers {
		if b.ports[listener] != 0 {
			list = append(list, b.AddrOf(listener))
		}
	}
	return list
}

// Brokers returns all brokers, ordered by id.
func (c *Cluster) Brokers() []*Broker { return c.brokers }

// Broker returns the broker with the given id. The first id is 1.
func (c *Cluster) Broker(id int32) *Broker { return c.brokers[id-1] }

// UsesKRaft reports whether the cluster uses KRaft rather than ZooKeeper.
func (c *Cluster) UsesKRaft() bool { return c.kraft }

// Dir returns the directory with the data and the logs, such as broker-1/log, controller-8/log and zookeeper/log.
func (c *Cluster) Dir() string { return c.dir }

// Close kills all nodes and then ZooKeeper, and removes the cluster's directory if it is temporary. It skips the
// controlled shutdown, which needs a working quorum and would only protect data that is no longer needed.
func (c *Cluster) Close() error {
	var err error
	c.once.Do(func() {
		for _, b := range c.nodes {
			b.Kill()
		}
		if c.zookeeper != nil {
			c.zookeeper.kill()
		}
		for _, unreserve := range c.unreserve {
			unreserve()
		}
		if c.started {
			for _, b := range c.brokers {
				err = errors.Join(err, b.archiveClasses(context.Background()))
			}
		}
		if c.ownDir {
			err = errors.Join(err, os.RemoveAll(c.dir))
		}
	})
	return err
}

// Addr returns the host:port of the PLAINTEXT listener.
func (b *Broker) Addr() string { return b.AddrOf(plaintext) }

// AddrOf returns the host:port of the named listener.
func (b *Broker) AddrOf(listener string) string {
	return fmt.Sprintf("127.0.0.1:%d", b.ports[listener])
}

// Version returns the broker's Kafka version.
func (b *Broker) Version() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.release.name
}

// Log returns the path of the broker's log file. A restarted broker appends to the same file.
func (b *Broker) Log() string { return filepath.Join(b.dir, "log") }

// Set overrides a broker config for this broker only. It takes effect at the next start.
func (b *Broker) Set(name, value string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.changed == nil {
		b.changed = make(map[string]string)
	}
	b.changed[name] = value
}

// Kill stops the broker abruptly, like kill -9 or a power failure. It does nothing if the broker is already down.
func (b *Broker) Kill() {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.process != nil {
		b.process.kill()
	}
}

// Stop performs a controlled shutdown, in which the broker first hands over the leadership of its partitions.
func (b *Broker) Stop() error { return b.StopWithin(stopGrace) }

// StopWithin is like Stop, but waits for the given grace period instead of stopGrace. If the broker is still running then,
// StopWithin kills it and returns an error.
func (b *Broker) StopWithin(grace time.Duration) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.process == nil || !b.process.running() {
		return nil
	}
	return b.process.stop(grace)
}

// Pause freezes the broker, so that its connections stay open but it doesn't respond. Pause returns once all of the
// broker's threads have stopped.
func (b *Broker) Pause() error {
	if err := b.signal(signalPause); err != nil {
		return err
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	return awaitPaused(b.process.process.Pid)
}

// Resume ends a Pause.
func (b *Broker) Resume() error { return b.signal(signalContinue) }

func (b *Broker) signal(s os.Signal) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.process.signal(s)
}

// Restart stops the broker if it is running, starts it again with the same ports and data, and waits until it responds.
// For a controller-only node, Restart waits until the node has caught up with the quorum leader, which requires a
// majority of the voters to be up.
func (b *Broker) Restart(ctx context.Context) error { return b.RestartAs(ctx, b.Version()) }

// RestartAs restarts the broker with a newer Kafka version, as in a rolling upgrade. The broker keeps using the
// inter-broker protocol of the oldest version that the cluster started with.
func (b *Broker) RestartAs(ctx context.Context, version string) error {
	r, err := parseRelease(version)
	if err != nil {
		return err
	}
	if _, err := jars(ctx, r); err != nil {
		return err
	}
	if err := b.Stop(); err != nil {
		return err
	}
	b.mu.Lock()
	b.release = r
	b.mu.Unlock()
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	if err := b.start(ctx); err != nil {
		return err
	}
	return b.waitReady(ctx, []int32{b.ID})
}

func (b *Broker) start(ctx context.Context) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	config := filepath.Join(b.dir, "server.properties")
	if err := writeProperties(config, b.properties()); err != nil {
		return err
	}
	if b.cluster.kraft {
		if err := b.format(ctx, config); err != nil {
			return err
		}
	}
	record, err := b.recordClasses(ctx)
	if err != nil {
		return err
	}
	argv, err := b.cluster.javaCommand(ctx, b.release, slices.Concat(record, b.debugArgs(), b.cluster.options.JVMArgs), "kafka.Kafka", config)
	if err != nil {
		return err
	}
	b.process, err = startProcess(b.name(), b.Log(), b.dir, argv)
	return err
}

// name returns the node's name for errors. The caller holds b.mu.
func (b *Broker) name() string {
	role := "broker"
	if b.controllerOnly() {
		role = "controller"
	}
	return fmt.Sprintf("%s %d of Kafka %s", role, b.ID, b.release.name)
}

// clusterID is an arbitrary UUID in Kafka's format, which is 22 characters of base64url.
const clusterID = "Y29vcmRzdmMtdGVzdHMtMQ"

// format formats the storage of a KRaft node, unless it is already formatted.
func (b *Broker) format(ctx context.Context, config string) error {
	if _, err := os.Stat(filepath.Join(b.dir, "data", "meta.properties")); err == nil {
		return nil
	}
	args := []string{"kafka.tools.StorageTool", "format", "-t", clusterID, "-c", config}
	if b.release.name != b.cluster.oldest.name {
		args = append(args, "--release-version", b.cluster.oldest.protocol())
	}
	args = append(args, b.cluster.options.FormatArgs...)
	argv, err := b.cluster.javaCommand(ctx, b.release, nil, args...)
	if err != nil {
		return err
	}
	name := "the storage format of " + b.name()
	p, err := startProcess(name, filepath.Join(b.dir, "format.log"), b.dir, argv)
	if err != nil {
		return err
	}
	select {
	case <-p.exited:
	case <-ctx.Done():
		p.kill()
		return fmt.Errorf("%s: %w", name, ctx.Err())
	}
	if p.err != nil {
		return p.failure()
	}
	return nil
}

func (c *Cluster) startZooKeeper(ctx context.Context, r release) error {
	port, err := c.reserve()
	if err != nil {
		return err
	}
	dir := filepath.Join(c.dir, "zookeeper")
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return fmt.Errorf("folder for ZooKeeper: %w", err)
	}
	config := filepath.Join(dir, "zookeeper.properties")
	if err := writeProperties(config, map[string]string{
		"dataDir":            dir,
		"clientPort":         fmt.Sprint(port),
		"clientPortAddress":  "127.0.0.1",
		"maxClientCnxns":     "0",
		"admin.enableServer": "false",
		"forceSync":          "no",
		"tickTime":           "500", // ms; sessions last at least 2 ticks
		"maxSessionTimeout":  millis(max(10*time.Second, c.options.SessionTimeout)),
	}); err != nil {
		return err
	}
	c.zkAddr = fmt.Sprintf("127.0.0.1:%d", port)
	return c.runZooKeeper(ctx, r)
}

func (c *Cluster) runZooKeeper(ctx context.Context, r release) error {
	dir := filepath.Join(c.dir, "zookeeper")
	config := filepath.Join(dir, "zookeeper.properties")
	argv, err := c.javaCommand(ctx, r, nil, "org.apache.zookeeper.server.quorum.QuorumPeerMain", config)
	if err != nil {
		return err
	}
	c.zookeeper, err = startProcess("ZooKeeper for Kafka "+r.name, filepath.Join(dir, "log"), dir, argv)
	if err != nil {
		return err
	}
	return c.zookeeper.waitUntil(ctx, func() error { return zooKeeperAnswers(c.zkAddr) })
}

// javaCommand returns a command line that runs a main class with the jars of a Kafka version.
func (c *Cluster) javaCommand(ctx context.Context, r release, jvmArgs []string, args ...string) ([]string, error) {
	dir, err := jars(ctx, r)
	if err != nil {
		return nil, err
	}
	argv := []string{
		c.java, "-Xmx384m", "-Xms64m", "-XX:+UseSerialGC",
		"-XX:TieredStopAtLevel=1",                                           // starts faster; benchmarks can set level 4 in Options.JVMArgs
		"-XX:+UnlockDiagnosticVMOptions", "-XX:-BytecodeVerificationRemote", // also starts faster
		"-Dlog4j.configuration=file:" + filepath.Join(c.dir, log4jFile),
		"-Dlog4j2.configurationFile=" + filepath.Join(c.dir, log4j2File),
		"-Dzookeeper.sasl.client=false",
	}
	for _, pkg := range []string{"lang", "nio", "util"} { // old Kafka versions access the internals of these packages
		argv = append(argv, "--add-opens", "java.base/java."+pkg+"=ALL-UNNAMED")
	}
	argv = append(argv, "--add-opens", "java.base/sun.nio.ch=ALL-UNNAMED")
	if archive, exists := c.classArchive(dir); exists {
		argv = append(argv, "-XX:SharedArchiveFile="+archive)
	}
	argv = append(argv, jvmArgs...)
	argv = append(argv, "-cp", filepath.Join(dir, "*"))
	return append(argv, args...), nil
}

// waitReady waits until the broker's Metadata response lists all the given broker ids. The ids are ignored in two
// cases: a Kafka 0.8 broker is ready once it responds and has logged "started", and a controller-only node is ready
// once it has caught up with the KRaft quorum leader.
func (b *Broker) waitReady(ctx context.Context, want []int32) error {
	b.mu.Lock()
	p, r := b.process, b.release
	b.mu.Unlock()
	if b.controllerOnly() {
		return p.waitUntil(ctx, func() error { return b.caughtUpSince(p.started) })
	}
	return p.waitUntil(ctx, func() error {
		known, err := rawBrokers(b.Addr(), 2*time.Second)
		if err != nil {
			return err
		}
		if !r.atLeast(0, 9) { // Kafka 0.8 lists no brokers until a topic exists
			return p.said("], started (kafka.server.KafkaServer)")
		}
		for _, id := range want {
			if _, ok := known[id]; !ok {
				return fmt.Errorf("it does not know broker %d yet", id)
			}
		}
		return nil
	})
}

// waitUntil polls the given function until that function returns nil, the process exits or ctx is done.
func (p *process) waitUntil(ctx context.Context, answers func() error) error {
	tick := time.NewTicker(50 * time.Millisecond)
	defer tick.Stop()
	for {
		err := answers()
		if err == nil {
			return nil
		}
		select {
		case <-p.exited:
			return p.failure()
		case <-ctx.Done():
			return fmt.Errorf("%s is not ready: %w (%w); from %s:\n%s", p.name, err, ctx.Err(), p.log, p.logExcerpt())
		case <-tick.C:
		}
	}
}
