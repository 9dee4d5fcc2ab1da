package spelling

import (
	"fmt"
	"math"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// Plain removes what often surrounds a value by accident: a leading byte order mark, whitespace and one pair of quotes.
// For example, Docker keeps the quotes in an env file, and pasted text often includes spaces. Plain keeps the quotes if
// the same quote character also occurs between them.
func Plain(text string) string {
	text = strings.TrimSpace(strings.TrimPrefix(text, "\ufeff"))
	for _, quote := range []string{`"`, `'`} {
		if strings.Count(text, quote) == 2 && strings.HasPrefix(text, quote) && strings.HasSuffix(text, quote) {
			return strings.TrimSpace(text[1 : len(text)-1])
		}
	}
	return text
}

// Choose returns the allowed value that matches text, ignoring letter case, spaces, dashes and underscores. For example,
// scram_sha_512 matches SCRAM-SHA-512. If no value matches, it returns text.
func Choose(text string, allowed []string) string {
	given := fold(strings.ReplaceAll(Plain(text), " ", ""))
	for _, value := range allowed {
		if fold(value) == given {
			return value
		}
	}
	return text
}

// booleans lists the words that Go or YAML 1.1 accepts as a boolean, in lower case.
var booleans = map[string]bool{
	"true": true, "t": true, "1": true, "yes": true, "y": true, "on": true,
	"false": false, "f": false, "0": false, "no": false, "n": false, "off": false,
}

// Bool reads a boolean such as true, No or on. ok is false for any other text.
func Bool(text string) (value, ok bool) {
	value, ok = booleans[strings.ToLower(Plain(text))]
	return value, ok
}

// durationUnits lists the units that Duration accepts if time.ParseDuration rejects the text. Each may also have a plural
// "s".
var durationUnits = map[string]time.Duration{
	"ms": time.Millisecond, "msec": time.Millisecond, "milli": time.Millisecond, "millisecond": time.Millisecond,
	"s": time.Second, "sec": time.Second, "second": time.Second,
	"m": time.Minute, "min": time.Minute, "minute": time.Minute,
	"h": time.Hour, "hr": time.Hour, "hour": time.Hour,
	"d": 24 * time.Hour, "day": 24 * time.Hour,
}

// durationPart matches one number and its unit, and the spaces after them.
var durationPart = regexp.MustCompile(`^([0-9]+(?:\.[0-9]*)?) *([a-z]+) *`)

// Duration reads a duration such as 500ms, 30 sec, 1h30m or 7d.
func Duration(text string) (time.Duration, error) {
	given := Plain(text)
	if d, err := time.ParseDuration(given); err == nil {
		return d, nil
	}
	if _, err := strconv.ParseFloat(given, 64); err == nil {
		return 0, fmt.Errorf("%q has no unit; write %ss for seconds, or use ms, m or h", text, given)
	}

	wrong := fmt.Errorf("%q is not a duration; write for example 500ms, 5s, 3m or 1h30m", text)
	rest := strings.TrimPrefix(strings.ToLower(given), "pt") // ISO 8601, as in Java: PT30S
	var sum float64
	for first := true; first || rest != ""; first = false {
		part := durationPart.FindStringSubmatch(rest)
		if part == nil {
			return 0, wrong
		}
		unit, ok := durationUnits[part[2]]
		if !ok {
			unit, ok = durationUnits[strings.TrimSuffix(part[2], "s")]
		}
		number, err := strconv.ParseFloat(part[1], 64)
		if !ok || err != nil {
			return 0, wrong
		}
		sum += number * float64(unit)
		rest = rest[len(part[0]):]
	}

	if sum > math.MaxInt64/2 {
		return 0, fmt.Errorf("%q is out of range", text)
	}
	return time.Duration(math.Round(sum)), nil
}
