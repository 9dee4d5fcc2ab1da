package pemfile

import (
	"bytes"
	"crypto"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/coordsvc/coordsvc/internal/files/reload"
)

// KeyPair builds a TLS certificate from a certificate file and a key file, which may be the same file. It sorts the
// certificate chain into the order that TLS requires. The error is a *reload.Error that names the file to correct.
func KeyPair(certFile, keyFile reload.File, certContent, keyContent []byte) (tls.Certificate, error) {
	fail := func(file reload.File, err error) (tls.Certificate, error) {
		return tls.Certificate{}, &reload.Error{File: file, Err: err}
	}

	certBlocks, err := parse(certContent)
	if err != nil {
		return fail(certFile, err)
	}
	keyBlocks, err := parse(keyContent)
	if err != nil {
		return fail(keyFile, err)
	}

	chain, err := certificates(certContent, certBlocks)
	if err != nil {
		if slices.ContainsFunc(certBlocks, block.isKey) && !slices.ContainsFunc(keyBlocks, block.isKey) {
			err = fmt.Errorf("%w; swap %s and %s", err, certFile.Setting, keyFile.Setting)
		}
		return fail(certFile, err)
	}
	key, err := privateKey(keyContent, keyBlocks)
	if err != nil {
		return fail(keyFile, err)
	}

	leaf, err := certificateOf(key, chain)
	switch {
	case err != nil:
		return fail(certFile, err)
	case leaf == nil:
		return fail(keyFile, fmt.Errorf("it is not the key of the certificate in %s (%s); the private key does not match its public key", certFile.Path, certFile.Setting))
	}
	encoded, err := ordered(leaf, chain)
	if err != nil {
		return fail(certFile, err)
	}
	return tls.Certificate{Certificate: encoded, PrivateKey: key, Leaf: leaf}, nil
}

func (b block) isKey() bool { return strings.HasSuffix(b.label, labelKey) }

func privateKey(content []byte, blocks []block) (crypto.Signer, error) {
	i := slices.IndexFunc(blocks, block.isKey)
	if i < 0 {
		return nil, errors.New("it contains no private key in PEM format" + listLabels(blocks) + formatHint(content))
	}
	b := blocks[i]
	switch {
	case b.encrypted || b.label == labelEncrypted:
		return nil, fmt.Errorf("%sthe key is encrypted; decrypt it (openssl pkey -in FILE -out NEW) and let only the service read it", b.errorPrefix())
	case b.label == "OPENSSH PRIVATE KEY":
		return nil, fmt.Errorf("%sit is an SSH key; TLS needs the key that belongs to the certificate", b.errorPrefix())
	}
	key, err := parseKey(b.der)
	if err != nil {
		return nil, b.unreadable(err)
	}
	return key, nil
}

// parseKey tries every private key format instead of trusting the PEM label, because some programs write PKCS #8 keys
// under the labels of older formats.
func parseKey(der []byte) (crypto.Signer, error) {
	if key, err := x509.ParsePKCS1PrivateKey(der); err == nil {
		return key, nil
	}
	if key, err := x509.ParseECPrivateKey(der); err == nil {
		return key, nil
	}
	key, err := x509.ParsePKCS8PrivateKey(der)
	if err != nil {
		return nil, err
	}
	signer, ok := key.(crypto.Signer)
	if !ok {
		return nil, errors.New("a key of this type cannot sign")
	}
	return signer, nil
}

// certificateOf returns the certificate in chain that matches the key, or nil if there is none. The first certificate must
// be parsable. The search skips any later certificate that can't be parsed, because coordsvc doesn't need to parse a
// certificate to send it to the peer.
func certificateOf(key crypto.Signer, chain []block) (*x509.Certificate, error) {
	for i, b := range chain {
		certificate, err := x509.ParseCertificate(b.der)
		if err != nil && i == 0 {
			return nil, b.unreadable(err)
		}
		if err != nil {
			continue
		}
		public, ok := certificate.PublicKey.(interface {
			Equal(other crypto.PublicKey) bool
		})
		if ok && public.Equal(key.Public()) {
			return certificate, nil
		}
	}
	return nil, nil
}

// ordered returns the DER certificates in the order that TLS requires: the leaf, its issuer, that certificate's issuer,
// and so on. Certificates that don't fit into this sequence come last.
func ordered(leaf *x509.Certificate, chain []block) ([][]byte, error) {
	type link struct {
		names
		der []byte
	}
	var rest []link
	for _, b := range chain {
		names, err := readNames(b.der)
		if err != nil {
			return nil, b.unreadable(err)
		}
		if !bytes.Equal(b.der, leaf.Raw) {
			rest = append(rest, link{names, b.der})
		}
	}

	encoded, issuer := [][]byte{leaf.Raw}, leaf.RawIssuer
	for len(rest) > 0 {
		next := max(0, slices.IndexFunc(rest, func(l link) bool { return bytes.Equal(l.subject, issuer) }))
		encoded, issuer = append(encoded, rest[next].der), rest[next].issuer
		rest = slices.Delete(rest, next, next+1)
	}
	return encoded, nil
}
