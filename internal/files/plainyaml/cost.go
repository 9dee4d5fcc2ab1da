package plainyaml

import (
	"fmt"
	"regexp"
	"strings"
)

// These constants limit the brackets, keys and nested lists in a file, because the YAML parser's time or memory grows
// quadratically with their number. For example, 65,000 open brackets take half a minute, and 32,000 nested lists take more
// than a gigabyte.
const (
	maxBrackets = 1000
	maxKeys     = 8000 // a valid settings file of MaxSize bytes has fewer keys
	maxDashes   = 100  // nested lists that begin on one line, as in "- - - x"
)

var (
	endOfKey    = regexp.MustCompile(`:\s|(?m)^\s*\?\s`)
	nestedLists = regexp.MustCompile(fmt.Sprintf(`(?m)^[ \t]*([-?:][ \t]+){%d}`, maxDashes+1))
)

// tooCostly returns an error message if parsing the text would take too much time or memory, and otherwise "".
func tooCostly(text string) string {
	switch {
	case strings.Count(text, "[")+strings.Count(text, "{") > maxBrackets:
		return "the file has too many brackets; write lists as lines that begin with a dash"
	case len(endOfKey.FindAllStringIndex(text, maxKeys+1)) > maxKeys:
		return fmt.Sprintf("the file has more than %d keys", maxKeys)
	case nestedLists.MatchString(text):
		return fmt.Sprintf("the file has more than %d nested lists", maxDashes)
	default:
		return ""
	}
}
