package main

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/testkit/testenv"
)

func TestErrorSaysWhereAnInvalidSecuritySettingWasSet(t *testing.T) {
	empty := filepath.Join(t.TempDir(), "empty")
	require.NoError(t, os.WriteFile(empty, nil, 0o600))
	settings := filepath.Join(t.TempDir(), "coordsvc.yaml")
	require.NoError(t, os.WriteFile(settings, []byte("auth:\n  token-file: "+empty+"\n"), 0o600))
	lostList := testenv.File(t, "lost.properties", "security.protocol=SSL\nssl.crl.location=/nowhere\n")
	emptyList := testenv.File(t, "empty.properties", "security.protocol=SSL\nssl.crl.location="+empty+"\n")

	for name, c := range map[string]struct {
		args []string
		env  []string
		says string
	}{
		"token file":                {args: []string{"--config", settings}, says: "auth.token-file (file " + settings + ":2): " + empty + ": it has no token"},
		"certificate":               {args: []string{"--tls-enabled", "--tls-cert-file=/nowhere", "--tls-key-file=/nowhere"}, says: "tls.cert-file (flag --tls-cert-file): /nowhere: cannot be read: no such file or directory"},
		"issuer":                    {env: []string{"COORDSVC_AUTH_OIDC_ISSUER=http://login.example", "COORDSVC_AUTH_OIDC_AUDIENCE=a"}, says: "auth.oidc.issuer (environment COORDSVC_AUTH_OIDC_ISSUER): \"http://login.example\" must begin with https://"},
		"issuer without subjects":   {args: []string{"--auth-oidc-issuer=https://127.0.0.1:1", "--auth-oidc-audience=a"}, says: `Add this line under auth.oidc: subjects: ["YOUR-SUBJECT"]`},
		"missing CRL":               {args: []string{"--kafka-properties-file", lostList}, says: lostList + ":2): /nowhere: cannot be read"},
		"invalid CRL":               {args: []string{"--kafka-properties-file", emptyList}, says: emptyList + ":2): " + empty + ": "},
		"empty token file setting":  {env: []string{"COORDSVC_AUTH_TOKEN_FILE="}, says: "auth.token-file (environment COORDSVC_AUTH_TOKEN_FILE): is empty"},
		"TLS without a certificate": {args: []string{"--tls-enabled"}, says: "tls.enabled (flag --tls-enabled): needs the certificate"},
	} {
		for _, command := range []string{"serve", "config"} {
			t.Run(command+", "+name, func(t *testing.T) {
				got := commandLine{
					args: append([]string{command, "--kafka-brokers=127.0.0.1:1", "--grpc-address=127.0.0.1:0", "--http-address=127.0.0.1:0", "--admin-address=127.0.0.1:0"}, c.args...),
					env:  c.env,
				}.run(t)

				require.Equal(t, exitUsage, got.code, got.err)
				require.Contains(t, got.err, c.says)
				require.NotContains(t, got.err, "listening")
			})
		}
	}
}

func TestCommandsAcceptAnIssuerWithoutSubjectsBecauseOnlyTheServiceNeedsThem(t *testing.T) {
	settings := testenv.File(t, "coordsvc.yaml", "kafka: {brokers: '127.0.0.1:1'}\nauth: {oidc: {issuer: 'https://127.0.0.1:1', audience: a}}")
	got := commandLine{args: []string{"config", "--terminal", "--config", settings}}.run(t)
	require.Zero(t, got.code, got.err)
}

func TestConfigWarnsAboutSubjectsThatProbablyMatchNobody(t *testing.T) {
	got := commandLine{args: []string{
		"config", "--kafka-brokers=127.0.0.1:1", "--auth-oidc-issuer=https://127.0.0.1:1", "--auth-oidc-audience=a", "--auth-oidc-subjects=repo:*:main,jwt:ann",
	}}.run(t)
	require.Zero(t, got.code, got.err)
	require.Contains(t, got.err, `warning: auth.oidc.subjects: the * inside the subject "repo:*:main" is not a wildcard`)
	require.Contains(t, got.err, `warning: auth.oidc.subjects: the subject "jwt:ann" begins with jwt:`)
}
