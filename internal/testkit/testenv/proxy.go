package testenv

import (
	"bytes"
	"io"
	"net/http"
)

// BufferRequests reads each request's body before it calls a reverse proxy. Otherwise the proxy's server can close the body
// as the response begins, while the proxy is still reading it, and the proxy then cuts the response short.
func BufferRequests(proxy http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(r.Body)
		if err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}

		buffered := r.Clone(r.Context())
		buffered.Body = io.NopCloser(bytes.NewReader(body))
		proxy.ServeHTTP(w, buffered)
	})
}
