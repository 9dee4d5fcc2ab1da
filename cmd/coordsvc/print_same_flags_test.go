package main

import (
	"encoding/json"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/testkit/testenv"
)

func TestSuggestedCommandNeedsTheSameFlagsOnlyIfFlagsChoseTheTarget(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T, n network) {
		s := n.startStage(t, "outage")
		s.serve(t)
		addrs := strings.TrimPrefix(s.brokers, "--kafka-brokers=")
		settings := testenv.File(t, "settings", fmt.Sprintf("clusters: {prod: {brokers: %q}}", addrs))
		lookUp := func(variable string, flags ...string) outcome {
			args := append([]string{"lookup", "audit-trail"}, flags...)
			return commandLine{network: n, args: args, env: strings.Fields(variable)}.run(t)
		}

		plain := lookUp("COORDSVC_KAFKA_BROKERS="+addrs, "--timeout=3s", "-o", "table", "--lookup-max-keys=5")
		require.Contains(t, plain.out, "run: coordsvc explain audit-trail\n")
		require.Empty(t, plain.err)

		for flag, variable := range map[string]string{
			s.brokers:                     "",
			"--bootstrap-server=" + addrs: "",
			"--server=" + s.url:           "",
			"--config=" + settings:        "",
			"--cluster=prod":              "COORDSVC_CONFIG=" + settings,
			"--kafka-client-id=oncall":    "COORDSVC_KAFKA_BROKERS=" + addrs,

			"--command-config=" + testenv.File(t, "properties", "bootstrap.servers="+addrs): "",
			"--token-file=" + testenv.File(t, "token", strings.Repeat("secret", 8)):         "COORDSVC_SERVER=" + s.url,
		} {
			got := lookUp(variable, flag)
			require.Equal(t, plain.out, got.out, flag)
			require.Equal(t, sameFlagsHint+"\n", got.err, flag)
		}
	})
}

func TestSameFlagsHintAppearsOnceAndOnlyAfterASuggestedCommand(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		scene, command string
		hints          int
	}{
		{"outage", "keys -b 2", 1}, // in an error
		{"stale", "partitions", 1}, // in a warning
		{"empty", "partitions", 1},
		{"staging", "explain no-such-group", 1},
		{"staging", "lookup orders", 0},
		{"staging", "ok-to-stop", 0}, // the error only points to the help
		{"outage", "lookup -o json audit-trail", 0},
	} {
		t.Run(c.scene+" "+c.command, func(t *testing.T) {
			t.Parallel()
			simulate(t, func(t *testing.T, n network) {
				got := n.startStage(t, c.scene).run(t, splitArgs(c.command)...)
				require.Equal(t, c.hints, strings.Count(got.err, "same flags"), got.out+got.err)
				require.NotContains(t, got.out, "same flags")
				if strings.Contains(c.command, "json") {
					require.True(t, json.Valid([]byte(got.out)), got.out)
				}
			})
		})
	}
}

// A command such as watch may never exit, and a full buffer can end a write anywhere.
func TestSameFlagsHintFollowsTheLineOfACommandAtOnce(t *testing.T) {
	const line = "To find out why, run: coordsvc explain orders\n"
	for cut := range len(line) {
		var terminal strings.Builder
		hint := &flagsHint{w: &terminal, commands: regexp.MustCompile(`coordsvc explain( --help)?`)}
		w := &hintingWriter{stream: &terminal, hint: hint}

		fmt.Fprint(w, line[:cut])
		fmt.Fprint(w, line[cut:])
		fmt.Fprint(w, line)
		require.Equal(t, line+sameFlagsHint+"\n"+line, terminal.String(), cut)
	}
}
