package inspect

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/kafkawire"
)

func TestShortHostNameFindsBothTheBrokerAndTheController(t *testing.T) {
	brokers := []kafkawire.MetadataBroker{
		{NodeID: 1, Host: "kafka-1.example", Port: 9092},
		{NodeID: 2, Host: "kafka-2", Port: 9092},
		{NodeID: 3, Host: "kafka-3.example", Port: 9092},
	}
	controllers := []kafkawire.MetadataBroker{
		{NodeID: 7, Host: "kafka-1", Port: 9093},
		{NodeID: 8, Host: "kafka-2.example", Port: 9093},
		{NodeID: 3, Host: "kafka-3", Port: 9093},
	}
	f := &Facts{View: &View{addresses: brokers, Quorum: &Quorum{addresses: controllers}}}

	for host, want := range map[string][]int32{"kafka-1": {1, 7}, "kafka-2": {2, 8}, "kafka-3": {3}, "kafka-1:9093": {7}} {
		require.Equal(t, want, f.NodesAt(host), host)
	}

	_, err := f.NodeAt("kafka-1")
	require.ErrorContains(t, err, "has several nodes: kafka-1.example:9092 (1) and kafka-1:9093 (7)")
}
