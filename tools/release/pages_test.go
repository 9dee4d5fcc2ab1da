package main

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestReleaseIncludesAllPagesReachableFromTheREADME(t *testing.T) {
	src := &checkout{dir: t.TempDir()}
	write := func(name, text string) { require.NoError(t, file{name, 0o644, []byte(text)}.write(src.dir)) }
	write("README.md", "[`a`](docs/a.md#top) ![b](docs/b.png \"title\") [own](#own) [site](https://example.com/x.md) `[span](no.md)`\n"+
		"```sh\n[block](no.md)\n```\n[label]: docs/c%20d.md\n")
	write("docs/a.md", "[back](../README.md) [next](adr/e.md)")
	write("docs/b.png", "[picture](no.md)")
	for _, name := range []string{"CHANGELOG.md", "LICENSE", "docs/c d.md", "docs/adr/e.md", "docs/unlinked.md"} {
		write(name, "")
	}
	pages, err := src.pages("doc")
	require.NoError(t, err)
	var names []string
	for _, page := range pages {
		names = append(names, page.path)
	}
	require.ElementsMatch(t, []string{
		"doc/README.md", "doc/CHANGELOG.md", "doc/LICENSE", "doc/docs/a.md", "doc/docs/b.png", "doc/docs/c d.md", "doc/docs/adr/e.md",
	}, names)

	for link, name := range map[string]string{"gone.md": "docs/gone.md", "adr/": "docs/adr", "../../up.md": "../up.md"} {
		write("docs/a.md", "[wrong]("+link+")")
		_, err = src.pages("doc")
		require.ErrorContains(t, err, "docs/a.md links to "+name+", which is not a file")
	}
}

// requirePages follows all relative links from the README in dir, recursively. Each linked file must exist in dir, with
// the same content as in the checkout.
func requirePages(t *testing.T, dir string, src *checkout) {
	t.Helper()
	link := regexp.MustCompile(`\]\(([\w./-]+)[#)]`)
	seen := map[string]bool{}
	var follow func(name string)
	follow = func(name string) {
		if seen[name] {
			return
		}
		seen[name] = true
		want, err := os.ReadFile(filepath.Join(src.dir, name))
		require.NoError(t, err)
		got, err := os.ReadFile(filepath.Join(dir, name))
		require.NoError(t, err)
		require.Equal(t, want, got, name)
		if strings.HasSuffix(name, ".md") {
			for _, found := range link.FindAllStringSubmatch(string(got), -1) {
				follow(filepath.Join(filepath.Dir(name), found[1]))
			}
		}
	}
	follow("README.md")
	require.Contains(t, seen, "docs/install.md")
}
