package console

import (
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"
)

// A name is hostile text, prepared so that a reader sees every character of it.
type name struct {
	Parts []namePart
	Bytes int // the size of a name that was cut, else 0
}

// A namePart is text, or the label of a character that would be invisible.
type namePart struct {
	Text  string
	Boxed bool
}

// A name above maxNameRunes keeps so many characters of its start and of its end.
const maxNameRunes, keptStart, keptEnd = 64, 24, 12

func shortName(text string) *name {
	if utf8.RuneCountInString(text) <= maxNameRunes {
		return wholeName(text)
	}
	runes := []rune(text)
	n := wholeName(string(runes[:keptStart]) + "…" + string(runes[len(runes)-keptEnd:]))
	n.Bytes = len(text)
	return n
}

func wholeName(text string) *name {
	if text == "" {
		return &name{Parts: []namePart{{"(empty key)", true}}}
	}
	text = strings.ToValidUTF8(text, "\ufffd")
	n, start := new(name), 0
	for i, r := range text {
		var label string
		switch {
		case r == ' ' && (i == 0 || i == len(text)-1):
			label = "blank"
		case invisible(r):
			label = fmt.Sprintf("%U", r)
		default:
			continue
		}
		n.Parts = append(n.Parts, namePart{Text: text[start:i]}, namePart{label, true})
		start = i + utf8.RuneLen(r)
	}
	n.Parts = append(n.Parts, namePart{Text: text[start:]})
	return n
}

func invisible(r rune) bool {
	return !unicode.IsPrint(r) || r > unicode.MaxASCII && unicode.In(r, unicode.Other_Default_Ignorable_Code_Point, unicode.Variation_Selector)
}

// String returns the name for places without markup.
func (n *name) String() string {
	var text strings.Builder
	for _, part := range n.Parts {
		if part.Boxed && len(n.Parts) > 1 {
			text.WriteString("[" + part.Text + "]")
		} else {
			text.WriteString(part.Text)
		}
	}
	return text.String()
}

// A keyLink leads to Explain. It makes its URL only while the page is written, because keys can be long.
type keyLink struct {
	page *page
	kind *keyKind
	key  string
}

func (k keyLink) Name() *name { return shortName(k.key) }
func (k keyLink) URL() string { return k.page.Link("explain", "keyType", k.kind.Type, "key", k.key) }
