package rpc

import (
	"google.golang.org/grpc/codes"

	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/service"
)

// codeOf returns the gRPC code of a call that fails for the contract's reason. The HTTP status follows from that code.
func codeOf(c *service.Contract) codes.Code {
	if c.Kafka {
		return codeOfKafkaError(c.Code)
	}
	switch c.Reason {
	case service.ReasonUnsupportedKeyType, service.Reason(kafkawire.ErrUnsupportedVersion.Name()):
		return codes.Unimplemented
	case service.ReasonTopicMissing:
		return codes.NotFound
	case service.ReasonDeadlineExceeded:
		return codes.DeadlineExceeded
	case service.ReasonOverloaded:
		return codes.ResourceExhausted
	case service.ReasonInternal:
		return codes.Internal
	default:
		return codes.Unavailable
	}
}

func codeOfKafkaError(code kafkawire.ErrorCode) codes.Code {
	switch code {
	case kafkawire.ErrCoordinatorLoadInProgress, kafkawire.ErrCoordinatorNotAvailable:
		return codes.Unavailable
	case kafkawire.ErrGroupAuthorizationFailed, kafkawire.ErrTransactionalIDAuthorizationFailed, kafkawire.ErrClusterAuthorizationFailed:
		return codes.PermissionDenied
	case kafkawire.ErrInvalidGroupID, kafkawire.ErrInvalidRequest:
		return codes.InvalidArgument
	case kafkawire.ErrUnsupportedVersion:
		return codes.Unimplemented
	default:
		return codes.Unknown
	}
}
