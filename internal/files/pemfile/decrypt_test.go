package pemfile

import (
	"os"
	"testing"

	"github.com/stretchr/testify/require"
)

// encrypted.pem and encrypted-old.pem were written by OpenSSL, and contain the same key as decrypted.pem.
func TestDecryptReadsOpenSSLKeysAndRejectsAWrongPassword(t *testing.T) {
	read := func(name string) []byte {
		content, err := os.ReadFile("testdata/" + name)
		require.NoError(t, err)
		return content
	}
	key := func(content []byte) any {
		blocks, err := parse(content)
		require.NoError(t, err)
		key, err := privateKey(content, blocks)
		require.NoError(t, err)
		return key
	}

	for _, name := range []string{"encrypted.pem", "encrypted-old.pem", "decrypted.pem"} {
		found, err := Decrypt(read(name), "key-pass")
		require.NoError(t, err, name)
		require.Equal(t, key(read("decrypted.pem")), key(found), name)
		if name != "decrypted.pem" {
			_, err = Decrypt(read(name), "hunter2")
			require.ErrorContains(t, err, "line 1: the key cannot be decrypted; check its password", name)
		}
	}
}
