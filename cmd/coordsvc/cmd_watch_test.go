package main

import (
	"bytes"
	"context"
	"regexp"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	coordsvcv1 "github.com/coordsvc/coordsvc/api/gen/coordsvc/v1"
)

// A script has the node that each lookup returns: 1 or 2, W for 1 with a warning, 0 for no coordinator, E for a call
// that failed as a whole. The last one repeats.
func TestWatch(t *testing.T) {
	for name, c := range map[string]struct {
		script string
		lines  string
		took   time.Duration
	}{
		"stable from the start": {"1", "orders  a:1 (1)\n", 10 * time.Second},
		"it moves twice":        {"1110221", "orders  a:1 (1)\norders  COORDINATOR_NOT_AVAILABLE\norders  a:1 (2)\norders  a:1 (1)\n", 16 * time.Second},
		"a warning":             {"11WW1", "orders  a:1 (1)\norders  a:1 (1)  unreachable. To find out why, run: coordsvc explain orders\n" + "orders  a:1 (1)\n", 10 * time.Second},
		"two failed calls":      {"11E1E1", "orders  a:1 (1)\nBROKER_UNREACHABLE: no connection\nBROKER_UNREACHABLE: no connection\n", 14 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				script, out := c.script, new(bytes.Buffer)
				w := watcher{out: out, last: map[string]watched{}, lookUp: func() ([]*coordsvcv1.CoordinatorResult, error) {
					next := script[0]
					if len(script) > 1 {
						script = script[1:]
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
