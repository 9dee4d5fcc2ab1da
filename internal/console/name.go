package console

import (
	"fmt"
	"iter"
	"strings"
	"unicode/utf8"

	"github.com/coordsvc/coordsvc/internal/text/keytext"
)

// A name is untrusted text, such as a key or a client id, prepared so that the reader can see every character in it.
type name struct {
	text  string
	Bytes int // the original length in bytes if the name was shortened, else 0
}

// A namePart is a piece of a name. If Boxed is set, Text is a label for something that can't be seen, such as U+202E or
// "(empty key)". Otherwise Text is plain text.
type namePart struct {
	Text  string
	Boxed bool
}

// A name longer than maxNameRunes is shortened: keptStart characters remain at its start, and keptEnd at its end.
// Shorter names wrap instead, because similar names often differ only in the middle. Kafka allows topics 249 characters.
const maxNameRunes, keptStart, keptEnd = 300, 24, 12

func shortName(text string) *name {
	if utf8.RuneCountInString(text) <= maxNameRunes {
		return wholeName(text)
	}
	runes := []rune(text)
	n := wholeName(string(runes[:keptStart]) + "…" + string(runes[len(runes)-keptEnd:]))
	n.Bytes = len(text)
	return n
}

// quoted puts a name in quotation marks, which show where it ends, unless it begins or ends with such a mark itself.
func quoted(text string) string {
	shown := shortName(text).String()
	if keytext.Unquoted(text) != text {
		return shown
	}
	return `"` + shown + `"`
}

func wholeName(text string) *name { return &name{text: strings.ToValidUTF8(text, "\ufffd")} }

// Plain returns the name unchanged, or "" if the name has an invisible character or a leading or trailing space. The page
// must replace each such character with a visible label (see Parts). Templates try Plain first, because it is much faster
// than ranging over Parts.
func (n *name) Plain() string {
	if keytext.HasInvisible(n.text) {
		return ""
	}
	return n.text
}

// Parts splits the name into plain text and labels for invisible characters. It returns an iterator, because a slice could
// be large: a key can have up to 32,767 invisible characters.
func (n *name) Parts() iter.Seq[namePart] {
	return func(yield func(namePart) bool) {
		if n.text == "" {
			yield(namePart{"(empty key)", true})
			return
		}

		start := 0
		for i, r := range n.text {
			var label string
			switch {
			case r == ' ' && (i == 0 || i == len(n.text)-1):
				label = "blank"
			case keytext.Invisible(r):
				label = fmt.Sprintf("%U", r)
			default:
				continue
			}
			if i > start && !yield(namePart{Text: n.text[start:i]}) || !yield(namePart{label, true}) {
				return
			}
			start = i + utf8.RuneLen(r)
		}
		yield(namePart{Text: n.text[start:]})
	}
}

// String returns the name as plain text, with the label of each invisible character in square brackets.
func (n *name) String() string {
	var text strings.Builder
	for part := range n.Parts() {
		if part.Boxed && n.text != "" {
			text.WriteString("[" + part.Text + "]")
		} else {
			text.WriteString(part.Text)
		}
	}
	return text.String()
}

// A keyLink is a link to the explain page of a key. The URL contains the whole key, which can be long. So a keyLink builds
// the URL only when the template asks for it.
type keyLink struct {
	page *page
	kind *keyKind
	key  string
}

func (k keyLink) Name() *name { return shortName(k.key) }
func (k keyLink) URL() string { return k.page.Link("explain", "keyType", k.kind.Type, "key", k.key) }
