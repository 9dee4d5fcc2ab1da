package main

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestKeysListsOnlyActiveGroups(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T, n network) {
		s := n.startStage(t, "staging")
		s.serve(t)
		for _, run := range []func(*testing.T, ...string) outcome{s.run, s.runViaService} {
			got := run(t, "keys", "--active", "-o", "name")
			require.Equal(t, exitOK, got.code, got.err)
			require.Equal(t, 16, strings.Count(got.out, "\n"), "4 of the 20 groups are empty")

			got = run(t, "keys", "--active", "--state=Empty")
			require.Equal(t, exitOK, got.code, got.err)
			require.Equal(t, "Found no active group that matches.\n", got.err)

			got = run(t, "keys", "--active", "-t", "transaction")
			require.Equal(t, exitUsage, got.code, got.err)
			require.Contains(t, got.err, "coordsvc: --active: only groups can be active")
		}
	})
}

func TestKeysOfABrokerThatIsDownNameACommandThatWorks(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T, n network) {
		s := n.startStage(t, "outage")
		s.serve(t)
		for _, run := range []func(*testing.T, ...string) outcome{s.run, s.runViaService} {
			got := run(t, "keys", "-b", "2", "-o", "name")
			require.Equal(t, exitUsage, got.code, got.err)
			require.Empty(t, got.out)
			require.Contains(t, got.err, "run: coordsvc explain - < groups.txt\n")

			require.Contains(t, run(t, "keys", "-b", "2", "-t", "transaction").err, "run: coordsvc explain -t transaction - < ids.txt\n")
			require.NotContains(t, run(t, "keys", "-b", "7").err, "explain", "the cluster has no broker 7")
		}

		got := commandLine{network: n, args: []string{"explain", s.brokers, "-"}, stdin: "billing-daily\n"}.run(t)
		require.Contains(t, got.out, "Start broker 2.")
	})
}

func TestHelpOfKeysReadsTheGroupsFromAFileInAnOutage(t *testing.T) {
	help := coordsvc(t, "keys", "--help").out
	require.Contains(t, help, "coordsvc explain - < groups.txt")
	require.NotContains(t, help, "| coordsvc explain")
}
