package main

import (
	"bytes"
	"fmt"
	"io"
	"unicode"
	"unicode/utf16"

	"google.golang.org/protobuf/proto"

	"github.com/coordsvc/coordsvc/internal/apicodec"
)

func printJSON(w io.Writer, m proto.Message) error {
	text, err := apicodec.MarshalJSON(m)
	if err != nil {
		return err
	}
	_, err = w.Write(append(escapeJSON(text), '\n'))
	return err
}

// mustJSON is for results and their errors. Keys are valid, and texts of brokers are not part of results.
func mustJSON(m proto.Message) []byte {
	text, err := apicodec.MarshalJSON(m)
	if err != nil {
		panic("coordsvc: a result is not UTF-8: " + err.Error())
	}
	return escapeJSON(text)
}

// escapeJSON writes the control and format characters that JSON allows as escapes. They could move the
// cursor or change the direction of writing. They occur only in strings, so the values stay the same.
func escapeJSON(text []byte) []byte {
	hidden := func(r rune) bool { return r > '~' && unicode.In(r, unicode.Cc, unicode.Cf) }
	if !bytes.ContainsFunc(text, hidden) {
		return text
	}
	var escaped bytes.Buffer
	for _, r := range string(text) {
		if !hidden(r) {
			escaped.WriteRune(r)
			continue
		}
		for _, unit := range utf16.AppendRune(nil, r) {
			fmt.Fprintf(&escaped, `\u%04x`, unit)
		}
	}
	return escaped.Bytes()
}
