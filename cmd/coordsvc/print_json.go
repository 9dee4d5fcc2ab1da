package main

import (
	"io"

	"google.golang.org/protobuf/proto"

	"github.com/coordsvc/coordsvc/internal/apicodec"
	"github.com/coordsvc/coordsvc/internal/text/keytext"
)

func printJSON(w io.Writer, m proto.Message) error {
	text, err := apicodec.MarshalJSON(m)
	if err != nil {
		return err
	}
	_, err = w.Write(append(keytext.EscapeJSON(text), '\n'))
	return err
}

// mustJSON encodes a lookup result or a lookup error as JSON. It panics if m contains invalid UTF-8. That should never
// happen, because coordsvc validates keys, and replaces invalid bytes in the brokers' error messages.
func mustJSON(m proto.Message) []byte {
	text, err := apicodec.MarshalJSON(m)
	if err != nil {
		panic("coordsvc: a result is not UTF-8: " + err.Error())
	}
	return keytext.EscapeJSON(text)
}
