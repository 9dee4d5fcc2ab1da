package server

import (
	"bytes"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"io"
	"math"
	"strconv"
	"unicode/utf8"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// bodyExample is the example body that error messages show. It is a FindCoordinatorsRequest, because no other RPC takes a
// body.
const bodyExample = `{"keyType":"GROUP","keys":["orders"],"timeout":"2.5s"}`

// jsonBody reads one JSON object into the fields of a request. Unlike protojson, it accepts enum names in any letter
// case.
type jsonBody struct {
	text    []byte
	decoder *jsontext.Decoder
	fields  *requestFields
	limits  *limiter
}

// readJSON parses text, which must be exactly one JSON object, and adds its values to fields.
func readJSON(text []byte, fields *requestFields, limits *limiter) error {
	text = bytes.TrimPrefix(text, []byte("\ufeff"))                                           // a byte order mark
	decoder := jsontext.NewDecoder(bytes.NewReader(text), jsontext.AllowDuplicateNames(true)) // member has a clearer error
	b := &jsonBody{text: text, decoder: decoder, fields: fields, limits: limits}

	if len(bytes.TrimSpace(text)) == 0 {
		return refuse(codes.InvalidArgument, "EMPTY_BODY", "the body is empty; send a JSON object such as %s", bodyExample)
	}
	if !utf8.Valid(text) {
		return b.invalid("it is not UTF-8")
	}

	if token, err := b.decoder.ReadToken(); err != nil || token.Kind() != jsontext.KindBeginObject {
		return b.invalid("it must be a JSON object")
	}
	seen := map[protoreflect.Name]bool{}
	for b.decoder.PeekKind() != jsontext.KindEndObject {
		if err := b.member(seen); err != nil {
			return err
		}
	}
	if _, err := b.decoder.ReadToken(); err != nil { // the closing brace
		return b.syntaxError(err)
	}

	if end := b.decoder.InputOffset(); len(bytes.TrimSpace(text[end:])) > 0 {
		return refuse(codes.InvalidArgument, "TRAILING_DATA", "the body continues after the JSON object, at byte %d; send one object per request", end)
	}
	return nil
}

// member reads one member of the JSON object, which is a field name and its value.
func (b *jsonBody) member(seen map[protoreflect.Name]bool) error {
	token, err := b.decoder.ReadToken()
	if err != nil {
		return b.syntaxError(err)
	}
	field, err := b.fields.find("field of the body", token.String())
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
	switch token, err := b.decoder.ReadToken(); {
	case err != nil:
		return b.syntaxError(err)
	case token.Kind() == jsontext.KindNull: // null means that the field is absent
		return nil
	case token.Kind() != jsontext.KindBeginArray:
		return b.invalidValue(field, at, field.JSONName()+" must be a list")
	}

	for n := 0; b.decoder.PeekKind() != jsontext.KindEndArray; n++ {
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

	if _, err := b.decoder.ReadToken(); err != nil { // the closing bracket
		return b.syntaxError(err)
	}
	return nil
}

func (b *jsonBody) value(field protoreflect.FieldDescriptor, inList bool) error {
	at := b.position()
	token, err := b.decoder.ReadToken()
	if err != nil {
		return b.syntaxError(err)
	}

	kind := field.Kind()
	isText := kind == protoreflect.StringKind || field.Enum() != nil || isDuration(field)
	value := token.String()
	switch token.Kind() {
	case jsontext.KindNull:
		if !inList { // null means that the field is absent
			return nil
		}
	case jsontext.KindString:
		if !isText {
			break
		}
		if field.Enum() != nil && enumNamed(field, value) == nil {
			return refuseEnum(field, value)
		}
		return b.fields.add(field, value)
	case jsontext.KindTrue, jsontext.KindFalse:
		if kind == protoreflect.BoolKind {
			return b.fields.add(field, value)
		}
	case jsontext.KindNumber:
		if !isText && kind != protoreflect.BoolKind || field.Enum() != nil {
			if f, err := strconv.ParseFloat(value, 64); err == nil && f == math.Trunc(f) && math.Abs(f) < 1<<53 {
				value = strconv.FormatInt(int64(f), 10) // some programs write 1 as 1.0
			}
			return b.fields.add(field, value)
		}
	default: // no field takes an object or a nested list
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
	syntax, ok := errors.AsType[*jsontext.SyntacticError](err)
	if !ok || errors.Is(err, io.ErrUnexpectedEOF) {
		return b.invalidAt(int64(len(b.text)), "it ends unexpectedly")
	}
	return b.invalidAt(syntax.ByteOffset, syntax.Err.Error())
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
