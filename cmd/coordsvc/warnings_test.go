package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/testkit/testenv"
)

func TestCommonMistakesInFlagsAndConfigFilesGetASpecificHint(t *testing.T) {
	dir := t.TempDir()
	write := func(name, text string) string {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
		return filepath.Join(dir, name)
	}

	const plain = "config --kafka-brokers=127.0.0.1:1 --kafka-sasl-mechanism=PLAIN --kafka-sasl-username=a "
	for _, tc := range []struct {
		args, says string
		code       int
	}{
		{"config --config " + write("a.yaml", "clusters:\n  prod:\n    brokers: 127.0.0.1:1\n    sasl:\n      mechanism: PLAIN\n      username: a\n      password: ${hunter2}\n"),
			"warning: clusters.prod.sasl.password (file DIR/a.yaml:7): the value looks like a placeholder for a variable", 0},
		{plain + `--kafka-sasl-password="hunter2"`, "warning: kafka.sasl.password (flag --kafka-sasl-password): the value has quotes around it", 0},
		{plain + "--kafka-sasl-password-file=" + write("password", "${hunter2}\n"), "in DIR/password, the value looks like a placeholder", 0},
		{plain + "--kafka-sasl-password-file=" + write("from-cmd", "hunter2 \r\n"), "in DIR/from-cmd, the value begins or ends with whitespace", 0},
		{plain + "--kafka-sasl-password-file=C:secretskafka", "the path seems to have lost its backslashes", exitUsage},
		{"config --config C:etccoordsvc.yaml", "the path seems to have lost its backslashes", exitUsage},
		{"config --kafka-brokers=${BROKERS}", "coordsvc does not expand variables", exitUsage},
		{"config --config " + write("b.yaml", "kafka:\n  sasl:\n    password: >hunter2\n"), "b.yaml:3: not valid YAML: a value begins with > or |; put it in single quotes", exitUsage},
		{"config --config " + write("c.yaml", `tls: {cert-file: "C:\kafka"}`), "a backslash in double quotes begins an escape", exitUsage},
		{"lookup a --command-config " + write("client", `security.protocol="SASL_SSL"`), "warning: security.protocol (file DIR/client:1): the value has quotes around it", exitUsage},
		{"config --kafka-brokers=127.0.0.1:1 --auth-token-file=" + write("tokens", "a:0123456789abcdef") +
			" --auth-policy-file=" + write("policy.yaml", `rules: [{callers: ["token:a"], prefixes: ["orders-*"]}]`),
			`warning: auth.policy-file: DIR/policy.yaml: rule 1: the * in the prefix "orders-*" is not a wildcard; to allow all keys that begin with the text before it, write "orders-"`, 0},
	} {
		got := coordsvc(t, strings.Fields(tc.args)...)
		require.Equal(t, 1, strings.Count(got.err, strings.ReplaceAll(tc.says, "DIR", dir)), got.err)
		require.Equal(t, tc.code, got.code, got.err)
		require.NotContains(t, got.out+got.err, "hunter2")
	}
}

func TestHarmlessWhitespaceInASecretFileGetsNoWarning(t *testing.T) {
	for flags, content := range map[string]string{
		"--kafka-sasl-mechanism=PLAIN --kafka-sasl-username=a --kafka-sasl-password-file=": "hunter 2\r\n",
		"--kafka-sasl-mechanism=OAUTHBEARER --kafka-sasl-token-file=":                      " hunter2 \n",
	} {
		got := coordsvc(t, strings.Fields("config --kafka-brokers=127.0.0.1:1 --kafka-tls-enabled "+flags+testenv.File(t, "secret", content))...)
		require.Equal(t, exitOK, got.code, got.err)
		require.NotContains(t, got.err, "whitespace", flags)
	}
}
