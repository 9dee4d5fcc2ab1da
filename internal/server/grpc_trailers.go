package server

import (
	"encoding/base64"

	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/protoadapt"

	"github.com/coordsvc/coordsvc/internal/text/keytext"
)

// maxStatusBytes limits the size of a status in gRPC trailers. By default, nginx allows 4 KiB for all headers of a response,
// and gRPC clients in Java and Python allow 8 KiB. If they get more, they report an error of their own instead of our status.
const maxStatusBytes = 4<<10 - 512

// fitTrailers returns s if it fits into maxStatusBytes. Otherwise it returns a copy with shorter texts and fewer field
// violations. In the copy, the status message takes at most three quarters of maxStatusBytes, which leaves room for the
// details.
func fitTrailers(s *status.Status) *status.Status {
	if sizeInTrailers(s) <= maxStatusBytes {
		return s
	}
	message := s.Message()
	for sizeInTrailers(status.New(s.Code(), message)) > maxStatusBytes*3/4 {
		message = keytext.Shorten(message, len(message)*3/4)
	}
	for maxText := 256; ; maxText /= 2 {
		shorter := withShorterDetails(s, message, maxText)
		if sizeInTrailers(shorter) <= maxStatusBytes || maxText == 0 {
			return shorter
		}
	}
}

// sizeInTrailers returns how many bytes s takes in two trailers: grpc-message, which is percent-encoded, and
// grpc-status-details-bin, which contains the message again.
func sizeInTrailers(s *status.Status) int {
	size := base64.RawStdEncoding.EncodedLen(proto.Size(s.Proto()))
	for _, b := range []byte(s.Message()) {
		size++
		if b < ' ' || b > '~' || b == '%' {
			size += 2
		}
	}
	return size
}

// withShorterDetails returns a copy of s with the given message. It keeps at most maxText/4 field violations, and shortens
// their texts and the ErrorInfo's metadata values to maxText bytes each, plus an ellipsis.
func withShorterDetails(s *status.Status, message string, maxText int) *status.Status {
	var details []protoadapt.MessageV1
	for _, detail := range s.Details() {
		switch detail := detail.(type) {
		case *errdetails.ErrorInfo:
			info := proto.CloneOf(detail)
			for name, value := range info.GetMetadata() {
				info.Metadata[name] = keytext.Shorten(value, maxText)
			}
			details = append(details, info)
		case *errdetails.BadRequest:
			violations := &errdetails.BadRequest{}
			for _, v := range detail.GetFieldViolations()[:min(len(detail.GetFieldViolations()), maxText/4)] {
				violations.FieldViolations = append(violations.FieldViolations,
					&errdetails.BadRequest_FieldViolation{Field: keytext.Shorten(v.GetField(), maxText), Description: keytext.Shorten(v.GetDescription(), maxText)})
			}
			details = append(details, violations)
		case protoadapt.MessageV1:
			details = append(details, detail)
		}
	}

	return withDetails(status.New(s.Code(), message), details...)
}
