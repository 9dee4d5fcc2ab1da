package main

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
)

// --command-config takes the same properties file as Kafka's own command-line tools.
func TestLookupReadsTLSAndSASLSettingsFromAKafkaPropertiesFile(t *testing.T) {
	authority := kafkatest.NewAuthority(t, "ca")
	encrypted := kafkatest.NewStub(t, kafkatest.StubConfig{TLS: authority.Server(t, "127.0.0.1")})
	otherName := kafkatest.NewStub(t, kafkatest.StubConfig{TLS: authority.Server(t, "elsewhere.example")})
	plaintext := kafkatest.NewStub(t, kafkatest.StubConfig{})
	for _, stub := range []*kafkatest.Stub{encrypted, otherName, plaintext} {
		stub.RequireSASL(&kafkatest.SASL{Users: map[string]string{"alice": "hunter2"}})
	}

	dir := t.TempDir()
	write := func(name, content string) string {
		path := filepath.Join(dir, name)
		require.NoError(t, os.WriteFile(path, []byte(content), 0o600))
		return path
	}
	login := "sasl.mechanism=SCRAM-SHA-256\n" +
		`sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username="alice" password="hunter2";` + "\n"
	trust := "ssl.truststore.type=PEM\nssl.truststore.location=" + write("ca.pem", string(authority.PEM)) + "\n"
	stranger := "ssl.truststore.location=" + write("stranger.pem", string(kafkatest.NewAuthority(t, "stranger").PEM)) + "\n"
	const anyName = "ssl.endpoint.identification.algorithm=\n"

	for name, tc := range map[string]struct {
		stub *kafkatest.Stub
		file string
		code int
		says string
	}{
		"SASL_PLAINTEXT":               {plaintext, "security.protocol=SASL_PLAINTEXT\n" + login, exitOK, ""},
		"SASL_SSL":                     {encrypted, "security.protocol=SASL_SSL\n" + login + trust, exitOK, ""},
		"certificate for another host": {otherName, "security.protocol=SASL_SSL\n" + login + trust, exitUnreachable, "kafka.tls.server-name"},
		"host name check is off":       {otherName, "security.protocol=SASL_SSL\n" + login + trust + anyName, exitOK, ""},
		"host name check is off, but the CA is untrusted": {otherName, "security.protocol=SASL_SSL\n" + login + stranger + anyName, exitUnreachable, "is not trusted here"},
	} {
		t.Run(name, func(t *testing.T) {
			got := coordsvc(t, "lookup", "--bootstrap-server", tc.stub.Addr(), "--command-config", write("client.properties", tc.file), "--timeout=5s", "orders")
			require.Equal(t, tc.code, got.code, got.err)
			require.Contains(t, got.err, tc.says)
			require.NotContains(t, got.out+got.err, "hunter2")
		})
	}
}
