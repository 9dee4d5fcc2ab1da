package mskiam

import (
	"context"
	"errors"
	"time"

	"github.com/aws/smithy-go/middleware"
	smithyhttp "github.com/aws/smithy-go/transport/http"

	"github.com/coordsvc/coordsvc/internal/brokerauth/outage"
)

// A finalError is the failure of a request that the SDK must not repeat.
type finalError struct {
	error
	retryAfter time.Duration
}

func (e *finalError) Unwrap() error { return e.error }

// RetryableError tells the SDK not to retry the request.
func (*finalError) RetryableError() bool { return false }

// limitRetries adds middleware that stops the SDK from retrying a failed request in two cases: if an earlier attempt
// has already shown that AWS has an outage, or if the response has a Retry-After header, which the SDK would ignore. If the
// failure is temporary (see isOutage), s.backoff then decides when to try again.
func (s *source) limitRetries(stack *middleware.Stack) error {
	limit := func(ctx context.Context, in middleware.DeserializeInput, next middleware.DeserializeHandler) (middleware.DeserializeOutput, middleware.Metadata, error) {
		out, metadata, err := next.HandleDeserialize(ctx, in)
		if err == nil {
			return out, metadata, nil
		}
		final := &finalError{error: err}
		if response, ok := out.RawResponse.(*smithyhttp.Response); ok {
			final.retryAfter = outage.RetryAfter(response.Header)
		}
		if final.retryAfter > 0 || s.backoff.InOutage() {
			err = final
		}
		return out, metadata, err
	}
	return stack.Deserialize.Add(middleware.DeserializeMiddlewareFunc("LimitRetries", limit), middleware.Before)
}

// retryAfter returns the pause that AWS has asked for, or 0.
func retryAfter(err error) time.Duration {
	if final, ok := errors.AsType[*finalError](err); ok {
		return final.retryAfter
	}
	return 0
}
