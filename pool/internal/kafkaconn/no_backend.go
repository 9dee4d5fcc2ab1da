package kafkaconn

import (
	"encoding/binary"
	"errors"

	"github.com/coordsvc/coordsvc/kafkawire"
)

// This file recognizes a proxy that can't reach its broker. A TCP proxy just closes the connection, but the Kafka proxy
// Kroxylicious first answers ApiVersions with UNKNOWN_SERVER_ERROR. That response doesn't show that the broker is alive.

// backendDials is the maximum number of times to dial a bootstrap address whose proxy can't reach a broker. The proxy may
// choose another broker for each connection.
const backendDials = 5

var errNoBackend = Advise(errors.New("a proxy probably can't reach the broker, because ApiVersions returned UNKNOWN_SERVER_ERROR"),
	"check that the broker is running, and read the proxy's log")

// lacksBackend reports whether a frame comes from a proxy that can't reach its broker. The sign is UNKNOWN_SERVER_ERROR
// in response to ApiVersions, on a connection that is not ready yet. In all versions of ApiVersions, the error code
// directly follows the correlation id.
func (c *Conn) lacksBackend(key kafkawire.APIKey, id int32, frame []byte) bool {
	const idBytes, codeBytes = 4, 2
	if c.ready || key != kafkawire.APIKeyAPIVersions || len(frame) < idBytes+codeBytes {
		return false
	}

	isOurs := int32(binary.BigEndian.Uint32(frame)) == id
	code := kafkawire.ErrorCode(binary.BigEndian.Uint16(frame[idBytes:]))
	return isOurs && code == kafkawire.ErrUnknownServerError
}

// mayReachAnother reports whether to dial a bootstrap address again after its proxy could not reach a broker. For the
// next connection, the proxy may choose a broker that is running.
func (n *negotiation) mayReachAnother(err error, dials int) bool {
	return errors.Is(err, errNoBackend) && !n.d.Advertised && dials < backendDials
}
