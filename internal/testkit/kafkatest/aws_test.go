package kafkatest

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/sasl/aws"
)

// The stub accepts messages that franz-go has signed, with or without a session token. It rejects a wrong host, a
// changed message and a wrong secret key.
func TestStubBrokerAcceptsOnlyValidIAMSignaturesForAmazonMSK(t *testing.T) {
	const host = "b-1.demo.abc123.c2.kafka.eu-west-1.amazonaws.com"
	secretOf := func(id string) string { return map[string]string{AWSAccessKeyID: AWSSecretAccessKey}[id] }
	for _, token := range []string{"", "to/ken+with=signs"} {
		auth := aws.Auth{AccessKey: AWSAccessKeyID, SecretKey: AWSSecretAccessKey, SessionToken: token}
		_, message, err := auth.AsManagedStreamingIAMMechanism().Authenticate(t.Context(), host+":9098")
		require.NoError(t, err)
		user, region, err := verifyAWS(string(message), host, secretOf)
		require.NoError(t, err)
		require.Equal(t, AWSAccessKeyID, user)
		require.Equal(t, "eu-west-1", region)

		_, _, err = verifyAWS(string(message), "another.example", secretOf)
		require.ErrorContains(t, err, "signed for the host")
		_, _, err = verifyAWS(strings.ReplaceAll(string(message), "eu-west-1/", "eu-west-2/"), host, secretOf)
		require.ErrorContains(t, err, "wrong signature")
		_, _, err = verifyAWS(string(message), host, func(string) string { return "another" })
		require.ErrorContains(t, err, "wrong signature")
	}
}
