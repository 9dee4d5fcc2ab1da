//go:build !unix

package config

// MakeCacheDir returns coordsvc's directory in the user's cache, or "" if the environment does not name a cache.
func (l *Loaded) MakeCacheDir() string {
	return personalPath(l.environ, "XDG_CACHE_HOME", ".cache", "")
}
