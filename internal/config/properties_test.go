package config

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// writeProperties writes a Kafka client's properties file with a PLAIN login and any extra lines, and returns its path.
func writeProperties(t *testing.T, protocol, more string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "client.properties")
	text := "bootstrap.servers=a:1\nsecurity.protocol=" + protocol + "\nsasl.mechanism=PLAIN\n" +
		`sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required username="alice" password="hunter2";` + "\n" + more
	require.NoError(t, os.WriteFile(path, []byte(text), 0o600))
	return path
}

// Flags, environment variables and the YAML file override a Kafka client's properties file. The test checks each setting's
// value, and the origin that Load reports for it.
func TestPropertiesFileSuppliesValuesThatNoOtherSourceSets(t *testing.T) {
	path := writeProperties(t, "SASL_SSL", "ssl.truststore.location=/ca.pem\nclient.id=payments\n")
	yaml := writeFile(t, "kafka:\n  properties-file: "+path+"\n  client-id: of-the-file\n")
	loaded, err := Load(Sources{File: yaml, Environ: []string{"COORDSVC_KAFKA_TLS_CA_FILE=/env.pem"}, Flags: parseFlags(t, "--kafka-brokers=b:2"), Require: []string{"kafka.brokers"}})
	require.NoError(t, err)
	for setting, want := range map[string]string{
		"kafka.brokers":            "b:2, flag --kafka-brokers",
		"kafka.client-id":          "of-the-file, file " + yaml + ":3",
		"kafka.tls.ca-file":        "/env.pem, environment COORDSVC_KAFKA_TLS_CA_FILE",
		"kafka.tls.enabled":        "true, file " + path + ":2",
		"kafka.sasl.mechanism":     "PLAIN, file " + path + ":3",
		"kafka.sasl.username":      "alice, file " + path + ":4",
		"kafka.sasl.password-file": path + ", file " + path + ":4",
		"kafka.request-timeout":    "10s, default",
	} {
		require.Equal(t, want, find(table, setting).format(&loaded.Settings)+", "+loaded.Origin(setting).String(), setting)
	}

	loaded, err = Load(Sources{Flags: parseFlags(t, "--command-config", path), Require: []string{"kafka.brokers"}})
	require.NoError(t, err)
	require.Equal(t, []string{"a:1"}, loaded.Kafka.Brokers)
}

// Related settings, such as a username and its password, must come from the same source.
func TestCredentialsFromFlagsAreNotMixedWithThoseOfAPropertiesFile(t *testing.T) {
	plaintext, ssl := writeProperties(t, "SASL_PLAINTEXT", ""), writeProperties(t, "SASL_SSL", "ssl.keystore.location=/store\n")

	for _, tc := range []struct {
		args string
		want KafkaSASL
		cert string
	}{
		{args: "--command-config=" + plaintext + " --kafka-sasl-username=bob --kafka-sasl-password=b",
			want: KafkaSASL{Mechanism: "PLAIN", Username: "bob", Password: "b", Kerberos: noKerberos}},
		{args: "--command-config=" + plaintext + " --kafka-sasl-mechanism=OAUTHBEARER --kafka-sasl-token-file=/t",
			want: KafkaSASL{Mechanism: "OAUTHBEARER", TokenFile: "/t", Kerberos: noKerberos}},
		{args: "--command-config=" + ssl + " --kafka-tls-cert-file=/c --kafka-tls-key-file=/k",
			want: KafkaSASL{Mechanism: "PLAIN", Username: "alice", PasswordFile: ssl, Kerberos: noKerberos}, cert: "/c /k"},
		{args: "--command-config=" + ssl + " --kafka-tls-enabled=false",
			want: KafkaSASL{Mechanism: "PLAIN", Username: "alice", PasswordFile: ssl, Kerberos: noKerberos}, cert: " "},
	} {
		loaded, err := Load(Sources{Flags: parseFlags(t, strings.Split(tc.args, " ")...)})
		require.NoError(t, err, tc.args)
		require.Equal(t, tc.want, loaded.Kafka.SASL, tc.args)
		if tc.cert != "" {
			require.Equal(t, tc.cert, loaded.Kafka.TLS.CertFile+" "+loaded.Kafka.TLS.KeyFile)
		}
	}

	_, err := Load(Sources{Flags: parseFlags(t, "--command-config="+plaintext, "--kafka-sasl-username=bob")})
	require.ErrorContains(t, err, "PLAIN needs kafka.sasl.password or kafka.sasl.password-file", "bob must not inherit alice's password from the file")
}

func TestLoadRejectsAnInvalidEmptyOrMissingPropertiesFile(t *testing.T) {
	path := writeProperties(t, "SASL_PLAINTEXT", "sasl.mechanism=NTLM\n")
	_, err := Load(Sources{Flags: parseFlags(t, "--command-config="+path), Require: []string{"kafka.brokers"}})
	require.EqualError(t, err, "sasl.mechanism (file "+path+":5): NTLM is not supported; use PLAIN, SCRAM-SHA-256, SCRAM-SHA-512, OAUTHBEARER, AWS_MSK_IAM or GSSAPI")
	empty := writeFile(t, "# nothing\n")
	_, err = Load(Sources{Flags: parseFlags(t, "--command-config="+empty), Require: []string{"kafka.brokers"}})
	require.EqualError(t, err, "file "+empty+": has no Kafka client config that coordsvc recognizes, such as bootstrap.servers or security.protocol")
	_, err = Load(Sources{Flags: parseFlags(t, "--command-config=/nowhere"), Require: []string{"kafka.brokers"}})
	require.EqualError(t, err, "kafka.properties-file (flag --kafka-properties-file): cannot read the file: open /nowhere: no such file or directory")
}

// With the shell's process substitution, as in `--command-config <(COMMAND)`, the file is a pipe.
func TestPropertiesFileMayBeAPipe(t *testing.T) {
	text, err := os.ReadFile(writeProperties(t, "SASL_PLAINTEXT", ""))
	require.NoError(t, err)
	pipe := pipeWith(t, string(text))

	loaded, err := Load(Sources{Flags: parseFlags(t, "--command-config="+pipe)})
	require.NoError(t, err)
	require.Equal(t, KafkaSASL{Mechanism: "PLAIN", Username: "alice", PasswordFile: pipe, Kerberos: noKerberos}, loaded.Kafka.SASL)
	require.Equal(t, "hunter2", passwordInProperties(t, pipe))
}

// The settings under "kafka" are shared by all clusters. But a cluster that sets its own OAuth client id
// must not inherit the shared OAuth username and password. The test also checks that incomplete or
// conflicting OAuth and AWS settings are rejected.
func TestClusterWithItsOwnOAuthClientDoesNotInheritSharedCredentials(t *testing.T) {
	loaded, err := Load(Sources{File: writeFile(t, `
kafka:
  brokers: a:1
  sasl:
    mechanism: OAUTHBEARER
    oauth: {token-endpoint-url: "https://login.example", client-id: a, username: operator, password-file: /p}
clusters:
  other: {brokers: "b:1", sasl: {oauth: {client-id: b, client-secret: s}}}`)})
	require.NoError(t, err)
	require.Equal(t, KafkaOAuth{TokenEndpointURL: "https://login.example", ClientID: "b", ClientSecret: "s"}, loaded.Clusters()[1].Kafka.SASL.OAuth)

	const oauth = "--kafka-sasl-mechanism=OAUTHBEARER --kafka-sasl-oauth-token-endpoint-url=https://login.example --kafka-sasl-oauth-client-id=a --kafka-sasl-oauth-"
	for args, want := range map[string]string{
		oauth + "username=a": "it needs kafka.sasl.oauth.password-file",
		oauth + "username=a --kafka-sasl-oauth-password-file=/p --kafka-sasl-oauth-refresh-token-file=/r":      "kafka.sasl.oauth.username is also set",
		oauth + "client-secret=a --kafka-sasl-oauth-client-assertion-file=/a":                                  "kafka.sasl.oauth.client-secret is also set",
		"--kafka-sasl-mechanism=AWS_MSK_IAM --kafka-sasl-aws-sts-region=a":                                     "it has no effect without kafka.sasl.aws.role-arn",
		"--kafka-sasl-mechanism=AWS_MSK_IAM --kafka-sasl-aws-role-arn=a --kafka-sasl-aws-role-access-key-id=a": "it needs kafka.sasl.aws.role-secret-access-key-file",
	} {
		_, err := Load(Sources{Flags: parseFlags(t, strings.Fields(args)...)})
		require.ErrorContains(t, err, want)
	}
}
