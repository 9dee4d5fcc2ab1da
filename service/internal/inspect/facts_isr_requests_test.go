package inspect

import (
	"fmt"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/kafkawire"
)

func TestPagesHaveEachTopicOnce(t *testing.T) {
	var topics []kafkawire.MetadataTopic
	for n, count := range []int{100, 1, 1, 1, 100, 0, 1} { // a topic with one partition has 71 bytes
		list := slices.Repeat([]kafkawire.MetadataPartition{{Replicas: []int32{1, 2, 3}}}, count)
		topics = append(topics, kafkawire.MetadataTopic{Name: fmt.Sprint(n), Partitions: list})
	}

	for maxBytes, want := range map[int64][]int{1: {1, 1, 1, 1, 1, 1, 1}, 142: {1, 2, 1, 1, 2}, 1 << 20: {7}} {
		pages := pagesOf(topics, maxBytes)
		require.Equal(t, topics, slices.Concat(pages...))

		var lengths []int
		for _, page := range pages {
			lengths = append(lengths, len(page))
		}
		require.Equal(t, want, lengths, "%d bytes", maxBytes)
	}
}
