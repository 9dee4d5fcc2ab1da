package config

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// Unlike most tests whose names begin with TestKafka, this test needs no Kafka cluster, because Load checks the TLS and
// SASL settings without connecting to a broker.
func TestKafkaTLSAndSASLErrorsNameTheInvalidSetting(t *testing.T) {
	for args, want := range map[string]string{
		"":                          "",
		"--kafka-tls-enabled":       "",
		"--kafka-tls-ca-file=a.pem": "kafka.tls.ca-file (flag --kafka-tls-ca-file): it has no effect while kafka.tls.enabled is false (default)",
		"--kafka-tls-enabled=false --kafka-tls-insecure-skip-verify":                                                         "kafka.tls.insecure-skip-verify (flag --kafka-tls-insecure-skip-verify): it has no effect while kafka.tls.enabled is false (flag --kafka-tls-enabled)",
		"--kafka-tls-enabled --kafka-tls-cert-file=a":                                                                        "kafka.tls.cert-file (flag --kafka-tls-cert-file): it needs kafka.tls.key-file, the file with the certificate's private key",
		"--kafka-tls-enabled --kafka-tls-key-file=a":                                                                         "kafka.tls.key-file (flag --kafka-tls-key-file): it needs kafka.tls.cert-file, the file with the key's certificate",
		"--kafka-tls-enabled --kafka-tls-key-file=a --kafka-tls-cert-file=b --kafka-tls-ca-file=c --kafka-tls-server-name=d": "",

		"--kafka-sasl-mechanism=SCRAM":                                                                                    `kafka.sasl.mechanism (flag --kafka-sasl-mechanism): "SCRAM" is not one of PLAIN, SCRAM-SHA-256, SCRAM-SHA-512, OAUTHBEARER, AWS_MSK_IAM, GSSAPI`,
		"--kafka-sasl-mechanism=PLAN":                                                                                     `kafka.sasl.mechanism (flag --kafka-sasl-mechanism): "PLAN" is not one of PLAIN, SCRAM-SHA-256, SCRAM-SHA-512, OAUTHBEARER, AWS_MSK_IAM, GSSAPI; did you mean PLAIN?`,
		"--kafka-sasl-mechanism=GSSAPI":                                                                                   "",
		"--kafka-sasl-username=a":                                                                                         "kafka.sasl.username (flag --kafka-sasl-username): it has no effect without kafka.sasl.mechanism",
		"--kafka-sasl-mechanism=PLAIN --kafka-sasl-password=b":                                                            "kafka.sasl.mechanism (flag --kafka-sasl-mechanism): PLAIN needs kafka.sasl.username",
		"--kafka-sasl-mechanism=PLAIN --kafka-sasl-username=a":                                                            "kafka.sasl.mechanism (flag --kafka-sasl-mechanism): PLAIN needs kafka.sasl.password or kafka.sasl.password-file",
		"--kafka-sasl-mechanism=PLAIN --kafka-sasl-username=a --kafka-sasl-password=hunter2":                              "",
		"--kafka-sasl-mechanism=SCRAM-SHA-512 --kafka-sasl-username=a --kafka-sasl-password-file=f":                       "",
		"--kafka-sasl-mechanism=OAUTHBEARER --kafka-sasl-token-file=f":                                                    "",
		"--kafka-sasl-mechanism=OAUTHBEARER":                                                                              "kafka.sasl.mechanism (flag --kafka-sasl-mechanism): OAUTHBEARER needs kafka.sasl.token-file or kafka.sasl.oauth.token-endpoint-url",
		"--kafka-sasl-mechanism=OAUTHBEARER --kafka-sasl-token-file=f --kafka-sasl-username=a":                            "kafka.sasl.username (flag --kafka-sasl-username): it doesn't apply to OAUTHBEARER, which uses a token instead of a user and a password",
		"--kafka-sasl-mechanism=OAUTHBEARER --kafka-sasl-token-file=f --kafka-sasl-oauth-client-id=a":                     "kafka.sasl.oauth.client-id (flag --kafka-sasl-oauth-client-id): it has no effect without kafka.sasl.oauth.token-endpoint-url",
		"--kafka-sasl-mechanism=OAUTHBEARER --kafka-sasl-token-file=f --kafka-sasl-oauth-audience=a":                      "kafka.sasl.oauth.audience (flag --kafka-sasl-oauth-audience): it has no effect without kafka.sasl.oauth.token-endpoint-url",
		"--kafka-sasl-mechanism=OAUTHBEARER --kafka-sasl-token-file=f --kafka-sasl-oauth-ca-file=a":                       "kafka.sasl.oauth.ca-file (flag --kafka-sasl-oauth-ca-file): it has no effect without kafka.sasl.oauth.token-endpoint-url",
		"--kafka-sasl-mechanism=PLAIN --kafka-sasl-username=a --kafka-sasl-password=hunter2 --kafka-sasl-password-file=f": "kafka.sasl.password-file (flag --kafka-sasl-password-file): kafka.sasl.password is also set (flag --kafka-sasl-password); set only one of them",
		"--kafka-sasl-mechanism=PLAIN --kafka-sasl-username=a --kafka-sasl-password=hunter2 --kafka-sasl-token-file=f":    "kafka.sasl.token-file (flag --kafka-sasl-token-file): it applies only to OAUTHBEARER, but kafka.sasl.mechanism is PLAIN",
		"--kafka-sasl-mechanism=PLAIN --kafka-sasl-username=a --kafka-sasl-password=hunter2\n":                            "",
		"--kafka-sasl-mechanism=PLAIN --kafka-sasl-username=a --kafka-sasl-password=hunter2\nhunter3":                     "kafka.sasl.password (flag --kafka-sasl-password): it has more than one line; it must contain only the secret",

		"--kafka-sasl-mechanism=OAUTHBEARER --kafka-sasl-oauth-token-endpoint-url=https://a/t --kafka-sasl-oauth-client-secret=hunter2":                                "kafka.sasl.oauth.token-endpoint-url (flag --kafka-sasl-oauth-token-endpoint-url): it needs kafka.sasl.oauth.client-id",
		"--kafka-sasl-mechanism=OAUTHBEARER --kafka-sasl-oauth-token-endpoint-url=https://a/t --kafka-sasl-oauth-client-id=a":                                          "kafka.sasl.oauth.token-endpoint-url (flag --kafka-sasl-oauth-token-endpoint-url): a token endpoint needs kafka.sasl.oauth.client-secret or kafka.sasl.oauth.client-secret-file",
		"--kafka-sasl-mechanism=OAUTHBEARER --kafka-sasl-oauth-token-endpoint-url=https://a/t --kafka-sasl-oauth-client-id=a --kafka-sasl-oauth-client-secret=hunter2": "",
		"--kafka-sasl-mechanism=OAUTHBEARER --kafka-sasl-oauth-token-endpoint-url=login.example/t":                                                                     `kafka.sasl.oauth.token-endpoint-url (flag --kafka-sasl-oauth-token-endpoint-url): "login.example/t" is not a URL that begins with https:// or http:// and has a host`,
		"--kafka-sasl-mechanism=OAUTHBEARER --kafka-sasl-oauth-token-endpoint-url=https://a:hunter2@b/t":                                                               `kafka.sasl.oauth.token-endpoint-url (flag --kafka-sasl-oauth-token-endpoint-url): the URL contains a user or a password; put them in their own settings`,
		"--kafka-sasl-mechanism=OAUTHBEARER --kafka-sasl-token-file=f --kafka-sasl-oauth-extensions=a=1,b":                                                             `kafka.sasl.oauth.extensions (flag --kafka-sasl-oauth-extensions): "b" is not name=value`,
		"--kafka-sasl-mechanism=OAUTHBEARER --kafka-sasl-token-file=f --kafka-sasl-oauth-extensions=auth=1":                                                            `kafka.sasl.oauth.extensions (flag --kafka-sasl-oauth-extensions): "auth" cannot be the name of an extension: a name may contain only letters, and auth is reserved`,
		"--kafka-sasl-mechanism=OAUTHBEARER --kafka-sasl-token-file=f --kafka-sasl-oauth-extensions=a=1,a=2":                                                           `kafka.sasl.oauth.extensions (flag --kafka-sasl-oauth-extensions): the extension a is given twice`,
		"--kafka-sasl-mechanism=OAUTHBEARER --kafka-sasl-token-file=f --kafka-sasl-oauth-extensions=a=1,b=x=y":                                                         "",

		"--kafka-sasl-mechanism=aws-msk-iam": "",
		"--kafka-sasl-mechanism=AWS_MSK_IAM --kafka-sasl-aws-region=a --kafka-sasl-aws-profile=b --kafka-sasl-aws-role-arn=c --kafka-sasl-aws-role-session-name=d --kafka-sasl-aws-role-external-id=e": "",
		"--kafka-sasl-mechanism=AWS_MSK_IAM --kafka-sasl-username=a":                                                    "kafka.sasl.username (flag --kafka-sasl-username): it doesn't apply to AWS_MSK_IAM, which uses AWS credentials instead of a user and a password",
		"--kafka-sasl-mechanism=AWS_MSK_IAM --kafka-sasl-token-file=a":                                                  "kafka.sasl.token-file (flag --kafka-sasl-token-file): it applies only to OAUTHBEARER, but kafka.sasl.mechanism is AWS_MSK_IAM",
		"--kafka-sasl-mechanism=AWS_MSK_IAM --kafka-sasl-aws-role-external-id=a":                                        "kafka.sasl.aws.role-external-id (flag --kafka-sasl-aws-role-external-id): it has no effect without kafka.sasl.aws.role-arn",
		"--kafka-sasl-aws-region=a":                                                                                     "kafka.sasl.aws.region (flag --kafka-sasl-aws-region): it has no effect without kafka.sasl.mechanism",
		"--kafka-sasl-mechanism=OAUTHBEARER --kafka-sasl-token-file=f --kafka-sasl-aws-region=a":                        "kafka.sasl.aws.region (flag --kafka-sasl-aws-region): it applies only to AWS_MSK_IAM, but kafka.sasl.mechanism is OAUTHBEARER",
		"--kafka-sasl-mechanism=PLAIN --kafka-sasl-username=a --kafka-sasl-password=hunter2 --kafka-sasl-aws-profile=a": "kafka.sasl.aws.profile (flag --kafka-sasl-aws-profile): it applies only to AWS_MSK_IAM, but kafka.sasl.mechanism is PLAIN",
	} {
		t.Run(args, func(t *testing.T) {
			var given []string
			if args != "" {
				given = strings.Split(args, " ")
			}
			_, err := Load(Sources{Flags: parseFlags(t, given...)})
			if want == "" {
				require.NoError(t, err)
				return
			}
			require.EqualError(t, err, want)
			require.NotContains(t, err.Error(), "hunter2")
		})
	}
}

// An editor or the echo command may add a byte order mark or a trailing newline to a secret. Load removes both, but keeps
// spaces.
func TestPasswordEnvVarIsValidatedAndStrippedOfBOMAndTrailingNewline(t *testing.T) {
	for _, c := range []struct{ value, want string }{
		{"hunter2", "hunter2"}, {"hunter2\n", "hunter2"}, {"hunter2\r\n", "hunter2"}, {"\ufeffhunter2", "hunter2"}, {" hunter2 ", " hunter2 "},
	} {
		loaded, err := Load(Sources{Environ: []string{
			"COORDSVC_KAFKA_SASL_MECHANISM=PLAIN", "COORDSVC_KAFKA_SASL_USERNAME=a", "COORDSVC_KAFKA_SASL_PASSWORD=" + c.value,
		}})
		require.NoError(t, err, "%q", c.value)
		require.Equal(t, c.want, loaded.Kafka.SASL.Password, "%q", c.value)
	}

	for value, says := range map[string]string{
		"\n": "it is empty", "hunter2\nhunter3": "it has more than one line", "hunter2\xfc": "line 1 contains a character that is not UTF-8",
	} {
		_, err := Load(Sources{Environ: []string{"COORDSVC_KAFKA_SASL_PASSWORD=" + value}})
		require.ErrorContains(t, err, "kafka.sasl.password (environment COORDSVC_KAFKA_SASL_PASSWORD): "+says, "%q", value)
		require.NotContains(t, err.Error(), "hunter")
	}
}
