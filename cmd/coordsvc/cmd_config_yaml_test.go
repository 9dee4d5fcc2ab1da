package main

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/testkit/testenv"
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

func TestSavedSettingsOpenTheAPIOnlyIfTheUserHasSetItsAddress(t *testing.T) {
	inImage := commandLine{args: []string{"config", "-o", "yaml", "--kafka-brokers=a:1", "--grpc-address=:9090"}, env: []string{"COORDSVC_IN_IMAGE=true"}}.run(t)
	require.Contains(t, inImage.out, `# address: ":8080"`)

	again := coordsvc(t, "config", "--config", testenv.File(t, "written.yaml", inImage.out))
	require.Zero(t, again.code, again.err)
	require.Regexp(t, `(?m)^http.address +localhost:8080 +default$`, again.out)
	require.Regexp(t, `(?m)^grpc.address +:9090 +file `, again.out)
}
