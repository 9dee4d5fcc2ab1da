package pemfile

import (
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"slices"

	"github.com/youmark/pkcs8"
)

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
		var key any
		if key, _, err = pkcs8.ParsePrivateKey(blocks[i].der, []byte(password)); err == nil {
			der, err = x509.MarshalPKCS8PrivateKey(key)
		}
	} else {
		der, err = decryptOld(content, password)
	}
	if err != nil {
		return nil, fmt.Errorf("%sthe key cannot be decrypted; check its password: %w", blocks[i].errorPrefix(), err)
	}
	return pem.EncodeToMemory(&pem.Block{Type: labelKey, Bytes: der}), nil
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
