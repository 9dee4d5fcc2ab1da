package server

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"strconv"
	"strings"
	"unicode/utf8"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/known/wrapperspb"
)

// bodyExample is the example body that error messages show. It is a FindCoordinatorsRequest, because no other RPC takes a
// body.
const bodyExample = `{"keyType":"GROUP","keys":["orders"],"timeout":"2.5s"}`

// jsonBody reads one JSON object into the fields of a request. Unlike protojson, it accepts enum names in any letter
// case.
type jsonBody struct {
	text    []byte
	decoder *json.Decoder
	fields  *requestFields
	limits  *limiter
}

// readJSON parses text, which must be exactly one JSON object, and adds its values to fields.
func readJSON(text []byte, fields *requestFields, limits *limiter) error {
	text = bytes.TrimPrefix(text, []byte("\ufeff")) // a byte order mark
	b := &jsonBody{text: text, decoder: json.NewDecoder(bytes.NewReader(text)), fields: fields, limits: limits}
	b.decoder.UseNumber()

	if len(bytes.TrimSpace(text)) == 0 {
		return refuse(codes.InvalidArgument, "EMPTY_BODY", "the body is empty; send a JSON object such as %s", bodyExample)
	}
	if !utf8.Valid(text) { // the decoder would silently replace invalid bytes
		return b.invalid("it is not UTF-8")
	}

	if token, err := b.decoder.Token(); err != nil || token != json.Delim('{') {
		return b.invalid("it must be a JSON object")
	}
	seen := map[protoreflect.Name]bool{}
	for b.decoder.More() {
		if err := b.member(seen); err != nil {
			return err
		}
	}
	if _, err := b.decoder.Token(); err != nil { // the closing brace
		return b.syntaxError(err)
	}

	if end := b.decoder.InputOffset(); len(bytes.TrimSpace(text[end:])) > 0 {
		return refuse(codes.InvalidArgument, "TRAILING_DATA", "the body continues after the JSON object, at byte %d; send one object per request", end)
	}
	return nil
}

// member reads one member of the JSON object, which is a field name and its value.
func (b *jsonBody) member(seen map[protoreflect.Name]bool) error {
	token, err := b.decoder.Token()
	if err != nil {
		return b.syntaxError(err)
	}
	field, err := b.fields.find("field of the body", token.(string)) // the decoder guarantees a string here
	if err != nil {
		return err
	}
	if seen[field.Name()] {
		return refuseTwice(field)
	}
	seen[field.Name()] = true
	if field.IsList() {
		return b.list(field)
	}
	return b.value(field, false)
}

func (b *jsonBody) list(field protoreflect.FieldDescriptor) error {
	at := b.position()
	switch token, err := b.decoder.Token(); {
	case err != nil:
		return b.syntaxError(err)
	case token == nil: // null means that the field is absent
		return nil
	case token != json.Delim('['):
		return b.invalidValue(field, at, field.JSONName()+" must be a list")
	}

	for n := 0; b.decoder.More(); n++ {
		if err := checkList(field, n+1); err != nil {
			return err
		}
		if field.Name() == "keys" && n > b.limits.maxKeys { // stop early, because counting all keys of a huge body is slow
			return b.limits.tooManyKeys(fmt.Sprintf("more than %d", n))
		}
		if err := b.value(field, true); err != nil {
			return err
		}
	}

	if _, err := b.decoder.Token(); err != nil { // the closing bracket
		return b.syntaxError(err)
	}
	return nil
}

func (b *jsonBody) value(field protoreflect.FieldDescriptor, inList bool) error {
	at := b.position()
	token, err := b.decoder.Token()
	if err != nil {
		return b.syntaxError(err)
	}

	kind := field.Kind()
	isText := kind == protoreflect.StringKind || field.Enum() != nil || isDuration(field)
	switch value := token.(type) {
	case nil:
		if !inList { // null means that the field is absent
			return nil
		}
	case string:
		if !isText {
			break
		}
		if strings.ContainsRune(value, utf8.RuneError) && protojson.Unmarshal(b.text[at:b.decoder.InputOffset()], &wrapperspb.StringValue{}) != nil {
			return b.invalidValue(field, at, `a string has an unpaired surrogate (\ud800 to \udfff), which is not a character`)
		}
		if field.Enum() != nil && enumNamed(field, value) == nil {
			return refuseEnum(field, value)
		}
		return b.fields.add(field, value)
	case bool:
		if kind == protoreflect.BoolKind {
			return b.fields.add(field, strconv.FormatBool(value))
		}
	case json.Number:
		if !isText && kind != protoreflect.BoolKind || field.Enum() != nil {
			text := value.String()
			if f, err := value.Float64(); err == nil && f == math.Trunc(f) && math.Abs(f) < 1<<53 {
				text = strconv.FormatInt(int64(f), 10) // some programs write 1 as 1.0
			}
			return b.fields.add(field, text)
		}
	}

	name := field.JSONName()
	if inList {
		name = "each value of " + name
	}
	return b.invalidValue(field, at, name+" must be "+describeValue(field))
}

// position returns the offset in b.text at which the next JSON token begins.
func (b *jsonBody) position() int64 {
	at := b.decoder.InputOffset()
	return at + int64(len(b.text[at:])-len(bytes.TrimLeft(b.text[at:], " \t\r\n,:")))
}

func (b *jsonBody) syntaxError(err error) error {
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		return b.invalidAt(int64(len(b.text)), "it ends unexpectedly")
	}
	return b.invalidAt(b.position(), err.Error())
}

// invalidValue is like invalidAt, but also names the field in a BadRequest detail.
func (b *jsonBody) invalidValue(field protoreflect.FieldDescriptor, at int64, problem string) error {
	return refuseField("INVALID_ARGUMENT", string(field.Name()), "%s", status.Convert(b.invalidAt(at, problem)).Message())
}

func (b *jsonBody) invalidAt(at int64, problem string) error {
	before := b.text[:at]
	line, column := 1+bytes.Count(before, []byte("\n")), len(before)-bytes.LastIndexByte(before, '\n')
	return b.invalid(fmt.Sprintf("(line %d:%d): %s", line, column, problem))
}

func (b *jsonBody) invalid(problem string) error {
	name := b.fields.request.ProtoReflect().Descriptor().Name()
	return refuse(codes.InvalidArgument, "INVALID_ARGUMENT", "cannot read the body as %s: %s; write it like %s", name, problem, bodyExample)
}
