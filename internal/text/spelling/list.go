package spelling

import "regexp"

var listBrackets = regexp.MustCompile(`\[\d*\]$`)

// WithoutBrackets returns the name of a query parameter without the brackets that many HTTP libraries add to a list:
// keys[] in JavaScript and Ruby, and keys[0] in PHP.
func WithoutBrackets(name string) string { return listBrackets.ReplaceAllString(name, "") }
