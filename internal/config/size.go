package config

import (
	"fmt"
	"math"
	"regexp"
	"strconv"
	"strings"

	"github.com/coordsvc/coordsvc/internal/text/spelling"
)

// Size is a number of bytes.
type Size int64

// sizeUnits has the units of sizes, the largest first.
var sizeUnits = []struct {
	name  string
	bytes int64
}{{"GiB", 1 << 30}, {"MiB", 1 << 20}, {"KiB", 1 << 10}, {"B", 1}}

// String formats the size in the largest unit that gives a whole number.
func (s Size) String() string {
	for _, unit := range sizeUnits {
		if int64(s)%unit.bytes == 0 && int64(s) != 0 {
			return strconv.FormatInt(int64(s)/unit.bytes, 10) + unit.name
		}
	}
	return strconv.FormatInt(int64(s), 10) + "B"
}

var sizeForm = regexp.MustCompile(`^([0-9]+(?:\.[0-9]*)?) *([A-Za-z]*)$`)

// parseSize parses a size such as 8MiB, or 8Mi as in Kubernetes. A number without a unit means bytes. It rejects 8MB,
// because that means 8,000,000 bytes in some programs and 8,388,608 in others.
func parseSize(text string) (Size, error) {
	wrong := fmt.Errorf("%q is not a size; write for example 512KiB, 8MiB or 1GiB", text)
	parts := sizeForm.FindStringSubmatch(strings.ReplaceAll(spelling.Plain(text), "_", ""))
	if parts == nil {
		return 0, wrong
	}
	number, err := strconv.ParseFloat(parts[1], 64)
	if err != nil {
		return 0, wrong
	}

	for _, unit := range sizeUnits {
		if !strings.EqualFold(parts[2], unit.name) && !strings.EqualFold(parts[2]+"B", unit.name) {
			continue
		}
		bytes := number * float64(unit.bytes)
		if bytes != math.Trunc(bytes) || bytes > 1<<53 {
			return 0, wrong
		}
		return Size(bytes), nil
	}

	if unit := strings.ToUpper(strings.TrimSuffix(strings.ToLower(parts[2]), "b")); unit == "K" || unit == "M" || unit == "G" {
		return 0, fmt.Errorf("%q has an ambiguous unit, which can mean powers of 1000 or of 1024; write %s%siB", text, parts[1], unit)
	}
	return 0, wrong
}
