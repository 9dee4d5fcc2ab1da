package pool

import (
	"strings"

	"github.com/coordsvc/coordsvc/kafkawire"
)

// A brokerList has the address of each broker in a Metadata response, in lower case, and its node id. It never changes.
type brokerList map[string]int32

func newBrokerList(resp *kafkawire.MetadataResponse) brokerList {
	list := make(brokerList, min(len(resp.Brokers), maxBrokers))
	for i := range resp.Brokers[:min(len(resp.Brokers), maxBrokers)] {
		if m := &resp.Brokers[i]; dialable(m) {
			list[endpointKey(m.Host, m.Port)] = m.NodeID
		}
	}
	return list
}

func (list brokerList) has(addr string) bool {
	_, found := list[addr]
	return found
}

// addrOf returns the address of a node, or "" if the list lacks it.
func (list brokerList) addrOf(node int32) string {
	for addr, id := range list {
		if id == node {
			return addr
		}
	}
	return ""
}

// A sharedList stands for all responses that list the same brokers. Every new connection reads such a list, so in a large
// cluster, an unchanged list must cost neither a new map nor a comparison under the pool's lock.
type sharedList struct {
	list      brokerList
	endpoints map[int32]advertised
}

type advertised struct {
	host string
	port int32
}

// shareList returns the list of a response. If it has the same brokers as the previous one, in any order, the result is the
// same pointer. It takes no lock.
func (c *Cluster) shareList(resp *kafkawire.MetadataResponse) *sharedList {
	brokers := resp.Brokers[:min(len(resp.Brokers), maxBrokers)]
	if last := c.lastList.Load(); last != nil && last.matches(brokers) {
		return last
	}

	shared := &sharedList{list: newBrokerList(resp), endpoints: make(map[int32]advertised, len(brokers))}
	for i := range brokers {
		if m := &brokers[i]; len(m.Host) <= maxHost {
			shared.endpoints[m.NodeID] = advertised{strings.Clone(m.Host), m.Port}
		}
	}
	c.lastList.Store(shared)
	return shared
}

func (s *sharedList) matches(brokers []kafkawire.MetadataBroker) bool {
	for i := range brokers {
		if m := &brokers[i]; s.endpoints[m.NodeID] != (advertised{m.Host, m.Port}) {
			return false
		}
	}
	return len(brokers) == len(s.endpoints)
}
