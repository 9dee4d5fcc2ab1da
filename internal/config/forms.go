package config

import "maps"

// This file describes the syntax of values as regular expressions, because a JSON schema can't call our parsers. The
// expressions match the usual spellings that parse.go, size.go and package spelling accept. If you allow another spelling
// here, make sure that the Helm chart handles it too.

// forms returns the $defs of the JSON schema: the shared definitions of the types boolean, duration and size.
func forms() object {
	return object{
		"boolean": stringSchema(anyCase("true", "t", "1", "yes", "y", "on", "false", "f", "0", "no", "n", "off")).
			with(object{"type": []string{"boolean", "string", "integer", "null"}, "minimum": 0, "maximum": 1}),
		"duration": object{"anyOf": []any{
			stringSchema(durationForm).with(object{"type": []string{"string", "null"}}),
			object{"enum": []int{0}}, // the only number that needs no unit
		}},
		"size": stringSchema(`[0-9][0-9_]*(\.[0-9]*)? *([KkMmGg][Ii][Bb]?|[Bb])?`).
			with(object{"type": []string{"string", "integer", "null"}}),
	}
}

// durationForm matches Go durations such as 1h30m, and also forms such as "30 sec" and PT30S.
var durationForm = `0|\+?(([0-9]+(\.[0-9]*)?|\.[0-9]+)(ns|us|µs|μs|ms|s|m|h))+` +
	`|([Pp][Tt])?([0-9]+(\.[0-9]*)? *(` + anyCase("ms", "msec", "milli", "millisecond", "s", "sec", "second", "m", "min", "minute", "h", "hr", "hour", "d", "day") + `)[Ss]? *)+`

// These patterns let the JSON schema accept a number that is written as a string. The range of such a number is not
// checked, because a schema's minimum and maximum don't apply to strings.
const (
	integerForm = `[0-9][0-9_]*([eE]\+?[0-9]+)?`
	numberForm  = `([0-9]+(\.[0-9]*)?|\.[0-9]+)([eE][-+]?[0-9]+)? *%?`
)

// stringSchema returns a schema for strings that match the given regular expression. Like [spelling.Plain], it allows
// spaces and one pair of quotes around the value.
func stringSchema(form string) object {
	return object{
		"pattern": `^\s*["']?\s*(` + form + `)\s*["']?\s*$`,
		"allOf":   []any{object{"pattern": `^\s*("[^"]*"|'[^']*'|[^"']*)\s*$`}},
	}
}

// with adds the entries of its argument to o, and returns o.
func (o object) with(more object) object {
	maps.Copy(o, more)
	return o
}
