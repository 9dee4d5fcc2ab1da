package partitions

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestAdviceForALostBrokerOrDiskLinksToTheRightRepairGuide(t *testing.T) {
	broker := Loss{Brokers: []int32{3}}
	disk := Loss{Brokers: []int32{3}, OnlyDisks: true, Leaderless: true}
	for name, c := range map[string]struct {
		loss     Loss
		evidence *Evidence
		want     string
	}{
		"a broker":                 {broker, &Evidence{}, `^Read .*#replace-a-permanently-lost-broker before you start a replacement\.$`},
		"a disk":                   {disk, &Evidence{}, `^Try to recover its data .*#if-the-disk-is-dead before you replace the disk`},
		"a broker and no quorum":   {broker, &Evidence{Frozen: true}, `^Restore the controller quorum first.*#restore-the-quorum-first\.$`},
		"a disk without ZooKeeper": {disk, &Evidence{Frozen: true, ZooKeeperInDoubt: true}, `^Restore ZooKeeper first.*#restore-the-quorum-first\.$`},
	} {
		t.Run(name, func(t *testing.T) { require.Regexp(t, c.want, c.loss.Repair(c.evidence)) })
	}
}

func TestStoppedBrokersCountTowardTheSizeOfTheCluster(t *testing.T) {
	onBroker1 := Partition{Replicas: []int32{1}}
	onBroker2 := Partition{Replicas: []int32{2}}

	require.False(t, SeveralBrokers([]int32{1}, []Partition{onBroker1}))
	require.True(t, SeveralBrokers([]int32{1, 2}, []Partition{onBroker1}))
	require.True(t, SeveralBrokers([]int32{1}, []Partition{onBroker2, onBroker1}))
}
