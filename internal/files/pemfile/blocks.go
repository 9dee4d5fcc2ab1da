// Package pemfile reads certificates, private keys and certificate revocation lists (CRLs). It accepts PEM and DER, and
// tolerates the damage that copying and pasting does to PEM text.
//
// Package encoding/pem silently skips a block that it can't read, so a CA can go missing unnoticed. This package instead
// reports a damaged certificate, key or CRL as an error with its line number.
package pemfile

import (
	"encoding/base64"
	"errors"
	"fmt"
	"regexp"
	"strings"
)

// A block is one object in a file, such as a certificate. In PEM, it is the text between a BEGIN and an END line.
type block struct {
	label     string // CERTIFICATE, for example
	line      int    // the number of the BEGIN line, or 0 if the file is binary (DER)
	der       []byte
	encrypted bool // the block uses the legacy encryption of RFC 1421, as old OpenSSL versions do
}

// errorPrefix returns "line N: " to begin an error about the block, or "" if the file is binary.
func (b block) errorPrefix() string {
	if b.line == 0 {
		return ""
	}
	return fmt.Sprintf("line %d: ", b.line)
}

var (
	// boundary matches the BEGIN and END lines of a PEM block, even untidy ones that are indented or have lost a dash. Error
	// messages quote the block's label, such as "CERTIFICATE". To keep secret base64 data out of those messages, each word
	// of the label is limited to 16 characters.
	boundary = regexp.MustCompile(`(?i)[-–—]+ *(BEGIN|END) +([A-Z0-9]{1,16}\b(?: +[A-Z0-9]{1,16}\b){0,7}) *[-–—]{0,5}`)
	// data matches a line that begins with at least 32 base64 characters. Such a line is probably encoded data.
	data    = regexp.MustCompile(`(?m)^\s*[A-Za-z0-9+/]{32}`)
	comment = regexp.MustCompile(`(?m)^[ \t]*#.*$`)
	// normalizer undoes what Windows, web pages, JSON and YAML do to PEM text, such as escaping line breaks or adding
	// invisible characters. It also decodes UTF-16: PEM is ASCII, so dropping the zero bytes is enough.
	normalizer = strings.NewReplacer("\x00", "", "\ufeff", "", "\u200b", "", "\u00a0", " ", "\r\n", "\n", "\r", "\n", `\r`, "", `\n`, "\n")
)

// parse returns the blocks of a PEM or DER file in order. It ignores an unmatched BEGIN or END line that encloses no
// base64 data, because people sometimes write headings that look like such lines.
func parse(content []byte) ([]block, error) {
	if isDER(content) {
		return parseDER(content)
	}

	text := comment.ReplaceAllString(normalizer.Replace(string(content)), "")
	var found []block
	var open *block // the block whose END line has not been seen yet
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
		for part := range strings.FieldsSeq(line) {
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
