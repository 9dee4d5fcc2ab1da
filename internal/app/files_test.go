package app

import (
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/config"
	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
)

func writeIn(t *testing.T, dir, name, content string) string {
	t.Helper()
	path := filepath.Join(dir, name)
	require.NoError(t, os.WriteFile(path, []byte(content), 0o600))
	return path
}

// readFiles reads a settings file and all files that it names, and connects to nothing. It fails
// if that takes more than a second of CPU time, which depends little on the load of the machine.
func readFiles(t *testing.T, settings string) error {
	t.Helper()
	return readFilesWithin(t, time.Second, settings)
}

func readFilesWithin(t *testing.T, limit time.Duration, settings string) error {
	t.Helper()
	cpu := func() time.Duration {
		var usage syscall.Rusage
		require.NoError(t, syscall.Getrusage(syscall.RUSAGE_SELF, &usage))
		return time.Duration(usage.Utime.Nano())
	}
	start := cpu()
	loaded, err := config.Load(config.Sources{File: writeIn(t, t.TempDir(), "coordsvc.yaml", settings), Require: []string{"kafka.brokers"}})
	if err == nil {
		var built *Service
		if built, err = buildService(loaded, Build{}, Network{}, slog.New(slog.DiscardHandler)); err == nil {
			built.Close()
		}
	}
	require.Less(t, cpu()-start, slowdown*limit)
	return err
}

func hugeFile(t *testing.T) string {
	t.Helper()
	path := writeIn(t, t.TempDir(), "huge", "")
	require.NoError(t, os.Truncate(path, 1<<32))
	return path
}

// A new setting for a file needs a row here.
func TestEveryFileHasALimit(t *testing.T) {
	huge, small := hugeFile(t), writeIn(t, t.TempDir(), "small", "ci:0123456789abcdef")
	const kafka = "kafka: {brokers: '127.0.0.1:1'}\n"
	tls := func(s string) string { return "kafka: {brokers: 'SSL://127.0.0.1:1', tls: {" + s + "}}" }
	sasl := func(s string) string { return "kafka: {brokers: '127.0.0.1:1', sasl: {" + s + "}}" }
	oauth := func(s string) string {
		return sasl("mechanism: OAUTHBEARER, oauth: {token-endpoint-url: 'https://127.0.0.1:1', client-id: a, " + s + "}")
	}
	role := func(s string) string {
		return sasl("mechanism: AWS_MSK_IAM, aws: {role-arn: a, role-access-key-id: a, " + s + "}")
	}
	kerberos := func(s string) string { return sasl("mechanism: GSSAPI, kerberos: {" + s + "}") }
	rows := map[string]string{
		"kafka.properties-file":                      "kafka: {properties-file: HUGE}",
		"kafka.tls.ca-file":                          tls("ca-file: HUGE"),
		"kafka.tls.cert-file":                        tls("cert-file: HUGE, key-file: SMALL"),
		"kafka.tls.key-file":                         tls("cert-file: SMALL, key-file: HUGE"),
		"kafka.sasl.password-file":                   sasl("mechanism: PLAIN, username: a, password-file: HUGE"),
		"kafka.sasl.token-file":                      sasl("mechanism: OAUTHBEARER, token-file: HUGE"),
		"kafka.sasl.oauth.client-secret-file":        oauth("client-secret-file: HUGE"),
		"kafka.sasl.oauth.ca-file":                   oauth("client-secret: a, ca-file: HUGE"),
		"kafka.tls.crl-file":                         tls("crl-file: HUGE"),
		"kafka.sasl.oauth.client-assertion-file":     oauth("client-assertion-file: HUGE"),
		"kafka.sasl.oauth.password-file":             oauth("username: a, password-file: HUGE"),
		"kafka.sasl.oauth.refresh-token-file":        oauth("refresh-token-file: HUGE"),
		"kafka.sasl.aws.role-secret-access-key-file": role("role-secret-access-key-file: HUGE"),
		"kafka.sasl.aws.role-session-token-file":     role("role-secret-access-key-file: SMALL, role-session-token-file: HUGE"),
		"kafka.sasl.jaas-file":                       sasl("jaas-file: HUGE"),
		"kafka.sasl.kerberos.keytab-file":            kerberos("config-file: KRB5, keytab-file: HUGE"),
		"kafka.sasl.kerberos.config-file":            kerberos("config-file: HUGE, keytab-file: SMALL"),
		"tls.cert-file":                              kafka + "tls: {enabled: true, cert-file: HUGE, key-file: SMALL}",
		"tls.key-file":                               kafka + "tls: {enabled: true, cert-file: SMALL, key-file: HUGE}",
		"tls.client-ca-file":                         kafka + "tls: {enabled: true, cert-file: CERT, key-file: CERT, client-auth: require, client-ca-file: HUGE}",
		"auth.token-file":                            kafka + "auth: {token-file: HUGE}",
		"auth.policy-file":                           kafka + "auth: {token-file: SMALL, policy-file: HUGE}",
		"auth.oidc.ca-file":                          kafka + "auth: {oidc: {issuer: 'https://127.0.0.1:1', audience: a, ca-file: HUGE}}",
	}
	pair := kafkatest.NewAuthority(t, "ca").Issue("a")
	krb5 := writeIn(t, t.TempDir(), "krb5.conf", "[libdefaults]\ndefault_realm = A.TEST\n")
	paths := strings.NewReplacer("HUGE", huge, "SMALL", small, "KRB5", krb5, "CERT", writeIn(t, t.TempDir(), "pair.pem", string(pair.CertPEM)+string(pair.KeyPEM)))
	for s := range config.All() {
		readAtLogin := s.Path == "kafka.sasl.kerberos.ticket-cache-file" // the package kerberos tests its limit
		if !strings.HasSuffix(s.Path, "-file") || readAtLogin {
			continue
		}
		require.Contains(t, rows, s.Path)
		err := readFiles(t, paths.Replace(rows[s.Path]))
		require.ErrorContains(t, err, s.Path+" (")
		require.Regexp(t, huge+`:? is larger than (1 MiB|1024 KiB)`, err.Error())
	}
}

const (
	withProviders = "config.providers=file,dir\n" +
		"config.providers.file.class=org.apache.kafka.common.config.provider.FileConfigProvider\n" +
		"config.providers.dir.class=org.apache.kafka.common.config.provider.DirectoryConfigProvider\n"
	plainClient = "bootstrap.servers=127.0.0.1:1\nsecurity.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\n"
	plainModule = "sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required "
)

func readClientFile(t *testing.T, text string) error {
	t.Helper()
	return readFiles(t, withClientFile(t, text))
}

func withClientFile(t *testing.T, text string) string {
	t.Helper()
	return "kafka: {properties-file: " + writeIn(t, t.TempDir(), "client.properties", text) + "}"
}

// numbered repeats a format with the numbers from 0.
func numbered(format string, n int) string {
	var text strings.Builder
	for i := range n {
		fmt.Fprintf(&text, format, i)
	}
	return text.String()
}

func TestReferencesHaveLimits(t *testing.T) {
	huge, dir := hugeFile(t), t.TempDir()
	large := writeIn(t, dir, "large", "a=b\nlong="+strings.Repeat("x", 1e6))
	for i := range 10 {
		require.NoError(t, os.Symlink(large, fmt.Sprintf("%s/0000000%d.0", dir, i)))
	}
	for password, want := range map[string]string{
		"${file:" + huge + ":a}":                       huge + " is larger than 1 MiB",
		"${dir:" + filepath.Dir(huge) + ":huge}":       huge + " is larger than 1 MiB",
		"${file:/dev/zero:a}":                          "/dev/zero is not a file",
		strings.Repeat("${file:"+large+":long}", 1000): "with its references, the value is larger than 1 MiB",
		strings.Repeat("${file:"+large+":a}", 1001):    "the value has more than 1000 references",
		numbered("${file:"+dir+"/0000000%d.0:a}", 10):  "/00000008.0 is larger than 8 MiB together with the files before it",
	} {
		err := readClientFile(t, withProviders+plainClient+"sasl.username=a\nsasl.password="+password)
		require.ErrorContains(t, err, "sasl.password (file ")
		require.ErrorContains(t, err, want)
	}
	require.NoError(t, readClientFile(t, withProviders+plainClient+"sasl.username=a\nsasl.password="+strings.Repeat("${file:"+large+":a}", 1000)))
	require.ErrorContains(t, readClientFile(t, "bootstrap.servers=127.0.0.1:1\nsecurity.protocol=ssl\nssl.ca.location="+dir), "/00000008.0: is larger than 8 MiB together")
}

// Each file is almost as large as its limit allows. A reader with quadratic time would take minutes.
func TestReadersTakeLinearTime(t *testing.T) {
	const login = plainClient + plainModule + "username=a password=b "
	for name, text := range map[string]string{
		"continued lines":       login + ";\nother=" + strings.Repeat("a\\\n", 330_000),
		"continued backslashes": login + ";\nother=" + strings.Repeat("\\\\\\\n", 250_000),
		"keys and brokers":      numbered("k%d=\n", 60_000) + "bootstrap.servers=" + strings.Repeat(":,", 200_000),
		"brokers":               "bootstrap.servers=" + numbered("h%d:1,", 20_000),
		"keys of TLS":           "bootstrap.servers=127.0.0.1:1\nsecurity.protocol=SSL\n" + numbered("ssl.k%d=a\n", 70_000),
		"options":               login + numbered("o%d=a ", 100_000) + ";",
		"comments":              login + strings.Repeat("/**/ ", 200_000) + ";",
		"open references":       withProviders + login + "a=" + strings.Repeat("${a:", 250_000) + ";",
		"PEM blocks":            "bootstrap.servers=127.0.0.1:1\nsecurity.protocol=SSL\nssl.ca.pem=" + numbered("-BEGIN A%[1]d-AAAA-END A%[1]d-", 30_000),
	} {
		t.Run(name, func(t *testing.T) {
			if err := readFilesWithin(t, 3*time.Second, withClientFile(t, text)); err != nil {
				require.NotContains(t, err.Error(), "the limit for a settings file")
				require.Less(t, len(err.Error()), 2000)
			}
		})
	}
	for name, text := range map[string]string{
		"nested lists":  strings.Repeat("- ", 32_000),
		"nested keys":   strings.Repeat("? ", 32_000),
		"unknown keys":  numbered("k%d:\n", 8000),
		"repeated keys": strings.Repeat("a:\n", 21_000),
		"list entries":  "kafka:\n brokers:\n" + strings.Repeat(" -\n", 21_000),
		"documents":     strings.Repeat("---\n", 16_000),
		"tags":          "a: " + strings.Repeat("!a ", 21_000),
		"anchors":       "a: " + strings.Repeat("&a ", 21_000),
		"lines":         "a: b\n" + strings.Repeat(" c\n", 21_000),
	} {
		t.Run("YAML with "+name, func(t *testing.T) { require.Error(t, readFiles(t, text)) })
	}
}
