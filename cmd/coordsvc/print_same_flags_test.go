package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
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
		{"crashed", "keys -b 2 -o name", 1},
		{"stale", "partitions -o json", 0},
		{"stale", "partitions", 1}, // in a warning
		{"empty", "partitions", 1},
		{"staging", "explain no-such-group", 1},
		{"staging", "lookup orders", 0},
		{"staging", "ok-to-stop", 0}, // the error only points to the help
		{"outage", "lookup -o json audit-trail", 0},
		{"empty", "partitions -o name", 0},
		{"empty", "explain orders", 0}, // only the key's error suggests a command, and explain doesn't print that error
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

func TestSameFlagsHintFollowsTheError(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T, n network) {
		got := n.startStage(t, "outage").run(t, "keys", "-b", "2", "-o", "json")
		require.Equal(t, exitUsage, got.code)
		require.True(t, strings.HasSuffix(got.err, "groups.txt\n"+sameFlagsHint+"\n"), got.err)
	})
}

func TestKeyThatLooksLikeACommandGivesNoSameFlagsHint(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T, n network) {
		const key = "coordsvc explain x"
		got := n.startStage(t, "staging").run(t, "lookup", key)
		require.Equal(t, exitOK, got.code)
		require.Contains(t, got.out, key)
		require.NotContains(t, got.err, sameFlagsHint)
	})
}

func TestWatchShowsTheSameFlagsHintAtOnceAndOnlyOnce(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T, _ network) {
		var terminal strings.Builder
		errEnough := errors.New("enough lookups")
		var node int32
		lookUp := func() ([]*coordsvcv1.CoordinatorResult, error) {
			node++
			if node > 2 {
				return nil, errEnough
			}

			result := found("orders", node, "kafka")
			result.Warning = new("the broker is unreachable")
			return []*coordsvcv1.CoordinatorResult{result}, nil
		}

		w := watcher{out: &terminal, hint: &flagsHint{w: &terminal}, last: map[string]watched{}, lookUp: lookUp}
		require.ErrorIs(t, w.run(t.Context(), 0), errEnough)

		const change = `.*run: coordsvc explain orders\n`
		require.Regexp(t, "^"+change+sameFlagsHint+"\n"+change+"$", terminal.String())
	})
}
