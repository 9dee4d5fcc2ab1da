package auth

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/dns/dnstest"
)

func TestJWKSFetchToleratesSlowDNSAndReportsUnresponsiveDNS(t *testing.T) {
	server := httptest.NewServer(http.NotFoundHandler())
	defer server.Close()

	synctest.Test(t, func(t *testing.T) {
		set := newKeySet(strings.Replace(server.URL, "127.0.0.1", "localhost", 1), nil, defaultKeyTimes)

		set.lookupHost = dnstest.Slow(2*defaultKeyTimes.timeout, "127.0.0.1")
		_, err := set.fetch(t.Context())
		require.ErrorContains(t, err, "returned 404", "the request must reach the server")

		set.lookupHost = dnstest.Dead
		_, err = set.fetch(t.Context())
		require.ErrorContains(t, err, "DNS did not resolve localhost")
	})
}
