package keystore

import (
	"bytes"
	"crypto"
	"crypto/x509"
	"encoding/asn1"
	"errors"
	"fmt"
	"slices"

	"software.sslmate.com/src/go-pkcs12"
)

func (s Store) trustedPKCS12() ([]byte, error) {
	if err := checkRounds(s.Content); err != nil {
		return nil, err
	}
	certificates, err := pkcs12.DecodeTrustStore(s.Content, s.Password)
	if err == nil {
		return encodeAll(certificates), nil
	}
	if _, certificates, err := s.decodeKeys(); err == nil { // DecodeTrustStore refuses a store with a key
		return encodeAll(certificates), nil
	}
	if s.Password != "" && !errors.Is(err, pkcs12.ErrIncorrectPassword) {
		// Java opens an unencrypted store whatever the password is, so try again without one.
		if certificates, err := pkcs12.DecodeTrustStore(s.Content, ""); err == nil {
			return encodeAll(certificates), nil
		}
	}
	return nil, explainPKCS12(err)
}

func (s Store) keyPairsPKCS12() ([][]byte, error) {
	if err := checkRounds(s.Content); err != nil {
		return nil, err
	}
	keys, certificates, err := s.decodeKeys()
	if err != nil {
		return nil, explainPKCS12(err)
	}

	var pairs [][]byte
	for _, key := range keys {
		der, err := x509.MarshalPKCS8PrivateKey(key)
		if err != nil {
			return nil, err
		}
		chain := certificates
		if len(keys) > 1 {
			chain = chainOf(key, certificates)
		}
		if chain != nil {
			pairs = append(pairs, append(encode("PRIVATE KEY", der), encodeAll(chain)...))
		}
	}

	if pairs == nil {
		return nil, errors.New("no private key of the store has a certificate")
	}
	return pairs, nil
}

// decodeKeys returns the private keys and the certificates of a PKCS #12 store. It returns an error if the store has no
// key, or if it can't decode the first key. It skips any later key that it can't decode.
func (s Store) decodeKeys() (keys []any, certificates []*x509.Certificate, err error) {
	key, first, others, err := pkcs12.DecodeChain(s.Content, s.Password)
	if err == nil {
		return []any{key}, append(others, first), nil
	}
	if err.Error() != severalKeys {
		return nil, nil, err
	}
	stores, err := splitByKey(s.Content, s.Password)
	if err != nil {
		return nil, nil, err
	}
	for _, store := range stores {
		if key, first, others, err = pkcs12.DecodeChain(store, s.Password); err == nil {
			keys, certificates = append(keys, key), slices.Concat(others, []*x509.Certificate{first})
		}
	}
	if keys == nil {
		return nil, nil, err
	}
	return keys, certificates, nil
}

// severalKeys is the error text of package pkcs12 for a store with more than one key. That package returns this error
// only after it has verified the password.
const severalKeys = "pkcs12: expected exactly one key bag"

// chainOf returns the certificate that matches a private key, followed by the certificate's issuers. It leaves out the
// store's other certificates. In a TLS handshake, the client picks the first key whose chain has an issuer that the server
// accepts. So if the store has several keys, an unrelated certificate in a chain could make the client pick the wrong key.
func chainOf(key any, certificates []*x509.Certificate) []*x509.Certificate {
	signer, ok := key.(crypto.Signer)
	if !ok {
		return nil
	}
	next := slices.IndexFunc(certificates, func(c *x509.Certificate) bool {
		public, ok := c.PublicKey.(interface{ Equal(x crypto.PublicKey) bool })
		return ok && public.Equal(signer.Public())
	})
	var chain []*x509.Certificate
	for next >= 0 && !slices.ContainsFunc(chain, certificates[next].Equal) {
		last := certificates[next]
		chain = append(chain, last)
		next = slices.IndexFunc(certificates, func(c *x509.Certificate) bool { return bytes.Equal(c.RawSubject, last.RawIssuer) })
	}
	return chain
}

func encodeAll(certificates []*x509.Certificate) []byte {
	var found []byte
	for _, certificate := range certificates {
		found = append(found, encode("CERTIFICATE", certificate.Raw)...)
	}
	return found
}

// isPKCS12 reports whether content looks like a PKCS #12 store: an ASN.1 sequence that begins with the version number 3,
// the only version in use.
func isPKCS12(content []byte) bool {
	var store struct {
		Version int
		Content asn1.RawValue
	}
	_, err := asn1.Unmarshal(content, &store)
	return err == nil && store.Version == 3
}

func explainPKCS12(err error) error {
	if errors.Is(err, pkcs12.ErrIncorrectPassword) {
		return ErrPassword
	}
	return fmt.Errorf("the store cannot be read: %w", err)
}
