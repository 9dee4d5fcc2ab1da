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
