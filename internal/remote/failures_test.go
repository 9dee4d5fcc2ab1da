package remote

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc/status"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/internal/apicodec"
	"github.com/coordsvc/coordsvc/internal/config"
	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
)

func TestProxyErrorsNameTheProxyAndSayWhetherToRetry(t *testing.T) {
	serve := func(start func(http.Handler) *httptest.Server, handle http.HandlerFunc) string {
		server := start(handle)
		t.Cleanup(server.Close)
		return server.Listener.Addr().String()
	}
	responds := func(code int) string {
		return serve(httptest.NewServer, func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(code) })
	}
	silent := serve(httptest.NewServer, func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() })
	blocksInTunnel := serve(httptest.NewServer, func(w http.ResponseWriter, _ *http.Request) {
		conn, _, _ := http.NewResponseController(w).Hijack()
		defer conn.Close()
		fmt.Fprint(conn, "HTTP/1.1 200 OK\r\n\r\n")
		conn.Read(make([]byte, 1<<16))
		fmt.Fprint(conn, "HTTP/1.1 403 Forbidden\r\n\r\n")
	})

	for _, c := range []struct {
		variable, scheme, address, says string
		retriable                       bool
	}{
		{"HTTPS_PROXY", "http", responds(403), "does not connect to LOCALHOST", false},
		{"https_proxy", "http", responds(407), "needs a login", false},
		{"HTTPS_PROXY", "http", responds(502), "(HTTP 502 Bad Gateway)", true},
		{"HTTPS_PROXY", "http", kafkatest.ReserveAddr(t), "cannot be used", true},
		{"HTTPS_PROXY", "https", responds(200), "does not use TLS; correct the scheme or the port in HTTPS_PROXY", false},
		{"HTTPS_PROXY", "https", serve(httptest.NewTLSServer, http.NotFound), "cannot be used (tls: failed to verify", false},
		{"HTTPS_PROXY", "http", silent, "in time; check the proxy", true},
		{"HTTPS_PROXY", "http", blocksInTunnel, "is not TLS", false},
		{"HTTP_PROXY", "http", responds(403), "HTTP 403 Forbidden; this response may come from the proxy", false},
		{"http_proxy", "http", responds(407), "needs a login", false},
		{"HTTP_PROXY", "http", responds(502), "HTTP 502 Bad Gateway; this response may come from the proxy", true},
	} {
		t.Run(c.says, func(t *testing.T) {
			kafkatest.SetProxy(t, c.variable, c.scheme+"://ada:s3cret@"+c.address)
			scheme := strings.TrimSuffix(strings.ToLower(c.variable), "_proxy")
			timeout := time.Minute
			if c.address == silent {
				timeout = time.Second
			}
			client, err := New(&config.Terminal{Server: config.Choice{Value: kafkatest.BehindProxy(t, scheme)}}, timeout, "test", nil)
			require.NoError(t, err)
			defer client.Close()

			_, err = client.ListClusters(t.Context(), &coordsvcv1.ListClustersRequest{})
			require.ErrorContains(t, err, c.says)
			require.ErrorContains(t, err, "the proxy "+c.scheme+"://"+c.address+" in "+c.variable)
			require.NotRegexp(t, "s3cret|write http://|--ca-file|the service (runs|is running)", err.Error())
			require.Equal(t, fmt.Sprint(c.retriable), apicodec.Detail[errdetails.ErrorInfo](status.Convert(err)).GetMetadata()["retriable"])
		})
	}
}
