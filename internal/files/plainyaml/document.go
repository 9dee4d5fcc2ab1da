package plainyaml

import (
	"regexp"
	"slices"
	"strings"
)

// This file finds the document in a YAML file. The parser can't be trusted with that, because it silently drops everything
// after an empty document, such as the header that a template writes above generated YAML.

var (
	// marker matches the start or the end of a document. YAML forbids such a line inside a value, even in a block scalar, so
	// it can be recognized without parsing.
	marker    = regexp.MustCompile(`^(---|\.\.\.)([ \t]|$)`)
	directive = regexp.MustCompile(`^%(YAML|TAG)[ \t]`)
)

const secondDocument = "a second YAML document begins here; the file may have only one"

// onlyDocument returns the one document in text that isn't empty, or "" if there is none. The lines above the document are
// left blank, so that its line numbers stay the same.
func onlyDocument(text string) (string, *SyntaxError) {
	var document string
	lines := strings.Split(text, "\n")
	for start := 0; start < len(lines); {
		end := nextMarker(lines, start+1)
		if first := slices.IndexFunc(lines[start:end], hasContent); first >= 0 {
			if document != "" {
				return "", &SyntaxError{start + first + 1, secondDocument}
			}
			document = strings.Repeat("\n", start) + strings.Join(lines[start:end], "\n")
		}
		start = end
	}
	return strings.TrimRight(document, "\n"), nil // as at the end of a file, so that a final block scalar has the same value
}

// nextMarker returns the index of the first marker in lines that is not before from, or else the number of lines.
func nextMarker(lines []string, from int) int {
	if i := slices.IndexFunc(lines[from:], marker.MatchString); i >= 0 {
		return from + i
	}
	return len(lines)
}

// hasContent reports whether a line has more than a marker, a directive or a comment.
func hasContent(line string) bool {
	rest := strings.TrimSpace(marker.ReplaceAllString(line, ""))
	return rest != "" && !strings.HasPrefix(rest, "#") && !directive.MatchString(line)
}
