package main

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestConfigCommandEscapesInvisibleCharactersInYAMLOutput(t *testing.T) {
	const name = "z\u00fcrich\u202e\u2066\U000e0001"
	first := coordsvc(t, "config", "-o", "yaml", "--kafka-brokers=a:1", "--kafka-tls-server-name="+name)
	require.Contains(t, first.out, `server-name: "zürich\u202e\u2066\U000e0001"`)

	written := filepath.Join(t.TempDir(), "written.yaml")
	require.NoError(t, os.WriteFile(written, []byte(first.out), 0o600))
	again := coordsvc(t, "config", "-o", "yaml", "--config", written)
	require.Contains(t, again.out, `server-name: "zürich\u202e\u2066\U000e0001"`)
}
