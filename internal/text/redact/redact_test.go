package redact

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestSecretsInTextAreRedactedButOrdinaryValuesAreNot(t *testing.T) {
	for value, want := range map[string]string{
		"alice sasl.password=hunter2":             "alice sasl.password=[redacted]",
		"alice\n  password: hunter2":              "alice\n  password:[redacted]",
		"Endpoint=sb://a/;SharedAccessKey=hunter": "Endpoint=sb://a/;SharedAccessKey=[redacted]",
		"https://login.example/t?code=hunter2":    "https://login.example/t?[redacted]",
		"https://me:hun/t@r2@login.example/t":     "https://[redacted]@login.example/t",
		"-----BEGIN PRIVATE KEY-----\nhunter2":    "-----BEGIN PRIVATE KEY-[redacted]",
		"https://login.example/t?a=hun@ter2":      "https://[redacted]",
		"https://login.example/t code=hunter2":    "https://login.example/t code=[redacted]",
		"eyJhbGciOi.hunter2.x":                    "eyJ[redacted]",
	} {
		require.Equal(t, want, Text(value))
	}
	for _, value := range []string{
		"", "/home/c#/ca.pem", "/run/secrets/password", "/etc/tls.key", "alice@example.com", "token:read secret:list", "https://login.example/oauth2/token",
		"arn:aws:iam::123456789012:role/secret", "logicalCluster=lkc-1,identityPoolId=pool-1", "spiffe://prod.example/*", "$ConnectionString",
	} {
		require.False(t, Needed(value), value)
	}
}
