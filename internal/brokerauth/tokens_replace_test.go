package brokerauth

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"log/slog"
	"math"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/config"
	"github.com/coordsvc/coordsvc/pool"
)

// hourlyEndpoint issues tokens whose expires_in is one hour, whatever their exp claim says.
type hourlyEndpoint struct {
	exp, issued            atomic.Int64
	isDown, omitsExpiresIn atomic.Bool
}

func (e *hourlyEndpoint) ServeHTTP(w http.ResponseWriter, _ *http.Request) {
	if e.isDown.Load() {
		w.WriteHeader(http.StatusServiceUnavailable)
		return
	}
	claims := fmt.Appendf(nil, `{"jti":"%d","exp":%d}`, e.issued.Add(1), e.exp.Load())
	w.Header().Set("Content-Type", "application/json")
	response := map[string]any{"access_token": "e30." + base64.RawURLEncoding.EncodeToString(claims) + ".", "expires_in": 3600}
	if e.omitsExpiresIn.Load() {
		delete(response, "expires_in")
	}
	_ = json.NewEncoder(w).Encode(response)
}

// withHourlyEndpoint runs a test in simulated time. The endpoint runs outside it, because a listener would stop the clock.
func withHourlyEndpoint(t *testing.T, test func(*testing.T, *hourlyEndpoint, *pool.SASL)) {
	endpoint := &hourlyEndpoint{}
	server := httptest.NewServer(endpoint)
	defer server.Close()
	synctest.Test(t, func(t *testing.T) {
		sasl, err := SASL(config.Kafka{SASL: oauthSettings(server.URL, "hunter2")}, slog.New(slog.DiscardHandler))
		require.NoError(t, err)
		test(t, endpoint, sasl)
	})
}

func tokenOf(t *testing.T, sasl *pool.SASL) string {
	t.Helper()
	token, err := sasl.Credential(t.Context())
	require.NoError(t, err)
	return token
}

func TestTokenExpiresAtItsExpClaimAtTheLatest(t *testing.T) {
	start := time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC).Unix() // when simulated time begins
	for name, test := range map[string]struct {
		exp     int64
		keptFor time.Duration
	}{
		"before expires_in": {start + 100, 80 * time.Second},
		"after expires_in":  {start + 7200, 48 * time.Minute},
		"never":             {math.MaxInt64, 48 * time.Minute},
		"no claim":          {0, 48 * time.Minute},
		"already expired":   {start - 100, 10 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			withHourlyEndpoint(t, func(t *testing.T, endpoint *hourlyEndpoint, sasl *pool.SASL) {
				endpoint.exp.Store(test.exp)
				first := tokenOf(t, sasl)
				time.Sleep(test.keptFor - time.Second)
				require.Equal(t, first, tokenOf(t, sasl))
				time.Sleep(time.Second)
				require.NotEqual(t, first, tokenOf(t, sasl))
			})
		})
	}
}

func TestRejectedTokenIsReplacedAtMostEveryFiveMinutes(t *testing.T) {
	withHourlyEndpoint(t, func(t *testing.T, endpoint *hourlyEndpoint, sasl *pool.SASL) {
		first := tokenOf(t, sasl)
		for range 150 { // one login per broker
			sasl.Rejected(tokenOf(t, sasl))
		}
		time.Sleep(5*time.Minute - time.Second)
		second := tokenOf(t, sasl)
		require.EqualValues(t, 2, endpoint.issued.Load())

		time.Sleep(time.Second)
		third := tokenOf(t, sasl)
		require.NotEqual(t, second, third, "a rejection during the pause takes effect after it")

		time.Sleep(10 * time.Minute)
		sasl.Rejected(first)
		require.Equal(t, third, tokenOf(t, sasl), "the late rejection of an older token changes nothing")
	})
}

func TestRejectedTokenStaysInUseUntilTheEndpointIsBack(t *testing.T) {
	withHourlyEndpoint(t, func(t *testing.T, endpoint *hourlyEndpoint, sasl *pool.SASL) {
		first := tokenOf(t, sasl)
		endpoint.isDown.Store(true)
		sasl.Rejected(first)
		require.Equal(t, first, tokenOf(t, sasl))

		endpoint.isDown.Store(false)
		time.Sleep(time.Second)
		require.NotEqual(t, first, tokenOf(t, sasl))
	})
}

// If our clock is hours ahead, every token seems to have expired, although the brokers accept it.
func TestTokenThatArrivesExpiredOutlastsAnOutageUntilExpiresIn(t *testing.T) {
	withHourlyEndpoint(t, func(t *testing.T, endpoint *hourlyEndpoint, sasl *pool.SASL) {
		endpoint.exp.Store(time.Now().Add(-time.Hour).Unix())
		first := tokenOf(t, sasl)
		endpoint.isDown.Store(true)
		time.Sleep(59 * time.Minute)
		require.Equal(t, first, tokenOf(t, sasl))

		time.Sleep(time.Minute)
		_, err := sasl.Credential(t.Context())
		require.Error(t, err)
	})
}

func TestRejectedTokenWithoutALifetimeIsReplacedAtMostEveryFiveMinutes(t *testing.T) {
	withHourlyEndpoint(t, func(t *testing.T, endpoint *hourlyEndpoint, sasl *pool.SASL) {
		endpoint.omitsExpiresIn.Store(true)
		for range 150 { // one login per broker
			sasl.Rejected(tokenOf(t, sasl))
		}
		require.EqualValues(t, 2, endpoint.issued.Load())

		time.Sleep(5 * time.Minute)
		accepted := tokenOf(t, sasl)
		require.NotEqual(t, accepted, tokenOf(t, sasl), "an accepted token may expire at any time, so it isn't reused")
	})
}
