package main

import (
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/creack/pty"
	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
)

func TestPartitionTableCollapsesUnderReplicatedRowsDuringAnOutage(t *testing.T) {
	t.Parallel()

	table := func(fold bool, healths ...string) string {
		var list []*coordsvcv1.KeyPartition
		for _, health := range healths {
			list = append(list, &coordsvcv1.KeyPartition{Topic: "topic", Health: health, Replicas: []int32{1, 2}, InSync: []int32{1}})
		}

		var out strings.Builder
		printPartitions(&out, list, fold)
		return out.String()
	}

	folded := table(true, "NO_LEADER", "NOT_CHECKED", "HEALTHY", "HEALTHY")
	require.Equal(t, 2, strings.Count(folded, "topic-0"))
	require.Contains(t, folded, "and 2 under-replicated partitions; to see every row")

	require.Equal(t, 2, strings.Count(table(true, "NOT_CHECKED", "HEALTHY"), "topic-0"), "all rows must be printed if no partition fails")
	require.Equal(t, 2, strings.Count(table(false, "NO_LEADER", "HEALTHY"), "topic-0"), "all rows must be printed to a pipe")
}

// runOnTerminal runs a command against a simulated cluster, and returns what the command writes to a pseudoterminal.
func runOnTerminal(t *testing.T, scene string, words ...string) string {
	screen, terminal, err := pty.Open()
	require.NoError(t, err)
	defer screen.Close()

	shown := make(chan []byte, 1)
	go func() {
		text, _ := io.ReadAll(screen) // on Linux, the read ends with an error instead of EOF when the terminal is closed
		shown <- text
	}()

	simulate(t, func(t *testing.T, n network) {
		args := slices.Concat([]string{"coordsvc"}, words, []string{n.startStage(t, scene).brokers})
		run(t.Context(), args, streams{strings.NewReader(""), terminal, terminal}, nil, n.Network)
	})
	require.NoError(t, terminal.Close())

	return string(<-shown)
}

func TestPartitionTableIsShortenedOnlyOnATerminal(t *testing.T) {
	t.Parallel()

	const folded = "under-replicated partitions; to see every row"
	require.Contains(t, runOnTerminal(t, "outage", "partitions", "--problems"), folded)
	require.NotContains(t, runOnTerminal(t, "outage", "partitions"), folded)

	simulate(t, func(t *testing.T, n network) {
		require.NotContains(t, n.startStage(t, "outage").run(t, "partitions", "--problems").out, folded)
	})
}

func TestExplainPrintsTheSameAdviceOnceForSeveralKeys(t *testing.T) {
	t.Parallel()

	simulate(t, func(t *testing.T, n network) {
		got := n.startStage(t, "frozen").run(t, "explain", "billing-daily", "orders")

		require.Contains(t, got.out, `"billing-daily"`)
		require.Contains(t, got.out, `"orders"`)
		require.Equal(t, 1, strings.Count(got.out, "Check that a majority of the controllers"), got)
	})
}
