package config

import (
	"os"
	"path/filepath"
	"regexp"

	"github.com/coordsvc/coordsvc/internal/config/clientfile"
)

// A relative path in a settings file starts at that file's directory. Every other relative path starts at the working
// directory.

// descriptorPath matches the paths of open file descriptors, which a shell may have redirected to a regular file.
var descriptorPath = regexp.MustCompile(`^/(dev/stdin|(dev|proc/[^/]+)/fd/\d+)$`)

// baseDirectory returns the directory of a settings file, or "" if the file is piped or is in the working directory.
// It doesn't follow symbolic links, because in a Kubernetes volume they lead to a directory that the next update deletes.
func baseDirectory(path string) string {
	info, err := os.Stat(path)
	if err != nil || !info.Mode().IsRegular() || descriptorPath.MatchString(path) {
		return ""
	}
	directory, _ := filepath.Split(path)
	return directory
}

// relativePath returns the file path in a value of the setting, and false unless there is one and it is relative.
func (s *Setting) relativePath(value string) (string, bool) {
	isFile := s.isPath()
	if s.hasKerberosType() {
		value, isFile = clientfile.KerberosPath(value)
	}
	return value, isFile && value != "" && !filepath.IsAbs(value)
}
