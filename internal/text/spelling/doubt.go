package spelling

import (
	"regexp"
	"strings"
	"unicode"
)

var (
	inQuotes = regexp.MustCompile(`(?s)^(".*"|'.*'|[“”„].*[“”]|[‘’].*’)$`)
	// placeholder matches variables that a shell, Kubernetes, Windows or a template should have replaced, and
	// placeholders from manuals such as <password>.
	placeholder = regexp.MustCompile(`\$\{[^{}]+\}|\{\{[^{}]+\}\}|^(\$\([^()]+\)|\$[A-Z_][A-Z0-9_]*|%\w+%|<[\w -]+>)$`)
	// driveWithoutSlash matches a Windows path that has lost its backslashes, such as C:kafkaca.pem. It also matches such a
	// path after a directory, as in /etc/C:kafkaca.pem.
	driveWithoutSlash = regexp.MustCompile(`(^|/)[A-Za-z]:[^/\\]`)
)

// Doubt returns the text of a warning if a value has quotes or whitespace around it, or looks like an unexpanded variable,
// and otherwise "". It is for values that coordsvc uses verbatim, such as passwords. Callers must not turn the warning into
// an error, because a real password can look like anything. The warning never contains the value.
func Doubt(value string) string {
	isOneLine := !strings.Contains(value, "\n") // whitespace around PEM text does no harm
	switch {
	case inQuotes.MatchString(value):
		return "the value has quotes around it; remove them unless they are part of the value"
	case IsPlaceholder(value):
		return "the value looks like a placeholder for a variable, but coordsvc uses it as written; if that isn't intended, give the real value"
	case isOneLine && value != strings.TrimSpace(value):
		return "the value begins or ends with whitespace; remove it unless it is part of the value"
	default:
		return ""
	}
}

// IsPlaceholder reports whether a value looks like a placeholder that was never filled in, such as ${NAME} or <password>.
func IsPlaceholder(value string) bool { return placeholder.MatchString(value) }

// PathDoubt is like Doubt for the path of a file.
func PathDoubt(path string) string {
	if strings.Contains(path, "-----BEGIN") {
		return "the value is PEM text; save it in a file, and give the path"
	}
	if driveWithoutSlash.MatchString(path) || strings.ContainsFunc(path, unicode.IsControl) {
		return "the path seems to have lost its backslashes; write / in their place"
	}
	if IsUnexpanded(path) {
		return "coordsvc doesn't expand ~ or variables in a path; write the full path"
	}
	return Doubt(path)
}

// unexpanded matches the parts of a path that a shell, Java, Kubernetes or Windows would have replaced. It is strict about
// the forms without braces, because a password can also begin with ~ or $.
var unexpanded = regexp.MustCompile(strings.Join([]string{
	`^~([a-z][a-z0-9._-]*)?[/\\]`,              // ~/ and ~alice/
	`\$\{(env:)?[\w.]+\}`,                      // ${HOME} and ${user.home}
	`\$\([A-Z][A-Z0-9_]*\)`,                    // $(HOME)
	`(^|/)\$([A-Z][A-Z0-9_]*|[a-z_]+)/`,        // $HOME/
	`(^|/)\$[A-Z][A-Z0-9]*(_[A-Z][A-Z0-9]*)+$`, // $PASSWORD_FILE
	`^%[A-Za-z_]+%[/\\]`,                       // %USERPROFILE%\
}, "|"))

// IsUnexpanded reports whether a path begins with ~ for a home directory, or contains a variable.
func IsUnexpanded(path string) bool { return unexpanded.MatchString(path) }

// WithoutUnexpanded returns path with a slash in place of each part that [IsUnexpanded] finds.
func WithoutUnexpanded(path string) string { return unexpanded.ReplaceAllString(path, "/") }
