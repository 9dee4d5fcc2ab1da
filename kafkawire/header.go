package kafkawire

import (
	"encoding/binary"
	"fmt"
	"math"
)

// A RequestHeader precedes the body of every request.
//
//	request_api_key      int16
//	request_api_version  int16
//	correlation_id       int32
//	client_id            nullable string, with an int16 length even in header v2
//	tagged fields        v2
//
// The flexible versions of a message use header v2, and the other versions use header v1. Header v0, which has no client
// id, was only ever used for ControlledShutdown. Source: RequestHeader.json; KIP-482 for v2.
type RequestHeader struct {
	// Version is the API version of the body that follows.
	Version Version
	// CorrelationID comes back in the response.
	CorrelationID int32
	// ClientID shows up in the broker's logs, metrics and quotas. Null is decoded as "".
	ClientID string
}

// A Request is the body of a request.
//
// Encode appends the body in version v to dst. On error, it returns dst unchanged.
//
// Decode replaces the contents of the message with those of src, which must hold exactly one body in version v. On
// error, the message is left empty. The message shares no memory with src.
type Request interface {
	APIKey() APIKey
	Encode(dst []byte, v Version) ([]byte, error)
	Decode(src []byte, v Version) error
}

// A Response is the body of a response. Its Decode method works like that of [Request]. Only brokers, such as those of
// the tests and the demo, write responses, and they use [EncodeResponse] or [AppendResponse].
type Response interface {
	APIKey() APIKey
	Decode(src []byte, v Version) error
	fields(c *codec)
}

// sizeLength is the length, in bytes, of the size prefix that starts each frame.
const sizeLength = 4

// AppendRequest appends the whole frame of a request to dst: size, header and body. On error, it returns dst unchanged.
// It allocates nothing if dst has enough room.
func AppendRequest(dst []byte, h RequestHeader, r Request) ([]byte, error) {
	key := r.APIKey()
	c := checker{message: "RequestHeader", version: h.Version}
	c.requireSupported(key)
	c.string("ClientId", h.ClientID)
	if c.err != nil {
		return dst, c.err
	}
	w := writer{dst: dst}
	w.int32(0) // a placeholder for the size, which withSize fills in
	w.int16(int16(key))
	w.int16(int16(h.Version))
	w.int32(h.CorrelationID)
	w.string(h.ClientID)
	w.flexible = key.flexible(h.Version)
	w.tags()
	frame, err := r.Encode(w.dst, h.Version)
	if err != nil {
		return dst, err
	}
	return withSize(dst, frame)
}

// AppendResponse appends the whole frame of a response to dst: size, header and body. On error, it returns dst
// unchanged.
//
// Response header v0 has only the correlation id (int32). The flexible versions of a message use
// header v1, which adds tagged fields. ApiVersions always uses header v0, because the client reads
// that response before it knows which versions the broker supports. Source: ResponseHeader.json,
// KIP-511.
func AppendResponse(dst []byte, correlationID int32, v Version, r Response) ([]byte, error) {
	key := r.APIKey()
	w := writer{dst: dst, flexible: flexibleResponseHeader(key, v)}
	w.int32(0) // a placeholder for the size, which withSize fills in
	w.int32(correlationID)
	w.tags()
	frame, err := EncodeResponse(w.dst, r, v)
	if err != nil {
		return dst, err
	}
	return withSize(dst, frame)
}

// EncodeResponse appends the body of r in version v to dst. It omits the fields that the version lacks, and writes
// placeholders for the wire fields that r doesn't keep. On error, it returns dst unchanged.
func EncodeResponse(dst []byte, r Response, v Version) ([]byte, error) {
	c := encoder(dst, r.APIKey().String()+"Response", r.APIKey(), v)
	return c.encode(func() { r.fields(&c) })
}

func flexibleResponseHeader(key APIKey, v Version) bool {
	return key != APIKeyAPIVersions && key.flexible(v)
}

// withSize completes a frame by filling in its size prefix. dst is the caller's original buffer, and frame is dst plus the
// size placeholder, the header and the body. On error, withSize returns dst.
func withSize(dst, frame []byte) ([]byte, error) {
	size, err := frameSize(len(frame) - len(dst) - sizeLength)
	if err != nil {
		return dst, err
	}
	binary.BigEndian.PutUint32(frame[len(dst):], size)
	return frame, nil
}

func frameSize(n int) (uint32, error) {
	if n > math.MaxInt32 {
		return 0, fmt.Errorf("kafkawire: frame of %d bytes: %w", n, ErrTooLong)
	}
	return uint32(n), nil
}

// DecodeRequestHeader splits a frame, given without its size prefix, into the header and the body. The body shares the
// frame's memory. The version is not checked against [Supported], because a broker must answer ApiVersions even in a
// version that it doesn't know.
//
// If the package doesn't support the API key, the error wraps [ErrUnknownAPI]. The returned key and header are still
// valid then, but the body is nil, because the package can't tell whether tagged fields come before the body.
func DecodeRequestHeader(frame []byte) (key APIKey, h RequestHeader, body []byte, err error) {
	r := reader{src: frame, message: "RequestHeader", version: 1}
	key = APIKey(r.int16("request_api_key"))
	h.Version = Version(r.int16("request_api_version"))
	h.CorrelationID = r.int32("correlation_id")
	h.ClientID = r.nullableString("client_id")
	if key.flexible(h.Version) {
		r.version, r.flexible = 2, true
		r.tags()
	}
	if r.err != nil {
		return 0, RequestHeader{}, nil, r.err
	}
	if key.api() == nil {
		r.off = 0
		r.fail("request_api_key", fmt.Errorf("%w: %d", ErrUnknownAPI, int16(key)))
		return key, h, nil, r.err
	}
	return key, h, frame[r.off:], nil
}

// DecodeResponseHeader splits a frame, given without its size prefix, into the correlation id and the body. The body
// shares the frame's memory. Pass the key and the version of the request, because the response doesn't repeat them.
func DecodeResponseHeader(frame []byte, key APIKey, v Version) (correlationID int32, body []byte, err error) {
	r := reader{src: frame, message: "ResponseHeader", version: -1, flexible: flexibleResponseHeader(key, v)}
	correlationID = r.int32("correlation_id")
	r.tags()
	if r.err != nil {
		return 0, nil, r.err
	}
	return correlationID, frame[r.off:], nil
}
