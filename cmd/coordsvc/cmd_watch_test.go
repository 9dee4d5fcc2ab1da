package main

import (
	"bytes"
	"context"
	"io"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/internal/democluster"
)

// The field "script" gives the results of consecutive lookups, one character per lookup. 1 or 2 is the
// coordinator's node id, W is node 1 with a warning, 0 is no coordinator, and E is a failed call. L is
// node 1 from a lookup that takes 8 seconds. Once the script runs out, its last result repeats.
func TestWatchPrintsEachChangeUntilTheCoordinatorIsStable(t *testing.T) {
	for name, c := range map[string]struct {
		script string
		lines  string
		took   time.Duration
	}{
		"stable from the start":        {"1", "orders  a:1 (1)\n", 10 * time.Second},
		"the coordinator moves twice":  {"1110221", "orders  a:1 (1)\norders  COORDINATOR_NOT_AVAILABLE\norders  a:1 (2)\norders  a:1 (1)\n", 16 * time.Second},
		"a warning":                    {"11WW1", "orders  a:1 (1)\norders  a:1 (1)  unreachable. To find out why, run: coordsvc explain orders\n" + "orders  a:1 (1)\n", 10 * time.Second},
		"two failed calls":             {"11E1E1", "orders  a:1 (1)\n" + strings.Repeat("BROKER_UNREACHABLE: no connection\norders  a:1 (1)\n", 2), 15 * time.Second},
		"a long outage":                {"1EEE1", "orders  a:1 (1)\nBROKER_UNREACHABLE: no connection\norders  a:1 (1)\n", 14 * time.Second},
		"a slow lookup ends an outage": {"1EL1", "orders  a:1 (1)\nBROKER_UNREACHABLE: no connection\norders  a:1 (1)\n", 20 * time.Second},
		"the last lookup is slow":      {"11111L2", "orders  a:1 (1)\norders  a:1 (2)\n", 24 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				script, out := c.script, new(bytes.Buffer)
				w := watcher{out: out, last: map[string]watched{}, lookUp: func() ([]*coordsvcv1.CoordinatorResult, error) {
					next := script[0]
					if len(script) > 1 {
						script = script[1:]
					}
					if next == 'L' {
						time.Sleep(8 * time.Second)
						next = '1'
					}
					switch next {
					case 'E':
						return nil, failedCall(t, "true")
					case 'W':
						return []*coordsvcv1.CoordinatorResult{{Key: "orders", Warning: new("dead"), Outcome: &coordsvcv1.CoordinatorResult_Coordinator{
							Coordinator: &coordsvcv1.Coordinator{NodeId: 1, Host: "a", Port: 1}}}}, nil
					case '0':
						return []*coordsvcv1.CoordinatorResult{{Key: "orders", Outcome: &coordsvcv1.CoordinatorResult_Error{
							Error: &coordsvcv1.LookupError{Reason: "COORDINATOR_NOT_AVAILABLE"}}}}, nil
					default:
						return []*coordsvcv1.CoordinatorResult{{Key: "orders", Outcome: &coordsvcv1.CoordinatorResult_Coordinator{
							Coordinator: &coordsvcv1.Coordinator{NodeId: int32(next - '0'), Host: "a", Port: 1}}}}, nil
					}
				}}

				began := time.Now()
				require.NoError(t, w.run(t.Context(), 10*time.Second))
				require.Equal(t, c.took, time.Since(began))
				require.Equal(t, c.lines, regexp.MustCompile(`(?m)^\d\d:\d\d:\d\d  `).ReplaceAllString(out.String(), ""))
			})
		})
	}
}

func TestWatchEndsWithCtrlC(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	w := watcher{out: new(bytes.Buffer), last: map[string]watched{}, lookUp: func() ([]*coordsvcv1.CoordinatorResult, error) {
		cancel()
		return nil, nil
	}}
	require.Equal(t, errInterrupted, w.run(ctx, 0))
}

// A script must be able to tell an interrupted watch from a finished one, even if every key had a coordinator.
func TestWatchExitsWith130OnCtrlCAfterASuccessfulLookup(t *testing.T) {
	simulate(t, func(t *testing.T, n network) {
		s := n.startStage(t, "staging")

		for _, command := range []string{"watch orders", "watch orders --wait=1m", "watch orders --until-stable=1m"} {
			ctx, pressCtrlC := context.WithCancel(t.Context())
			time.AfterFunc(3500*time.Millisecond, pressCtrlC)
			var stdout, stderr bytes.Buffer

			code := run(ctx, splitArgs("coordsvc "+command+" "+s.brokers), streams{strings.NewReader(""), &stdout, &stderr}, nil, n.Network)

			require.Equal(t, exitInterrupted, code, command)
			require.Contains(t, stdout.String(), "orders", command)
			require.Empty(t, stderr.String(), command)
		}
	})
}

func TestWatchPrintsEveryKeyAgainAfterAnOutage(t *testing.T) {
	simulate(t, func(t *testing.T, n network) {
		s := n.startStage(t, "staging")
		time.AfterFunc(3500*time.Millisecond, func() { _ = s.cluster.Change(democluster.State{Crashed: []int32{1, 2, 3}}) })
		time.AfterFunc(30*time.Second, func() { _ = s.cluster.Change(democluster.State{}) })

		got := s.run(t, "watch", "orders", "payments", "--wait=1m", "-o", "json")
		require.Equal(t, exitOK, got.code, got)

		// After the outage, watch may print the results more than once: first with a warning, and again without the warning
		// once the pool has reconnected to the coordinator.
		const results = `.*"key":"orders","coordinator".*\n.*"key":"payments","coordinator".*\n`
		require.Regexp(t, `^`+results+`(.*"error":.*\n)+(`+results+`)+$`, got.out)
	})
}

func TestWatchFailsIfItCannotWriteItsOutput(t *testing.T) {
	simulate(t, func(t *testing.T, n network) {
		s := n.startStage(t, "staging")
		reader, closed := io.Pipe()
		reader.Close()

		for _, format := range []string{"table", "json"} {
			var stderr bytes.Buffer
			began := time.Now()
			code := run(t.Context(), splitArgs("coordsvc watch orders --wait=1m -o "+format+" "+s.brokers), streams{strings.NewReader(""), closed, &stderr}, nil, n.Network)

			require.Equal(t, exitFailed, code, format)
			require.Contains(t, stderr.String(), "cannot write the output")
			require.Less(t, time.Since(began), time.Second)
		}
	})
}

func TestWatchFailsIfALookupIsOverdueWhenWaitEnds(t *testing.T) {
	for name, c := range map[string]struct {
		firstTakes, lastWaits time.Duration
		code                  int
	}{
		"the lookup has just begun": {0, 500 * time.Millisecond, exitOK},
		"every lookup is slow":      {3 * time.Second, 3 * time.Second, exitOK},
		"responses have stopped":    {0, 3 * time.Second, exitUnreachable},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ctx, cancel := context.WithTimeout(t.Context(), c.firstTakes+watchEvery+c.lastWaits)
				defer cancel()
				w := watcher{out: io.Discard, last: map[string]watched{}}
				w.lookUp = func() ([]*coordsvcv1.CoordinatorResult, error) {
					if w.called {
						<-ctx.Done()
						return nil, ctx.Err()
					}
					time.Sleep(c.firstTakes)
					return []*coordsvcv1.CoordinatorResult{{Outcome: &coordsvcv1.CoordinatorResult_Coordinator{Coordinator: new(coordsvcv1.Coordinator)}}}, nil
				}
				require.Equal(t, errInterrupted, w.run(ctx, 0))

				code := exitOK
				if err := w.resultWhenWaitEnds(0); err != nil {
					code = exitCode(err)
				}
				require.Equal(t, c.code, code)
			})
		})
	}
}
