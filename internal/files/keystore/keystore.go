// Package keystore reads the certificates and keys in Java keystores and truststores: JKS and PKCS #12.
package keystore

import (
	"bytes"
	"cmp"
	"crypto/sha1"
	"encoding/pem"
	"errors"
	"fmt"
	"slices"

	"github.com/pavlo-v-chernykh/keystore-go/v4"
)

// A Store is the content of a keystore or truststore, with its passwords. The format is detected from the content,
// because keytool also writes PKCS #12 into files named .jks.
type Store struct {
	Content  []byte
	Password string
	// KeyPassword is the password of the private keys in a JKS store. If it is empty, Password is used. The keys in a
	// PKCS #12 store are always decrypted with Password.
	KeyPassword string
}

const magicJKS, magicJCEKS = "\xfe\xed\xfe\xed", "\xce\xce\xce\xce"

// Is reports whether content is a Java keystore or truststore. It returns false for a single certificate or
// key in binary form.
func Is(content []byte) bool {
	if bytes.HasPrefix(content, []byte(magicJKS)) || bytes.HasPrefix(content, []byte(magicJCEKS)) {
		return true
	}
	return isPKCS12(content)
}

// ErrPassword reports that a password does not open the store or its key.
var ErrPassword = errors.New("the password is wrong or missing")

// Trusted returns the certificates that the store trusts, in PEM format.
func (s Store) Trusted() ([]byte, error) {
	if isPKCS12(s.Content) {
		return s.trustedPKCS12()
	}
	entries, err := s.loadJKS()
	if err != nil {
		return nil, err
	}
	var found []byte
	for _, alias := range entries.Aliases() {
		if entry, err := entries.GetTrustedCertificateEntry(alias); err == nil {
			found = append(found, encode("CERTIFICATE", entry.Certificate.Content)...)
		} else if chain, err := entries.GetPrivateKeyEntryCertificateChain(alias); err == nil && len(chain) > 0 {
			found = append(found, encode("CERTIFICATE", chain[0].Content)...) // Java trusts a key's certificate too
		}
	}
	if found == nil {
		return nil, errors.New("the store has no trusted certificate")
	}
	return found, nil
}

// KeyPairs returns each private key with its certificates, in PEM format. It skips keys that the password doesn't decrypt,
// and may skip keys that have no certificate. It returns an error if no key is left, or if it can't decrypt the first key
// of a PKCS #12 store.
func (s Store) KeyPairs() ([][]byte, error) {
	if isPKCS12(s.Content) {
		return s.keyPairsPKCS12()
	}

	entries, err := s.loadJKS()
	if err != nil {
		return nil, err
	}

	var pairs [][]byte
	failure := errors.New("the store has no private key")
	for _, alias := range entries.Aliases() {
		if !entries.IsPrivateKeyEntry(alias) {
			continue
		}
		entry, err := entries.GetPrivateKeyEntry(alias, latin1(cmp.Or(s.KeyPassword, s.Password)))
		if err != nil {
			failure = fmt.Errorf("private key %q: %w", alias, ErrPassword)
			continue
		}
		found := encode("PRIVATE KEY", entry.PrivateKey)
		for _, certificate := range entry.CertificateChain {
			found = append(found, encode("CERTIFICATE", certificate.Content)...)
		}
		pairs = append(pairs, found)
	}

	if pairs == nil {
		return nil, failure
	}
	return pairs, nil
}

func (s Store) loadJKS() (*keystore.KeyStore, error) {
	if bytes.HasPrefix(s.Content, []byte(magicJCEKS)) {
		return nil, errors.New("JCEKS stores are not supported; convert this one: keytool -importkeystore -srckeystore FILE -destkeystore NEW -deststoretype PKCS12")
	}
	entries := keystore.New(keystore.WithOrderedAliases(), keystore.WithCaseExactAliases())
	content := bytes.NewReader(s.Content)
	err := entries.Load(content, latin1(s.Password))
	if err == nil {
		return &entries, nil
	}
	// If the store loads with a new digest, only the old digest didn't fit the password.
	read := s.Content[:len(s.Content)-content.Len()] // Java ignores what follows the digest, such as a line break
	if entries.Load(bytes.NewReader(withoutPassword(read)), nil) != nil {
		return nil, fmt.Errorf("the store is damaged: %w", err)
	}
	if s.Password != "" {
		return nil, ErrPassword
	}
	return &entries, nil // without a password, Java does not check the digest either
}

// withoutPassword returns a copy of a JKS store that opens with the empty password. The store ends with a digest of
// its password, a fixed phrase and its entries.
func withoutPassword(store []byte) []byte {
	entries := store[:max(len(store)-sha1.Size, 0)]
	digest := sha1.Sum(slices.Concat([]byte("Mighty Aphrodite"), entries))
	return slices.Concat(entries, digest[:])
}

// latin1 encodes a password with one byte per character, as the keystore-go library expects.
func latin1(password string) []byte {
	encoded := make([]byte, 0, len(password))
	for _, r := range password {
		encoded = append(encoded, byte(r))
	}
	return encoded
}

func encode(label string, der []byte) []byte {
	return pem.EncodeToMemory(&pem.Block{Type: label, Bytes: der})
}
