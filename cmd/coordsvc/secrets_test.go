package main

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/app"
	"github.com/coordsvc/coordsvc/internal/config"
	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
	"github.com/coordsvc/coordsvc/internal/testkit/testenv"
)

// secretStart and secretEnd are the two halves of the test's secret. No output may contain either half, in upper or lower
// case.
const secretStart, secretEnd = "Zq7xWv9k", "Jy4pQn8z"

// filesWithSecrets holds valid examples of files that coordsvc reads, keyed by the environment variable that names the
// file. Most examples contain a secret. SECRET stands for the secret, and DIR for the test's temporary directory.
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
`, `config.providers=file
config.providers.file.class=org.apache.kafka.common.config.provider.FileConfigProvider
bootstrap.servers=127.0.0.1:1
security.protocol=SASL_PLAINTEXT
sasl.mechanism=PLAIN
sasl.username=alice
sasl.password=${file:DIR/secrets.properties:password}
`},
	"COORDSVC_AUTH_TOKEN_FILE": {"# who: token\nci: SECRET\ndashboard:SECRET==\n"},
	"COORDSVC_AUTH_POLICY_FILE": {`rules:
  - callers: ["token:ci"]
    key-types: [GROUP]
    prefixes:
      - orders-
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
`, `kafka:
  brokers: 127.0.0.1:1
  tls: {enabled: true, ca-file: DIR/ca.pem}
  sasl:
    mechanism: PLAIN
    username: alice
    password-file: DIR/secrets.properties
auth:
  token-file: DIR/tokens
`},
}

// damage returns the text with one random syntax mistake, of a kind that users, editors or templates typically make.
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

var (
	// fileToken matches a setting name, a path or a value in a file.
	fileToken = regexp.MustCompile(`[\w./-]+(:1\b)?`)
	// freeValuePrefix matches text like "username=", which introduces a value that is free-form and not secret. The test
	// doesn't put a secret after such text, because coordsvc would take it for an ordinary value and could rightly print it.
	freeValuePrefix = regexp.MustCompile(`(?i)(name|client.?id|pool|arn|region|keyid|ur[il])\W*(=|: )[^\s,]*$|(servers=|list=|clusters:|extension\.)\s*$`)
)

// misplaceSecret returns variants of the text that have the secret in a wrong place. In each variant, the secret either
// replaces a setting name, a path or a value, or is inserted as a line of its own.
func misplaceSecret(text, secret string) (texts []string) {
	for _, at := range fileToken.FindAllStringIndex(text, -1) {
		if !freeValuePrefix.MatchString(text[:at[0]]) && !strings.HasPrefix(text[at[0]:], "https") {
			texts = append(texts, text[:at[0]]+secret+text[at[1]:])
		}
	}
	done := ""
	for line := range strings.Lines(text) {
		done += line
		indent := line[:len(line)-len(strings.TrimLeft(line, " "))]
		for _, own := range []string{secret, indent + "  " + secret, indent + secret + ":"} {
			if line != "  prod:\n" || !strings.HasSuffix(own, ":") { // skip "<secret>:" after "prod:", where it would be a valid cluster name
				texts = append(texts, done+own+"\n"+text[len(done):])
			}
		}
	}
	return texts
}

func assertNoSecret(t *testing.T, input, output string) {
	t.Helper()
	for line := range strings.Lines(strings.ToLower(output)) {
		if strings.Contains(line, strings.ToLower(secretStart)) || strings.Contains(line, strings.ToLower(secretEnd)) {
			t.Errorf("the output has the secret: %s\ninput:\n%s", strings.Join(strings.Fields(line), " "), input)
		}
	}
}

// settingsOutput loads and checks the settings from environ. It returns the error text, the warnings, and the name and
// displayed value of each setting. It is twenty times as fast as running "coordsvc config".
func settingsOutput(environ ...string) (string, error) {
	loaded, err := config.Load(config.Sources{Environ: environ, Require: requiredToServe})
	var texts []string
	if err == nil {
		texts, err = app.Check(loaded, app.Build{})
	}
	texts = append(append(texts, fmt.Sprint(err)), loaded.Warnings...)
	for _, e := range loaded.Entries() {
		texts = append(texts, e.Name()+" "+e.Value)
	}
	return strings.Join(texts, "\n"), err
}

// If a file that contains a secret has a syntax mistake, no error, warning or printed setting may reveal the secret.
func TestDamagedFilesPrintNoSecret(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(dir, "ca.pem"), kafkatest.NewAuthority(t, "ca").PEM, 0o600))
	require.NoError(t, os.WriteFile(filepath.Join(dir, "secrets.properties"), []byte("password="+secretStart+secretEnd), 0o600))
	tokens, path := filepath.Join(dir, "tokens"), filepath.Join(dir, "file")
	require.NoError(t, os.WriteFile(tokens, []byte("ci:"+secretStart+secretEnd), 0o600))

	try := func(variable, text string) error {
		require.NoError(t, os.WriteFile(path, []byte(strings.ReplaceAll(text, "DIR", dir)), 0o600))
		environ := []string{variable + "=" + path}
		if strings.HasPrefix(variable, "COORDSVC_AUTH_") {
			environ = []string{"COORDSVC_KAFKA_BROKERS=127.0.0.1:1", "COORDSVC_AUTH_TOKEN_FILE=" + tokens, environ[0]}
		}
		output, err := settingsOutput(environ...)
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
			for range testenv.Size(15, 150) {
				_ = try(variable, damage(random, valid))
			}
			for texts := range slices.Chunk(misplaceSecret(valid, secretStart+secretEnd), testenv.Size(5, 1)) {
				_ = try(variable, texts[0])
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

// A secret that was pasted into an unrelated setting, such as the broker list, must not appear in the error message.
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

// Users sometimes pass the secret itself to a setting that expects the path of a file.
func TestSecretGivenInsteadOfAFilePathIsNotPrinted(t *testing.T) {
	const login = "--kafka-brokers=127.0.0.1:1 --kafka-sasl-mechanism=PLAIN --kafka-sasl-username=a "
	dir := t.TempDir()
	write := func(name, text string) string {
		path := filepath.Join(dir, name)
		require.NoError(t, os.MkdirAll(filepath.Dir(path), 0o700))
		require.NoError(t, os.WriteFile(path, []byte(text), 0o600))
		return path
	}

	for _, secret := range []string{"changeit", "hunter2", "/" + secretStart + "/" + secretEnd + "=="} {
		check := func(says, args string, env ...string) {
			t.Helper()
			got := commandLine{args: strings.Fields(args), env: env}.run(t)
			require.Equal(t, exitUsage, got.code, args)
			require.Contains(t, got.err, says, args)
			require.NotContains(t, got.out+got.err, secret, args)
			assertNoSecret(t, args, got.out+got.err)
		}

		const advice = "give the path of a file, not its content"
		check(advice, "config "+login+"--kafka-sasl-password-file="+secret)
		check(advice, "lookup a "+login+"--kafka-sasl-password-file="+secret)
		check(advice, "serve --kafka-brokers=127.0.0.1:1", "COORDSVC_AUTH_TOKEN_FILE="+secret)
		check(advice, "config --command-config="+secret)
		check(advice, "config --command-config="+write("client", "bootstrap.servers=127.0.0.1:1\nsecurity.protocol=SSL\nssl.keystore.location="+secret))
		check("cannot read the token file", "config --server=https://127.0.0.1:1 --token-file="+secret)
		check("--cert-file", "config --server=https://127.0.0.1:1 --cert-file="+secret)
		write("coordsvc/config.yaml", "kafka: {sasl: {password-file: "+secret+"}}")
		check("kafka.sasl.password-file", "config --terminal --kafka-brokers=127.0.0.1:1", "XDG_CONFIG_HOME="+dir)
	}
}

func TestPasswordIsNotPrintedIfTheUserOmitsTheEqualsSign(t *testing.T) {
	for _, separator := range []string{"", ": ", " "} {
		variable := "COORDSVC_KAFKA_SASL_PASSWORD" + separator + secretStart + secretEnd + "=="
		output, err := settingsOutput(variable)
		require.ErrorContains(t, err, "COORDSVC_KAFKA_SASL_PASSWORD…")
		assertNoSecret(t, variable, output)
	}
	got := requireNoSecret(t, "a dash", "--kafka-sasl-password", "--"+secretStart)
	require.Contains(t, got.err, "write --kafka-sasl-password=VALUE")
}
