package pemfile

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/files/reload"
)

// Without its dashes and line ends, the data of a key looks like a part of its label.
func TestErrorsDoNotShowKeys(t *testing.T) {
	data := strings.Repeat("HUNTER22", 8)
	for _, between := range []string{"", " "} {
		text := []byte("-----BEGIN PRIVATE KEY" + between + data + "\n" + data + "\n-----END PRIVATE KEY-----")
		_, err := KeyPair(reload.File{}, reload.File{}, text, text)
		require.Error(t, err)
		require.NotContains(t, err.Error(), "HUNTER")
	}
}
