package app

import (
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/base64"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/pool"
)

func TestPrincipalIsTheSASLUserOrTheCertificateSubjectOrAnonymous(t *testing.T) {
	plain := newLogin(nil, nil)
	require.Equal(t, "User:ANONYMOUS", plain.Principal())
	require.False(t, plain.Secured)

	scram := newLogin(nil, &pool.SASL{Mechanism: pool.MechanismScramSHA512, Username: "team"})
	require.Equal(t, "User:team", scram.Principal())
	require.True(t, scram.Secured)

	require.True(t, newLogin(nil, &pool.SASL{Mechanism: pool.MechanismAWSMSKIAM}).IAM)

	public, private, err := ed25519.GenerateKey(rand.Reader)
	require.NoError(t, err)
	template := &x509.Certificate{Subject: pkix.Name{CommonName: "coordsvc", Organization: []string{"Example, Inc."}}}
	der, err := x509.CreateCertificate(rand.Reader, template, template, public, private)
	require.NoError(t, err)
	secure := func() *tls.Config { return &tls.Config{Certificates: []tls.Certificate{{Certificate: [][]byte{der}}}} }
	require.Equal(t, `User:CN=coordsvc,O=Example\, Inc.`, newLogin(secure, nil).Principal())
}

func TestOAuthLoginTakesThePrincipalFromTheLatestToken(t *testing.T) {
	token := "e30." + base64.RawURLEncoding.EncodeToString([]byte(`{"sub":"orders"}`)) + ".c2ln"
	sasl := &pool.SASL{Mechanism: pool.MechanismOAuthBearer, Credential: func(context.Context) (string, error) { return token, nil }}
	login := newLogin(nil, sasl)
	for _, want := range []string{"User:orders", ""} {
		got, err := sasl.Credential(t.Context())
		require.NoError(t, err)
		require.Equal(t, token, got)
		require.Equal(t, want, login.Principal())
		token = "opaque"
	}
}
