package keystore

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"encoding/asn1"

	"software.sslmate.com/src/go-pkcs12"
)

var (
	oidData            = asn1.ObjectIdentifier{1, 2, 840, 113549, 1, 7, 1}
	oidCertBag         = asn1.ObjectIdentifier{1, 2, 840, 113549, 1, 12, 10, 1, 3}
	oidX509Certificate = asn1.ObjectIdentifier{1, 2, 840, 113549, 1, 9, 22, 1}
)

// DecryptKey decrypts a PKCS #8 key that uses a cipher of PKCS #12, such as PBE-SHA1-3DES. Package pkcs12 offers these
// ciphers only for whole stores, so DecryptKey puts the key into a store first.
func DecryptKey(encrypted []byte, password string) ([]byte, error) {
	certificate, err := dummyCertificate()
	if err != nil {
		return nil, err
	}
	certBag := withType(oidCertBag, marshal(withType(oidX509Certificate, marshal(certificate))))
	keyBag := withType(oidShroudedKeyBag, encrypted)

	store := pfx{Version: 3}
	store.AuthSafe.Type = oidData
	store.AuthSafe.Safes = marshal([]plainSafe{{oidData, marshal([]any{certBag, keyBag})}})
	if err := store.sign(password); err != nil {
		return nil, err
	}

	key, _, err := pkcs12.Decode(marshal(store), password)
	if err != nil {
		return nil, err
	}
	return x509.MarshalPKCS8PrivateKey(key)
}

// withType pairs an encoded value with the identifier of its type.
func withType(kind asn1.ObjectIdentifier, der []byte) []any {
	return []any{kind, asn1.RawValue{Class: asn1.ClassContextSpecific, IsCompound: true, Bytes: der}}
}

// dummyCertificate returns a certificate for pkcs12.Decode, which requires one but doesn't compare it with the key.
func dummyCertificate() ([]byte, error) {
	key := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
	template := new(x509.Certificate)
	return x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
}
