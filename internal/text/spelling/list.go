package spelling

import (
	"errors"
	"regexp"
	"strings"
)

var listBrackets = regexp.MustCompile(`\[\d*\]$`)

// WithoutBrackets returns the name of a query parameter without the brackets that many HTTP libraries add to a list:
// keys[] in JavaScript and Ruby, and keys[0] in PHP.
func WithoutBrackets(name string) string { return listBrackets.ReplaceAllString(name, "") }

// CheckBrackets returns an error if the name of a query parameter has brackets that it must not have. isList says whether
// the name [WithoutBrackets] is that of a list. The error's text is meant to follow the parameter's name.
func CheckBrackets(name, value string, isList bool) error {
	plain := WithoutBrackets(name)
	isEmptyList := name == plain+"[]" && value == "" // as Ruby's libraries send it
	switch {
	case plain == name:
		return nil
	case strings.HasSuffix(plain, "]"):
		return errors.New("has nested brackets: write at most one pair, as in keys[0]")
	case !isList:
		return errors.New("must not have brackets, because " + plain + " is not a list")
	case isEmptyList && plain == "keys":
		return errors.New("has no value: leave it out for an empty list, or write keys= for the empty key")
	case isEmptyList:
		return errors.New("has no value: leave it out for an empty list")
	default:
		return nil
	}
}
