package config

import (
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"

	"github.com/coordsvc/coordsvc/internal/text/spelling"
)

func parseBool(text string) (bool, error) {
	b, ok := spelling.Bool(text)
	if !ok {
		return false, fmt.Errorf("%q is neither true nor false", text)
	}
	return b, nil
}

// parseInt parses a whole number. It also accepts 10_000, and 1e+06, which is how Helm writes a million.
func parseInt(text string) (int, error) {
	digits := strings.ReplaceAll(spelling.Plain(text), "_", "")
	n, err := strconv.Atoi(digits)
	if errors.Is(err, strconv.ErrRange) {
		return 0, fmt.Errorf("%s is out of range", text)
	}
	if err == nil {
		return n, nil
	}
	const exact = 1 << 53 // up to here, a float64 holds every whole number
	x, err := strconv.ParseFloat(digits, 64)
	switch {
	case err == nil && x == math.Trunc(x) && math.Abs(x) <= exact:
		return int(x), nil
	case err != nil && strings.Trim(digits, "0123456789,. '") == "" && digits != "":
		return 0, fmt.Errorf("%q is not a whole number; write it without separators, for example 10000", text)
	default:
		return 0, fmt.Errorf("%q is not a whole number", text)
	}
}

// parseNumber parses a number such as 0.1, or a percentage such as 10%.
func parseNumber(text string) (float64, error) {
	digits, percent := strings.CutSuffix(spelling.Plain(text), "%")
	x, err := strconv.ParseFloat(strings.TrimSpace(digits), 64)
	if err != nil || math.IsNaN(x) || math.IsInf(x, 0) {
		return 0, fmt.Errorf("%q is not a number, such as 0.1", text)
	}
	if percent {
		x /= 100
	}
	return x, nil
}

// parseList splits a value into list entries at the characters in separators. Unless the value is a YAML
// list, it also splits at commas and line breaks. It skips empty entries, because a trailing comma or an
// empty variable produces them by accident.
func parseList(value raw, separators string) ([]string, error) {
	items, entryOf := value.items, strings.TrimSpace // the YAML parser has already unquoted a list's entries
	if items == nil {
		entryOf = spelling.Plain
		text := spelling.Plain(value.text)
		if inner, ok := strings.CutPrefix(text, "["); ok && strings.HasSuffix(inner, "]") && strings.ContainsAny(inner, `,"'`) {
			text = strings.TrimSuffix(inner, "]") // a JSON or YAML list written as text, as in an environment variable
		}
		items = []string{text}
		separators += ",\r\n"
	}

	var list []string
	for _, item := range items {
		for _, entry := range strings.FieldsFunc(item, func(r rune) bool { return strings.ContainsRune(separators, r) }) {
			if entry = entryOf(entry); entry != "" {
				list = append(list, entry)
			}
		}
	}

	if len(list) == 0 {
		return nil, errors.New("the list is empty")
	}
	return list, nil
}
