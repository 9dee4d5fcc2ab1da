package pemfile

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/files/reload"
)

// If the BEGIN line has lost its closing dashes and newline, the key's data looks like part of the PEM label, and an
// error could quote it.
func TestErrorForADamagedPEMBeginLineDoesNotQuoteThePrivateKey(t *testing.T) {
	data := strings.Repeat("HUNTER22", 8)
	for _, between := range []string{"", " "} {
		text := []byte("-----BEGIN PRIVATE KEY" + between + data + "\n" + data + "\n-----END PRIVATE KEY-----")
		_, err := KeyPair(reload.File{}, reload.File{}, text, text)
		require.Error(t, err)
		require.NotContains(t, err.Error(), "HUNTER")
	}
}
