package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// The settings under clusters.<name> override those under kafka, so advice to change a kafka.* setting would be useless.
func TestSuggestedFixesNameTheConfigKeysOfTheSelectedCluster(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T, n network) {
		s := n.startStage(t, "staging")
		firstBroker, _, _ := strings.Cut(strings.TrimPrefix(s.brokers, "--kafka-brokers="), ",")
		file := filepath.Join(t.TempDir(), "config.yaml")
		settings := "clusters: {prod: {brokers: ['" + firstBroker + "'], discover-brokers: false}}"
		require.NoError(t, os.WriteFile(file, []byte(settings), 0o600))

		for _, command := range []string{"explain orders", "is-whole", "is-whole -o json", "ok-to-stop 1", "partitions -o json"} {
			got := n.coordsvc(t, append(splitArgs(command), "--config", file, "--cluster", "prod")...)
			require.Contains(t, got.out, "turn on clusters.prod.discover-brokers", command)
			require.NotContains(t, got.out+got.err, "kafka.discover-brokers", command)
		}
	})
}
