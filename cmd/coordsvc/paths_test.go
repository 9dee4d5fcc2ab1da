package main

import (
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestErrorSaysIfAFileExistsOnlyInTheWorkingDirectory(t *testing.T) {
	const hint = "misplaced.txt exists in the working directory, but a relative path starts at the directory of the settings file"
	const brokers = "kafka: {brokers: 'localhost:1'"
	t.Chdir(t.TempDir())
	require.NoError(t, os.Mkdir("production", 0o700))
	require.NoError(t, os.WriteFile("misplaced.txt", []byte("client.id=ops"), 0o600))

	for settings, command := range map[string]string{
		"kafka: {properties-file: misplaced.txt}":                                          "is-whole",
		"clusters: {eu: {brokers: 'a:1', properties-file: misplaced.txt}}":                 "is-whole",
		brokers + ", tls: {enabled: true, ca-file: misplaced.txt}}":                        "is-whole",
		brokers + ", sasl: {mechanism: PLAIN, username: a, password-file: misplaced.txt}}": "config",
		brokers + ", sasl: {jaas-file: misplaced.txt}}":                                    "config",
		brokers + ", sasl: {mechanism: GSSAPI, kerberos: {config-file: misplaced.txt}}}":   "config",
		brokers + "}\nauth: {token-file: misplaced.txt}":                                   "config",
		"server: https://localhost:1\ntoken-file: misplaced.txt":                           "is-whole",
		"server: https://localhost:1\nca-file: misplaced.txt":                              "is-whole",
	} {
		for _, name := range []string{"misplaced.txt", "missing.txt"} {
			require.NoError(t, os.WriteFile("production/coordsvc.yaml", []byte(strings.ReplaceAll(settings, "misplaced.txt", name)), 0o600))
			got := coordsvc(t, command, "--config=production/coordsvc.yaml")

			require.Equal(t, exitUsage, got.code, "%s: %s", settings, got.err)
			require.Contains(t, got.err, "no such file", settings)
			require.Equal(t, name == "misplaced.txt", strings.Contains(got.err, hint), "%s: %s", settings, got.err)
		}
	}
}
