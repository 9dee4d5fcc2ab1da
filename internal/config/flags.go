package config

import (
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/alecthomas/kong"
)

// Flags holds the command-line flags for the settings of one command. The command passes [Flags.Fields] to kong, the flag
// parser. kong only collects the raw strings, so that this package can parse and check flags in the same way as values
// from the file and the environment.
type Flags struct {
	settings []*Setting
	fields   reflect.Value
}

// NewFlags returns the flags of the given sections, or all flags if no section is given.
func NewFlags(sections ...string) *Flags {
	f := &Flags{}
	var fields []reflect.StructField
	for _, s := range table {
		if len(sections) > 0 && !slices.Contains(sections, s.Section()) {
			continue
		}

		fieldType := reflect.TypeFor[flagText]()
		if s.Type() == "boolean" {
			fieldType = reflect.TypeFor[flagBool]()
		}
		more := ""
		if s.Aliases != nil {
			more = fmt.Sprintf(` aliases:%q`, strings.Join(s.Aliases, ","))
		}

		f.settings = append(f.settings, s)
		fields = append(fields, reflect.StructField{
			Name: fmt.Sprintf("Flag%d", len(fields)),
			Type: fieldType,
			Tag: reflect.StructTag(fmt.Sprintf(`name:%q help:%q group:%q placeholder:%q%s`,
				s.Flag(), flagHelp(s), sectionTitle(s.Section())+":", placeholder(s), more)),
		})
	}

	f.fields = reflect.New(reflect.StructOf(fields))
	return f
}

// Fields returns a pointer to a generated struct with one field for each flag. To register the flags with kong, store the
// pointer in a field of type any that has the tag embed:"".
func (f *Flags) Fields() any { return f.fields.Interface() }

// values returns the values of the flags that were given on the command line.
func (f *Flags) values() []located {
	if f == nil {
		return nil
	}

	var values []located
	for i, s := range f.settings {
		var given []string
		switch field := f.fields.Elem().Field(i).Interface().(type) {
		case flagText:
			given = field
		case flagBool:
			given = field.flagText
		}
		if len(given) == 0 {
			continue
		}

		// A repeated flag extends a list. For any other type, the last flag counts.
		text := given[len(given)-1]
		if s.Type() == "list" {
			text = strings.Join(given, ",")
		}
		values = append(values, located{s.Path, raw{text: text}, Origin{Source: SourceFlag, Name: "--" + s.Flag()}})
	}
	return values
}

// flagText holds the values of a flag, one for each time it is on the command line.
type flagText []string

// Decode implements kong.MapperValue.
func (t *flagText) Decode(ctx *kong.DecodeContext) error {
	var text string
	if err := ctx.Scan.PopValueInto("value", &text); err != nil {
		// If the flag takes a secret, hide kong's error, because it quotes the next argument, which may be the secret.
		if slices.ContainsFunc(table, func(s *Setting) bool { return s.Secret && s.Flag() == ctx.Value.Name }) {
			return fmt.Errorf("it needs a value; if the value begins with a dash, write --%s=VALUE", ctx.Value.Name)
		}
		return err
	}
	*t = append(*t, text)
	return nil
}

// flagBool is a boolean flag. Without a value (--x), it means true.
type flagBool struct{ flagText }

// IsBool tells kong that the value is optional.
func (*flagBool) IsBool() bool { return true }

// Decode reads the value after "=", or true if there is none.
func (b *flagBool) Decode(ctx *kong.DecodeContext) error {
	if ctx.Scan.Peek().Type == kong.FlagValueToken {
		return b.flagText.Decode(ctx)
	}
	b.flagText = append(b.flagText, "true")
	return nil
}

func flagHelp(s *Setting) string {
	help := s.Summary()
	if s.Limit.OneOf != nil {
		help += " One of " + s.Limit.String() + "."
	}
	switch s.Default {
	case "":
	case "true":
		help += " Default: true; =false turns it off."
	default:
		help += " Default: " + s.Default + "."
	}
	return help
}

func placeholder(s *Setting) string {
	name := strings.ToUpper(s.Path[strings.LastIndexByte(s.Path, '.')+1:])
	switch {
	case s.Limit.Syntax == "host:port" || s.Type() == "list" && s.Limit.Syntax != "":
		return strings.ToUpper(strings.ReplaceAll(s.Limit.Syntax, " ", ""))
	case s.Type() == "list":
		return name + ",..."
	case s.Type() == "duration":
		return "TIME"
	case s.Type() == "size":
		return "SIZE"
	case s.Type() == "integer" || s.Type() == "number":
		return "N"
	default:
		return name
	}
}

func sectionTitle(name string) string {
	for _, s := range Sections {
		if s.Name == name {
			return s.Title
		}
	}
	return name
}
