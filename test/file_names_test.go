package test

import (
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

var (
	goComment = regexp.MustCompile(`(?m)(^|\s)//.*`)
	fenced    = regexp.MustCompile("(?s)```.*?```")
	// placeholder matches a part of a file name that is written in angle brackets, for the reader to fill in.
	placeholder = regexp.MustCompile(`<\w+>`)
	// goFileName matches the path of a Go file, which may be a glob pattern. The host name pkg.go.dev begins like such a
	// path. So the match includes the final ".dev", which tells the test to skip it.
	goFileName = regexp.MustCompile(`[\w/*.-]*[\w*]\.go(\.dev)?\b`)
)

// Comments and documents often refer to Go files, and those files must exist. A reference may leave out the leading
// directories of the path.
func TestGoFilesNamedInCommentsAndDocumentsExist(t *testing.T) {
	root := os.DirFS("..")
	var files []string
	require.NoError(t, fs.WalkDir(root, ".", func(file string, entry fs.DirEntry, err error) error {
		if err == nil && entry.IsDir() && file != "." && strings.HasPrefix(entry.Name(), ".") {
			return fs.SkipDir
		}
		if slices.Contains([]string{".go", ".md"}, path.Ext(file)) {
			files = append(files, file)
		}
		return err
	}))

	checked := 0
	for _, file := range files {
		content, err := fs.ReadFile(root, file)
		require.NoError(t, err)
		text := fenced.ReplaceAllString(string(content), "")
		isGo := path.Ext(file) == ".go"
		if isGo {
			text = strings.Join(goComment.FindAllString(string(content), -1), "\n")
		}

		for _, name := range goFileName.FindAllString(placeholder.ReplaceAllString(text, "*"), -1) {
			// Skip host names such as pkg.go.dev.
			if path.Ext(name) != ".go" {
				continue
			}
			pattern := strings.TrimLeft(name, "./")

			// In a Go comment, a bare file name refers to a file in the same directory.
			if isGo && !strings.Contains(name, "/") {
				pattern = path.Join(path.Dir(file), name)
			}
			exists := slices.ContainsFunc(files, func(other string) bool { return endsWith(other, pattern) })
			assert.True(t, exists, "%s names %s, which does not exist", file, name)
			checked++
		}
	}
	require.Positive(t, checked)
}

// endsWith reports whether the last elements of a path match a pattern.
func endsWith(file, pattern string) bool {
	elements := strings.Split(file, "/")
	first := max(0, len(elements)-strings.Count(pattern, "/")-1)
	matches, _ := path.Match(pattern, path.Join(elements[first:]...))
	return matches
}
