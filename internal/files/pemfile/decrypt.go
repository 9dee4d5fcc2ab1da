package pemfile

import (
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"encoding/pem"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/youmark/pkcs8"

	"github.com/coordsvc/coordsvc/internal/files/keystore"
)

// These are the object identifiers of the supported encryption schemes for PKCS #8 keys.
const (
	schemePBES2     = "1.2.840.113549.1.5.13" // OpenSSL's default, which Kafka's client can't read on Java 17
	scheme3DES      = "1.2.840.113549.1.12.1.3"
	scheme128BitRC2 = "1.2.840.113549.1.12.1.5"
	scheme40BitRC2  = "1.2.840.113549.1.12.1.6"
)

var errCipher = errors.New("coordsvc does not support the key's cipher; convert the key with: " +
	"openssl pkcs8 -topk8 -v1 PBE-SHA1-3DES -provider legacy -provider default -in OLD.pem -out NEW.pem")

var errDamaged = errors.New("the encrypted key is damaged; copy or export it again")

// Decrypt decrypts the first encrypted private key in a file's content, and returns only that key, encoded as PEM. If the
// file has no encrypted key, Decrypt returns the content unchanged.
func Decrypt(content []byte, password string) ([]byte, error) {
	blocks, _ := parse(content) // KeyPair reports a parse error later
	i := slices.IndexFunc(blocks, func(b block) bool { return b.isKey() && (b.encrypted || b.label == labelEncrypted) })
	if i < 0 {
		return content, nil
	}
	var der []byte
	var err error
	if blocks[i].label == labelEncrypted {
		der, err = decryptPKCS8(blocks[i].der, password)
	} else {
		der, err = decryptOld(content, password)
	}
	hasOtherCause := errors.Is(err, errCipher) || errors.Is(err, errDamaged) || errors.Is(err, errRounds)
	if hasOtherCause {
		return nil, fmt.Errorf("%s%w", blocks[i].errorPrefix(), err)
	}
	if err != nil {
		return nil, fmt.Errorf("%sthe key cannot be decrypted; check its password: %w", blocks[i].errorPrefix(), err)
	}
	return pem.EncodeToMemory(&pem.Block{Type: labelKey, Bytes: der}), nil
}

// decryptPKCS8 decrypts the content of an ENCRYPTED PRIVATE KEY block.
func decryptPKCS8(der []byte, password string) ([]byte, error) {
	var header struct{ Scheme pkix.AlgorithmIdentifier }
	if _, err := asn1.Unmarshal(der, &header); err != nil {
		return nil, errors.New("it is not in PKCS #8 format")
	}

	switch header.Scheme.Algorithm.String() {
	case schemePBES2:
		return decryptPBES2(der, password)
	case scheme3DES, scheme128BitRC2, scheme40BitRC2:
		return keystore.DecryptKey(der, password)
	default:
		return nil, errCipher
	}
}

func decryptPBES2(der []byte, password string) (_ []byte, err error) {
	defer func() {
		if recover() != nil { // package pkcs8 panics if the ciphertext or its IV has the wrong length
			err = errDamaged
		}
	}()

	key, _, err := pkcs8.ParsePrivateKey(der, []byte(password))
	if err != nil && strings.HasPrefix(err.Error(), "pkcs8: unsupported") { // that package exports no errors
		return nil, errCipher
	}
	if err != nil {
		return nil, err
	}
	return x509.MarshalPKCS8PrivateKey(key)
}

// decryptOld decrypts a key with the encryption of RFC 1421, which old versions of OpenSSL write.
func decryptOld(content []byte, password string) ([]byte, error) {
	for b, rest := pem.Decode(content); b != nil; b, rest = pem.Decode(rest) {
		if x509.IsEncryptedPEMBlock(b) { //nolint:staticcheck // weak, but Kafka's users have such keys
			return x509.DecryptPEMBlock(b, []byte(password)) //nolint:staticcheck // as above
		}
	}
	return nil, errors.New("it is not in the format that OpenSSL writes")
}
