package singlefault

import (
	"fmt"
	"sync/atomic"
	"time"

	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
	"github.com/coordsvc/coordsvc/internal/testkit/routes"
	"github.com/coordsvc/coordsvc/kafkawire"
)

// A machine runs a broker until the broker is restarted or replaced.
type machine struct {
	*kafkatest.Stub
	cluster   *cluster
	node      int32
	roundTrip time.Duration
	firewall  kafkatest.Firewall
	isDown    atomic.Bool          // the load balancer's TCP check fails
	stalledAt atomic.Pointer[view] // the machine's outdated metadata, or nil if it keeps up
}

func newMachine(c *cluster, node int32, release string, roundTrip time.Duration) *machine {
	addr := fmt.Sprintf("machine-%d:9092", c.started.Add(1))
	stub := kafkatest.NewStub(c.t, kafkatest.StubConfig{Node: node, Network: c.network, Addr: addr, Release: release})
	m := &machine{Stub: stub, cluster: c, node: node, roundTrip: roundTrip}

	m.SetAPI(kafkawire.APIKeyDescribeConfigs, kafkawire.VersionRange{Max: 1})
	m.SetAPI(kafkawire.APIKeyDescribeACLs, kafkawire.VersionRange{Max: 1})
	m.handleAll(m.serve)
	if c.usesSASL {
		m.RequireSASL(&kafkatest.SASL{Users: map[string]string{username: password}})
	}
	return m
}

func (m *machine) stop() {
	m.isDown.Store(true)
	m.Down()
}

func (m *machine) stall() { m.stalledAt.Store(m.cluster.truth()) }

func (m *machine) catchUp() { m.stalledAt.Store(nil) }

// view returns the metadata that the machine has applied.
func (m *machine) view() *view {
	if old := m.stalledAt.Load(); old != nil {
		return old
	}
	return m.cluster.truth()
}

// handleAll sets the handler of every API except those of the login.
func (m *machine) handleAll(h kafkatest.Handler) {
	m.On(kafkawire.APIKeyAPIVersions, h)
	m.On(kafkawire.APIKeyMetadata, h)
	m.On(kafkawire.APIKeyFindCoordinator, h)
	m.On(kafkawire.APIKeyDescribeConfigs, h)
	m.On(kafkawire.APIKeyDescribeACLs, h)
}

// serve responds as a working broker does, from the machine's own view.
func (m *machine) serve(r *kafkatest.Request) {
	m.cluster.requests.Add(1)
	kafkatest.Simulate(r, m.roundTrip, func(answer kafkawire.Response) {
		switch resp := answer.(type) {
		case *kafkawire.APIVersionsResponse:
			resp.FinalizedFeaturesEpoch = m.view().offset
		case *kafkawire.MetadataResponse:
			m.view().fillMetadata(resp)
		case *kafkawire.FindCoordinatorResponse:
			m.view().fillCoordinators(resp, r.Keys)
		}
	})
}

func (v *view) fillMetadata(resp *kafkawire.MetadataResponse) {
	resp.Brokers = make([]kafkawire.MetadataBroker, len(v.brokers))
	for i, node := range v.brokers {
		resp.Brokers[i] = metadataOf(node)
	}

	for i, topic := range resp.Topics {
		all := make([]kafkawire.MetadataPartition, partitions)
		for p := range all {
			all[p] = kafkawire.MetadataPartition{Partition: int32(p), Leader: v.leader(p), Replicas: v.brokers}
		}
		resp.Topics[i] = kafkawire.MetadataTopic{Name: topic.Name, Partitions: all}
	}
}

func (v *view) fillCoordinators(resp *kafkawire.FindCoordinatorResponse, keys []string) {
	for i, key := range keys {
		row := kafkatest.CoordinatorAt(metadataOf(v.coordinator(key)))
		row.Key = resp.Coordinators[i].Key
		resp.Coordinators[i] = row
	}
}

func metadataOf(node int32) kafkawire.MetadataBroker {
	return kafkawire.MetadataBroker{NodeID: node, Host: routes.AdvertisedHost(node), Port: 9092}
}
