package pool

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/coordsvc/coordsvc/internal/text/english"
	"github.com/coordsvc/coordsvc/kafkawire"
)

// This file records which cluster each address leads to, and works out from these records whether the bootstrap addresses
// agree. It can't tell two clusters with the same id apart; address_mixed.go does that.

const keepOneCluster = "Keep only the addresses of one cluster in kafka.brokers. To use several clusters, give each one a name in the clusters section of the settings."

// A sighting is what the latest connections to an address have found there. Their Metadata responses and failed
// dials renew it, and the pool drops it when it starts over. [Cluster.mu] guards it.
type sighting struct {
	clusterID string
	list      brokerList
	at        instant // when a broker last responded, or longAgo
	isDown    bool    // the latest attempt to connect has reached no cluster
	repeats   int     // how many more responses in a row have had this cluster id

	hasChanged bool   // the address was down or led elsewhere before it led to this cluster
	ourID      string // the id of the pool's own cluster, if the address has ever led there
}

// isUnchecked reports whether b is a bootstrap address whose cluster is not known. The caller holds [Cluster.mu].
func (b *broker) isUnchecked() bool { return b.bootstrap && b.sighting.at == longAgo }

// noteSighting records a Metadata response from b. The caller holds c.mu.
func (c *Cluster) noteSighting(b *broker, resp *kafkawire.MetadataResponse, list *sharedList) {
	s, before := &b.sighting, b.sighting
	s.at = c.clock.now()
	s.isDown = false
	s.repeats++
	if len(list.list) > 0 {
		s.list = list.list
	}
	if c.cfg.BootstrapOnly && before.list != nil && !maps.Equal(before.list, s.list) {
		c.assignNodeIDs(resp)
	}
	if resp.ClusterID == s.clusterID {
		return
	}

	s.clusterID = strings.Clone(resp.ClusterID)
	s.repeats = 0
	s.hasChanged = before.isDown || before.clusterID != ""
	if ours := c.id.get(); ours == "" || ours == s.clusterID {
		s.ourID = s.clusterID
	}
	if s.hasChanged && b.bootstrap {
		c.addressChangedAt = s.at
		c.pingAllAt = s.at // see [Cluster.isConfirmed]
		c.wake()
	}
	c.noteProblems()
}

// leadsToCluster reports whether b is a bootstrap address that still leads to the cluster of its sighting. The caller holds
// c.mu.
func (c *Cluster) leadsToCluster(b *broker) bool {
	s := &b.sighting
	isConnected := b.open() > 0 && !isForeign(s.clusterID, c.id.get())
	return b.bootstrap && s.at != longAgo && (isConnected || !s.isDown)
}

// isConfirmed reports whether b's sighting may begin a problem. A cluster that was just recreated looks like two clusters
// until the pool notices that the old one has gone. So after an address has changed, the old cluster must respond once
// more. The caller holds c.mu.
func (c *Cluster) isConfirmed(b *broker) bool {
	respondedAt := c.respondedAt.Load()
	if c.cfg.BootstrapOnly {
		respondedAt = max(b.sighting.at, b.activity.servedAt.Load())
	}
	return respondedAt >= c.addressChangedAt || c.ClusterProblem() != nil
}

// differentIDs returns a problem if a bootstrap address leads to another cluster than the others or the pool, or nil. An
// address that has moved away is no problem while another may still lead to our cluster, so that names can move one by one.
//
// If all have moved, the pool keeps using the old cluster on purpose. Suppose that a script is restarting the old cluster's
// brokers, and asks coordsvc before each stop. If the pool switched, the script would get answers about the wrong cluster.
// The caller holds c.mu.
func (c *Cluster) differentIDs() *AddressProblem {
	ours := c.id.get()
	byCluster := map[string][]string{}
	var mayLeadToOurs, wasNeverOurs, wasWrongFromTheStart bool
	for _, b := range c.brokers {
		s := &b.sighting
		hasLeft := s.clusterID != ours && s.repeats+1 >= visitsToConfirm
		mayLeadToOurs = mayLeadToOurs || b.bootstrap && s.ourID == ours && !hasLeft
		if s.clusterID != "" && c.leadsToCluster(b) && c.isConfirmed(b) {
			byCluster[s.clusterID] = append(byCluster[s.clusterID], b.addr)
			wasNeverOurs = wasNeverOurs || s.ourID != ours
			wasWrongFromTheStart = wasWrongFromTheStart || !s.hasChanged
		}
	}

	leadOnlyElsewhere := ours != "" && len(byCluster) > 0 && byCluster[ours] == nil
	switch {
	case leadOnlyElsewhere && wasWrongFromTheStart: // the pool chose its cluster by chance, and has never used it
		c.discovery.rebootstrapReason = "they no longer lead to the cluster that responded first"
		return c.ClusterProblem()
	case leadOnlyElsewhere && (wasNeverOurs || !mayLeadToOurs):
		return &AddressProblem{
			Kind:  MixedClusters,
			Moved: true,
			Message: fmt.Sprintf("the addresses in kafka.brokers now lead to another cluster (%s), but results come from %q until coordsvc restarts",
				clustersAt(byCluster), Excerpt(ours)),
			Advice: "If the move is intended, stop any script that restarts the old cluster's brokers, and then restart coordsvc to switch to the new cluster. " +
				"Otherwise, correct the DNS name or the load balancer.",
		}
	case len(byCluster) > 1 && wasNeverOurs:
		message := fmt.Sprintf("the addresses in kafka.brokers belong to different clusters (%s)", clustersAt(byCluster))
		return &AddressProblem{Kind: MixedClusters, Message: message, Advice: keepOneCluster}
	default:
		return nil
	}
}

// clustersAt formats cluster ids and their addresses for a message.
func clustersAt(byCluster map[string][]string) string {
	var parts []string
	for _, id := range slices.Sorted(maps.Keys(byCluster)) {
		addrs := slices.Sorted(slices.Values(byCluster[id]))
		parts = append(parts, fmt.Sprintf("%q at %s", Excerpt(id), english.Some(addrs, maxNamed, len(addrs))))
	}

	return strings.Join(parts, ", ")
}
