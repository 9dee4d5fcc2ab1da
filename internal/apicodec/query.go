package apicodec

import (
	"fmt"
	"net/url"
	"strconv"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/known/durationpb"
)

// Query encodes req as URL query parameters. It leaves out unset fields, because an older service rejects parameters
// that it doesn't know. A newer option then causes an error only if the user actually gave it.
func Query(req proto.Message) url.Values {
	query := url.Values{}
	for field, value := range req.ProtoReflect().Range {
		if !field.IsList() {
			query.Set(field.JSONName(), queryValue(field, value))
			continue
		}
		for i := range value.List().Len() {
			query.Add(field.JSONName(), queryValue(field, value.List().Get(i)))
		}
	}
	return query
}

func queryValue(field protoreflect.FieldDescriptor, value protoreflect.Value) string {
	switch field.Kind() {
	case protoreflect.EnumKind:
		return string(field.Enum().Values().ByNumber(value.Enum()).Name())
	case protoreflect.MessageKind: // Duration is the only nested message in these requests
		return strconv.FormatFloat(value.Message().Interface().(*durationpb.Duration).AsDuration().Seconds(), 'f', 9, 64) + "s"
	default:
		return fmt.Sprint(value.Interface())
	}
}
