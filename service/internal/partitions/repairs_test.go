package partitions

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestLossLinksToRepairThatCanWork(t *testing.T) {
	broker := Loss{Brokers: []int32{3}}
	disk := Loss{Brokers: []int32{3}, OnlyDisks: true, Leaderless: true}
	for name, c := range map[string]struct {
		loss     Loss
		evidence *Evidence
		want     string
	}{
		"a broker":                 {broker, &Evidence{}, `^Replace the broker .*#replace-a-permanently-lost-broker\.$`},
		"a disk":                   {disk, &Evidence{}, `^Try to recover its data .* replace the disk .*#if-the-disk-is-dead\.$`},
		"a broker and no quorum":   {broker, &Evidence{Frozen: true}, `^Restore the controller quorum first.*#restore-the-quorum-first\.$`},
		"a disk without ZooKeeper": {disk, &Evidence{Frozen: true, ZooKeeperDown: true}, `^Restore ZooKeeper first.*#restore-the-quorum-first\.$`},
	} {
		t.Run(name, func(t *testing.T) { require.Regexp(t, c.want, c.loss.Repair(c.evidence)) })
	}
}
