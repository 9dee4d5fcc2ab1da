package main

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
)

func TestUnderReplicatedRowsAreFolded(t *testing.T) {
	t.Parallel()

	table := func(fold bool, healths ...string) string {
		var list []*coordsvcv1.KeyPartition
		for _, health := range healths {
			list = append(list, &coordsvcv1.KeyPartition{Topic: "topic", Health: health, Replicas: []int32{1, 2}, InSync: []int32{1}})
		}

		var out strings.Builder
		require.NoError(t, printPartitions(&out, list, fold))
		return out.String()
	}

	folded := table(true, "NO_LEADER", "NOT_CHECKED", "HEALTHY", "HEALTHY")
	require.Equal(t, 2, strings.Count(folded, "topic-0"))
	require.Contains(t, folded, "and 2 under-replicated partitions; to see every row")

	require.Equal(t, 2, strings.Count(table(true, "NOT_CHECKED", "HEALTHY"), "topic-0"), "no row fails")
	require.Equal(t, 2, strings.Count(table(false, "NO_LEADER", "HEALTHY"), "topic-0"), "a pipe")
}

func TestKeysShareTheirAdvice(t *testing.T) {
	t.Parallel()

	simulate(t, func(t *testing.T, n network) {
		got := n.startStage(t, "frozen").run(t, "explain", "billing-daily", "orders")

		require.Contains(t, got.out, `"billing-daily"`)
		require.Contains(t, got.out, `"orders"`)
		require.Equal(t, 1, strings.Count(got.out, "Check that a majority of the controllers"), got)
	})
}
