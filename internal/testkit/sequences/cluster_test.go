package sequences

import (
	"slices"
	"time"

	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
)

const (
	partitions = 12

	// idleInterval is how often an idle controller writes a record (metadata.max.idle.interval.ms).
	idleInterval = 500 * time.Millisecond
	// sessionTimeout is how long Kafka keeps listing a broker without a heartbeat (broker.session.timeout.ms).
	sessionTimeout = 9 * time.Second
	// longPause is a time without metadata changes that a service can't miss.
	longPause = 20 * time.Second
)

// A view is a cluster's metadata at one moment.
type view struct {
	brokers []int32 // the unfenced brokers; views share this slice
	moves   int     // how often all partitions have moved to their next broker
	offset  int64   // the offset in the metadata log
}

func (v view) leader(partition int) int32 { return v.brokers[(partition+v.moves)%len(v.brokers)] }

func (v view) coordinator(key string) int32 { return v.leader(kafkatest.PartitionOf(key, partitions)) }

// A clusterConfig is what a cluster starts with.
type clusterConfig struct {
	id             string
	topicID        [16]byte // of __consumer_offsets
	host           func(node int32) string
	firstOffset    int64
	hasIdleRecords bool
}

// A cluster has one metadata log, so a recreated or restored cluster is a new value. [world.mu] guards it.
type cluster struct {
	clusterConfig
	truth     view
	hasQuorum bool
	machines  []*machine // the machine that has each broker's names, by node id minus 1

	hasGoneBack bool // the cluster has taken over from one with the same id and a higher offset
	began       time.Time
	lastChange  time.Time     // idle records don't count
	hasPaused   bool          // a longPause has passed before a change
	wasWatched  bool          // watchedFor has reached a longPause at some time
	watchedFor  time.Duration // how long the running service has seen the cluster work, since it last lost contact
}

func (c *cluster) machine(node int32) *machine { return c.machines[node-1] }

// tick does what the controller does in each idleInterval.
func (c *cluster) tick() {
	for _, m := range c.machines {
		if m.sendsHeartbeats() || !c.hasQuorum { // a new controller restarts every broker's session timeout
			m.lastHeartbeat = time.Now()
		}
		if time.Since(m.lastHeartbeat) >= sessionTimeout {
			c.fence(m.node)
		}
	}
	if c.offsetGrows() {
		c.truth.offset++
	}
}

func (c *cluster) offsetGrows() bool { return c.hasQuorum && c.hasIdleRecords }

// write appends records to the metadata log.
func (c *cluster) write(records int64) {
	c.truth.offset += records
	c.hasPaused = c.hasPaused || time.Since(c.lastChange) >= longPause
	c.lastChange = time.Now()
}

func (c *cluster) moveLeaders() {
	c.truth.moves++
	c.write(partitions)
}

// unfence adds a broker to Metadata. Like fence, it also moves the leaders, so that outdated metadata gives wrong results.
func (c *cluster) unfence(node int32) {
	if slices.Contains(c.truth.brokers, node) {
		return
	}
	c.truth.brokers = append(slices.Clone(c.truth.brokers), node)
	slices.Sort(c.truth.brokers)
	c.moveLeaders()
}

// fence removes a broker from Metadata. The last broker stays, so that every partition has a leader.
func (c *cluster) fence(node int32) {
	others := filter(c.truth.brokers, func(n int32) bool { return n != node })
	isListed := len(others) < len(c.truth.brokers)
	if !c.hasQuorum || !isListed || len(others) == 0 {
		return
	}
	c.truth.brokers = others
	c.moveLeaders()
}
