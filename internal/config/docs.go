package config

import (
	_ "embed"
	"fmt"
	"strings"
)

// docsHead is the part of docs/configuration.md before the tables.
//
//go:embed docs.md.tmpl
var docsHead string

// Markdown returns the text of docs/configuration.md.
func Markdown() string {
	var b strings.Builder
	b.WriteString(docsHead)
	for _, section := range Sections {
		fmt.Fprintf(&b, "\n### %s (`%s`)\n\n| setting | meaning | value | default |\n|---|---|---|---|\n", section.Title, section.Name)
		for s := range All() {
			if s.Section() == section.Name {
				s.writeMarkdown(&b)
			}
		}
	}
	return b.String()
}

func (s *Setting) writeMarkdown(b *strings.Builder) {
	meaning := s.Doc
	if s.Example != "" && !strings.HasSuffix(s.Path, "-file") { // an example of a file name would tell the reader nothing
		meaning += fmt.Sprintf(" Example: `%s`.", s.Example)
	}
	if s.Secret {
		meaning += " coordsvc never prints it."
	}
	value := "none"
	if s.Required {
		value = "none (required)"
	}
	if s.Default != "" {
		value = "`" + s.Default + "`"
	}
	cells := strings.NewReplacer("|", `\|`, "\n", " ")
	fmt.Fprintf(b, "| `%s` | %s | %s | %s |\n", s.Path, cells.Replace(meaning), cells.Replace(s.typeAndLimit()), cells.Replace(value))
}

func (s *Setting) typeAndLimit() string {
	if s.Limit.OneOf != nil {
		return "`" + strings.Join(s.Limit.OneOf, "`, `") + "`"
	}

	if limit := s.Limit.String(); limit != "" {
		return s.Type() + ", " + limit
	}
	return s.Type()
}
