package console

import (
	"regexp"
	"strings"
)

var digits = regexp.MustCompile(`\d+`)

// compareByNumbers compares two texts so that the numbers in them count by value: rack-9 comes before rack-10.
func compareByNumbers(a, b string) int { return strings.Compare(padNumbers(a), padNumbers(b)) }

func padNumbers(text string) string {
	const width = 10
	return digits.ReplaceAllStringFunc(text, func(number string) string {
		return strings.Repeat("0", max(0, width-len(number))) + number
	})
}

// compareVersions compares Kafka versions such as "3.9", "3.3 or 3.4" and "before 0.10". An unknown version comes first.
func compareVersions(a, b string) int {
	// Every other version is at least 0.10, so "before 0.10" can count as 0.
	return compareByNumbers(strings.Replace(a, "before 0.10", "0", 1), strings.Replace(b, "before 0.10", "0", 1))
}
