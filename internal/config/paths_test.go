package config

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func writeAt(t *testing.T, path, text string) {
	t.Helper()
	require.NoError(t, os.MkdirAll(filepath.Dir(path), 0o700))
	require.NoError(t, os.WriteFile(path, []byte(text), 0o600))
}

// nested returns the YAML that gives one setting a value.
func nested(path, value string) string {
	return strings.ReplaceAll(path, ".", ": {") + ": " + value + strings.Repeat("}", strings.Count(path, "."))
}

// requireClientID checks which of several files a path leads to. Each file names itself in its client id.
func requireClientID(t *testing.T, want, path, about string) {
	t.Helper()
	text, err := os.ReadFile(path)
	require.NoError(t, err, about)
	require.Equal(t, "client.id="+want, string(text), about)
}

func TestRelativePathStartsAtTheSettingsFileOrElseAtTheWorkingDirectory(t *testing.T) {
	root := t.TempDir()
	settings := filepath.Join(root, "production", "coordsvc", "config.yaml")
	writeAt(t, filepath.Join(root, "production", "coordsvc", "used"), "client.id=production")
	writeAt(t, filepath.Join(root, "staging", "used"), "client.id=staging")
	writeAt(t, settings, "")
	require.NoError(t, os.Symlink(filepath.Dir(settings), filepath.Join(root, "staging", "link")))
	t.Chdir(filepath.Join(root, "staging"))

	for _, s := range table {
		if !s.isPath() {
			continue
		}
		writeAt(t, settings, nested(s.Path, "used"))
		redirected, err := os.Open(settings)
		require.NoError(t, err)

		for name, c := range map[string]struct {
			Sources

			want string
		}{
			"absolute --config":    {Sources{File: settings}, "production"},
			"relative --config":    {Sources{File: "../production/coordsvc/config.yaml"}, "production"},
			"through a link":       {Sources{File: "link/../coordsvc/config.yaml"}, "production"},
			"COORDSVC_CONFIG":      {Sources{Environ: []string{ConfigEnv + "=" + settings}}, "production"},
			"personal file":        {Sources{Personal: true, Environ: []string{"XDG_CONFIG_HOME=" + filepath.Join(root, "production")}}, "production"},
			"file descriptor":      {Sources{File: fmt.Sprintf("/dev/fd/%d", redirected.Fd())}, "staging"},
			"path in a variable":   {Sources{File: settings, Environ: []string{s.Env() + "=used"}}, "staging"},
			"path in the own flag": {Sources{File: settings, Flags: parseFlags(t, "--"+s.Flag()+"=used")}, "staging"},
		} {
			loaded, _ := Load(c.Sources) // most of these settings are wrong without others
			path := loaded.given[s.Path][len(loaded.given[s.Path])-1].value.text
			requireClientID(t, c.want, path, s.Path+", "+name)
		}
		require.NoError(t, redirected.Close())
	}
}

func TestRelativePathOfANamedClusterOrACommandStartsAtTheSettingsFile(t *testing.T) {
	t.Chdir(t.TempDir())
	writeAt(t, "shared/used", "client.id=shared")
	writeAt(t, "production/coordsvc.yaml", "server: https://a\ntoken-file: ../shared/used\n"+
		"clusters: {eu: {brokers: 'a:1', properties-file: ../shared/used}}")

	loaded, err := Load(Sources{File: "production/coordsvc.yaml"})
	require.NoError(t, err)
	terminal, err := loaded.Terminal()
	require.NoError(t, err)

	require.Equal(t, "shared", loaded.Clusters()[0].Kafka.ClientID)
	requireClientID(t, "shared", terminal.TokenFile.Value, "token-file")
}

func TestRelativePathSurvivesTheUpdateOfAKubernetesVolume(t *testing.T) {
	t.Chdir(t.TempDir())
	writeAt(t, "volume/..first/coordsvc.yaml", "auth: {token-file: tokens}")
	writeAt(t, "volume/..first/tokens", "client.id=first")
	require.NoError(t, os.Symlink("..first", "volume/..data"))
	require.NoError(t, os.Symlink("..data/coordsvc.yaml", "volume/coordsvc.yaml"))
	require.NoError(t, os.Symlink("..data/tokens", "volume/tokens"))
	loaded, err := Load(Sources{File: "volume/coordsvc.yaml"})
	require.NoError(t, err)

	writeAt(t, "volume/..second/tokens", "client.id=second")
	require.NoError(t, os.Symlink("..second", "volume/..next"))
	require.NoError(t, os.Rename("volume/..next", "volume/..data"))
	require.NoError(t, os.RemoveAll("volume/..first"))

	requireClientID(t, "second", loaded.Auth.TokenFile, "after the update")
}
