package config

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestCacheDirIsInTheHomeIfPossible(t *testing.T) {
	home, tmp := t.TempDir(), t.TempDir()
	l := &Loaded{environ: []string{"HOME=" + home, "TMPDIR=" + tmp}}
	require.Equal(t, filepath.Join(home, ".cache", "coordsvc"), l.MakeCacheDir())
	require.DirExists(t, filepath.Join(home, ".cache", "coordsvc"))
	require.NoDirExists(t, filepath.Join(tmp, fmt.Sprint("coordsvc-", os.Geteuid())))
}

func TestTemporaryCacheDirMustBePrivate(t *testing.T) {
	withMode := func(mode os.FileMode) func(string) error {
		return func(path string) error {
			require.NoError(t, os.Mkdir(path, 0o700))
			return os.Chmod(path, mode)
		}
	}
	type example struct {
		prepare func(path string) error
		usable  bool
	}
	examples := map[string]example{
		"absent":                {func(string) error { return nil }, true},
		"ours":                  {withMode(0o700), true},
		"writable by the group": {withMode(0o770), false},
		"writable by others":    {withMode(0o707), false},
		"a file":                {func(path string) error { return os.WriteFile(path, nil, 0o600) }, false},
		"a link":                {func(path string) error { return os.Symlink(t.TempDir(), path) }, false},
		"a dangling link":       {func(path string) error { return os.Symlink(path+"-target", path) }, false},
	}
	if os.Geteuid() == 0 { // only root can give a directory away
		examples["another user's"] = example{func(path string) error {
			require.NoError(t, os.Mkdir(path, 0o700))
			return os.Chown(path, 1, 1)
		}, false}
	}

	for name, e := range examples {
		tmp := t.TempDir()
		path := filepath.Join(tmp, fmt.Sprint("coordsvc-", os.Geteuid()))
		require.NoError(t, e.prepare(path), name)

		got := (&Loaded{environ: []string{"TMPDIR=" + tmp}}).MakeCacheDir()
		if e.usable {
			require.Equal(t, path, got, name)
		} else {
			require.Empty(t, got, name)
		}
		require.NoDirExists(t, path+"-target", name)
	}
}
