package config

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"unicode"
)

// JSONSchema returns the JSON schema (draft 2020-12) of the service's settings, for editors and for checks before a
// deployment. The schema accepts the usual spellings of a value, but not every spelling that Load accepts. It can't
// check the range of a number that is written as a string.
func JSONSchema() string { return jsonSchema() }

// FileSchema returns the text of docs/coordsvc.schema.json, which covers the settings of both the service and the
// command-line client. The Helm chart must use [JSONSchema], which covers only the service and so catches more mistakes.
// For example, a user may forget to indent token-file under auth. FileSchema would miss that mistake, because the client
// has a top-level token-file.
func FileSchema() string { return jsonSchema(terminalTable...) }

func jsonSchema(terminal ...*Setting) string {
	root := object{
		"$schema":              "https://json-schema.org/draft/2020-12/schema",
		"title":                "Settings of coordsvc",
		"$comment":             "Generated from the table in internal/config by make generate. Do not edit.",
		"type":                 "object",
		"additionalProperties": false,
		"properties":           object{},
		"$defs":                forms(),
	}

	for _, s := range table {
		path := strings.Split(s.Path, ".")
		at := root
		for _, name := range path[:len(path)-1] {
			at = at.group(name)
		}
		at["properties"].(object)[path[len(path)-1]] = s.schema()
	}

	for _, s := range terminal {
		property := object{
			"description":   "Used only by the command-line client, not by the service. See https://github.com/coordsvc/coordsvc/blob/main/docs/cli.md#connect.",
			"type":          []string{"string", "null"},
			"x-environment": s.Env(),
		}
		if s.Secret {
			property["writeOnly"] = true
		}
		if s.Path == allowPlainToken {
			property["type"] = []string{"boolean", "string", "null"}
		}
		root["properties"].(object)[s.Path] = property
	}

	root["properties"].(object)[clustersSection] = object{
		"description":          "Additional Kafka clusters, by name. Each accepts the same settings as the kafka section, and inherits those that it does not set.",
		"type":                 []string{"object", "null"},
		"patternProperties":    object{clusterName.String(): object{"$ref": "#/properties/kafka"}},
		"additionalProperties": false,
	}

	text, err := json.MarshalIndent(root, "", "  ")
	if err != nil {
		panic("config: the schema cannot be written: " + err.Error())
	}
	return string(text) + "\n"
}

type object map[string]any

// group returns the schema of the named group of settings in o, and creates it if necessary. The schema allows null,
// because a group without a value counts as not set.
func (o object) group(name string) object {
	properties := o["properties"].(object)
	if g, ok := properties[name].(object); ok {
		return g
	}
	g := object{"type": []string{"object", "null"}, "additionalProperties": false, "properties": object{}}
	properties[name] = g
	return g
}

// anyCase returns a pattern that matches any of the words in any letter case, with -, _ or nothing between their parts.
// JSON Schema has no flag for case-insensitive patterns.
func anyCase(words ...string) string {
	var b strings.Builder
	for i, word := range words {
		if i > 0 {
			b.WriteByte('|')
		}
		for _, r := range word {
			switch {
			case r == '-' || r == '_':
				b.WriteString("[-_]?")
			case unicode.IsLetter(r):
				fmt.Fprintf(&b, "[%c%c]", unicode.ToUpper(r), unicode.ToLower(r))
			default:
				b.WriteRune(r)
			}
		}
	}
	return b.String()
}

func (s *Setting) schema() object {
	o := object{
		"description":   strings.Join(strings.Fields(s.Doc), " "),
		"x-environment": s.Env(),
		"x-flag":        "--" + s.Flag(),
	}
	if s.Secret {
		o["writeOnly"] = true
	}

	types := []string{"string", "null"} // the usual type comes first
	switch s.Type() {
	case "integer":
		types = []string{"integer", "string", "null"}
		o.with(s.rangeSchema())
		o.with(stringSchema(integerForm))
	case "number":
		types = []string{"number", "string", "null"}
		o.with(s.rangeSchema())
		o.with(stringSchema(numberForm))
	case "list":
		types = []string{"array", "string", "null"}
		o["items"] = object{"type": "string"}
	}
	if s.Limit.Syntax == "host:port" {
		types = []string{"string", "integer", "null"} // a port without a host may be written as a number
	}
	if s.Limit.OneOf != nil {
		types = s.Limit.addAllowedValues(o, types)
	}

	if _, shared := forms()[s.Type()]; shared {
		o["$ref"] = "#/$defs/" + s.Type()
	} else {
		o["type"] = types
	}
	if s.Default != "" {
		o["default"] = s.jsonValue(s.Default)
	}
	return o
}

// addAllowedValues makes the JSON schema o accept the values in l.OneOf and their synonyms. It returns the JSON types that
// the setting may have.
func (l Limit) addAllowedValues(o object, types []string) []string {
	values := make([]any, 0, len(l.OneOf)+1)
	for _, v := range l.OneOf {
		values = append(values, v)
	}
	words := append(slices.Clone(l.OneOf), slices.Sorted(maps.Keys(l.synonyms))...)
	// Text editors use the enum for suggestions. The pattern accepts the values and their synonyms in any letter case.
	spellings := []any{object{"enum": append(values, nil)}, object{"type": "string", "pattern": "^(" + anyCase(words...) + ")$"}}
	if _, ok := l.synonyms["false"]; ok { // Helm reads YAML 1.1, in which off is the boolean false
		types = []string{"string", "boolean", "null"}
		spellings = append(spellings, object{"type": "boolean"})
	}
	o["anyOf"] = spellings
	return types
}

func (s *Setting) rangeSchema() object {
	return object{"minimum": s.jsonValue(s.Limit.Min), "maximum": s.jsonValue(s.Limit.Max)}
}

// jsonValue returns a default or a bound for the schema. The table writes booleans and numbers as JSON does.
func (s *Setting) jsonValue(text string) any {
	if slices.Contains([]string{"boolean", "integer", "number"}, s.Type()) {
		return json.RawMessage(text)
	}
	return text
}
