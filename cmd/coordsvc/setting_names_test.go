package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// With --cluster prod, a suggested fix must name the setting under clusters.prod. Changing the one under kafka would not
// help, because the cluster's own setting overrides it.
func TestAdviceRefersToTheSettingsOfTheSelectedCluster(t *testing.T) {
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
