package kafkaconn

import (
	"encoding/binary"
	"errors"

	"github.com/coordsvc/coordsvc/kafkawire"
)

// This file recognizes a proxy that can't reach its broker. A TCP proxy just closes the connection, but the Kafka proxy
// Kroxylicious first answers ApiVersions with UNKNOWN_SERVER_ERROR. That response doesn't show that the broker is alive.

// backendDials is the maximum number of times to dial a bootstrap address that leads to a proxy, if the proxy fails to
// reach a broker. Dialing again can help, because the proxy may choose a different broker for each connection.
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

// mayReachAnother reports whether to dial a bootstrap address again. That is worthwhile if the address is a proxy that has
// just failed to reach a broker, because the proxy may send the next connection to another broker that is running.
func (n *negotiation) mayReachAnother(err error, dials int) bool {
	return errors.Is(err, errNoBackend) && !n.d.Advertised && dials < backendDials
}
