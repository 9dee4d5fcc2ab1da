package brokerauth

import (
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"log/slog"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"software.sslmate.com/src/go-pkcs12"

	"github.com/coordsvc/coordsvc/internal/config"
	"github.com/coordsvc/coordsvc/internal/config/clientfile"
	"github.com/coordsvc/coordsvc/internal/files/reload"
	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
)

const plainLogin = "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\n" +
	`sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required username="%s" password="%s";` + "\n"

// kafkaSettings loads a Kafka client's properties file, as --command-config does, and returns the Kafka settings.
func kafkaSettings(t *testing.T, path string) config.Kafka {
	t.Helper()
	loaded, err := config.Load(config.Sources{Environ: []string{"COORDSVC_KAFKA_PROPERTIES_FILE=" + path}})
	require.NoError(t, err)
	return loaded.Kafka
}

// A changed password takes effect without a restart. A changed username needs a restart, and until then coordsvc keeps
// using the old username and password.
func TestPropertiesFilePasswordIsReloadedOnlyIfTheUsernameStaysTheSame(t *testing.T) {
	f := newTestDir(t)
	path := f.write("client.properties", fmt.Appendf(nil, plainLogin, "alice", "hunter2"))
	logger, log := newLog()
	sasl, err := SASL(kafkaSettings(t, path), logger)
	require.NoError(t, err)
	require.Equal(t, "alice", sasl.Username)

	for _, step := range []struct{ user, password, want, says string }{
		{"alice", "hunter2", "hunter2", ""},
		{"alice", "hunter3", "hunter3", "reloaded the changed files"},
		{"bob", "hunter4", "hunter3", "restart coordsvc to use it"},
		{"alice", "hunter5", "hunter5", "reloaded the changed files"},
	} {
		log.Reset()
		f.write("client.properties", fmt.Appendf(nil, plainLogin, step.user, step.password))
		got, err := sasl.Credential(t.Context())
		require.NoError(t, err)
		require.Equal(t, step.want, got)
		require.Contains(t, log.String(), step.says)
		require.NotContains(t, log.String(), "hunter")
	}
}

// After the keystore file is replaced, the next connection must use the new keystore, even if its password
// has changed too.
func TestKeystoreIsReloadedTogetherWithItsPassword(t *testing.T) {
	f := newTestDir(t)
	authority := kafkatest.NewAuthority(t, "ca")
	write := func(name, password string) {
		pair := authority.Issue(name).Pair(t)
		block, _ := pem.Decode(authority.PEM)
		ca, err := x509.ParseCertificate(block.Bytes)
		require.NoError(t, err)
		trust, err := pkcs12.Modern.EncodeTrustStore([]*x509.Certificate{ca}, password)
		require.NoError(t, err)
		key, err := pkcs12.Modern.Encode(pair.PrivateKey, pair.Leaf, []*x509.Certificate{ca}, password)
		require.NoError(t, err)
		f.write("client.properties", fmt.Appendf(nil, "security.protocol=SSL\nssl.truststore.location=%s\nssl.truststore.password=%s\nssl.keystore.location=%s\nssl.keystore.password=%s\n",
			f.write("trust.jks", trust), password, f.write("key.p12", key), password))
	}

	write("one", "hunter2")
	settings := kafkaSettings(t, f.dir+"/client.properties")
	get, err := TLS(settings, slog.New(slog.DiscardHandler))
	require.NoError(t, err)
	require.Equal(t, "one", get().Certificates[0].Leaf.Subject.CommonName)
	require.True(t, get().RootCAs.Equal(authority.Pool()))

	write("two", "hunter3")
	require.Equal(t, "two", get().Certificates[0].Leaf.Subject.CommonName)

	f.write("client.properties", []byte("security.protocol=SSL\nssl.truststore.location="+f.dir+"/trust.jks\nssl.truststore.password=hunter4\n"))
	_, err = TLS(kafkaSettings(t, f.dir+"/client.properties"), slog.New(slog.DiscardHandler))
	require.EqualError(t, err, "kafka.tls.ca-file: "+f.dir+"/trust.jks: the password is wrong or missing; check ssl.truststore.password")
}

// A properties file can contain the PEM text itself, with its line breaks escaped or replaced by spaces.
func TestInlinePEMCertificatesInThePropertiesFileAreLoaded(t *testing.T) {
	authority := kafkatest.NewAuthority(t, "ca")
	certificate := authority.Issue("one")
	escape := func(text []byte, lineEnd string) string {
		return strings.ReplaceAll(strings.TrimSpace(string(text)), "\n", lineEnd)
	}
	for _, lineEnd := range []string{`\n`, " ", "\\\n"} {
		f := newTestDir(t)
		path := f.write("client.properties", []byte("security.protocol=SSL\nssl.truststore.type=PEM\nssl.truststore.certificates="+escape(authority.PEM, lineEnd)+
			"\nssl.keystore.certificate.chain="+escape(certificate.CertPEM, lineEnd)+"\nssl.keystore.key="+escape(certificate.KeyPEM, lineEnd)+"\n"))
		get, err := TLS(kafkaSettings(t, path), slog.New(slog.DiscardHandler))
		require.NoError(t, err)
		require.Equal(t, "one", get().Certificates[0].Leaf.Subject.CommonName)
		require.True(t, get().RootCAs.Equal(authority.Pool()))
	}
}

// librdkafka allows ssl.ca.location to be a directory of CA certificates in OpenSSL's layout.
func TestCACertificatesAreLoadedFromADirectory(t *testing.T) {
	f := newTestDir(t)
	one, two := kafkatest.NewAuthority(t, "one"), kafkatest.NewAuthority(t, "two")
	f.write("0a1b2c3d.0", one.PEM)
	f.write("4e5f6a7b.0", two.PEM)
	f.write("README", []byte("not a certificate"))
	path := f.write("kcat.conf", []byte("security.protocol=ssl\nssl.ca.location="+f.dir+"\n"))

	get, err := TLS(kafkaSettings(t, path), slog.New(slog.DiscardHandler))
	require.NoError(t, err)
	for _, authority := range []*kafkatest.Authority{one, two} {
		_, err := authority.Issue("broker").Pair(t).Leaf.Verify(x509.VerifyOptions{Roots: get().RootCAs})
		require.NoError(t, err)
	}
}

func TestEncryptedKeyIsDecryptedWithSSLKeyPassword(t *testing.T) {
	encrypted, err := os.ReadFile("../files/pemfile/testdata/encrypted.pem")
	require.NoError(t, err)
	for _, key := range []string{"ssl.keystore.location", "ssl.key.location"} {
		client, mistakes := clientfile.Read("FILE", []byte("security.protocol=SSL\n"+key+"=client.pem\nssl.key.password=key-pass\n"))
		require.Empty(t, mistakes)
		found, err := contents{map[string][]byte{keyFile: encrypted}, client}.keyPairs(reload.File{Setting: keyFile})
		require.NoError(t, err)
		require.Contains(t, string(found[0]), "BEGIN PRIVATE KEY")
	}
}
