package pool

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/kafkawire"
)

func TestIdenticalBrokerListsAreStoredOnlyOnce(t *testing.T) {
	type brokers = []kafkawire.MetadataBroker
	one := kafkawire.MetadataBroker{NodeID: 1, Host: "a", Port: 9092}
	two := kafkawire.MetadataBroker{NodeID: 2, Host: "b", Port: 9092}
	for name, tc := range map[string]struct {
		next   brokers
		shared bool
	}{
		"the same":         {brokers{one, two}, true},
		"in another order": {brokers{two, one}, true},
		"a broker leaves":  {brokers{one}, false},
		"a broker joins":   {brokers{one, two, {NodeID: 3, Host: "c", Port: 9092}}, false},
		"another id":       {brokers{one, {NodeID: 3, Host: "b", Port: 9092}}, false},
		"another host":     {brokers{one, {NodeID: 2, Host: "c", Port: 9092}}, false},
		"another port":     {brokers{one, {NodeID: 2, Host: "b", Port: 9093}}, false},
	} {
		t.Run(name, func(t *testing.T) {
			c := new(Cluster)
			first := c.shareList(&kafkawire.MetadataResponse{Brokers: brokers{one, two}})

			resp := &kafkawire.MetadataResponse{Brokers: slices.Clone(tc.next)}
			next := c.shareList(resp)
			require.Equal(t, tc.shared, first == next)
			require.Equal(t, newBrokerList(resp), next.list)
		})
	}
}
