package test

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

var (
	manualLink = regexp.MustCompile(`\bdocs/[a-z-]+\.md(?:#[a-z0-9_-]+)?`)
	// pageConstant matches a Go constant that holds the URL of a page of the manual. The code builds links by appending an
	// anchor to such a constant, so the test needs its value.
	pageConstant = regexp.MustCompile(`(\w+) += "https://\S+/(docs/[a-z-]+\.md)"`)
)

// TestLinksIntoTheManual checks that the links in messages, alerts and the chart point to existing pages and headings of
// the manual.
func TestLinksIntoTheManual(t *testing.T) {
	links := shippedLinks(t)
	require.Contains(t, links, "docs/repairs.md#replace-a-permanently-lost-broker", "the test must find links that are concatenated from constants")
	for _, link := range links {
		page, anchor, _ := strings.Cut(link, "#")
		if assert.FileExists(t, "../"+page) && anchor != "" {
			assert.Contains(t, anchorsOf(t, "../"+page), anchor, page)
		}
	}
}

// shippedLinks returns every link to the manual that it finds in the files of a release: the binary's sources and the
// deploy directory, which holds the alerts and the Helm chart, for example.
func shippedLinks(t *testing.T) (links []string) {
	t.Helper()
	for _, dir := range []string{"api", "cmd", "deploy", "internal", "kafkawire", "pool", "service"} {
		err := filepath.WalkDir(filepath.Join("..", dir), func(path string, entry fs.DirEntry, err error) error {
			switch {
			case err != nil:
				return err
			case entry.Name() == "testdata":
				return filepath.SkipDir
			case entry.IsDir(), strings.HasSuffix(path, "_test.go"), strings.HasSuffix(path, ".binpb"):
				return nil
			}
			content, err := os.ReadFile(path)
			links = append(links, linksIn(string(content))...)
			return err
		})
		require.NoError(t, err)
	}
	return links
}

func linksIn(source string) []string {
	for _, constant := range pageConstant.FindAllStringSubmatch(source, -1) {
		source = strings.ReplaceAll(source, constant[1]+` + "`, constant[2])
	}
	return manualLink.FindAllString(source, -1)
}
