package kafkatest

import (
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

// SetProxy makes variable the only setting about HTTP proxies in the environment, until the test ends.
func SetProxy(t testing.TB, variable, value string) {
	t.Helper()
	for _, name := range []string{"HTTP_PROXY", "HTTPS_PROXY", "NO_PROXY"} {
		t.Setenv(name, "")
		t.Setenv(strings.ToLower(name), "")
	}
	t.Setenv(variable, value)
}

// RefusingProxy starts an HTTP proxy that responds to everything with a status, and calls [SetProxy] with it.
func RefusingProxy(t testing.TB, variable string, status int) {
	t.Helper()
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(status) }))
	t.Cleanup(proxy.Close)
	SetProxy(t, variable, proxy.URL)
}

// BehindProxy returns the URL of a reserved port of this machine. Go uses no proxy for "localhost", but it does
// for the same name in upper case.
func BehindProxy(t testing.TB, scheme string) string {
	t.Helper()
	_, port, _ := net.SplitHostPort(ReserveAddr(t))
	return scheme + "://LOCALHOST:" + port
}
