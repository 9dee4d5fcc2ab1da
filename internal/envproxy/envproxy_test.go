package envproxy

import (
	"context"
	"net"
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
)

func TestProxyDescriptionNamesTheURLAndTheEnvironmentVariable(t *testing.T) {
	kafkatest.SetProxy(t, "HTTPS_PROXY", "ada:s3cret@upper:1")
	require.Equal(t, " (through the proxy http://upper:1 in HTTPS_PROXY)", Route("https://service"))
	require.Empty(t, Route("http://service"))
	require.Empty(t, Route("https://localhost"))
	t.Setenv("https_proxy", "socks5://lower:1")
	require.Equal(t, " (through the proxy socks5://lower:1 in https_proxy)", Route("https://service"))
	t.Setenv("NO_PROXY", "service")
	require.Empty(t, Route("https://service"))
	t.Setenv("no_proxy", "other")
	require.NotEmpty(t, Route("https://service"))
}

func TestProxyErrorsOmitTheUsernameAndPassword(t *testing.T) {
	transport := &http.Transport{DialContext: func(_ context.Context, _, address string) (net.Conn, error) {
		return nil, &net.DNSError{Err: "no such host", Name: address, IsNotFound: true}
	}}
	Use(transport)
	const garbled = "the proxy in HTTPS_PROXY is not a valid URL; escape special characters of the user and the password"

	for value, want := range map[string]string{
		"http://ada:s3cret@proxy:1":  "the proxy http://proxy:1 in HTTPS_PROXY cannot be used (lookup proxy:1: no such host); check the proxy, or correct HTTPS_PROXY",
		"http://ada:123/456@proxy:1": garbled,
		"http://ada:123#456@proxy:1": garbled,
		"http://ada:s3?cret@proxy:1": garbled,
		"ada:s3/cret@proxy:1":        garbled,
	} {
		kafkatest.SetProxy(t, "HTTPS_PROXY", value)
		_, err := (&http.Client{Transport: transport}).Get(kafkatest.BehindProxy(t, "https")) //nolint:bodyclose // there is no response
		fault := Fault(err)
		require.NotNil(t, fault, value)
		require.EqualError(t, fault, want)
	}
}
