package app

import (
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/config"
	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
	"github.com/coordsvc/coordsvc/internal/testkit/testenv"
)

func writeIn(t *testing.T, dir, name, content string) string {
	t.Helper()
	path := filepath.Join(dir, name)
	require.NoError(t, os.WriteFile(path, []byte(content), 0o600))
	return path
}

// readFiles loads the settings and the files that coordsvc reads at startup, without opening any connection.
func readFiles(t *testing.T, settings string) error {
	t.Helper()
	_, err := timeReading(t, settings)
	return err
}

// timeReading is like readFiles, but also returns the CPU time that the reading took.
func timeReading(t *testing.T, settings string) (time.Duration, error) {
	t.Helper()
	file := writeIn(t, t.TempDir(), "coordsvc.yaml", settings)
	start := testenv.CPUTime(t)
	loaded, err := config.Load(config.Sources{File: file, Require: []string{"kafka.brokers"}})
	if err == nil {
		var built *Service
		if built, err = buildService(loaded, Build{}, Network{}, slog.New(slog.DiscardHandler)); err == nil {
			built.Close()
		}
	}
	return testenv.CPUTime(t) - start, err
}

func hugeFile(t *testing.T) string {
	t.Helper()
	path := writeIn(t, t.TempDir(), "huge", "")
	require.NoError(t, os.Truncate(path, 1<<32))
	return path
}

// When you add a setting whose name ends in -file, add a row for it to this test.
func TestFilesNamedInSettingsAreRejectedIfLargerThan1MiB(t *testing.T) {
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
		readAtLogin := s.Path == "kafka.sasl.kerberos.ticket-cache-file" // the kerberos package tests this file's size limit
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

// numbered formats each number from 0 to n-1 with the given format, and concatenates the results.
func numbered(format string, n int) string {
	var text strings.Builder
	for i := range n {
		fmt.Fprintf(&text, format, i)
	}
	return text.String()
}

func TestConfigProviderReferencesHaveSizeAndCountLimits(t *testing.T) {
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

// requireLinearTime checks that parsing takes linear time. It compares the CPU time for one large input with that for 32
// small ones of the same total size. A busy machine distorts even this ratio, so only the full run checks it.
//
// The function settings must return an input whose length is proportional to its argument, which is n for the large input.
func requireLinearTime(t *testing.T, n int, settings func(n int) string) {
	t.Helper()
	testenv.RequireFullRun(t)
	const (
		pieces    = 32
		tolerance = 5 // the large file may take this many times as long, because CPU caches and sorting favor small files
		attempts  = 3 // other programs can disturb one measurement, but they can't make a quadratic reader fast
	)

	var large, small time.Duration
	for range attempts {
		large, _ = timeReading(t, settings(n))
		piece := settings(n / pieces)
		small = 0
		for range pieces {
			took, _ := timeReading(t, piece)
			small += took
		}

		// The large file has as much text as all the small files together. A linear parser therefore needs about the same time
		// for both. A quadratic parser would be far slower on the large file, and exceed the tolerance.
		if large <= tolerance*small {
			return
		}
	}
	require.FailNow(t, "the reader is not linear", "one file took %s, but %d small files with as much text took %s", large, pieces, small)
}

// The parsers for properties files and YAML must take linear time. Each case builds a large file by repeating a pattern
// that could make a parser take quadratic time.
func TestReadersTakeLinearTime(t *testing.T) {
	const (
		login   = plainClient + plainModule + "username=a password=b "
		withTLS = "bootstrap.servers=127.0.0.1:1\nsecurity.protocol=SSL\n"
	)
	type file struct {
		n    int
		text func(n int) string
	}

	for name, f := range map[string]file{
		"continued lines":       {330_000, func(n int) string { return login + ";\nother=" + strings.Repeat("a\\\n", n) }},
		"continued backslashes": {250_000, func(n int) string { return login + ";\nother=" + strings.Repeat("\\\\\\\n", n) }},
		"keys and brokers":      {60_000, func(n int) string { return numbered("k%d=\n", n) + "bootstrap.servers=" + strings.Repeat(":,", n*10/3) }},
		"brokers":               {20_000, func(n int) string { return "bootstrap.servers=" + numbered("h%d:1,", n) }},
		"TLS keys":              {70_000, func(n int) string { return withTLS + numbered("ssl.k%d=a\n", n) }},
		"options":               {100_000, func(n int) string { return login + numbered("o%d=a ", n) + ";" }},
		"comments":              {200_000, func(n int) string { return login + strings.Repeat("/**/ ", n) + ";" }},
		"unclosed references":   {250_000, func(n int) string { return withProviders + login + "a=" + strings.Repeat("${a:", n) + ";" }},
		"PEM blocks":            {30_000, func(n int) string { return withTLS + "ssl.ca.pem=" + numbered("-BEGIN A%[1]d-AAAA-END A%[1]d-", n) }},
	} {
		t.Run(name, func(t *testing.T) {
			settings := func(n int) string { return withClientFile(t, f.text(n)) }
			if err := readFiles(t, settings(testenv.Size(f.n/8, f.n))); err != nil {
				require.NotContains(t, err.Error(), "the limit for a settings file")
				require.Less(t, len(err.Error()), 2000)
			}
			t.Run("CPU time", func(t *testing.T) { requireLinearTime(t, f.n, settings) })
		})
	}

	for name, f := range map[string]file{
		"nested lists":  {32_000, func(n int) string { return strings.Repeat("- ", n) }},
		"nested keys":   {32_000, func(n int) string { return strings.Repeat("? ", n) }},
		"unknown keys":  {8000, func(n int) string { return numbered("k%d:\n", n) }},
		"repeated keys": {21_000, func(n int) string { return strings.Repeat("a:\n", n) }},
		"list entries":  {21_000, func(n int) string { return "kafka:\n brokers:\n" + strings.Repeat(" -\n", n) }},
		"documents":     {16_000, func(n int) string { return strings.Repeat("---\n", n) }},
		"tags":          {21_000, func(n int) string { return "a: " + strings.Repeat("!a ", n) }},
		"anchors":       {21_000, func(n int) string { return "a: " + strings.Repeat("&a ", n) }},
		"lines":         {21_000, func(n int) string { return "a: b\n" + strings.Repeat(" c\n", n) }},
	} {
		t.Run("YAML with "+name, func(t *testing.T) {
			require.Error(t, readFiles(t, f.text(testenv.Size(f.n/8, f.n))))
			t.Run("CPU time", func(t *testing.T) { requireLinearTime(t, f.n, f.text) })
		})
	}
}
