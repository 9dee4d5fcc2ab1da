package kafkatest

import (
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

// SetProxy clears the HTTP proxy environment variables and sets the given variable, until the test ends.
func SetProxy(t testing.TB, variable, value string) {
	t.Helper()
	for _, name := range []string{"HTTP_PROXY", "HTTPS_PROXY", "NO_PROXY"} {
		t.Setenv(name, "")
		t.Setenv(strings.ToLower(name), "")
	}
	t.Setenv(variable, value)
}

// RefusingProxy starts an HTTP proxy that responds to every request with the given status. It sets the named
// environment variable to the proxy's URL, as [SetProxy] does.
func RefusingProxy(t testing.TB, variable string, status int) {
	t.Helper()
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(status) }))
	t.Cleanup(proxy.Close)
	SetProxy(t, variable, proxy.URL)
}

// BehindProxy returns the URL of a reserved local port that Go's HTTP client reaches through the configured proxy. The
// host is "LOCALHOST", because Go bypasses the proxy for the lowercase name.
func BehindProxy(t testing.TB, scheme string) string {
	t.Helper()
	_, port, _ := net.SplitHostPort(ReserveAddr(t))
	return scheme + "://LOCALHOST:" + port
}
