package main

import (
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestErrorShowsWhereARelativePathLeads(t *testing.T) {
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
		"server: https://localhost:1\nca-file: misplaced.txt":                              "is-whole",
	} {
		for _, name := range []string{"misplaced.txt", "missing.txt"} {
			require.NoError(t, os.WriteFile("production/coordsvc.yaml", []byte(strings.ReplaceAll(settings, "misplaced.txt", name)), 0o600))
			got := coordsvc(t, command, "--config=production/coordsvc.yaml")

			require.Equal(t, exitUsage, got.code, "%s: %s", settings, got.err)
			require.Contains(t, got.err, "no such file", settings)
			require.Contains(t, got.err, "production/"+name, settings)
		}
	}
}

func TestPathWithATildeOrAVariableIsShownAsWritten(t *testing.T) {
	const login = "config --kafka-brokers=localhost:1 --kafka-sasl-mechanism=PLAIN --kafka-sasl-username=a "
	t.Chdir(t.TempDir())
	require.NoError(t, os.Mkdir("conf", 0o700))

	for _, path := range []string{"~/.kafka/secret", "$HOME/.kafka/secret", "${SECRET_FILE}"} {
		for _, c := range []struct{ args, variable, file string }{
			{args: login + "--config=conf/file", file: "kafka: {sasl: {password-file: 'PATH'}}"},
			{args: login + "--kafka-sasl-password-file=PATH"},
			{args: login, variable: "COORDSVC_KAFKA_SASL_PASSWORD_FILE=PATH"},
			{args: "config --config=PATH"},
			{args: "config --config=conf/file", file: "kafka: {properties-file: 'PATH'}"},
			{args: "config --config=conf/file", file: "kafka: {brokers: 'localhost:1'}\nauth: {token-file: 'PATH'}"},
			{args: "is-whole --config=conf/file", file: "server: https://localhost:1\nca-file: 'PATH'"},
			{args: "config --command-config=conf/file", file: "bootstrap.servers=localhost:1\nsecurity.protocol=SSL\nssl.keystore.location=PATH"},
		} {
			fill := strings.NewReplacer("PATH", path).Replace
			require.NoError(t, os.WriteFile("conf/file", []byte(fill(c.file)), 0o600))
			got := commandLine{args: strings.Fields(fill(c.args)), env: strings.Fields(fill(c.variable))}.run(t)

			require.Equal(t, exitUsage, got.code, "%v: %s", c, got.err)
			require.Contains(t, got.err, " "+path+": ", c)
			require.Contains(t, got.err, "no such file or directory; coordsvc doesn't expand ~ or variables", c)
			require.NotContains(t, got.err, "not its content", c)
		}
	}
}
