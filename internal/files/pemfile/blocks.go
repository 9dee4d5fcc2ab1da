// Package pemfile reads the certificates and private keys in files as people have them.
//
// Package encoding/pem skips a block that it cannot read, so that a CA disappears without
// a word. Here each BEGIN line leads to a block or to an error with its line.
package pemfile

import (
	"encoding/base64"
	"errors"
	"fmt"
	"regexp"
	"strings"
)

// block is one object in a file: what stands between a BEGIN and an END line.
type block struct {
	label     string // CERTIFICATE, for example
	line      int    // of its BEGIN line; 0 if the file is in binary form (DER)
	der       []byte
	encrypted bool // as in RFC 1421, which old versions of OpenSSL write
}

// place begins an error about the block.
func (b block) place() string {
	if b.line == 0 {
		return ""
	}
	return fmt.Sprintf("line %d: ", b.line)
}

var (
	// boundary matches BEGIN and END lines, also if they share a line with something else,
	// are indented, or have lost a dash. It also matches headings that people write. Errors
	// show the label, so its words are short: a long one is the data of a key.
	boundary = regexp.MustCompile(`(?i)[-–—]+ *(BEGIN|END) +([A-Z0-9]{1,16}\b(?: +[A-Z0-9]{1,16}\b){0,7}) *[-–—]{0,5}`)
	// data matches the first line of an object.
	data    = regexp.MustCompile(`(?m)^\s*[A-Za-z0-9+/]{32}`)
	comment = regexp.MustCompile(`(?m)^[ \t]*#.*$`)
	// plain removes what Windows, web pages, JSON and YAML add. PEM is ASCII, so UTF-16
	// without its zeros is the same text.
	plain = strings.NewReplacer("\x00", "", "\ufeff", "", "\u200b", "", "\u00a0", " ", "\r\n", "\n", "\r", "\n", `\r`, "", `\n`, "\n")
)

// parse returns the blocks of a file in the order of the file. It skips a BEGIN or END line
// without data, because it is a heading.
func parse(content []byte) ([]block, error) {
	if isDER(content) {
		return parseDER(content)
	}
	text := comment.ReplaceAllString(plain.Replace(string(content)), "")
	var found []block
	var open *block // its END line is missing yet
	line, counted, bodyStart := 1, 0, 0
	for _, at := range boundary.FindAllStringSubmatchIndex(text, -1) {
		line += strings.Count(text[counted:at[0]], "\n")
		counted = at[0]
		begins := strings.EqualFold(text[at[2]:at[3]], "BEGIN")
		label := strings.ToUpper(strings.Join(strings.Fields(text[at[4]:at[5]]), " "))
		body := text[bodyStart:at[0]]
		bodyStart = at[1]
		switch {
		case !begins && open != nil && open.label == label:
			if err := open.decode(body); err == nil {
				found = append(found, *open)
			} else if open.isCertificate() || open.isKey() || open.label == labelCRL {
				return nil, err
			}
		case !data.MatchString(body):
		case begins && open != nil:
			return nil, open.unfinished()
		case !begins && open == nil:
			return nil, fmt.Errorf("line %d: END %s has no BEGIN line before it", line, label)
		case !begins:
			return nil, fmt.Errorf("line %d: BEGIN %s is followed by END %s in line %d", open.line, open.label, label, line)
		}
		open = nil
		if begins {
			open = &block{label: label, line: line}
		}
	}
	if open != nil && data.MatchString(text[bodyStart:]) {
		return nil, open.unfinished()
	}
	return found, nil
}

func (b *block) unfinished() error {
	return fmt.Errorf("line %d: the %s that begins here has no END line; is the file complete?", b.line, b.label)
}

// decode reads the text between the BEGIN and the END line.
func (b *block) decode(body string) error {
	var data strings.Builder
	for line := range strings.Lines(body) {
		if strings.Contains(line, ":") { // a header: base64 has no colon
			b.encrypted = b.encrypted || strings.Contains(line, "ENCRYPTED")
			continue
		}
		for _, part := range strings.Fields(line) {
			data.WriteString(part)
		}
	}
	var err error
	b.der, err = base64.StdEncoding.DecodeString(data.String())
	if err == nil && len(b.der) == 0 && !b.encrypted {
		err = errors.New("it is empty")
	}
	if err != nil {
		return fmt.Errorf("line %d: the %s that begins here is damaged: %w", b.line, b.label, err)
	}
	return nil
}
