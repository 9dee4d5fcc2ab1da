package pemfile

import (
	"crypto/pbkdf2"
	"crypto/sha1"
	"crypto/sha256"
	"crypto/sha512"
	"crypto/x509/pkix"
	"encoding/asn1"
	"errors"
	"hash"

	"github.com/youmark/pkcs8"
)

// Package pkcs8 has its own PBKDF2, which this one replaces. The original knows only SHA-1 and SHA-256, and takes every
// hash function for SHA-1 if the parameters include the key length, as Java's do.
func init() {
	oidPBKDF2 := asn1.ObjectIdentifier{1, 2, 840, 113549, 1, 5, 12}
	pkcs8.RegisterKDF(oidPBKDF2, func() pkcs8.KDFParameters { return new(pbkdf2Parameters) })
}

// maxRounds keeps a damaged key from using the CPU for hours. Key stores have the same limit.
const maxRounds = 5_000_000

var errRounds = errors.New("the key's password hash has more than 5,000,000 iterations; encrypt the key with fewer")

// pbkdf2Parameters says how the password of a PBES2 key becomes the key of its cipher (RFC 8018, appendix A.2).
type pbkdf2Parameters struct {
	Salt      []byte
	Rounds    int
	KeyLength int                      `asn1:"optional"` // not used, because each supported cipher has only one
	HMAC      pkix.AlgorithmIdentifier `asn1:"optional"`
}

// hashOfHMAC maps the object identifier of each HMAC in RFC 8018 to its hash function.
var hashOfHMAC = map[string]func() hash.Hash{
	"":                    sha1.New, // the default
	"1.2.840.113549.2.7":  sha1.New,
	"1.2.840.113549.2.8":  sha256.New224,
	"1.2.840.113549.2.9":  sha256.New,
	"1.2.840.113549.2.10": sha512.New384,
	"1.2.840.113549.2.11": sha512.New,
	"1.2.840.113549.2.12": sha512.New512_224,
	"1.2.840.113549.2.13": sha512.New512_256,
}

// DeriveKey implements [pkcs8.KDFParameters].
func (p *pbkdf2Parameters) DeriveKey(password []byte, size int) ([]byte, error) {
	newHash := hashOfHMAC[p.HMAC.Algorithm.String()]
	if newHash == nil {
		return nil, errCipher
	}
	if p.Rounds > maxRounds {
		return nil, errRounds
	}
	return pbkdf2.Key(newHash, string(password), p.Salt, p.Rounds, size)
}
