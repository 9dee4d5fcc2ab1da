package apicodec

import (
	"errors"
	"fmt"
	"slices"
	"unicode/utf8"

	"google.golang.org/grpc/mem"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
)

// Protobuf is a gRPC codec that is faster than the default codec for large lookups. It encodes FindCoordinatorsResponse by
// hand, unless the response has an explanation, a warning or a hint. It also reuses buffers without clearing them. With
// protobuf-go's encoder, a call with 10,000 keys takes about a quarter more CPU time
// (docs/adr/0008-long-answers-by-hand.md).
type Protobuf struct{}

// Name implements [encoding.CodecV2].
func (Protobuf) Name() string { return "proto" }

// Marshal implements [encoding.CodecV2].
func (Protobuf) Marshal(v any) (mem.BufferSlice, error) {
	if hasRareFields(v) {
		return marshalAnyProto(v)
	}
	switch m := v.(type) {
	case *coordsvcv1.FindCoordinatorsResponse:
		b := Buffers.Get(estimateProtoSize(m))
		w := protoWriter{buf: (*b)[:0]}
		w.findResponse(m)
		*b = w.buf
		if w.notUTF8 {
			Buffers.Put(b)
			return nil, errors.New("apicodec: a response has text that is not UTF-8, which protobuf cannot carry")
		}
		return mem.BufferSlice{mem.NewBuffer(b, &Buffers)}, nil
	default:
		return marshalAnyProto(v)
	}
}

func marshalAnyProto(v any) (mem.BufferSlice, error) {
	m, ok := v.(proto.Message)
	if !ok {
		return nil, fmt.Errorf("apicodec: %T is not a protobuf message", v)
	}
	b, err := proto.Marshal(m)
	if err != nil {
		return nil, err
	}
	return mem.BufferSlice{mem.SliceBuffer(b)}, nil
}

// hasRareFields reports whether v is a FindCoordinatorsResponse with an explanation, a warning or a hint. protoWriter
// doesn't write those fields, so Marshal leaves such a response to proto.Marshal.
func hasRareFields(v any) bool {
	m, ok := v.(*coordsvcv1.FindCoordinatorsResponse)
	isRareResult := func(r *coordsvcv1.CoordinatorResult) bool {
		return r != nil && (r.Explanation != nil || r.Warning != nil)
	}
	return ok && m != nil && (m.Warning != nil || m.Hint != nil || slices.ContainsFunc(m.GetResults(), isRareResult))
}

// Unmarshal implements [encoding.CodecV2].
func (Protobuf) Unmarshal(data mem.BufferSlice, v any) error {
	m, ok := v.(proto.Message)
	if !ok {
		return fmt.Errorf("apicodec: %T is not a protobuf message", v)
	}
	b := data.MaterializeToBuffer(&Buffers)
	defer b.Free()
	return proto.Unmarshal(b.ReadOnlyData(), m) // Unmarshal copies the strings, so the buffer can be freed
}

// protoResultSize is the approximate size of a result in protobuf, without its key.
const protoResultSize = 80

// estimateProtoSize estimates the encoded size of a response, so that the caller can take a buffer of the right size from
// [Buffers]. An estimate that is too low only costs time: the buffer has to grow, and Buffers may be unable to reuse the
// grown buffer.
func estimateProtoSize(m *coordsvcv1.FindCoordinatorsResponse) int {
	size := protoResultSize
	for _, row := range m.GetResults() {
		size += protoResultSize + len(row.GetKey()) + len(row.GetError().GetMessage())
	}
	return size
}

// protoWriter appends a FindCoordinatorsResponse to buf. It produces the same bytes as protobuf-go, except that it omits
// explanations, warnings and hints (see hasRareFields). A test fails if the response gets a new field in coordinators.proto
// that this package doesn't handle.
type protoWriter struct {
	buf     []byte
	notUTF8 bool
}

// These are protobuf's wire types. Each encoded field starts with a tag, which is number<<3 | wireType. The tag fits into
// one byte for field numbers up to 15.
const (
	varint = 0
	sized  = 2 // strings and messages, which start with their length
)

func (w *protoWriter) findResponse(m *coordsvcv1.FindCoordinatorsResponse) {
	for _, row := range m.GetResults() {
		w.result(row)
	}
	w.varint(2<<3|varint, uint64(m.GetFailed()))
}

func (w *protoWriter) result(row *coordsvcv1.CoordinatorResult) {
	begin := w.begin(1<<3 | sized)
	w.string(1<<3|sized, row.GetKey())
	w.int32(4<<3|varint, row.GetApiVersion())
	w.string(5<<3|sized, row.GetAnsweredBy())
	switch outcome := row.GetOutcome().(type) { // protobuf-go also writes the oneof last
	case *coordsvcv1.CoordinatorResult_Coordinator:
		w.coordinator(outcome.Coordinator)
	case *coordsvcv1.CoordinatorResult_Error:
		w.lookupError(outcome.Error)
	}
	w.end(begin)
}

func (w *protoWriter) coordinator(c *coordsvcv1.Coordinator) {
	begin := w.begin(2<<3 | sized)
	w.int32(1<<3|varint, c.GetNodeId())
	w.string(2<<3|sized, c.GetHost())
	w.int32(3<<3|varint, c.GetPort())
	w.end(begin)
}

func (w *protoWriter) lookupError(e *coordsvcv1.LookupError) {
	begin := w.begin(3<<3 | sized)
	w.string(1<<3|sized, e.GetReason())
	w.int32(2<<3|varint, e.GetKafkaCode())
	w.string(3<<3|sized, e.GetMessage())
	w.varint(4<<3|varint, protowire.EncodeBool(e.GetRetriable()))
	for _, suggestion := range e.GetSuggestions() {
		w.message(5<<3|sized, suggestion)
	}
	w.end(begin)
}

// message writes a field with protobuf-go, which is fast enough for a message that a response has only a few of.
func (w *protoWriter) message(tag byte, m proto.Message) {
	encoded, err := proto.Marshal(m)
	w.notUTF8 = w.notUTF8 || err != nil
	w.buf = append(w.buf, tag)
	w.buf = protowire.AppendBytes(w.buf, encoded)
}

// begin starts a nested message, and leaves one byte for its length. After writing the message's fields, pass the returned
// offset to w.end, which fills in the length, and moves the fields if the length needs more than one byte.
func (w *protoWriter) begin(tag byte) (begin int) {
	w.buf = append(w.buf, tag, 0)
	return len(w.buf)
}

func (w *protoWriter) end(begin int) {
	size := len(w.buf) - begin
	if size < 0x80 {
		w.buf[begin-1] = byte(size)
		return
	}
	message := w.buf[begin:]
	more := protowire.SizeVarint(uint64(size)) - 1
	w.buf = append(w.buf, make([]byte, more)...)
	copy(w.buf[begin+more:], message)
	protowire.AppendVarint(w.buf[:begin-1], uint64(size))
}

// string writes a string field. Like protobuf-go, it omits the field if s is empty.
func (w *protoWriter) string(tag byte, s string) {
	if s == "" {
		return
	}
	w.notUTF8 = w.notUTF8 || !utf8.ValidString(s)
	w.buf = append(w.buf, tag)
	w.buf = append(protowire.AppendVarint(w.buf, uint64(len(s))), s...)
}

// int32 writes an int32 field. As protobuf requires, a negative number is extended to 64 bits, so it takes ten bytes.
func (w *protoWriter) int32(tag byte, v int32) {
	w.varint(tag, uint64(int64(v))) // protobuf uses two's complement
}

func (w *protoWriter) varint(tag byte, v uint64) {
	if v == 0 {
		return
	}
	w.buf = append(w.buf, tag)
	w.buf = protowire.AppendVarint(w.buf, v)
}
