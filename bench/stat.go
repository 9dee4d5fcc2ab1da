package main

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
)

// A series holds one value per benchmark round of a measured quantity, such as keys per second.
type series []float64

func (s series) median() float64 {
	if len(s) == 0 {
		return math.NaN()
	}
	sorted := slices.Sorted(slices.Values(s))
	mid := len(sorted) / 2
	if len(sorted)%2 == 1 {
		return sorted[mid]
	}
	return (sorted[mid-1] + sorted[mid]) / 2
}

// MarshalText writes the values on one line, with up to six significant digits each.
func (s series) MarshalText() ([]byte, error) {
	values := make([]string, len(s))
	for i, x := range s {
		values[i] = strconv.FormatFloat(x, 'g', 6, 64)
	}
	return []byte(strings.Join(values, " ")), nil
}

// UnmarshalText reads the line that MarshalText writes.
func (s *series) UnmarshalText(text []byte) error {
	*s = nil
	for value := range strings.FieldsSeq(string(text)) {
		x, err := strconv.ParseFloat(value, 64)
		if err != nil {
			return err
		}
		*s = append(*s, x)
	}
	return nil
}

// String formats the series as "median (min–max)", or as the median alone if all values round to the same number.
func (s series) String() string {
	if least, most := rounded(slices.Min(s)), rounded(slices.Max(s)); least != most {
		return fmt.Sprintf("%s (%s–%s)", rounded(s.median()), least, most)
	}
	return rounded(s.median())
}

// rounded formats a measured value with two significant digits, because the rounds differ too much for more.
func rounded(x float64) string {
	if x == 0 {
		return number(x)
	}

	unit := math.Pow(10, math.Floor(math.Log10(math.Abs(x)))-1)
	return number(math.Round(x/unit) * unit)
}

// number formats x for display. Values below 100 get up to three significant digits, and larger values are rounded to
// integers with thousands separators.
func number(x float64) string {
	switch {
	case math.IsNaN(x) || math.IsInf(x, 0):
		return "–"
	case x == 0:
		return "0"
	case math.Abs(x) < 100:
		digits := 2 - int(math.Floor(math.Log10(math.Abs(x))))
		text := strconv.FormatFloat(x, 'f', digits, 64)
		if strings.Contains(text, ".") {
			text = strings.TrimRight(strings.TrimRight(text, "0"), ".")
		}
		return text
	}
	text := strconv.FormatFloat(math.Round(x), 'f', 0, 64)
	for i := len(text) - 3; i > 0; i -= 3 {
		text = text[:i] + "," + text[i:]
	}
	return text
}
