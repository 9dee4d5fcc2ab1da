package brokerauth

import (
	"bytes"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/config"
	"github.com/coordsvc/coordsvc/internal/files/reload"
	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
)

// testDir is a temporary directory for a test's files.
type testDir struct {
	t   *testing.T
	dir string
}

func newTestDir(t *testing.T) testDir { return testDir{t, t.TempDir()} }

func (f testDir) write(name string, content []byte) string {
	f.t.Helper()
	path := filepath.Join(f.dir, name)
	require.NoError(f.t, os.WriteFile(path, content, 0o600))
	return path
}

func newLog() (*slog.Logger, *bytes.Buffer) {
	var b bytes.Buffer
	return slog.New(slog.NewTextHandler(&b, nil)), &b
}

func TestTLSFilesAreValidatedAndErrorsNameTheSetting(t *testing.T) {
	f := newTestDir(t)
	authority := kafkatest.NewAuthority(t, "ca")
	mine, other := authority.Issue("coordsvc"), authority.Issue("another")
	ca, cert, key := f.write("ca.pem", authority.PEM), f.write("cert.pem", mine.CertPEM), f.write("key.pem", mine.KeyPEM)
	encrypted := []byte("-----BEGIN ENCRYPTED PRIVATE KEY-----\nAAAA\n-----END ENCRYPTED PRIVATE KEY-----\n")
	encryptedOfOld := []byte("-----BEGIN RSA PRIVATE KEY-----\nProc-Type: 4,ENCRYPTED\nDEK-Info: AES-128-CBC,00\n\nAAAA\n-----END RSA PRIVATE KEY-----\n")
	garbled := []byte("-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n")

	for name, test := range map[string]struct {
		settings config.KafkaTLS
		says     string // a part of the expected error, or "" for success
		setting  string
	}{
		"none":                           {settings: config.KafkaTLS{}},
		"ca":                             {settings: config.KafkaTLS{CAFile: ca}},
		"all":                            {settings: config.KafkaTLS{CAFile: ca, CertFile: cert, KeyFile: key}},
		"ca missing":                     {config.KafkaTLS{CAFile: f.dir + "/nothing"}, "/nothing: cannot be read: no such file", "kafka.tls.ca-file"},
		"ca is a directory":              {config.KafkaTLS{CAFile: f.dir}, "is not a file", "kafka.tls.ca-file"},
		"ca without a certificate":       {config.KafkaTLS{CAFile: key}, "contains no certificate in PEM format", "kafka.tls.ca-file"},
		"certificate garbled":            {config.KafkaTLS{CertFile: f.write("garbled", garbled), KeyFile: key}, "line 1: the CERTIFICATE that begins here cannot be read", "kafka.tls.cert-file"},
		"key instead of the certificate": {config.KafkaTLS{CertFile: key, KeyFile: key}, "contains no certificate in PEM format", "kafka.tls.cert-file"},
		"key of another certificate":     {config.KafkaTLS{CertFile: cert, KeyFile: f.write("other", other.KeyPEM)}, "it is not the key of the certificate in " + cert, "kafka.tls.key-file"},
		"key encrypted":                  {config.KafkaTLS{CertFile: cert, KeyFile: f.write("enc", encrypted)}, "the key is encrypted", "kafka.tls.key-file"},
		"key with legacy encryption":     {config.KafkaTLS{CertFile: cert, KeyFile: f.write("old", encryptedOfOld)}, "the key is encrypted", "kafka.tls.key-file"},
		"key empty":                      {config.KafkaTLS{CertFile: cert, KeyFile: f.write("empty", nil)}, "it contains no private key in PEM format", "kafka.tls.key-file"},
	} {
		t.Run(name, func(t *testing.T) {
			test.settings.Enabled = true
			get, err := TLS(config.Kafka{TLS: test.settings}, slog.New(slog.DiscardHandler))
			if test.says == "" {
				require.NoError(t, err)
				require.NotNil(t, get())
				return
			}

			require.ErrorContains(t, err, test.says)
			var wrong *reload.Error
			require.ErrorAs(t, err, &wrong)
			require.Equal(t, test.setting, wrong.Setting)
			require.NotContains(t, err.Error(), "BEGIN")
		})
	}

	get, err := TLS(config.Kafka{}, nil)
	require.NoError(t, err)
	require.Nil(t, get)
}

// Each new connection uses the current certificate files. If they are invalid, the error is logged once and the previous
// certificate stays in use.
func TestClientCertificateIsReloadedWhenItsFilesChange(t *testing.T) {
	f := newTestDir(t)
	authority := kafkatest.NewAuthority(t, "ca")
	one, two := authority.Issue("one"), authority.Issue("two")
	logger, log := newLog()
	settings := config.KafkaTLS{Enabled: true, CertFile: f.write("cert", one.CertPEM), KeyFile: f.write("key", one.KeyPEM)}
	get, err := TLS(config.Kafka{TLS: settings}, logger)
	require.NoError(t, err)
	certificate := func() []byte { return get().Certificates[0].Certificate[0] }
	first := certificate()
	require.Equal(t, first, certificate())
	require.Empty(t, log.String())

	f.write("cert", two.CertPEM) // the new certificate doesn't match the old key, which is still in place
	for range 3 {
		require.Equal(t, first, certificate())
	}
	require.Equal(t, 1, strings.Count(log.String(), "changed files cannot be used"))
	require.Contains(t, log.String(), "kafka.tls.key-file")

	f.write("key", two.KeyPEM)
	require.NotEqual(t, first, certificate())
	require.Equal(t, 1, strings.Count(log.String(), "reloaded the changed files"))
	require.NoError(t, os.Remove(settings.CertFile))
	require.NotEqual(t, first, certificate())
	require.Equal(t, 2, strings.Count(log.String(), "changed files cannot be used"))
}

func TestWarningIsLoggedForUnverifiedBrokers(t *testing.T) {
	logger, log := newLog()
	_, err := TLS(config.Kafka{TLS: config.KafkaTLS{Enabled: true, InsecureSkipVerify: true}}, logger)
	require.NoError(t, err)
	require.Contains(t, log.String(), "not checked")
}

func TestSASLCredentialFilesAreValidatedAndTheTokenFileIsReloaded(t *testing.T) {
	f := newTestDir(t)
	for _, test := range []struct{ content, want string }{
		{"hunter2", "hunter2"}, {"hunter2\n", "hunter2"}, {"hunter2\r\n", "hunter2"}, {" hunter2 \n", " hunter2 "},
		{"\xef\xbb\xbfhunter2", "hunter2"}, {"\xff\xfeh\x00i\x00\r\x00\n\x00", "hi"},
	} {
		sasl, err := SASL(config.Kafka{SASL: config.KafkaSASL{Mechanism: "PLAIN", Username: "a", PasswordFile: f.write("password", []byte(test.content))}, TLS: config.KafkaTLS{Enabled: true}}, slog.Default())
		require.NoError(t, err)
		got, err := sasl.Credential(t.Context())
		require.NoError(t, err)
		require.Equal(t, test.want, got)
	}

	for content, says := range map[string]string{"": "it is empty", "\n": "it is empty", "hunter2\nhunter3\n": "more than one line", "a\x00b": "control character"} {
		_, err := SASL(config.Kafka{SASL: config.KafkaSASL{Mechanism: "PLAIN", Username: "a", PasswordFile: f.write("password", []byte(content))}, TLS: config.KafkaTLS{Enabled: true}}, slog.Default())
		require.ErrorContains(t, err, "kafka.sasl.password-file: "+f.dir)
		require.ErrorContains(t, err, says)
		require.NotContains(t, err.Error(), "hunter")
	}

	_, err := SASL(config.Kafka{SASL: config.KafkaSASL{Mechanism: "OAUTHBEARER", TokenFile: f.dir + "/none"}, TLS: config.KafkaTLS{Enabled: true}}, slog.Default())
	require.ErrorContains(t, err, "kafka.sasl.token-file: "+f.dir+"/none: cannot be read: no such file")

	logger, log := newLog()
	sasl, err := SASL(config.Kafka{SASL: config.KafkaSASL{Mechanism: "OAUTHBEARER", TokenFile: f.write("token", []byte("  one\n"))}, TLS: config.KafkaTLS{Enabled: true}}, logger)
	require.NoError(t, err)
	read := func() string {
		token, err := sasl.Credential(t.Context())
		require.NoError(t, err)
		return token
	}

	require.Equal(t, "one", read())
	f.write("token", []byte("two"))
	require.Equal(t, "two", read())
	f.write("token", nil)
	require.Equal(t, "two", read())
	require.Equal(t, "two", read())
	require.Equal(t, 1, strings.Count(log.String(), "cannot be used"))
}
