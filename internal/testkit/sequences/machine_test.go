package sequences

import (
	"fmt"
	"time"

	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
	"github.com/coordsvc/coordsvc/kafkawire"
)

const (
	username = "coordsvc"
	password = "secret"

	// harmlessLag is how many records a working broker may lack when the controller quorum is lost.
	harmlessLag = 2
)

// A condition is what has happened to a machine.
type condition int

const (
	working  condition = iota
	stopped            // refuses connections
	frozen             // accepts connections, but doesn't respond
	stale              // sends heartbeats, but applies no metadata
	cutOff             // has lost contact with the controllers
	replaced           // is cut off, and another machine has its names
)

// A machine runs one broker process. [world.mu] guards the fields below roundTrip.
type machine struct {
	*kafkatest.Stub
	world     *world
	cluster   *cluster
	node      int32
	roundTrip time.Duration

	condition      condition
	stalledAt      *view // the machine's metadata, or nil if it keeps up
	missingRecords int64 // what the machine didn't get before the quorum was lost
	lastHeartbeat  time.Time
}

// newMachine starts a machine. The caller holds w.mu.
func newMachine(w *world, c *cluster, node int32) *machine {
	addr := fmt.Sprintf("machine-%d:9092", len(w.machines))
	m := &machine{
		Stub:          kafkatest.NewStub(w.t, kafkatest.StubConfig{Node: node, Network: w.network, Addr: addr, Release: w.release}),
		world:         w,
		cluster:       c,
		node:          node,
		roundTrip:     between(w.random, w.maxRoundTrip/100, w.maxRoundTrip),
		lastHeartbeat: time.Now(),
	}
	w.machines = append(w.machines, m)

	m.SetClusterID(c.id)
	m.SetAPI(kafkawire.APIKeyDescribeConfigs, kafkawire.VersionRange{Max: 1})
	m.SetAPI(kafkawire.APIKeyDescribeACLs, kafkawire.VersionRange{Max: 1})
	m.OnConnect(w.noteAccepted)
	m.On(kafkawire.APIKeyAPIVersions, m.serve)
	m.On(kafkawire.APIKeyMetadata, m.serve)
	m.On(kafkawire.APIKeyFindCoordinator, m.serve)
	m.On(kafkawire.APIKeyDescribeConfigs, m.serve)
	m.On(kafkawire.APIKeyDescribeACLs, m.serve)
	if w.usesSASL {
		m.RequireSASL(&kafkatest.SASL{Users: map[string]string{username: password}})
	}
	return m
}

func (m *machine) isUp() bool { return m.condition != stopped }

func (m *machine) isWorking() bool { return m.condition == working }

func (m *machine) responds() bool { return m.isUp() && m.condition != frozen }

func (m *machine) sendsHeartbeats() bool { return m.isWorking() || m.condition == stale }

// isHealthy reports whether the machine responds with current metadata. A stale broker does, until the cluster changes.
func (m *machine) isHealthy() bool {
	return m.responds() && m.cluster.truth.offset-m.view().offset <= harmlessLag
}

func (m *machine) stop() {
	m.condition = stopped
	m.Disconnect()
}

// stall keeps the machine's metadata as it is now.
func (m *machine) stall(why condition) {
	m.stalledAt = new(m.view())
	m.condition = why
}

// view returns the metadata that the machine has applied.
func (m *machine) view() view {
	if m.stalledAt != nil {
		return *m.stalledAt
	}
	v := m.cluster.truth
	v.offset -= m.missingRecords
	return v
}

// serve responds from the machine's own view.
func (m *machine) serve(r *kafkatest.Request) {
	kafkatest.Simulate(r, m.roundTrip, func(answer kafkawire.Response) {
		v := m.world.noteResponse(m, r)
		switch resp := answer.(type) {
		case *kafkawire.APIVersionsResponse:
			resp.FinalizedFeaturesEpoch = v.offset
		case *kafkawire.MetadataResponse:
			if asksForAllTopics(r) {
				resp.Topics = []kafkawire.MetadataTopic{{Name: "__consumer_offsets"}}
			}
			m.fillMetadata(resp, v)
		case *kafkawire.FindCoordinatorResponse:
			m.fillCoordinators(resp, v, r.Keys)
		}
	})
}

func asksForAllTopics(r *kafkatest.Request) bool {
	var asked kafkawire.MetadataRequest
	return asked.Decode(r.Body, r.Version) == nil && asked.AllTopics
}

func (m *machine) fillMetadata(resp *kafkawire.MetadataResponse, v view) {
	resp.Brokers = make([]kafkawire.MetadataBroker, len(v.brokers))
	for i, node := range v.brokers {
		resp.Brokers[i] = m.metadataOf(node)
	}

	for i, topic := range resp.Topics {
		all := make([]kafkawire.MetadataPartition, partitions)
		for p := range all {
			all[p] = kafkawire.MetadataPartition{Partition: int32(p), Leader: v.leader(p), Replicas: v.brokers}
		}
		resp.Topics[i] = kafkawire.MetadataTopic{Name: topic.Name, TopicID: m.cluster.topicID, Partitions: all}
	}
}

func (m *machine) fillCoordinators(resp *kafkawire.FindCoordinatorResponse, v view, keys []string) {
	for i, key := range keys {
		row := kafkatest.CoordinatorAt(m.metadataOf(v.coordinator(key)))
		row.Key = resp.Coordinators[i].Key
		resp.Coordinators[i] = row
	}
}

func (m *machine) metadataOf(node int32) kafkawire.MetadataBroker {
	return kafkawire.MetadataBroker{NodeID: node, Host: m.cluster.host(node), Port: 9092}
}
