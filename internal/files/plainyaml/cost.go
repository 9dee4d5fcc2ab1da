package plainyaml

import (
	"fmt"
	"regexp"
	"strings"
)

// The time or the memory of the YAML parser grows with the square of these numbers. 65,000 open
// brackets take half a minute, and 32,000 nested lists take more than a gigabyte.
const (
	maxBrackets = 1000
	maxKeys     = 8000 // valid settings of MaxSize bytes have fewer
	maxDashes   = 100  // at the start of one line
)

var (
	endOfKey    = regexp.MustCompile(`:\s|(?m)^\s*\?\s`)
	nestedLists = regexp.MustCompile(fmt.Sprintf(`(?m)^[ \t]*([-?:][ \t]+){%d}`, maxDashes+1))
)

// tooCostly returns why the parser must not get the text, or "".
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
