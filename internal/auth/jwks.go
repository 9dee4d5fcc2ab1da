package auth

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/rsa"
	"encoding/json"
	"errors"
	"slices"
	"strings"

	"github.com/go-jose/go-jose/v4"
)

// publicKeys are the JSON Web Keys (RFC 7517) that verify the signatures of an issuer's tokens.
type publicKeys []jose.JSONWebKey

// minRSABits is the smallest RSA key size that NIST SP 800-131A allows.
const minRSABits = 2048

// parseKeys returns those of an issuer's keys that can verify signatures and are strong enough. It skips the rest,
// because an issuer may also publish keys for other purposes.
func parseKeys(published []json.RawMessage) (publicKeys, error) {
	var keys publicKeys
	for _, text := range published {
		key, err := parseKey(text)
		if err == nil && (key.Use == "" || key.Use == "sig") && isStrong(key) {
			keys = append(keys, key)
		}
	}
	if len(keys) == 0 {
		return nil, errors.New("the issuer has no key that can verify signatures (RSA with 2048 bits or more, ECDSA, Ed25519)")
	}
	return keys, nil
}

// parseKey parses a JSON Web Key, but ignores its certificates, because some issuers publish certificates that don't
// match the key or cannot be parsed. We trust the key because it came from the issuer's URL.
func parseKey(text json.RawMessage) (key jose.JSONWebKey, err error) {
	var fields map[string]json.RawMessage
	if err := json.Unmarshal(text, &fields); err != nil {
		return key, err
	}
	for _, name := range []string{"x5c", "x5t", "x5t#S256", "x5u"} {
		delete(fields, name)
	}
	plain, err := json.Marshal(fields)
	if err != nil {
		return key, err
	}

	err = key.UnmarshalJSON(plain)
	return key, err
}

func isStrong(key jose.JSONWebKey) bool {
	switch k := key.Key.(type) {
	case *rsa.PublicKey:
		return k.N.BitLen() >= minRSABits
	case *ecdsa.PublicKey, ed25519.PublicKey:
		return key.Valid()
	default:
		return false
	}
}

// choose returns the key that matches the key id and the algorithm in a token's header. Both are compared, because keys
// for different algorithms may share an id. If the token has no key id, the algorithm alone must identify the key. If
// several keys match, choose refuses the token, because trying them all would let anybody make us verify many
// signatures.
//
// The boolean result is false if the token's key seems to be missing. Fetching the issuer's keys again may then help.
func (keys publicKeys) choose(header jose.Header) (key jose.JSONWebKey, known bool, refusal *RefusalError) {
	var named, fitting publicKeys
	for _, k := range keys {
		if header.KeyID != "" && k.KeyID != header.KeyID {
			continue
		}
		named = append(named, k)
		if fits(k, header.Algorithm) && !slices.ContainsFunc(fitting, func(f jose.JSONWebKey) bool { return samePublicKey(f, k) }) {
			fitting = append(fitting, k)
		}
	}

	switch {
	case len(fitting) == 1:
		return fitting[0], true, nil
	case len(fitting) > 1 && header.KeyID == "":
		return key, true, refuse(Unauthenticated, CauseUnknownToken,
			"the token needs a key id (kid) in its header: the issuer has %d keys for %s", len(fitting), header.Algorithm)
	case len(fitting) > 1:
		return key, true, refuse(Unauthenticated, CauseUnknownToken,
			"the issuer has %d keys for %s with the token's key id (kid) %s; each key needs a unique id", len(fitting), header.Algorithm, clip(header.KeyID))
	case len(named) > 0 && header.KeyID != "":
		return key, true, refuse(Unauthenticated, CauseUnknownToken, "the token is signed with %s, but its key is for another algorithm", clip(header.Algorithm))
	default:
		return key, false, nil
	}
}

// fits reports whether the key can be used with the algorithm, which must be in the list [algorithms].
func fits(key jose.JSONWebKey, algorithm string) bool {
	if key.Algorithm != "" && key.Algorithm != algorithm {
		return false
	}
	switch k := key.Key.(type) {
	case *rsa.PublicKey:
		return strings.HasPrefix(algorithm, "RS") || strings.HasPrefix(algorithm, "PS")
	case *ecdsa.PublicKey:
		return algorithm == map[string]string{"P-256": "ES256", "P-384": "ES384", "P-521": "ES512"}[k.Curve.Params().Name]
	default:
		return algorithm == string(jose.EdDSA)
	}
}

func samePublicKey(a, b jose.JSONWebKey) bool {
	key, ok := a.Key.(interface {
		Equal(other crypto.PublicKey) bool
	})
	return ok && key.Equal(b.Key)
}
