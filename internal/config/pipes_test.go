package config

import (
	"fmt"
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/config/clientfile"
	"github.com/coordsvc/coordsvc/internal/files/reload"
)

func pipeWith(t *testing.T, text string) string {
	t.Helper()
	reader, writer, err := os.Pipe()
	require.NoError(t, err)
	t.Cleanup(func() { reader.Close() })
	_, err = writer.WriteString(text)
	require.NoError(t, err)
	require.NoError(t, writer.Close())
	return fmt.Sprintf("/dev/fd/%d", reader.Fd())
}

// passwordInProperties reads a properties file again, as package brokerauth does, and returns its password.
func passwordInProperties(t *testing.T, path string) string {
	t.Helper()
	content, err := reload.Read(path)
	require.NoError(t, err)
	file, mistakes := clientfile.Read(path, content)
	require.Empty(t, mistakes)
	return file.Text("kafka.sasl.password-file")
}

func TestPipesCanBeLoadedAgainAndSharedByClusters(t *testing.T) {
	properties := pipeWith(t, "security.protocol=SASL_SSL\nsasl.mechanism=PLAIN\nsasl.username=app\nsasl.password=hunter2\n")
	settings := pipeWith(t, fmt.Sprintf("clusters:\n  a: {brokers: 'a:1', properties-file: %s}\n  b: {brokers: 'b:1', properties-file: %[1]s}\n", properties))

	for range 2 {
		loaded, err := Load(Sources{File: settings})
		require.NoError(t, err)
		require.Len(t, loaded.Clusters(), 2)
		for _, cluster := range loaded.Clusters() {
			require.Equal(t, "hunter2", passwordInProperties(t, cluster.Kafka.SASL.PasswordFile))
		}
	}
}

func TestEmptySettingsPipeIsRefused(t *testing.T) {
	for _, text := range []string{"", "\n", " \t\r\n\n", "\ufeff\r\n"} {
		_, err := Load(Sources{File: pipeWith(t, text)})
		require.ErrorContains(t, err, "the pipe is empty", "%q", text)

		_, err = Load(Sources{Environ: []string{ConfigEnv + "=" + pipeWith(t, text)}, Listens: true})
		require.ErrorContains(t, err, "the pipe is empty", "%q", text)
	}
}

func TestOtherSourcesWithoutSettingsAreAccepted(t *testing.T) {
	inherited := func(path string) string {
		file, err := os.Open(path)
		require.NoError(t, err)
		t.Cleanup(func() { file.Close() })
		return fmt.Sprintf("/dev/fd/%d", file.Fd())
	}
	for name, path := range map[string]string{
		"the null device":           os.DevNull,
		"the null device, as stdin": inherited(os.DevNull),
		"an empty file":             writeFile(t, ""),
		"an empty file, as stdin":   inherited(writeFile(t, "\n")),
		"a pipe with only comments": pipeWith(t, "# see the variables\n"),
	} {
		_, err := Load(Sources{File: path})
		require.NoError(t, err, name)
	}
}
