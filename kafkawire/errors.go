package kafkawire

import (
	"errors"
	"fmt"
)

// A [DecodeError] wraps one of these errors if the bytes are malformed. Test for them with
// errors.Is.
var (
	ErrTruncated     = errors.New("message is truncated")
	ErrTrailingBytes = errors.New("bytes are left after the message")
	ErrInvalidLength = errors.New("invalid length")
	ErrInvalidVarint = errors.New("varint does not fit 32 bits")
	ErrNull          = errors.New("null in a field that is not nullable")
)

// An [EncodeError] wraps one of these errors if the message is invalid. Test for them with
// errors.Is.
var (
	// ErrKeyTooLong means that a key is longer than [MaxKeyLength].
	ErrKeyTooLong = errors.New("key is too long")
	// ErrKeyCount means that a FindCoordinator message below v4 doesn't have exactly one key.
	ErrKeyCount = errors.New("wrong number of keys")
	// ErrKeyType means that the key type is unknown, or that this version of FindCoordinator can't ask for it.
	ErrKeyType = errors.New("key type is not supported")
	// ErrTooLong means that a string is longer than 32,767 bytes, or that a frame is larger than 2 GiB.
	ErrTooLong = errors.New("too long")
	// ErrNotExpressible means that the request can't be encoded without changing its meaning, usually because the chosen
	// version lacks a field that the request uses.
	ErrNotExpressible = errors.New("cannot be expressed")
)

// These errors mean that an API or its version is not supported.
var (
	// ErrVersion means that the version is outside the range that [Supported] returns.
	ErrVersion = errors.New("version is not supported")
	// ErrUnknownAPI means that the package has no messages for the API key.
	ErrUnknownAPI = errors.New("API is not supported")
	// ErrNoCommonVersion means that [Negotiate] found no version that both sides support.
	ErrNoCommonVersion = errors.New("no common version")
)

// A DecodeError says why a message could not be decoded, and at which field.
type DecodeError struct {
	Message string  // such as "FindCoordinatorResponse"
	Version Version // the version that was being decoded; -1 for a response header
	Field   string  // the name in Kafka's schema, such as "Coordinators[3].Host"; empty if no single field is at fault
	Offset  int     // the position in the decoded slice, usually that of the field's first byte
	Err     error   // wraps one of the sentinel errors
}

func (e *DecodeError) Error() string {
	return fmt.Sprintf("kafkawire: cannot decode %s at byte %d: %v", describeLocation(e.Message, e.Version, e.Field), e.Offset, e.Err)
}

func (e *DecodeError) Unwrap() error { return e.Err }

// An EncodeError says why a message could not be encoded. No part of the message was written.
type EncodeError struct {
	Message string  // such as "FindCoordinatorRequest"
	Version Version // the version that the caller asked for
	Field   string  // the invalid field, usually by its name in Kafka's schema; empty if no single field is at fault
	Err     error   // wraps one of the sentinel errors
}

func (e *EncodeError) Error() string {
	return fmt.Sprintf("kafkawire: cannot encode %s: %v", describeLocation(e.Message, e.Version, e.Field), e.Err)
}

func (e *EncodeError) Unwrap() error { return e.Err }

// describeLocation returns a text such as "FindCoordinatorRequest v3, Key". It omits a negative version and an empty
// field.
func describeLocation(message string, v Version, field string) string {
	if v >= 0 {
		message = fmt.Sprintf("%s v%d", message, v)
	}
	if field != "" {
		message += ", " + field
	}
	return message
}
