package apicodec

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
)

// requireSameAsProtojson checks that the hand-written JSON encoder and protojson produce the same text for m, or that both
// fail.
func requireSameAsProtojson(t *testing.T, m proto.Message) {
	t.Helper()
	want, err := marshalAny(m)
	got, ok := appendLookupJSON([]byte("before "), m)
	if err != nil { // protojson fails if m has a string that is not valid UTF-8
		require.False(t, ok)
		require.Equal(t, "before ", string(got))
		_, err := MarshalJSON(m)
		require.Error(t, err)
		return
	}
	require.True(t, ok)
	require.Equal(t, "before "+string(want), string(got))
}

// This test fails if a lookup response has a field in the .proto file that json.go doesn't write. It sets every field, and
// tries the members of a oneof in turn.
func TestJSONEncoderWritesEveryFieldOfALookupResponse(t *testing.T) {
	for _, m := range []proto.Message{&coordsvcv1.FindCoordinatorsResponse{}, &coordsvcv1.GetCoordinatorResponse{}, &coordsvcv1.CoordinatorResult{}} {
		requireSameAsProtojson(t, m)
		for variant := range 4 {
			full := m.ProtoReflect().New()
			fill(t, full, variant)
			require.Positive(t, proto.Size(full.Interface()))
			requireSameAsProtojson(t, full.Interface())
		}
	}
}

// fill sets every field of m, but leaves timestamps at the Unix epoch. In a oneof, it sets only one member, whose index is
// the variant argument modulo the number of members.
func fill(t *testing.T, m protoreflect.Message, variant int) {
	t.Helper()
	fields := m.Descriptor().Fields()
	for i := range fields.Len() {
		f := fields.Get(i)
		if o := f.ContainingOneof(); o != nil && o.Fields().Get(variant%o.Fields().Len()) != f {
			continue
		}

		switch {
		case f.IsList() && f.Message() != nil:
			fill(t, m.Mutable(f).List().AppendMutable().Message(), variant)
			fill(t, m.Mutable(f).List().AppendMutable().Message(), variant+1)
		case f.IsList() && f.Kind() == protoreflect.StringKind:
			m.Mutable(f).List().Append(protoreflect.ValueOfString(string(f.Name())))
		case f.IsList():
			m.Mutable(f).List().Append(protoreflect.ValueOfInt32(int32(f.Number())))
		case f.Message() != nil:
			fill(t, m.Mutable(f).Message(), variant)
		case f.Kind() == protoreflect.EnumKind:
			m.Set(f, protoreflect.ValueOfEnum(1))
		case f.Kind() == protoreflect.StringKind:
			m.Set(f, protoreflect.ValueOfString(string(f.Name())))
		case f.Kind() == protoreflect.Int32Kind && f.Name() != "nanos":
			m.Set(f, protoreflect.ValueOfInt32(-int32(f.Number())))
		case f.FullName().Parent() == "google.protobuf.Timestamp": // leave seconds and nanos at 0, which is a valid timestamp
		case f.Kind() == protoreflect.Uint32Kind:
			m.Set(f, protoreflect.ValueOfUint32(1<<31))
		case f.Kind() == protoreflect.BoolKind:
			m.Set(f, protoreflect.ValueOfBool(true))
		default:
			t.Fatalf("%s: this test doesn't support fields of kind %s", f.FullName(), f.Kind())
		}
	}
}

// edgeCaseResponses returns responses that a hand-written encoder is likely to get wrong.
func edgeCaseResponses() []*coordsvcv1.FindCoordinatorsResponse {
	var all strings.Builder
	for r := range rune(0x3000) {
		all.WriteRune(r)
	}
	list := func(results ...*coordsvcv1.CoordinatorResult) *coordsvcv1.FindCoordinatorsResponse {
		return &coordsvcv1.FindCoordinatorsResponse{Results: results}
	}
	return []*coordsvcv1.FindCoordinatorsResponse{
		nil,
		list(nil),
		list(found(all.String()), found("\u2028\u2029\ufffd\U0001f600</script>&"), found(strings.Repeat(`"\`, 100))),
		list(found("\xff")), list(found("\xed\xa0\x80")), list(found("a\xc3")),
		list(&coordsvcv1.CoordinatorResult{Outcome: (*coordsvcv1.CoordinatorResult_Coordinator)(nil)}),
		list(&coordsvcv1.CoordinatorResult{Outcome: (*coordsvcv1.CoordinatorResult_Error)(nil)}),
		list(&coordsvcv1.CoordinatorResult{Outcome: &coordsvcv1.CoordinatorResult_Coordinator{}}),
		list(&coordsvcv1.CoordinatorResult{Outcome: &coordsvcv1.CoordinatorResult_Error{}}),
		list(&coordsvcv1.CoordinatorResult{Outcome: &coordsvcv1.CoordinatorResult_Error{Error: &coordsvcv1.LookupError{
			Reason: "KAFKA_-1", KafkaCode: -1 << 31, Message: "a\nb\x00\x7f", Retriable: true}}, ApiVersion: 1<<31 - 1}),
	}
}

func TestJSONEncoderMatchesProtojsonOnEdgeCases(t *testing.T) {
	for _, m := range edgeCaseResponses() {
		requireSameAsProtojson(t, m)
		for _, r := range m.GetResults() {
			requireSameAsProtojson(t, r)
			requireSameAsProtojson(t, &coordsvcv1.GetCoordinatorResponse{Result: r})
		}
	}
	requireSameAsProtojson(t, (*coordsvcv1.GetCoordinatorResponse)(nil))
	requireSameAsProtojson(t, (*coordsvcv1.CoordinatorResult)(nil))
}

// FuzzJSONEncoder decodes random bytes as each kind of lookup response, and checks that our encoder and protojson write the
// same JSON for it.
func FuzzJSONEncoder(f *testing.F) {
	for _, m := range edgeCaseResponses() {
		wire, _ := proto.MarshalOptions{AllowPartial: true}.Marshal(m)
		f.Add(wire, "key")
	}
	f.Fuzz(func(t *testing.T, wire []byte, key string) {
		for _, m := range []proto.Message{&coordsvcv1.FindCoordinatorsResponse{}, &coordsvcv1.GetCoordinatorResponse{}, &coordsvcv1.CoordinatorResult{}} {
			if proto.Unmarshal(wire, m) == nil {
				requireSameAsProtojson(t, m)
			}
		}
		requireSameAsProtojson(t, found(key))
	})
}

func found(key string) *coordsvcv1.CoordinatorResult {
	at := &coordsvcv1.Coordinator{Host: "kafka-2.example", Port: 9092}
	return &coordsvcv1.CoordinatorResult{Key: key, ApiVersion: 6, AnsweredBy: "kafka-1.example:9092", Outcome: &coordsvcv1.CoordinatorResult_Coordinator{Coordinator: at}}
}
