package clientfile

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
)

const (
	withEndpoint  = withToken + "sasl.oauthbearer.token.endpoint.url=https://login.example\n"
	withAssertion = withEndpoint + assertionFile + "=/run/assertion\n"
	withSigning   = "sasl.oauthbearer.assertion.private.key.file=/run/key\n"
)

func TestAssertionFileTakesThePlaceOfTheClientSecret(t *testing.T) {
	for extra, warning := range map[string]string{
		"": "",
		"sasl.oauthbearer.grant.type=client_credentials": "",
		withSigning: "sasl.oauthbearer.assertion.private.key.file",
		"sasl.oauthbearer.client.credentials.client.secret=hunter2": assertionFile + " takes precedence",
		tokenLogin + `clientSecret="hunter2";`:                      assertionFile + " takes precedence",
	} {
		settings, warnings := load(t, withAssertion+extra)
		require.Contains(t, settings, "kafka.sasl.oauth.client-assertion-file=/run/assertion")
		require.NotContains(t, fmt.Sprint(settings), "client-secret")
		require.Contains(t, warnings, warning)
		require.Equal(t, warning == "", warnings == "", warnings)
	}
}

func TestStrimziLoginIgnoresTheAssertionFileOfKafkasClient(t *testing.T) {
	settings, warnings := load(t, strimziLogin+`oauth.client.secret="hunter2";`+"\n"+assertionFile+"=/run/assertion")
	require.Contains(t, settings, "kafka.sasl.oauth.client-secret-file=FILE")
	require.NotContains(t, fmt.Sprint(settings), "assertion")
	require.Contains(t, warnings, assertionFile)
}

func TestAssertionIsRefusedAsAGrantOrIfItNeedsSigning(t *testing.T) {
	for text, want := range map[string]string{
		withAssertion + "sasl.oauthbearer.grant.type=urn:ietf:params:oauth:grant-type:jwt-bearer":        "the jwt-bearer grant is not supported",
		withAssertion + "sasl.oauthbearer.jwt.retriever.class=" + tokenPackage + "JwtBearerJwtRetriever": "the jwt-bearer grant is not supported",
		withEndpoint + withSigning: "cannot sign an assertion",
	} {
		_, _, mistakes := read(t, text)
		require.Contains(t, fmt.Sprint(mistakes), want)
	}
}
