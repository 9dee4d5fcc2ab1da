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

// mustJSON is for results and their errors. Keys are valid, and texts of brokers are not part of results.
func mustJSON(m proto.Message) []byte {
	text, err := apicodec.MarshalJSON(m)
	if err != nil {
		panic("coordsvc: a result is not UTF-8: " + err.Error())
	}
	return keytext.EscapeJSON(text)
}
