package clientfile

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// read parses text as a properties file named "FILE". It returns the parsed file, its settings as "path=value", and the
// error messages. In the values, it replaces the working directory with "DIR".
func read(t *testing.T, text string) (*File, []string, []string) {
	t.Helper()
	dir, err := filepath.Abs(".")
	require.NoError(t, err)
	file, wrong := Read("FILE", []byte(text))
	var settings, mistakes []string
	if file != nil {
		for _, s := range file.Settings {
			settings = append(settings, s.Path+"="+strings.ReplaceAll(s.Value, dir, "DIR"))
		}
	}
	for _, w := range wrong {
		mistakes = append(mistakes, w.Error())
		require.NotContains(t, w.Error(), "hunter2")
	}
	return file, settings, mistakes
}

// The cases are typical client properties files, as users copy them from their Kafka vendor's documentation.
func TestTypicalKafkaClientPropertiesFilesAreTranslatedToSettings(t *testing.T) {
	for name, tc := range map[string]struct {
		text     string
		want     []string
		password string
	}{
		"Confluent Cloud, Java": {`# Java
bootstrap.servers=cloud.example:9092
security.protocol=SASL_SSL
sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required username='KEY1' password='hunter2+/9Q==';
sasl.mechanism=PLAIN
acks=all
client.id=payments
schema.registry.url=https://registry.example
basic.auth.user.info=KEY2:of-the-registry
`, []string{"kafka.brokers=cloud.example:9092", "kafka.client-id=payments", "kafka.tls.enabled=true",
			"kafka.sasl.username=KEY1", "kafka.sasl.password-file=FILE", "kafka.sasl.mechanism=PLAIN"}, "hunter2+/9Q=="},
		"Confluent Cloud, librdkafka": {`bootstrap.servers=cloud.example:9092
security.protocol=SASL_SSL
sasl.mechanisms=PLAIN
sasl.username=KEY1
sasl.password=hunter2\t+/9Q==
`, []string{"kafka.brokers=cloud.example:9092", "kafka.tls.enabled=true",
			"kafka.sasl.username=KEY1", "kafka.sasl.password-file=FILE", "kafka.sasl.mechanism=PLAIN"}, `hunter2\t+/9Q==`},
		"Strimzi, in several lines": {`bootstrap.servers=a.example:9093, b.example:9093,
security.protocol=SASL_SSL
sasl.mechanism=SCRAM-SHA-512
sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required \
  username="payments" \
  password="hunter2";
ssl.truststore.type=PKCS12
ssl.truststore.location=ca.p12
ssl.truststore.password=changeit
`, []string{"kafka.brokers=a.example:9093,b.example:9093", "kafka.tls.enabled=true", "kafka.tls.ca-file=DIR/ca.p12",
			"kafka.sasl.username=payments", "kafka.sasl.password-file=FILE", "kafka.sasl.mechanism=SCRAM-SHA-512"}, "hunter2"},
		"client certificate": {`bootstrap.servers=a.example:9093
security.protocol=SSL
ssl.truststore.location=/etc/kafka/truststore.jks
ssl.truststore.password=changeit
ssl.keystore.location=/etc/kafka/keystore.p12
ssl.keystore.password=changeit
ssl.key.password=changeit
`, []string{"kafka.brokers=a.example:9093", "kafka.tls.enabled=true", "kafka.tls.ca-file=/etc/kafka/truststore.jks",
			"kafka.tls.cert-file=/etc/kafka/keystore.p12", "kafka.tls.key-file=/etc/kafka/keystore.p12"}, ""},
		"Amazon MSK with IAM": {`security.protocol = SASL_SSL
sasl.mechanism = AWS_MSK_IAM
sasl.jaas.config = software.amazon.msk.auth.iam.IAMLoginModule required;
sasl.client.callback.handler.class = software.amazon.msk.auth.iam.IAMClientCallbackHandler
`, []string{"kafka.tls.enabled=true", "kafka.sasl.mechanism=AWS_MSK_IAM"}, ""},
		"Amazon MSK with a role": {`security.protocol=SASL_SSL
sasl.mechanism=AWS_MSK_IAM
sasl.jaas.config=software.amazon.msk.auth.iam.IAMLoginModule required awsProfileName=ops \
  awsRoleArn="arn:aws:iam::123456789012:role/lookup" awsRoleSessionName="coordsvc" awsRoleExternalId="42";
`, []string{"kafka.tls.enabled=true", "kafka.sasl.aws.profile=ops", "kafka.sasl.aws.role-arn=arn:aws:iam::123456789012:role/lookup",
			"kafka.sasl.aws.role-session-name=coordsvc", "kafka.sasl.aws.role-external-id=42", "kafka.sasl.mechanism=AWS_MSK_IAM"}, ""},
		"Event Hubs": {`bootstrap.servers=hub.example:9093
security.protocol=SASL_SSL
sasl.mechanism=PLAIN
sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required username="$ConnectionString" password="Endpoint=sb://hub.example/;SharedAccessKey=hunter2//k=";
`, []string{"kafka.brokers=hub.example:9093", "kafka.tls.enabled=true",
			"kafka.sasl.username=$ConnectionString", "kafka.sasl.password-file=FILE", "kafka.sasl.mechanism=PLAIN"}, "Endpoint=sb://hub.example/;SharedAccessKey=hunter2//k="},
		"kcat": {`metadata.broker.list=a.example:9093,b.example
security.protocol=sasl_ssl
sasl.mechanisms=SCRAM-SHA-256
sasl.username=payments
sasl.password=hunter2 with blanks
ssl.ca.location=ca.pem
`, []string{"kafka.brokers=a.example:9093,b.example:9092", "kafka.tls.enabled=true", "kafka.tls.ca-file=DIR/ca.pem",
			"kafka.sasl.username=payments", "kafka.sasl.password-file=FILE", "kafka.sasl.mechanism=SCRAM-SHA-256"}, "hunter2 with blanks"},
		"host name not checked": {`bootstrap.servers=a.example:9093
security.protocol=SSL
ssl.endpoint.identification.algorithm=
`, []string{"kafka.brokers=a.example:9093", "kafka.tls.enabled=true", "kafka.tls.skip-host-name-check=true"}, ""},
		"for --command-config": {`security.protocol=SASL_PLAINTEXT
sasl.mechanism=SCRAM-SHA-256
sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username="admin" password="hunter2";
`, []string{"kafka.tls.enabled=false", "kafka.sasl.username=admin", "kafka.sasl.password-file=FILE", "kafka.sasl.mechanism=SCRAM-SHA-256"}, "hunter2"},
		"PLAINTEXT with unused settings": {`bootstrap.servers=SASL_SSL://a.example:9092
security.protocol=PLAINTEXT
sasl.mechanism=GSSAPI
sasl.jaas.config=wrong
ssl.truststore.location=missing.jks
`, []string{"kafka.brokers=a.example:9092", "kafka.tls.enabled=false"}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			file, settings, mistakes := read(t, tc.text)
			require.Empty(t, mistakes)
			require.Equal(t, tc.want, settings)
			require.Equal(t, tc.password, file.Text("kafka.sasl.password-file"))

			_, settings, mistakes = read(t, "\ufeff"+strings.ReplaceAll(tc.text, "\n", "\r\n"))
			require.Empty(t, mistakes)
			require.Equal(t, tc.want, settings, "with a byte order mark and CRLF line endings")
		})
	}
}

func TestEachInvalidClientPropertiesFileCausesExactlyOneError(t *testing.T) {
	const sasl = "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\n"
	const module = "org.apache.kafka.common.security.plain.PlainLoginModule"
	for text, want := range map[string]string{
		"":                                     "has no Kafka client config that coordsvc recognizes, such as bootstrap.servers or security.protocol",
		"spring.kafka.bootstrap-servers=a:1\n": "it is a Spring file",
		"spring:\n  kafka:\n    bootstrap-servers: a:1\n":                    "it is a Spring file, so copy its settings into a properties file under Kafka's own names",
		"spring.cloud.stream:\n  kafka:\n":                                   "it is a Spring file",
		"spring:\n  kafka.bootstrap-servers: a:1\n":                          "it is a Spring file",
		"kafka:\n  brokers: a:1\n":                                           "use --config",
		"security.protocol=TLS\n":                                            `line 1: security.protocol: "TLS" is not one of PLAINTEXT, SSL, SASL_PLAINTEXT, SASL_SSL`,
		"\nsecurity.protocol=SASL_PLAINTEXT\nsasl.username=a":                "line 2: sasl.mechanism: it is not set, and its default GSSAPI (Kerberos) does not match the login",
		sasl + "sasl.mechanism=NTLM\n":                                       "line 3: sasl.mechanism: NTLM is not supported",
		sasl + "sasl.login.class=com.example.A":                              "line 3: sasl.login.class: the class com.example.A is not supported",
		"client.id=C:\\users\n":                                              `line 1: client.id: it has a \u without four hexadecimal digits`,
		"security.protocol=SSL\nssl.engine.factory.class=com.example.A":      "line 2: ssl.engine.factory.class: the class com.example.A is not supported",
		"security.protocol=SSL\nssl.endpoint.identification.algorithm=ldaps": `line 2: ssl.endpoint.identification.algorithm: "ldaps" is not supported`,

		sasl + "sasl.jaas.config=com.example.Login required password=hunter2;":                              "line 3: sasl.jaas.config: the login module com.example.Login is not supported for this mechanism",
		sasl + `sasl.jaas.config=password="hunter2" required username="a";`:                                 "it does not begin with the class of a login module",
		sasl + "sasl.jaas.config=" + module + ` required username="a" password="hunter2"`:                   "the final semicolon is missing",
		sasl + "sasl.jaas.config=" + module + ` username="a" password="hunter2";`:                           `the word "required" is missing`,
		sasl + "sasl.jaas.config=" + module + ` required username="a", password="hunter2";`:                 "not with commas",
		sasl + "sasl.jaas.config=" + module + ` required username="a" password="hunter2;`:                   "the quotes are not closed",
		sasl + "sasl.jaas.config=" + module + ` required username=a password=x;hunter2;`:                    "there is text after the semicolon",
		sasl + "sasl.jaas.config=" + module + ` required username=a password=x hunter2;`:                    "an option is not name=value",
		sasl + `sasl.jaas.config="` + module + ` required username='a' password='hunter2';"`:                "remove the quotes around the whole value",
		sasl + "sasl.jaas.config=KafkaClient { " + module + ` required username="a" password="hunter2";};`:  "without the name and the braces",
		sasl + "sasl.jaas.config=" + module + ` required username="a" password="hunter2" tokenauth="true";`: "delegation tokens (tokenauth) are not supported",
	} {
		t.Run(text, func(t *testing.T) {
			_, _, mistakes := read(t, text)
			require.Len(t, mistakes, 1)
			require.Contains(t, mistakes[0], want)
			require.NotContains(t, mistakes[0], "accept any host name", "the error must not suggest turning off the host name check")
		})
	}
}

// Each expected password is what Kafka's Java client sends for the same file. The exception is the unquoted abc/1+2=, which
// the Java client can't parse, but coordsvc reads in full.
func TestPasswordsAreUnescapedAsInTheJavaClient(t *testing.T) {
	for value, want := range map[string]string{
		`"hunter2"`:             "hunter2",
		`'it"s'`:                `it"s`,
		`"a\\\\b"`:              `a\b`, // unescaped twice: as a property, and then as JAAS
		`"a\\"b"`:               `a"b`,
		`"a\\101\\n"`:           "aA\n",
		`"gr\u00fcn"`:           "grün",
		`"\uD83D\uDE00"`:        "😀",
		`abc_1.2-3`:             "abc_1.2-3",
		`abc/1+2=`:              "abc/1+2=",
		`"a//b" /* c */`:        "a//b",
		`"x" password="y"`:      "y",
		`"a ` + "\\\n  " + `b"`: "a b",
	} {
		t.Run(value, func(t *testing.T) {
			file, _, mistakes := read(t, "security.protocol : SASL_SSL\nsasl.mechanism PLAIN\n"+
				"sasl.jaas.config = org.apache.kafka.common.security.plain.PlainLoginModule REQUIRED username=a password="+value+";\n")
			require.Empty(t, mistakes)
			require.Equal(t, want, file.Text("kafka.sasl.password-file"))
		})
	}

	file, _ := Read("FILE", []byte("security.protocol=SASL_SSL\nsasl.mechanism=PLAIN\nsasl.username=a\nsasl.password=gr\xfcn\n"))
	require.Equal(t, "grün", file.Text("kafka.sasl.password-file"), "ISO 8859-1")
}

func TestClientFileInMixedEncodingsIsReadWholeOrRefused(t *testing.T) {
	_, settings, mistakes := read(t, "\ufeffclient.id=a\n# M\xfcnchen \x00\nbootstrap.servers=b:1\n\x00\x00")
	require.Empty(t, mistakes)
	require.ElementsMatch(t, []string{"kafka.client-id=a", "kafka.brokers=b:1"}, settings)

	for text, says := range map[string]string{
		"bootstrap.servers=b:1\na\x00c\x00k\x00s\x00=\x001\x00": "line 2 contains a NUL byte", // PowerShell's >> appends UTF-16
		"\x00a\x00c\x00k\x00s\x00=\x00\xfc":                     "line 1 contains a NUL byte",
	} {
		_, _, mistakes := read(t, text)
		require.Len(t, mistakes, 1, "%q", text)
		require.Contains(t, mistakes[0], says)
	}
}

func TestLineAppendedToAUTF16FileGetsAWarning(t *testing.T) {
	var inUTF16 strings.Builder
	inUTF16.WriteString("\xff\xfe")
	for _, letter := range "bootstrap.servers=b:1\r\n" {
		inUTF16.WriteString(string(letter) + "\x00")
	}
	_, settings, mistakes := read(t, inUTF16.String())
	require.Empty(t, mistakes)
	require.Equal(t, []string{"kafka.brokers=b:1"}, settings)

	for _, start := range []string{"", " ", "\n", "\r\n"} {
		for _, end := range []string{"", "\n", "\r\n"} {
			file, _, mistakes := read(t, inUTF16.String()+start+"security.protocol=SSL"+end)
			require.Empty(t, mistakes, "%q %q", start, end)
			require.Len(t, file.Warnings, 1, "%q %q", start, end)
			require.ErrorContains(t, file.Warnings[0], "line 2: coordsvc skips this line")
		}
	}
}

func TestLineWhoseNameIsNotASCIIIsSkippedAsInJava(t *testing.T) {
	for lines, want := range map[string][]int{
		"\u00a0":                         nil,
		"\ufeff":                         nil,
		"\u00a0 \u00a0 \u00a0":           nil,
		" \u200b\u3000 \u00a0":           nil,
		"# テスト":                          nil,
		"//テスト\n//テスト":                   {2, 3},
		"//テスト note \\\nclient.id=other": {2},
		"\ufeff# client":                 {2},
		"\ufeffsecurity.protocol=SSL":    {2},
		"\u00a0 security.protocol=SSL":   {2},
		"ssl.key.password\u00a0hunter2":  {2},
	} {
		file, settings, mistakes := read(t, "client.id=a\n"+lines+"\nbootstrap.servers=b:1")
		require.Empty(t, mistakes, "%q", lines)
		require.ElementsMatch(t, []string{"kafka.client-id=a", "kafka.brokers=b:1"}, settings, "%q", lines)

		var got []int
		for _, warning := range file.Warnings {
			require.NotContains(t, warning.Error(), "hunter2")
			got = append(got, warning.Line)
		}
		require.Equal(t, want, got, "%q", lines)
	}

	_, _, mistakes := read(t, "\u00a0bootstrap.servers=b:1")
	require.Len(t, mistakes, 2)
	require.Contains(t, mistakes[0], "line 1: coordsvc skips this line", "this explains why the file has no config")
}

func TestSkippedLineOfAReferredFileIsNamed(t *testing.T) {
	referred := filepath.Join(t.TempDir(), "names.properties")
	require.NoError(t, os.WriteFile(referred, []byte("id=old\n\ufeffid=new\n"), 0o600))

	file, settings, mistakes := read(t, "config.providers=file\nconfig.providers.file.class="+providerPackage+"FileConfigProvider\n"+
		"client.id=${file:"+referred+":id}")
	require.Empty(t, mistakes)
	require.Equal(t, []string{"kafka.client-id=old"}, settings)
	require.Len(t, file.Warnings, 1)
	require.ErrorContains(t, file.Warnings[0], "coordsvc skips line 2 of "+referred)
}

func TestJavaLibrdkafkaAndStrimziOAuthConfigsYieldTheSameSettings(t *testing.T) {
	const sasl = "security.protocol=SASL_SSL\nsasl.mechanism=OAUTHBEARER\n"
	const module = "sasl.jaas.config=org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required "
	want := []string{"kafka.tls.enabled=true", "kafka.sasl.oauth.token-endpoint-url=https://login.example/token", "kafka.sasl.oauth.client-id=payments",
		"kafka.sasl.oauth.client-secret-file=FILE", "kafka.sasl.oauth.scope=kafka", "kafka.sasl.oauth.extensions=logicalCluster=lkc-1", "kafka.sasl.mechanism=OAUTHBEARER"}

	for name, text := range map[string]string{
		"Java": `sasl.login.callback.handler.class=org.apache.kafka.common.security.oauthbearer.secured.OAuthBearerLoginCallbackHandler
sasl.oauthbearer.token.endpoint.url=https://login.example/token
` + module + `clientId="payments" clientSecret="hunter2" scope="kafka" extension_logicalCluster="lkc-1";`,
		"librdkafka": `sasl.oauthbearer.method=oidc
sasl.oauthbearer.token.endpoint.url=https://login.example/token
sasl.oauthbearer.client.id=payments
sasl.oauthbearer.client.secret=hunter2
sasl.oauthbearer.scope=kafka
sasl.oauthbearer.extensions=logicalCluster=lkc-1`,
		"Strimzi": `sasl.login.callback.handler.class=io.strimzi.kafka.oauth.client.JaasClientOauthLoginCallbackHandler
` + module + `oauth.token.endpoint.uri="https://login.example/token" oauth.client.id="payments" oauth.client.secret="hunter2" oauth.scope="kafka" extension_logicalCluster="lkc-1";`,
	} {
		t.Run(name, func(t *testing.T) {
			file, settings, mistakes := read(t, sasl+text)
			require.Empty(t, mistakes)
			require.Equal(t, want, settings)
			require.Equal(t, "hunter2", file.Text("kafka.sasl.oauth.client-secret-file"))
		})
	}

	_, settings, _ := read(t, sasl+"sasl.oauthbearer.token.endpoint.url=file:///run/secrets/token\n")
	require.Equal(t, []string{"kafka.tls.enabled=true", "kafka.sasl.token-file=/run/secrets/token", "kafka.sasl.mechanism=OAUTHBEARER"}, settings)

	_, _, mistakes := read(t, sasl+module+`unsecuredLoginStringClaim_sub="a";`)
	require.Len(t, mistakes, 1)
	require.Contains(t, mistakes[0], "unsecuredLoginStringClaim_sub")
}

// Kafka's config providers let a properties file refer to a secret in another file or in an environment variable.
func TestConfigProviderReferencesAreResolved(t *testing.T) {
	dir := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(dir, "secrets.properties"), []byte("kafka=hunter2\n"), 0o600))
	require.NoError(t, os.WriteFile(filepath.Join(dir, "password"), []byte("hunter2\n"), 0o600))
	t.Setenv("KAFKA_TEST_PASSWORD", "hunter2")

	for name, tc := range map[string]struct{ class, value string }{
		"file":      {"org.apache.kafka.common.config.provider.FileConfigProvider", "${a:" + dir + "/secrets.properties:kafka}"},
		"directory": {"org.apache.kafka.common.config.provider.DirectoryConfigProvider", "${a:" + dir + ":password}"},
		"env":       {"org.apache.kafka.common.config.provider.EnvVarConfigProvider", "${a:KAFKA_TEST_PASSWORD}"},
	} {
		login := "security.protocol=SASL_SSL\nsasl.mechanism=PLAIN\n" +
			`sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required username="a" password="` + tc.value + `";` + "\n"
		file, _, mistakes := read(t, login+"config.providers=a\nconfig.providers.a.class="+tc.class+"\n")
		require.Empty(t, mistakes, name)
		require.Equal(t, "hunter2", file.Text("kafka.sasl.password-file"), name)

		file, _, _ = read(t, login)
		require.Equal(t, tc.value, file.Text("kafka.sasl.password-file"), "plain text without config.providers")

		_, _, mistakes = read(t, login+"config.providers=a\nconfig.providers.a.class=com.example.Vault\n")
		require.Contains(t, mistakes[0], "line 5: config.providers.a.class: the class com.example.Vault is not supported", name)
	}
}
