package server

import (
	"fmt"

	"github.com/grpc-ecosystem/grpc-gateway/v2/runtime"
	"google.golang.org/protobuf/proto"

	"github.com/coordsvc/coordsvc/internal/apicodec"
)

const jsonContentType = "application/json"

// marshalLine is apicodec.MarshalJSON with a newline at the end, for people at a terminal.
func marshalLine(m proto.Message) ([]byte, error) {
	line, err := apicodec.MarshalJSON(m)
	if err != nil {
		return nil, err
	}
	return append(line, '\n'), nil
}

// responseJSON makes the gateway write responses with apicodec.MarshalJSON. The embedded JSONPb only supplies the other
// methods that the gateway requires. JSONPb never decodes any data, because hideQueryAndBody removes request bodies.
type responseJSON struct{ runtime.JSONPb }

func (*responseJSON) ContentType(any) string { return jsonContentType }

func (*responseJSON) Marshal(v any) ([]byte, error) {
	m, ok := v.(proto.Message)
	if !ok {
		return nil, fmt.Errorf("cannot write a %T as JSON: it is not a message", v)
	}
	return marshalLine(m)
}
