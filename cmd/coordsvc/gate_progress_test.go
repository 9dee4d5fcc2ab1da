package main

import (
	"bytes"
	"fmt"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/internal/democluster"
)

func TestWaitShowsProgressEvery20Seconds(t *testing.T) {
	for name, c := range map[string]struct {
		callTakes, limit time.Duration
		want             string
	}{
		"a short wait": {0, 10 * time.Second, "Lagging.\n  - 100 left.\n"},
		"quick calls":  {0, 50 * time.Second, "Lagging.\n  - 100 left.\nStill waiting. Lagging.\n  - 94 left.\nStill waiting. Lagging.\n  - 87 left.\n"},
		"a slow call":  {50 * time.Second, time.Second, strings.Repeat("Still waiting. The first check has not finished yet.\n", 2) + "Lagging.\n  - 100 left.\n"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var progress bytes.Buffer
				g := gate{limit: c.limit, progress: &progress}
				left := 101

				_, err := g.poll(t.Context(), func() (gateAnswer, error) {
					if left--; left == 100 {
						time.Sleep(c.callTakes)
					}
					summary := &coordsvcv1.Summary{Headline: "Lagging.", Effects: []string{fmt.Sprint(left, " left.")}}
					return &coordsvcv1.IsWholeResponse{Summary: summary, WaitingHelps: true}, nil
				})

				require.NoError(t, err)
				require.Equal(t, c.want, regexp.MustCompile(`(?m)^\d\d:\d\d:\d\d `).ReplaceAllString(progress.String(), ""))
			})
		})
	}
}

func TestWaitCountsThePartitionsThatAreLeft(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T, n network) {
		s := n.startStage(t, "staging")
		s.serve(t)
		require.NoError(t, s.cluster.Change(democluster.State{Down: []int32{1}}))

		for _, command := range []string{"is-whole --wait 1m", "ok-to-stop 2 --wait 1m -o json"} {
			for _, got := range []outcome{s.run(t, splitArgs(command)...), s.runViaService(t, splitArgs(command)...)} {
				require.Regexp(t, `Still waiting\. .*broker 1.*\n  - .*\d+ partitions`, got.err, command)
				require.NotContains(t, got.out, "Still waiting")
			}
		}
	})
}
