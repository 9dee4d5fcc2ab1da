package inspect

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/service/internal/partitions"
)

func TestOnlyALostLeaderOrInSyncReplicaMakesAPartitionWorse(t *testing.T) {
	const none = kafkawire.NoNode
	oldISR := []int32{1, 2}
	for name, c := range map[string]struct {
		oldLeader int32
		now       []kafkawire.MetadataPartition
		isWorse   bool
	}{
		"nothing changes":       {1, []kafkawire.MetadataPartition{{Leader: 1, ISR: oldISR}}, false},
		"the leader moves":      {1, []kafkawire.MetadataPartition{{Leader: 2, ISR: oldISR}}, false},
		"the leader is lost":    {1, []kafkawire.MetadataPartition{{Leader: none, ISR: oldISR}}, true},
		"there was no leader":   {none, []kafkawire.MetadataPartition{{Leader: none, ISR: oldISR}}, false},
		"a replica is replaced": {1, []kafkawire.MetadataPartition{{Leader: 1, ISR: []int32{1, 3}}}, true},
		"the topic is deleted":  {1, nil, false},
	} {
		require.Equal(t, c.isWorse, findShrunk(c.now, 0, c.oldLeader, oldISR) != nil, name)
	}
}

// Broker 1 has shown that it serves the partition, but a leader that takes over may still be loading it.
func TestPartitionThatFailsOverDuringTheCallIsNotChecked(t *testing.T) {
	for leader, want := range map[int32]partitions.Health{1: partitions.Healthy, 2: partitions.NotChecked} {
		simulate(t, func(t *testing.T) {
			c := newCheckedCluster(t, quorumOf(), 1)
			shrunk := kafkawire.MetadataPartition{Leader: leader, Replicas: []int32{1, 2, 3}, ISR: []int32{leader, 3}}
			c.onMetadata(func(r *kafkatest.Request) {
				resp := r.DefaultAnswer().(*kafkawire.MetadataResponse)
				resp.Topics = []kafkawire.MetadataTopic{{Name: "__consumer_offsets", Partitions: []kafkawire.MetadataPartition{shrunk}}}
				r.Reply(resp)
			}, c.handleMetadata)

			require.True(t, c.lookAgain(t))
			offsets := &c.facts.Topics[0]
			require.Equal(t, want, offsets.Health(&offsets.Partitions[0]))
		})
	}
}
