package testenv

import (
	"os"
	"path/filepath"
	"testing"
)

// File writes a file into a new temporary directory, and returns its path. Only its owner may read it, as befits a secret.
func File[Content string | []byte](tb testing.TB, name string, content Content) string {
	tb.Helper()
	path := filepath.Join(tb.TempDir(), name)
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		tb.Fatal(err)
	}
	return path
}
