package lograte

import (
	"bytes"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

func TestWarningIsLoggedAtDebugLevelIfRepeatedWithinAMinute(t *testing.T) {
	steps := []struct {
		wait    time.Duration
		message string
		want    string
	}{
		{0, "first", "level=WARN msg=first peer=a"},
		{0, "first", "level=DEBUG msg=first peer=a"},
		{30 * time.Second, "second", "level=WARN msg=second peer=a"},
		{29 * time.Second, "first", "level=DEBUG msg=first peer=a"},
		{time.Second, "first", "level=WARN msg=first peer=a"},
		{0, "second", "level=DEBUG msg=second peer=a"},
	}

	synctest.Test(t, func(t *testing.T) {
		var limiter Limiter
		var log bytes.Buffer
		logger := slog.New(slog.NewTextHandler(&log, &slog.HandlerOptions{Level: slog.LevelDebug}))

		for _, step := range steps {
			time.Sleep(step.wait)
			log.Reset()

			limiter.Warn(logger, step.message, "peer", "a")

			require.Contains(t, log.String(), step.want)
		}
	})
}

func TestProblemIsAllowedAgainAfterItsOwnInterval(t *testing.T) {
	for _, interval := range []time.Duration{10 * time.Second, 10 * time.Minute} {
		synctest.Test(t, func(t *testing.T) {
			var limiter Limiter
			require.True(t, limiter.AllowEvery(interval, "problem"))

			time.Sleep(interval - time.Second)
			require.False(t, limiter.AllowEvery(interval, "problem"))

			time.Sleep(time.Second)
			require.True(t, limiter.AllowEvery(interval, "problem"))
		})
	}
}
