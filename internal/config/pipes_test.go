package config

import (
	"fmt"
	"os"
	"testing"

	"github.com/stretchr/testify/require"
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

func TestPipesCanBeLoadedAgainAndSharedByClusters(t *testing.T) {
	properties := pipeWith(t, "security.protocol=SASL_SSL\nsasl.mechanism=PLAIN\nsasl.username=app\nsasl.password=hunter2\n")
	settings := pipeWith(t, fmt.Sprintf("clusters:\n  a: {brokers: 'a:1', properties-file: %s}\n  b: {brokers: 'b:1', properties-file: %[1]s}\n", properties))

	for range 2 {
		loaded, err := Load(Sources{File: settings})
		require.NoError(t, err)
		require.Len(t, loaded.Clusters(), 2)
		for _, cluster := range loaded.Clusters() {
			require.Equal(t, "hunter2", cluster.Kafka.SASL.Password)
		}
	}
}
