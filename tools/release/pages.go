package main

import (
	"fmt"
	"net/url"
	"path"
	"path/filepath"
	"regexp"
	"slices"
)

var (
	// markdownCode matches code blocks and code spans, whose text can look like a link.
	markdownCode = regexp.MustCompile("(?ms)^ *```.*?^ *```|`[^`\n]*`")
	// markdownLink matches the target in [text](target) and in [label]: target.
	markdownLink = regexp.MustCompile(`(?m)(?:\]\(|^\[[^\]^]+\]: +)([^()\s]+)`)
)

// pages returns the README, the changelog, the license, and all files that they link to, directly or indirectly. Each
// file's path is dir followed by its path in the repository, so that the relative links work offline.
func (c *checkout) pages(dir string) ([]file, error) {
	names := []string{"README.md", "CHANGELOG.md", "LICENSE"}
	linkedBy := map[string]string{}
	var pages []file

	for i := 0; i < len(names); i++ { // the loop appends the linked files to names
		name := names[i]
		f, err := c.fromCheckout(path.Join(dir, name), name)
		if page := linkedBy[name]; page != "" && (err != nil || !filepath.IsLocal(name)) {
			return nil, fmt.Errorf("%s links to %s, which is not a file of the repository; correct the link", page, name)
		}
		if err != nil {
			return nil, err
		}

		pages = append(pages, f)
		for _, target := range linkedFiles(name, f.data) {
			if !slices.Contains(names, target) {
				names = append(names, target)
				linkedBy[target] = name
			}
		}
	}
	return pages, nil
}

// linkedFiles returns the paths of the files that a Markdown page links to. It omits links to
// other sites and to the page's own headings.
func linkedFiles(name string, text []byte) []string {
	if path.Ext(name) != ".md" {
		return nil
	}
	var names []string
	for _, link := range markdownLink.FindAllSubmatch(markdownCode.ReplaceAll(text, nil), -1) {
		if u, err := url.Parse(string(link[1])); err == nil && u.Scheme == "" && u.Host == "" && u.Path != "" {
			names = append(names, path.Join(path.Dir(name), u.Path))
		}
	}
	return names
}
