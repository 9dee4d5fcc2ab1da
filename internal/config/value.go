package config

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/coordsvc/coordsvc/internal/files/textfile"
	"github.com/coordsvc/coordsvc/internal/text/spelling"
)

// raw is a value as the user wrote it, before it is parsed as the type of its setting.
type raw struct {
	text  string
	items []string // the entries of a YAML list; nil for any other value
	// lines holds the lines of an unquoted multi-line value. Any line after the first may be a secret that was indented too
	// far (see [Setting.beforeStrayLine]). If a YAML list has an unquoted multi-line entry, lines holds the lines of all
	// its entries, with a comma after each entry. In all other cases lines is nil.
	lines []string
}

// Type returns the type of the setting: text, boolean, integer, number, size, duration or list.
func (s *Setting) Type() string {
	switch s.field(new(Settings)).(type) {
	case *string:
		return "text"
	case *bool:
		return "boolean"
	case *int:
		return "integer"
	case *float64:
		return "number"
	case *Size:
		return "size"
	case *time.Duration:
		return "duration"
	case *[]string:
		return "list"
	}
	panic("config: setting " + s.Path + " has a field of a type that this package cannot read")
}

// assign reads the value, checks it and stores it in dst. An error leaves dst unchanged.
func (s *Setting) assign(dst *Settings, value raw) error {
	if s.Secret && value.items == nil {
		secret, err := textfile.Secret([]byte(value.text))
		if err != nil {
			return err
		}
		value.text = secret
	}

	parsed, err := s.parse(value)
	if err == nil && s.Limit.check != nil {
		err = s.Limit.check(parsed)
	}
	if err != nil {
		if s.Secret && value.items == nil {
			// Don't return err, because it quotes the value.
			return errors.New("the value is not valid; it is a secret and not shown here")
		}
		err = s.withoutSecret(err, value)
		if spelling.IsPlaceholder(value.text + strings.Join(value.items, ",")) {
			err = fmt.Errorf("%w; coordsvc does not expand variables", err)
		}
		return err
	}

	reflect.ValueOf(s.field(dst)).Elem().Set(reflect.ValueOf(parsed)) // parse returns the type of the field
	return nil
}

// parse reads the value as the type of the setting.
func (s *Setting) parse(value raw) (any, error) {
	field := s.field(new(Settings))
	if _, isList := field.(*[]string); isList {
		list, err := parseList(value, s.Limit.separators)
		for i := range list {
			list[i] = s.Limit.spelled(list[i])
		}
		wasSplit := value.items == nil && len(list) > 1
		if wasSplit && s.Path == "auth.oidc.subjects" && slices.Contains(list, "*") { // as in O=Shop,*
			err = errors.New("commas separate the entries, so the lone * would accept every subject; " +
				"if you want that, write only *, and if a subject contains a comma, write a list in the settings file")
		}
		return list, err
	}

	if value.items != nil {
		return nil, errors.New("a list is given where one value is expected")
	}
	switch field.(type) {
	case *bool:
		return parseBool(value.text)
	case *int:
		return parseInt(value.text)
	case *float64:
		return parseNumber(value.text)
	case *Size:
		return parseSize(value.text)
	case *time.Duration:
		return spelling.Duration(value.text)
	default:
		if s.Secret {
			return value.text, nil // don't trim a secret: spaces and quotes may be part of it
		}
		return s.Limit.spelled(strings.TrimRight(value.text, "\r\n")), nil
	}
}

// format returns this setting's value in the given Settings, as a user would write it. It doesn't redact secrets.
func (s *Setting) format(from *Settings) string {
	switch field := s.field(from).(type) {
	case *string:
		return *field
	case *bool:
		return strconv.FormatBool(*field)
	case *int:
		return strconv.Itoa(*field)
	case *float64:
		return strconv.FormatFloat(*field, 'g', -1, 64)
	case *Size:
		return field.String()
	case *time.Duration:
		return formatDuration(*field)
	case *[]string:
		return strings.Join(*field, ",")
	}
	return ""
}

// formatDuration is like Duration.String, but drops trailing zero units: it returns 3m instead of 3m0s.
func formatDuration(d time.Duration) string {
	text := d.String()
	if strings.HasSuffix(text, "m0s") {
		text = strings.TrimSuffix(text, "0s")
	}
	if strings.HasSuffix(text, "h0m") {
		text = strings.TrimSuffix(text, "0m")
	}
	return text
}
