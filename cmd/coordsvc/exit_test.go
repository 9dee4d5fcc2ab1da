package main

import (
	"context"
	"io"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// exitCodes lists commands and their expected exit codes, by the scene (simulated cluster state) that they run in. The codes
// are literal numbers instead of constants, because users' scripts depend on the values.
var exitCodes = map[string]map[string]int{
	"staging": {
		"lookup orders": 0, "lookup -t share orders": 2,
		"explain orders": 0, "explain -t share orders": 2,
		"explain --strict billing-daily": 0, "explain --strict billing-daily nobody": 1, "explain nobody": 0,
		"watch --until-stable=1ms orders": 0, "watch --until-stable=-1s orders": 2, "watch --wait=1s --until-stable=1s orders": 2,
		"brokers": 0, "brokers --timeout=0s": 2,
		"clusters": 0, "clusters --cluster=other": 2,
		"watch --stable-for=1ms orders": 0,
		"partitions":                    0, "partitions -t topic": 2,
		"keys": 0, "keys --broker=7": 2, "groups": 0, "partitions -b 7": 2,
		"ok-to-stop 2": 0, "ok-to-stop 2 --wait=1s --stable-for=1ms": 0, "ok-to-stop 7": 2, "ok-to-stop 7 --wait=1m": 2,
		"is-whole": 0, "is-whole 7": 1, "is-whole --wait=1s": 2, "health": 0, "health 7": 1,
		"config": 0, "config --log-level=loud": 2,
	},
	"outage":    {"brokers": 1, "lookup audit-trail": 1, "explain billing-daily": 1, "partitions": 1, "ok-to-stop 1": 1, "ok-to-stop 1 --wait=1s --stable-for=0s": 1},
	"crashed":   {"brokers": 1},
	"damaged":   {"keys --timeout=2s": 1},
	"no-quorum": {"explain billing-daily": 0, "explain --strict billing-daily": 1},
	"empty":     {"keys": 0, "keys -t transaction": 0, "watch --wait=1500ms orders": 1, "lookup --read-only orders": 1},
	"gone": {
		"lookup --timeout=500ms orders": 3, "explain --timeout=500ms orders": 3, "brokers": 3, "clusters": 3, "partitions --timeout=500ms": 3,
		"keys --timeout=500ms": 3, "ok-to-stop --timeout=500ms 2": 3, "ok-to-stop --timeout=500ms 2 --wait=1s --stable-for=0s": 3,
		"is-whole --timeout=500ms": 3, "watch --wait=100ms orders": 3,
	},
}

func TestExitCodesAreTheSameWithAndWithoutTheServerFlag(t *testing.T) {
	t.Parallel()
	for scene, commands := range exitCodes {
		t.Run(scene, func(t *testing.T) {
			t.Parallel()
			simulate(t, func(t *testing.T, n network) {
				s := n.startStage(t, scene)
				s.serve(t)
				for command, want := range commands {
					got := s.run(t, splitArgs(command)...)
					require.Equal(t, want, got.code, "%s: %v", command, got)
					require.NotRegexp(t, `node_ids|not_seen|acquire:`, got.out+got.err, command)
					if !strings.HasPrefix(command, "config") {
						got = s.runViaService(t, splitArgs(command)...)
						require.Equal(t, want, got.code, "%s with --server: %v", command, got)
					}
				}
			})
		})
	}
}

func TestClientCommandsExitWith130WhenInterrupted(t *testing.T) {
	simulate(t, func(t *testing.T, n network) {
		s := n.startStage(t, "gone")
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		for _, command := range []string{"lookup k", "explain k", "watch k", "brokers", "clusters", "partitions", "keys", "ok-to-stop 2", "ok-to-stop 2 --wait=1m", "is-whole"} {
			args := append(splitArgs("coordsvc "+command), s.brokers)
			require.Equal(t, 130, run(ctx, args, streams{strings.NewReader(""), io.Discard, io.Discard}, nil, n.Network), command)
		}
	})
}

// Each exit code that a command's help text lists needs a test. For a new command or exit code, add a row to exitCodes.
func TestEveryExitCodeInTheHelpTextsHasATest(t *testing.T) {
	tested := map[string]bool{
		"clusters 1": true, "watch 130": true, // see TestCLIListsAndSelectsNamedClusters and TestClientCommandsExitWith130WhenInterrupted
		"healthcheck 0": true, "healthcheck 1": true, "healthcheck 2": true, // see TestHealthcheckReportsLivenessAndReadiness and TestInvalidCommandLinePrintsAUsageError
	}
	for _, commands := range exitCodes {
		for command, code := range commands {
			tested[splitArgs(command)[0]+" "+strconv.Itoa(code)] = true
		}
	}
	commands := regexp.MustCompile(`(?m)^  ([a-z][a-z-]+) +[A-Z]`).FindAllStringSubmatch(coordsvc(t, "--help").out, -1)
	require.NotEmpty(t, commands)

	found := 0
	for _, command := range commands {
		_, codes, _ := strings.Cut(coordsvc(t, command[1], "--help").out, "Exit codes")
		codes, _, _ = strings.Cut(codes, "\n\n")
		for _, code := range regexp.MustCompile(`[:;]\s+(\d+)\s`).FindAllStringSubmatch(codes, -1) {
			require.Contains(t, tested, command[1]+" "+code[1])
			found++
		}
	}
	require.NotZero(t, found, "no help text lists its exit codes in the expected form")
}
