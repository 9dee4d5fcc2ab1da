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
			require.Contains(t, got.err, "active: only groups can be active")
		}
	})
}
