package keystore

import (
	"encoding/asn1"

	"software.sslmate.com/src/go-pkcs12"
)

var oidData = asn1.ObjectIdentifier{1, 2, 840, 113549, 1, 7, 1}

// DecryptKey decrypts a PKCS #8 key that uses a cipher of PKCS #12, such as PBE-SHA1-3DES. It returns an RSA key in
// PKCS #1 format, or an EC key in SEC 1 format. Package pkcs12 offers these ciphers only for whole stores, so DecryptKey
// puts the key into a store first.
func DecryptKey(encrypted []byte, password string) ([]byte, error) {
	bag := []any{oidShroudedKeyBag, asn1.RawValue{Class: asn1.ClassContextSpecific, IsCompound: true, Bytes: encrypted}}
	keys := plainSafe{oidData, marshal([]any{bag})}
	noCertificates := plainSafe{oidData, marshal([]any{})} // ToPEM needs two safes

	store := pfx{Version: 3}
	store.AuthSafe.Type = oidData
	store.AuthSafe.Safes = marshal([]plainSafe{keys, noCertificates})
	if err := store.sign(password); err != nil {
		return nil, err
	}

	blocks, err := pkcs12.ToPEM(marshal(store), password) //nolint:staticcheck // the other functions need a certificate
	if err != nil {
		return nil, err
	}
	return blocks[0].Bytes, nil
}
