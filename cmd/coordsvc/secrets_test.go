package main

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/app"
	"github.com/coordsvc/coordsvc/internal/config"
	"github.com/coordsvc/coordsvc/internal/kafkatest"
)

// The two halves of a secret. Output must contain neither, in any letter case.
const secretStart, secretEnd = "Zq7xWv9k", "Jy4pQn8z"

// filesWithSecrets are valid files by the variable that names them. SECRET stands for the secret, and
// DIR for the directory of the test.
var filesWithSecrets = map[string][]string{
	"COORDSVC_KAFKA_PROPERTIES_FILE": {
		`bootstrap.servers=127.0.0.1:1
security.protocol=SASL_SSL
sasl.mechanism=PLAIN
client.id=orders
sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required \
  username="alice" \
  password="SECRET";
ssl.endpoint.identification.algorithm=https
ssl.truststore.location=DIR/ca.pem
ssl.truststore.password=SECRET
basic.auth.user.info=registry:SECRET
`, `metadata.broker.list=127.0.0.1:1
security.protocol=sasl_ssl
sasl.mechanisms=SCRAM-SHA-256
sasl.username=alice
sasl.password=SECRET
ssl.ca.location=DIR/ca.pem
ssl.key.password=SECRET
`, `bootstrap.servers=127.0.0.1:1
security.protocol=SASL_SSL
sasl.mechanism=OAUTHBEARER
sasl.login.callback.handler.class=io.strimzi.kafka.oauth.client.JaasClientOauthLoginCallbackHandler
sasl.jaas.config=org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required \
  oauth.token.endpoint.uri="https://127.0.0.1:1/token?code=SECRET" \
  oauth.client.id="orders" oauth.client.secret="SECRET" oauth.sasl.extension.pool="a" \
  oauth.password.grant.username="alice" oauth.password.grant.password="SECRET";
`, `bootstrap.servers=127.0.0.1:1
security.protocol=SASL_SSL
sasl.mechanism=AWS_MSK_IAM
sasl.jaas.config=software.amazon.msk.auth.iam.IAMLoginModule required awsRoleArn="arn:aws:iam::1:role/a" \
  awsRoleAccessKeyId="ONE" awsRoleSecretAccessKey="SECRET" awsStsRegion="eu-west-1" awsRoleSessionToken="SECRET";
`, `config.providers=env
config.providers.env.class=org.apache.kafka.common.config.provider.EnvVarConfigProvider
bootstrap.servers=127.0.0.1:1
security.protocol=SASL_PLAINTEXT
sasl.mechanism=PLAIN
sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required username="${env:AWS_ACCESS_KEY_ID}" password="SECRET" serviceName="${env:AWS_ACCESS_KEY_ID}";
`},
	"COORDSVC_CONFIG": {
		`kafka:
  brokers: 127.0.0.1:1
  sasl:
    mechanism: PLAIN
    username: alice
    password: SECRET
log:
  level: info
`, `clusters:
  prod:
    brokers: [127.0.0.1:1]
    sasl: {mechanism: PLAIN, username: "alice", password: "SECRET"}
`, `kafka:
  brokers: 127.0.0.1:1
  sasl:
    mechanism: OAUTHBEARER
    oauth:
      token-endpoint-url: https://127.0.0.1:1/token?code=SECRET
      client-id: 'orders'
      client-secret: 'SECRET'
`},
}

// damage returns the text with one mistake that people, editors and templates make.
func damage(random *rand.Rand, text string) string {
	pick := func(from ...string) string { return from[random.IntN(len(from))] }
	replaceOne := func(old, with string) string {
		parts := strings.Split(text, old)
		if len(parts) == 1 {
			return text
		}
		i := 1 + random.IntN(len(parts)-1)
		return strings.Join(parts[:i], old) + with + strings.Join(parts[i:], old)
	}
	lineEnd := pick(" ", "", `\n`, "\\\n", ",", ";", "\t", "\n    ", "\u2028")
	special := pick(strings.Split(`> | * & ! % @ # , : ; = ? [ ] { } " ' \ \u $ ${ /`, " ")...) + pick("", "", " ")
	switch random.IntN(7) {
	case 0:
		return strings.ReplaceAll(text, "\n", lineEnd)
	case 1:
		return replaceOne("\n", lineEnd)
	case 2:
		return replaceOne(pick(`"`, "'", `\`, " ", ";", "}", ": ", `="`), "")
	case 3:
		return replaceOne(pick("=", ": "), pick(" ", ":", "=", ": ", "=="))
	case 4:
		return replaceOne(secretStart, special+secretStart)
	case 5:
		return replaceOne(secretEnd, special+secretEnd)
	default:
		return text[:random.IntN(len(text)+1)]
	}
}

func assertNoSecret(t *testing.T, input, output string) {
	t.Helper()
	for line := range strings.Lines(strings.ToLower(output)) {
		if strings.Contains(line, strings.ToLower(secretStart)) || strings.Contains(line, strings.ToLower(secretEnd)) {
			t.Errorf("the output has the secret: %s\ninput:\n%s", strings.Join(strings.Fields(line), " "), input)
		}
	}
}

// everythingAbout returns all texts that commands, the log and the admin port have for the settings.
// It is twenty times as fast as the command.
func everythingAbout(variable, path string) (string, error) {
	loaded, err := config.Load(config.Sources{Environ: []string{variable + "=" + path}, Require: requiredToServe})
	if err == nil {
		_, err = app.Check(loaded, app.Build{})
	}
	texts := append([]string{fmt.Sprint(err)}, loaded.Warnings...)
	for _, e := range loaded.Entries() {
		texts = append(texts, e.Name()+" "+e.Value)
	}
	return strings.Join(texts, "\n"), err
}

func TestDamagedFilesPrintNoSecret(t *testing.T) {
	dir := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(dir, "ca.pem"), kafkatest.NewAuthority(t, "ca").PEM, 0o600))
	path := filepath.Join(dir, "file")
	try := func(variable, text string) error {
		require.NoError(t, os.WriteFile(path, []byte(strings.ReplaceAll(text, "DIR", dir)), 0o600))
		output, err := everythingAbout(variable, path)
		assertNoSecret(t, text, output)
		return err
	}
	for variable, files := range filesWithSecrets {
		for i, valid := range files {
			valid = strings.ReplaceAll(valid, "SECRET", secretStart+secretEnd)
			require.NoError(t, try(variable, valid))
			for other := range filesWithSecrets {
				_ = try(other, valid)
			}
			random := rand.New(rand.NewPCG(31, uint64(i)))
			for range 150 {
				_ = try(variable, damage(random, valid))
			}
		}
	}
}

func requireNoSecret(t *testing.T, input string, args ...string) outcome {
	t.Helper()
	got := coordsvc(t, append([]string{"config"}, args...)...)
	assertNoSecret(t, input, got.out+got.err)
	return got
}

func TestSecretsInTheWrongSetting(t *testing.T) {
	const secret = secretStart + secretEnd
	for _, value := range []string{
		"Endpoint=sb://hub.example/;SharedAccessKeyName=root;SharedAccessKey=" + secret + "=",
		"amqps://alice:" + secretStart + ",@" + secretEnd + "@kafka.example:9092",
		"kafka.example:9092,password=" + secret,
		"https://kafka.example:9092/?code=" + secret,
		"-----BEGIN PRIVATE KEY-----" + secret + "/a=",
	} {
		path := filepath.Join(t.TempDir(), "client.properties")
		require.NoError(t, os.WriteFile(path, []byte("bootstrap.servers="+value), 0o600))
		require.Equal(t, exitUsage, requireNoSecret(t, value, "--command-config", path).code)
		for _, flag := range []string{
			"--kafka-brokers", "--kafka-tls-ca-file", "--kafka-dial-timeout", "--kafka-sasl-mechanism", "--kafka-properties-file", "--config", "--http-address",
		} {
			require.Equal(t, exitUsage, requireNoSecret(t, value, "--kafka-brokers=SSL://127.0.0.1:1", flag+"="+value).code, flag)
		}
		requireNoSecret(t, value, "--kafka-brokers=127.0.0.1:1", "--auth-oidc-audience=a", "--auth-oidc-issuer="+value)
	}
}
