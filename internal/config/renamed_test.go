package config

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// renamed is a settings table for tests, in which each setting has an old name. No real setting has been renamed yet.
var renamed = []*Setting{
	{Path: "pool.max-idle-time", Formerly: "pool.idle", Default: "3m", Doc: "How long.", Limit: durationRange(time.Second, time.Hour),
		field: func(s *Settings) any { return &s.Pool.MaxIdleTime }},
	{Path: "test.password", Formerly: "test.pass", Doc: "A secret.", Secret: true,
		field: func(s *Settings) any { return &s.Log.Format }},
}

func TestOldSettingNamesStillWorkWithAWarning(t *testing.T) {
	file := filepath.Join(t.TempDir(), "c.yaml")
	require.NoError(t, os.WriteFile(file, []byte("test:\n  pass: hunter2\npool:\n  idle: 5m\n"), 0o600))

	for name, c := range map[string]struct {
		sources Sources
		want    time.Duration
		warned  string
	}{
		"file":                                 {Sources{File: file}, 5 * time.Minute, "pool.idle (file " + file + ":4) has been renamed to pool.max-idle-time, and the old name will be removed"},
		"environment":                          {Sources{Environ: []string{"COORDSVC_POOL_IDLE=6m"}}, 6 * time.Minute, "pool.idle (environment COORDSVC_POOL_IDLE) has been renamed to pool.max-idle-time, and the old name will be removed"},
		"flag":                                 {Sources{Flags: parseFlags(t, renamed, "--pool-idle=7m")}, 7 * time.Minute, "pool.idle (flag --pool-idle) has been renamed to pool.max-idle-time, and the old name will be removed"},
		"the flag beats the file, one warning": {Sources{File: file, Flags: parseFlags(t, renamed, "--pool-idle=7m")}, 7 * time.Minute, "pool.idle (flag --pool-idle) has been renamed to pool.max-idle-time, and the old name will be removed"},
		"the new name":                         {Sources{Flags: parseFlags(t, renamed, "--pool-max-idle-time=8m")}, 8 * time.Minute, ""},
	} {
		t.Run(name, func(t *testing.T) {
			loaded, err := load(renamed, c.sources)
			require.NoError(t, err)
			require.Equal(t, c.want, loaded.Pool.MaxIdleTime)

			warnings := strings.Join(loaded.Warnings, "\n")
			require.NotContains(t, warnings, "hunter2")
			require.Equal(t, boolToInt(c.warned != ""), strings.Count(warnings, "pool.idle"))
			require.Contains(t, warnings, c.warned)
			require.Len(t, loaded.Entries(), len(renamed), "Entries must list only the current names")
		})
	}
}

func boolToInt(b bool) int {
	if b {
		return 1
	}
	return 0
}

func TestOldSettingNameIsRejectedIfItsValueIsInvalidOrTheNewNameIsSet(t *testing.T) {
	for name, c := range map[string]struct {
		environ []string
		args    []string
		want    string
	}{
		"both the old and the new name": {[]string{"COORDSVC_POOL_IDLE=6m"}, []string{"--pool-max-idle-time=6m"},
			"pool.idle (environment COORDSVC_POOL_IDLE): is the old name of pool.max-idle-time, which is also set (flag --pool-max-idle-time): remove the old one"},
		"invalid value": {[]string{"COORDSVC_POOL_IDLE=6x"}, nil,
			`pool.max-idle-time (environment COORDSVC_POOL_IDLE): "6x" is not a duration; write for example 500ms, 5s, 3m or 1h30m`},
	} {
		t.Run(name, func(t *testing.T) {
			_, err := load(renamed, Sources{Environ: c.environ, Flags: parseFlags(t, renamed, c.args...)})
			require.EqualError(t, err, c.want)
		})
	}
}

func TestOldSettingNamesAppearInTheSettingsReferenceAndTheJSONSchema(t *testing.T) {
	var text strings.Builder
	renamed[0].writeMarkdown(&text)
	require.Contains(t, text.String(), "The old name `pool.idle` still works")

	var schema struct {
		Properties map[string]struct{ Properties map[string]map[string]any }
	}
	require.NoError(t, json.Unmarshal([]byte(jsonSchema(renamed)), &schema))
	pool := schema.Properties["pool"].Properties
	require.Equal(t, true, pool["idle"]["deprecated"])
	require.Equal(t, "Renamed: use pool.max-idle-time.", pool["idle"]["description"])
	require.Equal(t, pool["max-idle-time"]["pattern"], pool["idle"]["pattern"])
	require.NotContains(t, pool["idle"], "default")
	require.NotContains(t, pool["max-idle-time"], "deprecated")
}

func TestOldAndCurrentSettingNamesAreAllUnique(t *testing.T) {
	names := map[string]bool{}
	for _, s := range withOldNames(table) {
		require.False(t, names[s.Path], s.Path)
		names[s.Path] = true
		require.NotEmpty(t, s.Section())
	}
}
