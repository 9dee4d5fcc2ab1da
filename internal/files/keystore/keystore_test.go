package keystore

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/asn1"
	"encoding/pem"
	"os"
	"testing"

	"github.com/stretchr/testify/require"
	"software.sslmate.com/src/go-pkcs12"

	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
)

func store(t *testing.T, name, password string) Store {
	t.Helper()
	content, err := os.ReadFile("testdata/" + name)
	require.NoError(t, err)
	require.True(t, Is(content))
	return Store{Content: content, Password: password}
}

// subjects returns the subjects of the certificates in PEM text.
func subjects(t *testing.T, text []byte) []string {
	t.Helper()
	var found []string
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		if block.Type == "CERTIFICATE" {
			certificate, err := x509.ParseCertificate(block.Bytes)
			require.NoError(t, err)
			found = append(found, certificate.Subject.String())
		}
	}
	return found
}

func TestJKSAndPKCS12TruststoresAreReadAndAWrongPasswordIsRejected(t *testing.T) {
	for _, name := range []string{"truststore.jks", "truststore.pkcs12"} {
		found, err := store(t, name, "changeit").Trusted()
		require.NoError(t, err, name)
		require.Equal(t, []string{"CN=ca"}, subjects(t, found), name)
		_, err = store(t, name, "hunter2").Trusted()
		require.ErrorIs(t, err, ErrPassword, name)
	}

	found, err := store(t, "truststore.jks", "").Trusted()
	require.NoError(t, err, "Java needs no password to read the certificates of a JKS store")
	require.Equal(t, []string{"CN=ca"}, subjects(t, found))
	_, err = store(t, "truststore.pkcs12", "").Trusted()
	require.ErrorIs(t, err, ErrPassword)
}

func TestJKSStoreMayEndInALineBreak(t *testing.T) {
	for password, want := range map[string]error{"changeit": nil, "": nil, "hunter2": ErrPassword} {
		s := store(t, "truststore.jks", password)
		s.Content = append(s.Content, "\r\n"...)
		_, err := s.Trusted()
		require.ErrorIs(t, err, want, "password %q", password)
	}
}

func TestTruncatedJKSStoreIsDamagedWithAnyPassword(t *testing.T) {
	for _, password := range []string{"changeit", "", "hunter2"} {
		s := store(t, "two-keys.jks", password)
		for len(s.Content) > len(magicJKS) {
			s.Content = s.Content[:len(s.Content)-1]
			_, err := s.Trusted()
			require.Regexp(t, "^the store is damaged: .*EOF$", err, "password %q, %d bytes", password, len(s.Content))
		}
	}
}

func TestKeyPairIsReadFromJKSAndPKCS12Keystores(t *testing.T) {
	jks := store(t, "keystore.jks", "changeit")
	jks.KeyPassword = "key-pass"
	for _, s := range []Store{jks, store(t, "keystore.pkcs12", "changeit")} {
		found, err := s.KeyPairs()
		require.NoError(t, err)
		require.Len(t, found, 1)
		require.ElementsMatch(t, []string{"CN=client", "CN=ca"}, subjects(t, found[0]))
		require.Contains(t, string(found[0]), "BEGIN PRIVATE KEY")
	}

	_, err := store(t, "keystore.jks", "changeit").KeyPairs()
	require.ErrorIs(t, err, ErrPassword, "the key has a password of its own")
	_, err = store(t, "truststore.jks", "changeit").KeyPairs()
	require.ErrorContains(t, err, "has no private key")
	_, err = store(t, "truststore.pkcs12", "changeit").KeyPairs()
	require.ErrorContains(t, err, "cannot be read")
}

func TestUnencryptedPKCS12StoreOpensWithAnyPassword(t *testing.T) {
	authority := kafkatest.NewAuthority(t, "ca")
	block, _ := pem.Decode(authority.PEM)
	ca, err := x509.ParseCertificate(block.Bytes)
	require.NoError(t, err)
	content, err := pkcs12.Passwordless.EncodeTrustStore([]*x509.Certificate{ca}, "")
	require.NoError(t, err)
	for _, password := range []string{"", "any"} {
		found, err := Store{Content: content, Password: password}.Trusted()
		require.NoError(t, err)
		require.Equal(t, []string{"CN=ca"}, subjects(t, found))
	}
}

func TestUnsupportedFileFormatsAndDamagedKeystoresAreRejected(t *testing.T) {
	certificate := kafkatest.NewAuthority(t, "ca").Issue("a")
	pair, err := tls.X509KeyPair(certificate.CertPEM, certificate.KeyPEM)
	require.NoError(t, err)
	key, _ := pem.Decode(certificate.KeyPEM)
	for _, content := range [][]byte{nil, certificate.CertPEM, pair.Certificate[0], key.Bytes} {
		require.False(t, Is(content))
	}

	_, err = Store{Content: bytes.Repeat([]byte{0xce}, 100)}.Trusted()
	require.ErrorContains(t, err, "JCEKS stores are not supported")

	damaged := store(t, "truststore.jks", "changeit")
	damaged.Content = damaged.Content[:100]
	_, err = damaged.Trusted()
	require.ErrorContains(t, err, "is damaged")
}

// Each of these keystores holds two keys. Neither key's chain may include the certificates of the other key.
func TestEachKeyInAKeystoreGetsItsOwnCertificateChain(t *testing.T) {
	for _, name := range []string{"two-keys.jks", "two-keys.pkcs12"} {
		pairs, err := store(t, name, "changeit").KeyPairs()
		require.NoError(t, err, name)
		var chains [][]string
		for _, pair := range pairs {
			_, err := tls.X509KeyPair(pair, pair)
			require.NoError(t, err, name)
			chains = append(chains, subjects(t, pair))
		}
		require.ElementsMatch(t, [][]string{{"CN=client", "CN=ca"}, {"CN=other"}}, chains, name)

		trusted, err := store(t, name, "changeit").Trusted()
		require.NoError(t, err, name)
		require.Subset(t, subjects(t, trusted), []string{"CN=ca", "CN=other"}, name)
		_, err = store(t, name, "hunter2").KeyPairs()
		require.ErrorIs(t, err, ErrPassword, name)
	}
}

func TestKeystoreWithTooManyHashIterationsIsRejected(t *testing.T) {
	slow := store(t, "keystore.pkcs12", "changeit")
	var outer pfx
	_, err := asn1.Unmarshal(slow.Content, &outer)
	require.NoError(t, err)
	outer.MAC.Rounds = 1 << 30
	slow.Content = marshal(outer)

	_, err = slow.KeyPairs()
	require.EqualError(t, err, "the store hashes its password more than 5000000 times")
	_, err = slow.Trusted()
	require.EqualError(t, err, "the store hashes its password more than 5000000 times")
}
