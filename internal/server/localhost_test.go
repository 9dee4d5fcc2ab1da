package server

import (
	"context"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/telemetry"
)

func TestLocalhostMeansBothLoopbackAddresses(t *testing.T) {
	for name, c := range map[string]struct {
		address string
		ipv6    error // the result of listening on ::1
		want    []string
	}{
		"both":              {address: "localhost:8080", want: []string{"127.0.0.1:8080", "[::1]:8080"}},
		"no IPv6":           {address: "localhost:8080", ipv6: syscall.EADDRNOTAVAIL, want: []string{"127.0.0.1:8080"}},
		"::1 is taken":      {address: "localhost:8080", ipv6: syscall.EADDRINUSE},
		"only IPv4 is set":  {address: "127.0.0.1:8080", want: []string{"127.0.0.1:8080"}},
		"all addresses set": {address: ":8080", want: []string{":8080"}},
	} {
		t.Run(name, func(t *testing.T) {
			var opened []string
			listen := func(network, address string) (net.Listener, error) {
				if address == "[::1]:8080" && c.ipv6 != nil {
					return nil, c.ipv6
				}
				opened = append(opened, address)
				return net.Listen(network, "127.0.0.1:0")
			}
			listeners, err := listenAt(listen, c.address)
			if c.want == nil {
				require.ErrorIs(t, err, c.ipv6)
				return
			}
			require.NoError(t, err)
			require.Equal(t, c.want, opened)
			for _, l := range listeners {
				require.NoError(t, l.Close())
			}
		})
	}
}

func TestServerAnswersOnEveryListenerOfAPort(t *testing.T) {
	r := start(t, &fakeService{}, func(cfg *Config) {
		cfg.HTTPAddress = "localhost:8080"
		cfg.Listen = func(network, _ string) (net.Listener, error) { return net.Listen(network, "127.0.0.1:0") }
	})
	require.Len(t, r.restListeners, 2)
	for _, l := range r.restListeners {
		require.Equal(t, http.StatusOK, r.doAt(t, l.Addr(), "GET", "/v1/coordinators/GROUP/a", "").status)
	}
}

func TestConfigzAnswersOnlyOnLoopback(t *testing.T) {
	page := adminPages(Config{Settings: []byte(`["kafka-admin"]`)})["/configz"]
	for local, want := range map[string]int{
		"127.0.0.1:8081": 200, "[::1]:8081": 200, "[::ffff:127.0.0.1]:8081": 200, "192.0.2.1:8081": 403, "[2001:db8::1]:8081": 403,
	} {
		ctx := context.WithValue(t.Context(), http.LocalAddrContextKey, net.TCPAddrFromAddrPort(netip.MustParseAddrPort(local)))
		request := httptest.NewRequestWithContext(ctx, http.MethodGet, "http://localhost/configz", nil)
		request.RemoteAddr = "127.0.0.6:40000" // as behind a sidecar
		response := httptest.NewRecorder()
		page(response, request)

		require.Equal(t, want, response.Code, local)
		if want != http.StatusOK {
			require.NotContains(t, response.Body.String(), "kafka-admin")
		}
	}
}

func TestOnlyProbesAndMetricsAnswerForTheNameOfAWebSite(t *testing.T) {
	isLocalName := map[string]bool{
		"localhost": true, "LocalHost.:80": true, "app.localhost:80": true, "127.0.0.1:80": true, "[::1]:80": true, "192.0.2.1": true,
		"page.example:80": false, "localhost.page.example": false, "127.0.0.1.page.example": false, "notlocalhost": false,
	}
	for _, onlyLocalNames := range []bool{true, false} {
		r := start(t, &fakeService{}, func(cfg *Config) {
			cfg.OnlyLocalNames = onlyLocalNames
			cfg.Metrics = telemetry.NewMetrics(telemetry.Build{}, false)
			cfg.Settings = []byte("[]")
		})
		for host, isLocal := range isLocalName {
			isRefused := func(at net.Addr, target string) bool {
				request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+at.String()+target, nil)
				require.NoError(t, err)
				request.Host = host
				request.Close = true
				response, err := http.DefaultTransport.RoundTrip(request)
				require.NoError(t, err)
				require.NoError(t, response.Body.Close())
				return response.StatusCode == http.StatusForbidden
			}

			for _, target := range []string{"/v1/coordinators/GROUP/a", "/console", "/docs"} {
				require.Equal(t, onlyLocalNames && !isLocal, isRefused(r.HTTPAddr(), target), "%s%s", host, target)
			}
			require.Equal(t, !isLocal, isRefused(r.AdminAddr(), "/configz"), host)
			for _, target := range []string{"/livez", "/readyz", "/metrics"} {
				require.False(t, isRefused(r.AdminAddr(), target), "%s%s", host, target)
			}
		}
	}
}
