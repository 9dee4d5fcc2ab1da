package main

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestChecksAreStrictUnlessTheCallerSaysOtherwise(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T, n network) {
		s := n.startStage(t, "hidden-topic")
		s.serve(t, "--admin-key-partitions-interval=0s")

		for _, run := range []func(*testing.T, ...string) outcome{s.run, s.runViaService} {
			for _, command := range [][]string{{"ok-to-stop", "2"}, {"is-whole"}} {
				strict := run(t, command...)
				require.Equal(t, exitFailed, strict.code, strict)
				require.Regexp(t, `Grant coordsvc DESCRIBE on TOPIC \*.* --no-strict`, strict.out)
				require.Equal(t, strict.out, run(t, append(command, "--strict")...).out)

				lenient := run(t, append(command, "--no-strict")...)
				require.Equal(t, exitOK, lenient.code, lenient)
				require.Contains(t, lenient.out, "1 topic hidden by ACLs")
			}
		}

		for path, good := range map[string]string{"/v1/brokers:okToStop?nodeIds=2": `"SAFE"`, "/v1/cluster:isWhole?": `"whole":true`} {
			_, strict := n.get(t, s.url+path)
			require.NotContains(t, strict, good)
			_, lenient := n.get(t, s.url+path+"&strict=false")
			require.Contains(t, lenient, good)
		}
	})
}
