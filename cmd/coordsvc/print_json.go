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

// mustJSON returns a lookup result or its error as JSON. It panics on invalid UTF-8, which is not expected, because the
// keys have been validated, and invalid bytes in the brokers' error messages have been replaced.
func mustJSON(m proto.Message) []byte {
	text, err := apicodec.MarshalJSON(m)
	if err != nil {
		panic("coordsvc: a result is not UTF-8: " + err.Error())
	}
	return keytext.EscapeJSON(text)
}
