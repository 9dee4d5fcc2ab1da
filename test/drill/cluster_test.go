package drill

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
)

const (
	brokers = 3
	// partitions is the partition count of the topics that the drill writes to. Each broker has two disks, so there are
	// enough partitions for every disk to hold one leader.
	partitions = 2 * brokers

	dedicatedController = 9 // the node id of the dedicated controller

	offsetsTopic      = "__consumer_offsets"
	transactionsTopic = "__transaction_state"
)

// shortTimeouts make Kafka react to a fault within seconds.
var shortTimeouts = map[string]string{
	"controller.socket.timeout.ms":                  "3000",
	"controlled.shutdown.retry.backoff.ms":          "500",
	"log.initial.task.delay.ms":                     "500",
	"log.retention.check.interval.ms":               "500",
	"offsets.commit.timeout.ms":                     strconv.Itoa(writeMillis),
	"replica.fetch.backoff.ms":                      "200",
	"replica.high.watermark.checkpoint.interval.ms": "500", // a broker notices a failed disk when it writes this checkpoint
	"replica.lag.time.max.ms":                       "3000",
	"replica.socket.timeout.ms":                     "3000",
	"request.timeout.ms":                            "5000",
}

// A cluster is a real Kafka cluster with three brokers, which the drill reuses for many scenarios (see [state]). With
// KRaft, either every broker is also a controller, or there is one dedicated controller.
type cluster struct {
	*kafkatest.Cluster
	ctx       context.Context
	network   *network
	login     login
	dedicated bool // no broker is a controller
	// outdated holds the brokers whose Metadata may be stale, and which the drill therefore doesn't trust.
	// These brokers are down, starting, frozen, stalled or cut off. A quickly restarted or briefly paused broker also
	// counts, until the drill repairs the fault.
	outdated map[int32]bool
	// stuck maps each broker whose request handlers are suspended to the function that resumes the handlers.
	stuck map[int32]func() error
}

// launch starts a Kafka cluster that fits the scenario s.
func launch(t *testing.T, s state, dir string) (*cluster, error) {
	c := &cluster{
		ctx: t.Context(), network: newNetwork(t), dedicated: s.hasDedicatedController(),
		outdated: map[int32]bool{}, stuck: map[int32]func() error{},
	}
	options := kafkatest.Options{
		Version:        s.release,
		Brokers:        brokers,
		Partitions:     partitions,
		Listeners:      []kafkatest.Listener{{Name: "INTERNAL", Protocol: "PLAINTEXT"}, {Name: loginListener, Protocol: "SASL_PLAINTEXT"}},
		SessionTimeout: 4 * time.Second,
		Edit:           c.configure,
		Debuggable:     true,
		Dir:            dir,
	}
	if c.dedicated {
		options.Controllers = kafkatest.NoBrokers
		options.ControllerOnly = []int32{dedicatedController}
	}

	var err error
	if c.Cluster, err = kafkatest.Launch(c.ctx, options); err != nil {
		return nil, err
	}

	if err := c.createLogin(t); err != nil {
		return nil, errors.Join(err, c.Close())
	}
	for _, name := range []string{offsetsTopic, transactionsTopic} {
		if err := c.createTopic(topic{name, brokers, 1}, "compact"); err != nil {
			return nil, errors.Join(err, c.Close())
		}
	}
	return c, nil
}

func (c *cluster) configure(b *kafkatest.Broker, p map[string]string) {
	maps.Copy(p, shortTimeouts)
	p["auto.leader.rebalance.enable"] = "false"
	if b.ID == dedicatedController {
		return
	}
	p["log.dirs"] = disk(b, 0) + "," + disk(b, 1) // the first directory also holds the metadata log
	p["log.dir.failure.timeout.ms"] = "600000"    // keeps a broker with a failed disk from shutting down
	p["auto.create.topics.enable"] = "false"
	p["replica.fetch.max.bytes"] = strconv.Itoa(fillerBytes)
	p["inter.broker.listener.name"] = "INTERNAL"
	configureLogin(p)
	c.relayNodes(b, p)
}

// relayNodes routes all traffic between Kafka's nodes through the relays of c.network, so that the drill can block it.
// Clients connect directly.
func (c *cluster) relayNodes(b *kafkatest.Broker, p map[string]string) {
	internal := c.network.via(route{traffic: toBroker, to: b.ID}, b.AddrOf("INTERNAL"))
	p["advertised.listeners"] = "PLAINTEXT://" + b.Addr() + ",INTERNAL://" + internal + "," + loginListener + "://" + b.AddrOf(loginListener)
	if zooKeeper := p["zookeeper.connect"]; zooKeeper != "" {
		p["zookeeper.connect"] = c.network.via(route{traffic: toZooKeeper, from: b.ID}, zooKeeper)
		return
	}
	voters := strings.Split(p["controller.quorum.voters"], ",")
	for i, voter := range voters {
		name, addr, _ := strings.Cut(voter, "@")
		number, _ := strconv.Atoi(name)
		id := int32(number)
		addr = c.network.via(route{traffic: toController, to: id}, addr)
		voters[i] = fmt.Sprintf("%d@%s", id, addr)
		if id == b.ID {
			p["advertised.listeners"] += ",CONTROLLER://" + addr
		}
	}
	p["controller.quorum.voters"] = strings.Join(voters, ",")
}

// disk returns the first or second log directory of a broker.
func disk(b *kafkatest.Broker, index int32) string {
	return filepath.Join(filepath.Dir(b.Log()), []string{"data", "data2"}[index])
}

// replicasOf returns the replicas of a partition. The first is the preferred leader.
func replicasOf(partition int32, count int) (ids []int32) {
	for i := range int32(count) {
		ids = append(ids, (partition+i)%brokers+1)
	}
	return ids
}

// upToDateBroker returns a broker that has current Metadata and whose request handlers aren't stuck. If there is none, it
// returns the first broker.
func (c *cluster) upToDateBroker() *kafkatest.Broker {
	index := slices.IndexFunc(c.Brokers(), func(b *kafkatest.Broker) bool { return !c.outdated[b.ID] && !c.isStuck(b.ID) })
	return c.Brokers()[max(0, index)]
}

func (c *cluster) isStuck(id int32) bool { return c.stuck[id] != nil }

// eventually calls the given function until it succeeds. After the timeout, it returns the last error.
func eventually(timeout time.Duration, try func() error) error {
	deadline := time.Now().Add(timeout)
	for {
		err := try()
		if err == nil || time.Now().After(deadline) {
			return err
		}
		time.Sleep(250 * time.Millisecond)
	}
}

// every starts a background loop that waits for interval, calls step, and repeats. The returned function waits for any
// call of step that is in progress, and ends the loop.
func every(interval time.Duration, step func()) (stop func()) {
	stopped := make(chan struct{})
	go func() {
		for {
			select {
			case <-stopped:
				return
			case <-time.After(interval):
				step()
			}
		}
	}()
	return sync.OnceFunc(func() { stopped <- struct{}{} })
}
