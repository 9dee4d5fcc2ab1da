package keystore

import (
	"crypto/hmac"
	"crypto/pbkdf2"
	"crypto/sha256"
	"crypto/x509/pkix"
	"encoding/asn1"
	"errors"
	"fmt"
	"slices"
)

// This file parses the outer structure of a PKCS #12 store (RFC 7292). It adds two things that package pkcs12 lacks: a
// limit on the MAC's hash iterations (see checkRounds), and support for stores with several keys.

type pfx struct {
	Version  int
	AuthSafe struct {
		Type  asn1.ObjectIdentifier
		Safes []byte `asn1:"explicit,tag:0"`
	}
	MAC macData `asn1:"optional"`
}

type macData struct {
	Digest struct {
		Algorithm pkix.AlgorithmIdentifier
		Value     []byte
	}
	Salt   []byte
	Rounds int `asn1:"optional,default:1"`
}

// A plainSafe is a list of entries in a PKCS #12 store. The list is not encrypted as a whole, although its keys may be.
// PKCS #12 calls such a list a safe, and an entry a bag.
type plainSafe struct {
	Type asn1.ObjectIdentifier
	Bags []byte `asn1:"explicit,tag:0"`
}

var (
	oidKeyBag         = asn1.ObjectIdentifier{1, 2, 840, 113549, 1, 12, 10, 1, 1}
	oidShroudedKeyBag = asn1.ObjectIdentifier{1, 2, 840, 113549, 1, 12, 10, 1, 2}
	oidPBKDF2         = asn1.ObjectIdentifier{1, 2, 840, 113549, 1, 5, 12}
	oidPBMAC1         = asn1.ObjectIdentifier{1, 2, 840, 113549, 1, 5, 14}
	oidHMACWithSHA256 = asn1.ObjectIdentifier{1, 2, 840, 113549, 2, 9}
)

const (
	maxRounds = 5_000_000 // the limit on password hash iterations; Java has the same
	maxKeys   = 100       // the limit on keys in a store, because reading each key decrypts the certificates again
)

// checkRounds returns an error if a PKCS #12 store asks for more than maxRounds hash iterations, because checking its
// password could take minutes. It checks only the field MAC.Rounds, and not the store's other iteration counts.
func checkRounds(content []byte) error {
	var store pfx
	if _, err := asn1.Unmarshal(content, &store); err == nil && store.MAC.Rounds > maxRounds {
		return fmt.Errorf("the store hashes its password more than %d times", maxRounds)
	}
	return nil
}

// splitByKey splits a PKCS #12 store into stores with one key each, because package pkcs12 can't read more than one. Each
// new store keeps all certificates. The caller must verify the password first, because splitByKey doesn't: it gives each
// new store a MAC that matches the given password, even if that password is wrong.
func splitByKey(content []byte, password string) ([][]byte, error) {
	var store pfx
	var safes []asn1.RawValue
	if _, err := asn1.Unmarshal(content, &store); err != nil {
		return nil, err
	}
	if _, err := asn1.Unmarshal(store.AuthSafe.Safes, &safes); err != nil {
		return nil, err
	}

	for i, encoded := range safes {
		var safe plainSafe
		var bags []asn1.RawValue
		if _, err := asn1.Unmarshal(encoded.FullBytes, &safe); err != nil {
			continue // this safe is encrypted as a whole
		}
		if _, err := asn1.Unmarshal(safe.Bags, &bags); err != nil {
			return nil, err
		}

		others := slices.DeleteFunc(slices.Clone(bags), isKey)
		if len(bags)-len(others) > maxKeys {
			return nil, fmt.Errorf("it has more than %d keys", maxKeys)
		}

		var stores [][]byte
		for _, key := range slices.DeleteFunc(bags, func(bag asn1.RawValue) bool { return !isKey(bag) }) {
			safe.Bags = marshal(append(slices.Clip(others), key))
			safes[i] = asn1.RawValue{FullBytes: marshal(safe)}
			store.AuthSafe.Safes = marshal(safes)
			if err := store.sign(password); err != nil {
				return nil, err
			}
			stores = append(stores, marshal(store))
		}
		if stores != nil {
			return stores, nil
		}
	}

	return nil, errors.New("it has several keys in an encrypted list; export one of them into a new store")
}

func isKey(bag asn1.RawValue) bool {
	var kind asn1.ObjectIdentifier
	_, err := asn1.Unmarshal(bag.Bytes, &kind)
	return err == nil && (kind.Equal(oidKeyBag) || kind.Equal(oidShroudedKeyBag))
}

// sign computes a new MAC for the store, in the format of RFC 9579. splitByKey needs this after it has changed the store's
// content. The changed store exists only in memory, so one PBKDF2 iteration and a fixed salt are enough.
func (p *pfx) sign(password string) error {
	type algorithm = pkix.AlgorithmIdentifier
	salt, hash := make([]byte, 16), algorithm{Algorithm: oidHMACWithSHA256}
	key, err := pbkdf2.Key(sha256.New, password, salt, 1, sha256.Size)
	if err != nil {
		return err
	}
	mac := hmac.New(sha256.New, key)
	mac.Write(p.AuthSafe.Safes)
	kdf := algorithm{Algorithm: oidPBKDF2, Parameters: asn1.RawValue{FullBytes: marshal([]any{salt, 1, sha256.Size, hash})}}
	p.MAC = macData{Salt: salt, Rounds: 1}
	p.MAC.Digest.Algorithm = algorithm{Algorithm: oidPBMAC1, Parameters: asn1.RawValue{FullBytes: marshal([]algorithm{kdf, hash})}}
	p.MAC.Digest.Value = mac.Sum(nil)
	return nil
}

// marshal encodes a value as ASN.1. It ignores the error, because encoding the types in this file can't fail.
func marshal(value any) []byte {
	der, _ := asn1.Marshal(value)
	return der
}
