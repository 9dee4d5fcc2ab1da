package kafkaconn

import (
	"errors"
	"fmt"
	"io"

	"github.com/coordsvc/coordsvc/kafkawire"
)

// A hangUpError says that the peer closed or reset the connection during a request.
type hangUpError struct {
	error
	api kafkawire.APIKey
}

func (e *hangUpError) Unwrap() error { return e.error }

// hungUp returns the error for a request during which the peer closed or reset the connection. The error records the
// request's API, for [ClosedOn].
func (c *Conn) hungUp(api kafkawire.APIKey, err error) error {
	cause := ioCause(c.addr, err)
	if errors.Is(err, io.EOF) {
		cause = fmt.Errorf("the broker closed the connection instead of answering%s", c.partialNote())
	}

	hasNegotiated := c.ready || c.session.Mechanism != ""
	if hasNegotiated && api != kafkawire.APIKeyAPIVersions {
		cause = fmt.Errorf("%w%s", cause, orProxyLacksVersion)
	}

	return &hangUpError{cause, api}
}

// orProxyLacksVersion adds a second possible cause to the message about a closed connection. Some proxies forward the
// broker's list of API versions unchanged, but close the connection if a request uses a version that they can't parse.
const orProxyLacksVersion = ", or a proxy doesn't support this API version"

// ClosedOn reports whether err means that the peer hung up during a request, and if so returns that request's API. It
// returns false for errors that blame the hang-up on SASL, such as [ErrLoginClosed].
func ClosedOn(err error) (api kafkawire.APIKey, closed bool) {
	hangUp, closed := errors.AsType[*hangUpError](err)

	// Suppose that the peer hangs up on ApiVersions, and a later attempt with Metadata times out. A [Causes] error then
	// holds both failures. Reporting a hang-up on ApiVersions would describe the wrong attempt, so return false.
	if !closed || errors.As(err, new(Causes)) {
		return 0, false
	}
	return hangUp.api, true
}

// IsEssential reports whether every Kafka client needs this API. A proxy may block any other API by closing the
// connection, even though the broker is healthy.
func IsEssential(api kafkawire.APIKey) bool {
	switch api {
	case kafkawire.APIKeyAPIVersions, kafkawire.APIKeySaslHandshake, kafkawire.APIKeySaslAuthenticate,
		kafkawire.APIKeyMetadata, kafkawire.APIKeyFindCoordinator:
		return true
	default:
		return false
	}
}
