package server

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"

	"google.golang.org/grpc/codes"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
)

// This file refuses a GET if its body has field values that are not in its URL. Ansible and PowerShell send a GET by
// default, even if they are given a body. coordsvc takes a GET's fields only from the URL, so it would answer a different
// question than the caller asked, perhaps about another cluster.

// emptyBodies are the bodies that clients send when they have no fields to send.
var emptyBodies = []string{"", "null", "[]", `""`}

// checkGETBody refuses the body of a GET, unless it is empty or agrees with the URL (see repeatsURL). Call it after the
// request has been filled from the URL.
func (c *restCall) checkGETBody(l *limiter, memory *reservation) error {
	body, err := c.readBody(l, memory)
	if err != nil {
		return err
	}

	body = bytes.TrimSpace(bytes.TrimPrefix(body, []byte("\ufeff")))
	const slack, growth = 1024, 8 // a body that only repeats the URL is short; decoding a long one would take much memory
	isShort := len(body) <= slack+growth*len(c.r.RequestURI)
	if isShort && (slices.Contains(emptyBodies, string(body)) || c.repeatsURL(body)) {
		return nil
	}

	return refuse(codes.InvalidArgument, "INVALID_QUERY",
		"a %s request takes no body; put the fields into the query string instead, as in ?name=value&other=value", c.r.Method)
}

// repeatsURL reports whether every field in body, which is a JSON object or a form, has the same value as in the URL. A
// field that the URL omits counts as having its default value.
func (c *restCall) repeatsURL(body []byte) bool {
	fromURL := c.request.ProtoReflect()
	fromBody := fromURL.New()
	fields := newRequestFields(fromBody.Interface(), nil)

	read := readPairs
	if body[0] == '{' {
		read = readLooseJSON
	}
	if read(string(body), fields) != nil {
		return false
	}

	var given []protoreflect.FieldDescriptor
	for name := range fields.values {
		given = append(given, fromURL.Descriptor().Fields().ByName(protoreflect.Name(name)))
	}

	differs := func(field protoreflect.FieldDescriptor) bool {
		return !valueOrDefault(fromBody, field).Equal(valueOrDefault(fromURL, field))
	}
	return fields.fill() == nil && !slices.ContainsFunc(given, differs)
}

// valueOrDefault returns the value of a field in m. For an unset key type it returns GROUP, except in a
// ListPartitionsRequest, where an unset key type means all types.
func valueOrDefault(m protoreflect.Message, field protoreflect.FieldDescriptor) protoreflect.Value {
	_, listsAllTypes := m.Interface().(*coordsvcv1.ListPartitionsRequest)
	if field.Name() == keyTypeField.Name() && !m.Has(field) && !listsAllTypes {
		return protoreflect.ValueOfEnum(coordsvcv1.KeyType_GROUP.Number())
	}

	return m.Get(field)
}

// readLooseJSON reads a JSON object into fields, and converts each value to text as if it came from a URL query. That
// makes it more lenient than readJSON. For example, if a field is a list of numbers, it accepts 2 and "2" as well as [2].
func readLooseJSON(text string, fields *requestFields) error {
	var object map[string]any
	if err := json.Unmarshal([]byte(text), &object); err != nil {
		return err
	}

	for name, value := range object {
		field, err := fields.find("field of the body", name)
		if err != nil {
			return err
		}

		list, isList := value.([]any)
		if !isList && value != nil {
			list = []any{value}
		}
		for _, element := range list {
			if err := fields.add(field, fmt.Sprint(element)); err != nil {
				return err
			}
		}
	}

	return nil
}
