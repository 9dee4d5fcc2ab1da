// Package outage tells the outage of a service that issues credentials from a refusal or a wrong setting, and spaces
// out the requests while the outage lasts.
package outage

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"

	"github.com/coordsvc/coordsvc/internal/envproxy"
)

// InStatus reports whether an HTTP status says that the same request may succeed later.
func InStatus(status int) bool {
	if status == http.StatusNotImplemented {
		return false
	}
	return status >= http.StatusInternalServerError || status == http.StatusTooManyRequests || status == http.StatusRequestTimeout
}

// InNetwork reports whether a request got no response for a cause that may pass. Failures of TLS last.
func InNetwork(err error) bool {
	if proxy := envproxy.Fault(err); proxy != nil {
		return !proxy.Lasting
	}
	if failed, ok := errors.AsType[*net.OpError](err); ok {
		return failed.Op == "dial" || failed.Op == "read" || failed.Op == "write" // TLS alerts have other names
	}
	var slow net.Error
	timedOut := errors.Is(err, context.DeadlineExceeded) || errors.As(err, &slow) && slow.Timeout()
	return timedOut || errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF)
}
