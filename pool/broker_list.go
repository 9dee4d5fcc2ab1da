package pool

import (
	"strings"

	"github.com/coordsvc/coordsvc/kafkawire"
)

// A brokerList maps the lower-case addresses of the brokers in a Metadata response to their node ids. It has at most
// maxBrokers entries, and omits brokers with an invalid address or node id. It is never modified.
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

// A sharedList is a brokerList that is reused as long as Metadata responses keep listing the same brokers. Every new
// connection fetches the list, and a large cluster has a long list. With reuse, the pool recognizes an unchanged list by
// its pointer, and need not build or compare maps.
type sharedList struct {
	list      brokerList
	endpoints map[int32]advertised
}

type advertised struct {
	host string
	port int32
}

// shareList returns the broker list of a response. If the response lists the same brokers as the previous response, in
// any order, shareList returns the same pointer again. It takes no lock.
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
