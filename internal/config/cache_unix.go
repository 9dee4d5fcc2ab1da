//go:build unix

package config

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"syscall"
)

// MakeCacheDir creates and returns coordsvc's directory in the user's cache. If the user has no cache or can't write to
// it, as in a systemd timer or a CI job, the directory is among the temporary files. It returns "" if that fails too.
func (l *Loaded) MakeCacheDir() string {
	const mayWrite = 2 // W_OK
	cache := personalPath(l.environ, "XDG_CACHE_HOME", ".cache", "")
	if os.MkdirAll(cache, 0o700) == nil && syscall.Access(cache, mayWrite) == nil {
		return cache
	}

	// Any user may have taken the name first, to stall our checks or to redirect our writes. So follow no symbolic link, and
	// accept only a directory that is ours alone.
	temporary := filepath.Join(cmp.Or(lookupEnv(l.environ, "TMPDIR"), "/tmp"), fmt.Sprint("coordsvc-", os.Geteuid()))
	_ = os.Mkdir(temporary, 0o700) // it usually exists already
	info, err := os.Lstat(temporary)
	if err != nil || !info.IsDir() || info.Mode().Perm()&0o022 != 0 {
		return ""
	}
	if owner := info.Sys().(*syscall.Stat_t).Uid; int(owner) != os.Geteuid() {
		return ""
	}
	return temporary
}
