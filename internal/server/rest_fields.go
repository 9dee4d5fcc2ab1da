package server

import (
	"net/url"
	"strconv"
	"strings"

	"github.com/grpc-ecosystem/grpc-gateway/v2/runtime"
	"github.com/grpc-ecosystem/grpc-gateway/v2/utilities"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/internal/text/english"
	"github.com/coordsvc/coordsvc/internal/text/spelling"
)

// requestFields collects the values that a query or a JSON body gives for the fields of a request. It refuses unknown
// names, so that a typo can't silently change the request. It also refuses a second value for a field that is not a list.
// It doesn't support nested messages other than Duration, because the API's requests have none.
type requestFields struct {
	request proto.Message
	path    map[string]string // the fields that the URL's path has set
	values  url.Values        // the values of the other fields, as text, by field name in the .proto
}

func newRequestFields(request proto.Message, path map[string]string) *requestFields {
	return &requestFields{request: request, path: path, values: url.Values{}}
}

// find returns the request's field with the given name, in either spelling: keyType or key_type. The error for an unknown
// name includes nameSource, a phrase such as "query parameter".
func (f *requestFields) find(nameSource, name string) (protoreflect.FieldDescriptor, error) {
	fields := f.request.ProtoReflect().Descriptor().Fields()
	var names []string
	for i := range fields.Len() {
		field := fields.Get(i)

		// The query or the body must not set a field that the URL's path has already set, so treat its name as unknown.
		if _, inPath := f.path[string(field.Name())]; inPath {
			continue
		}
		if name == field.JSONName() || name == string(field.Name()) {
			return field, nil
		}
		names = append(names, field.JSONName())
	}
	hint := "it can be " + english.Or(names)
	if meant := spelling.Nearest(name, names); meant != "" {
		hint = "did you mean " + meant + "?"
	} else if len(names) == 0 {
		hint = "this request takes none"
	}
	return nil, refuseField("UNKNOWN_FIELD", clip(name), "unknown %s %q: %s", nameSource, clip(name), hint)
}

// findParameter is like find for a parameter in a URL query, where the name of a list may end with brackets.
func (f *requestFields) findParameter(name, value string) (protoreflect.FieldDescriptor, error) {
	field, err := f.find("query parameter", spelling.WithoutBrackets(name))
	if err != nil {
		return nil, err
	}
	if err := spelling.CheckBrackets(name, value, field.IsList()); err != nil {
		return nil, refuseField("UNKNOWN_FIELD", clip(name), "the query parameter %q %s", clip(name), err)
	}
	return field, nil
}

// add records one value of field, given as text as in a URL query. It accepts the same spellings as coordsvc's settings
// do, such as 500ms for a duration and yes for a boolean.
func (f *requestFields) add(field protoreflect.FieldDescriptor, value string) error {
	name := string(field.Name())
	if !field.IsList() && f.values.Has(name) {
		return refuseTwice(field)
	}

	switch {
	case field.IsList() && field.Kind() == protoreflect.Int32Kind && strings.Contains(value, ","): // a list such as 1,2
		f.values[name] = append(f.values[name], strings.Fields(strings.ReplaceAll(value, ",", " "))...)
		return nil
	case field.Enum() != nil:
		canonical, err := enumValue(field, value)
		if err != nil {
			return err
		}
		value = canonical
	case isDuration(field):
		if err := protojson.Unmarshal([]byte(strconv.Quote(value)), new(durationpb.Duration)); err != nil {
			other, err := spelling.Duration(value)
			if err != nil {
				return refuseField("INVALID_ARGUMENT", name, "%s is %q: write a number with a unit, such as 2.5s or 500ms", field.JSONName(), clip(value))
			}
			value = other.String()
		}
	case field.Kind() == protoreflect.BoolKind:
		if b, ok := spelling.Bool(value); ok {
			value = strconv.FormatBool(b)
		}
	}

	f.values[name] = append(f.values[name], value)
	return nil
}

// requireKey returns an error if the request type has a field named "key", but neither the path nor the query sets it.
// Without this check, a request that forgot the parameter would look up the empty string, which is a legal key.
func (f *requestFields) requireKey() error {
	const name = "key"
	_, inPath := f.path[name]
	if inPath || f.values.Has(name) || f.request.ProtoReflect().Descriptor().Fields().ByName(name) == nil {
		return nil
	}
	return refuseField("MISSING_FIELD", name, "the query parameter key is missing from the query string (for the empty key, write key=)")
}

// fill stores the collected values in the request.
func (f *requestFields) fill() error {
	// A lookup can have thousands of keys, so assign their slice directly instead of having the gateway copy each key.
	if find, ok := f.request.(*coordsvcv1.FindCoordinatorsRequest); ok {
		find.Keys = f.values["keys"]
		delete(f.values, "keys")
	}
	for name, values := range f.values {
		field := f.request.ProtoReflect().Descriptor().Fields().ByName(protoreflect.Name(name))
		if err := checkList(field, len(values)); err != nil {
			return err
		}
		if field.Kind() == protoreflect.Int32Kind {
			dropLeadingZeros(values)
		}
		if err := runtime.PopulateQueryParameters(f.request, url.Values{name: values}, noFilter); err != nil {
			return refuseField("INVALID_ARGUMENT", name, "%s is %q: it must be %s", field.JSONName(), clip(strings.Join(values, ",")), describeValue(field))
		}
	}
	return nil
}

// dropLeadingZeros removes the leading zeros from each number, so that 02 becomes 2, because the REST gateway rejects 02.
// Scripts send such numbers when they take a broker id from a host name such as kafka-02.
func dropLeadingZeros(numbers []string) {
	for i, text := range numbers {
		if n, err := strconv.Atoi(text); err == nil {
			numbers[i] = strconv.Itoa(n)
		}
	}
}

var noFilter = utilities.NewDoubleArray(nil)

func refuseTwice(field protoreflect.FieldDescriptor) error {
	advice := "give it once"
	if field.Name() == "key" {
		advice += ", or look up several keys with /v1/coordinators?keys=a&keys=b"
	}

	return refuseField("INVALID_ARGUMENT", string(field.Name()), "%s (%s) occurs more than once: %s", field.JSONName(), field.Name(), advice)
}

// describeValue describes what a value of field must look like, for an error message.
func describeValue(field protoreflect.FieldDescriptor) string {
	switch {
	case isDuration(field):
		return "a number with a unit, such as 2.5s or 500ms"
	case field.Enum() != nil:
		return english.Or(enumNames(field))
	case field.Kind() == protoreflect.BoolKind:
		return "true or false"
	case field.Kind() == protoreflect.StringKind:
		return "a string"
	default:
		return "a number"
	}
}

var durationName = (*durationpb.Duration)(nil).ProtoReflect().Descriptor().FullName()

func isDuration(field protoreflect.FieldDescriptor) bool {
	return field.Message() != nil && field.Message().FullName() == durationName
}

// keyTypeField is the descriptor of key_type, so that a key type in a URL's path can be parsed like one in a query.
var keyTypeField = (*coordsvcv1.GetCoordinatorRequest)(nil).ProtoReflect().Descriptor().Fields().ByName("key_type")

// enumValue returns the canonical name of an enum value. The given text may be the value's name in any letter case, or its
// number.
func enumValue(field protoreflect.FieldDescriptor, text string) (string, error) {
	value := enumNamed(field, text)
	if n, err := strconv.ParseInt(text, 10, 32); value == nil && err == nil {
		value = field.Enum().Values().ByNumber(protoreflect.EnumNumber(n))
	}
	if value == nil {
		return "", refuseEnum(field, text)
	}
	return string(value.Name()), nil
}

// enumNamed returns the enum value with this name in any letter case, or nil.
func enumNamed(field protoreflect.FieldDescriptor, name string) protoreflect.EnumValueDescriptor {
	return field.Enum().Values().ByName(protoreflect.Name(upperASCII(name)))
}

func refuseEnum(field protoreflect.FieldDescriptor, text string) error {
	return refuseField("INVALID_ARGUMENT", string(field.Name()), "%s is %q: it can be %s", field.JSONName(), clip(text), english.Or(enumNames(field)))
}

func enumNames(field protoreflect.FieldDescriptor) []string {
	values := field.Enum().Values()
	var names []string
	for i := range values.Len() {
		if v := values.Get(i); v.Number() != 0 { // 0 is "unspecified"
			names = append(names, string(v.Name()))
		}
	}
	return names
}

// upperASCII converts only ASCII letters to upper case. strings.ToUpper would also turn the dotless ı into I.
func upperASCII(s string) string {
	return strings.Map(func(r rune) rune {
		if 'a' <= r && r <= 'z' {
			return r - 'a' + 'A'
		}
		return r
	}, s)
}
