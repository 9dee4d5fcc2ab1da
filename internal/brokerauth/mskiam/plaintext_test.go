package mskiam

import (
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/url"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/config"
	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
)

// The test only judges the URLs, and sends nothing.
func TestCredentialsTravelUnencryptedOnlyWithinTheHost(t *testing.T) {
	for _, proxy := range []string{"", "http://proxy.example:3128"} {
		kafkatest.SetProxy(t, "HTTP_PROXY", proxy)
		for endpoint, isRefused := range map[string]bool{
			"https://sts.example":   false,
			"http://127.0.0.1:4566": false,
			"http://169.254.170.2":  proxy != "",
			"http://[fd00:ec2::23]": proxy != "",
			"http://sts.example":    true,
			"http://192.0.2.1":      true,
		} {
			u, err := url.Parse(endpoint)
			require.NoError(t, err)
			require.Equal(t, isRefused, new(source).checkPlaintext(u) != nil, "%s through %q", endpoint, proxy)
		}
	}
}

func TestHTTPProxySeesARequestForCredentialsOnlyWithConsent(t *testing.T) {
	startFakeAWS(t)
	var requests atomic.Int32
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		requests.Add(1)
		w.WriteHeader(http.StatusForbidden)
	}))
	t.Cleanup(proxy.Close)
	kafkatest.SetProxy(t, "HTTP_PROXY", proxy.URL)
	t.Setenv("AWS_ENDPOINT_URL_STS", kafkatest.BehindProxy(t, "http"))

	for _, isAccepted := range []bool{false, true} {
		s, err := New(config.KafkaAWS{RoleARN: aRole, AllowPlaintext: isAccepted}, nil, slog.New(slog.DiscardHandler))
		require.NoError(t, err)
		_, err = s.Message(t.Context(), mskHost)

		require.Error(t, err)
		require.Equal(t, isAccepted, requests.Load() > 0)
		if !isAccepted {
			require.ErrorContains(t, err, "the AWS credentials would be sent unencrypted")
			require.NotErrorIs(t, err, ErrOutage)
		}
	}
}
