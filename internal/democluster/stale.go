package democluster

import (
	"time"

	"github.com/coordsvc/coordsvc/kafkawire"
)

// This file simulates the brokers in Layout.Stale, which have stopped applying metadata.

// A staleBroker holds what a broker knew when it stopped applying metadata.
type staleBroker struct {
	cluster *Cluster
	offset  int64
}

// updateStale saves the current metadata for each broker that is new in Layout.Stale, and forgets the brokers that have
// recovered. The caller holds c.mu, and has not applied the other changes of the layout yet.
func (c *Cluster) updateStale() {
	const missedRecords = 10 // as if the broker had hung five seconds ago

	stale := map[int32]staleBroker{}
	for _, node := range c.layout.Stale {
		broker, wasStale := c.stale[node]
		if !wasStale {
			broker.cluster = &Cluster{layout: c.layout, listed: c.listed, topics: c.topics, byName: c.byName, groups: c.groups, transactions: c.transactions}
			broker.offset = c.appliedOffset(node) - missedRecords
		}
		stale[node] = broker
	}
	c.stale = stale
}

// appliedOffset returns the offset of the last metadata record that a broker has applied.
func (c *Cluster) appliedOffset(node int32) int64 {
	const (
		firstOffset  = 100
		idleInterval = 500 * time.Millisecond // Kafka's default for metadata.max.idle.interval.ms
	)

	if broker, isStale := c.stale[node]; isStale {
		return broker.offset
	}
	return firstOffset + int64(time.Since(c.started)/idleInterval)
}

// asSeenBy returns the state of the cluster from which a broker answers a request.
func (c *Cluster) asSeenBy(node int32, key kafkawire.APIKey) *Cluster {
	broker, isStale := c.stale[node]
	isForwarded := key == kafkawire.APIKeyDescribeQuorum || key == kafkawire.APIKeyListPartitionReassignments
	if !isStale || isForwarded || key == kafkawire.APIKeyAPIVersions {
		return c
	}
	return broker.cluster
}
