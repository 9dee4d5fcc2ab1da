// Package outage handles outages of the services that issue credentials: a token endpoint, AWS or a KDC. An outage is a
// temporary failure, as opposed to a refusal or a wrong setting. The package recognizes outages, and spaces out the
// requests while an outage lasts.
package outage

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"

	"github.com/coordsvc/coordsvc/internal/envproxy"
)

// InStatus reports whether an HTTP status indicates an outage, which means that the same request may succeed later.
func InStatus(status int) bool {
	if status == http.StatusNotImplemented {
		return false
	}
	return status >= http.StatusInternalServerError || status == http.StatusTooManyRequests || status == http.StatusRequestTimeout
}

// InNetwork reports whether err is a network failure that may be temporary, such as a timeout or a refused connection.
// A TLS alert or an invalid certificate doesn't count, because it doesn't go away by itself.
func InNetwork(err error) bool {
	if proxy := envproxy.Fault(err); proxy != nil {
		return !proxy.Lasting
	}
	if failed, ok := errors.AsType[*net.OpError](err); ok {
		return failed.Op == "dial" || failed.Op == "read" || failed.Op == "write" // a TLS alert has a different Op
	}
	var slow net.Error
	timedOut := errors.Is(err, context.DeadlineExceeded) || errors.As(err, &slow) && slow.Timeout()
	return timedOut || errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF)
}
