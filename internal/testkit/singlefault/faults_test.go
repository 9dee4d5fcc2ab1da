package singlefault

import (
	"slices"
	"time"

	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
	"github.com/coordsvc/coordsvc/kafkawire"
)

const (
	// faultLasts is how long a broker stays faulty.
	faultLasts = time.Minute
	// sessionTimeout is how long Kafka keeps listing a broker without a heartbeat (broker.session.timeout.ms).
	sessionTimeout = 9 * time.Second
	// restartTakes is how long a broker is down during a restart.
	restartTakes = 10 * time.Second
)

// A fault disturbs the machine m for a while, and returns once the cluster is healthy again.
type fault struct {
	name string
	run  func(c *cluster, m *machine)
}

var faults = []fault{
	{"killed", kill},
	{"frozen", freeze},
	{"powered off", powerOff},
	{"connections dropped", dropConnections},
	{"resets", onAllRequests(kafkatest.Reset)},
	{"slow", slowDown},
	{"resets lookups", onLookups(kafkatest.Reset)},
	{"not available", onLookups(kafkatest.Fail(kafkawire.ErrCoordinatorNotAvailable))},
	{"loading", onLookups(kafkatest.Fail(kafkawire.ErrCoordinatorLoadInProgress))},
	{"login refused", refuseLogins},
	{"older version", downgrade},
	{"cut off", cutOff},
	{"stale", stopApplyingMetadata},
	{"replaced", replace},
	{"rolling restart", restartAll},
	{"broker added", addBroker},
}

func kill(c *cluster, m *machine) {
	m.stop()
	fence(c, m)
	time.Sleep(faultLasts)
	c.start(m.node, c.release)
}

func freeze(c *cluster, m *machine) {
	m.Pause()
	fence(c, m)
	time.Sleep(faultLasts)
	m.Resume()
	c.list(m.node)
}

// powerOff leaves the open connections without a response, and makes new dials hang.
func powerOff(c *cluster, m *machine) {
	m.isDown.Store(true)
	m.Pause()
	c.network.SetSilent(m.Addr(), true)
	fence(c, m)
	time.Sleep(faultLasts)
	m.stop()
	c.start(m.node, c.release)
}

func dropConnections(_ *cluster, m *machine) {
	m.firewall.Forget()
	time.Sleep(faultLasts)
}

func onAllRequests(h kafkatest.Handler) func(*cluster, *machine) {
	return func(_ *cluster, m *machine) {
		m.handleAll(h)
		time.Sleep(faultLasts)
		m.handleAll(m.serve)
	}
}

func slowDown(c *cluster, m *machine) { onAllRequests(kafkatest.After(2*time.Second, m.serve))(c, m) }

func onLookups(h kafkatest.Handler) func(*cluster, *machine) {
	return func(_ *cluster, m *machine) {
		m.On(kafkawire.APIKeyFindCoordinator, h)
		time.Sleep(faultLasts)
		m.handleAll(m.serve)
	}
}

func refuseLogins(c *cluster, m *machine) {
	m.RequireSASL(&kafkatest.SASL{})
	m.Disconnect()
	time.Sleep(faultLasts)
	restart(c, m.node, c.release)
}

func downgrade(c *cluster, m *machine) {
	older := map[string]string{withKRaft: "2.8.2", withZooKeeper: "1.1.1"}
	restart(c, m.node, older[c.release])
	time.Sleep(faultLasts)
	restart(c, m.node, c.release)
}

func cutOff(c *cluster, m *machine) {
	m.stall()
	fence(c, m)
	time.Sleep(faultLasts)
	m.catchUp()
	c.list(m.node)
}

func stopApplyingMetadata(c *cluster, m *machine) {
	m.stall()
	c.moveLeaders()
	time.Sleep(faultLasts)
	m.catchUp()
	c.moveLeaders()
}

// replace cuts the broker off, and gives its names to a new machine while the old machine keeps running.
func replace(c *cluster, m *machine) {
	m.stall()
	fence(c, m)
	time.Sleep(15 * time.Second)
	c.start(m.node, c.release)
	time.Sleep(faultLasts)
	m.stop()
}

// restartAll restarts m, and then the other brokers that can be faulty.
func restartAll(c *cluster, m *machine) {
	first := slices.Index(faultyNodes, m.node)
	for _, node := range slices.Concat(faultyNodes[first:], faultyNodes[:first]) {
		time.Sleep(10 * time.Second)
		restart(c, node, c.release)
	}
}

// addBroker starts another broker, of which m learns a few seconds later than the others.
func addBroker(c *cluster, m *machine) {
	m.stall()
	c.start(c.size+1, c.release)
	time.Sleep(3 * time.Second)
	m.catchUp()
	time.Sleep(faultLasts)
}

// fence does what the controller does if a broker's heartbeats stop.
func fence(c *cluster, m *machine) {
	time.Sleep(sessionTimeout)
	c.unlist(m.node)
}

// restart shuts a broker down in a controlled way, and starts it with the given Kafka version.
func restart(c *cluster, node int32, release string) {
	c.unlist(node)
	c.machine(node).stop()
	time.Sleep(restartTakes)
	c.start(node, release)
}
