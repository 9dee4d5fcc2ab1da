package brokerauth

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/testkit/testenv"
)

func TestTokenExpiresOnTimeAfterASystemSleepOrAClockRollback(t *testing.T) {
	var isDown atomic.Bool
	var fetches atomic.Int32
	endpoint := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if isDown.Load() {
			w.WriteHeader(http.StatusServiceUnavailable)
			return
		}

		claims := fmt.Appendf(nil, `{"jti":"%d","exp":%d}`, fetches.Add(1), time.Now().Add(time.Hour).Unix())
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(map[string]string{"access_token": "e30." + base64.RawURLEncoding.EncodeToString(claims) + "."})
	}))
	defer endpoint.Close()

	for name, after := range map[string]func(testing.TB, time.Time, time.Duration) time.Time{
		"the machine slept":           testenv.AfterSleep,
		"the wall clock was set back": testenv.AfterClockSetBack,
	} {
		t.Run(name, func(t *testing.T) {
			isDown.Store(false)
			settings := oauthSettings(endpoint.URL, "hunter2").OAuth
			tokens := startTokens(t, &settings, slog.New(slog.DiscardHandler))
			first, err := tokens.current(t.Context())
			require.NoError(t, err)

			tokenAfter := func(d time.Duration) (string, error) {
				tokens.freshTo = after(t, tokens.freshTo, d)
				tokens.token.Expiry = after(t, tokens.token.Expiry, d)
				return tokens.current(t.Context())
			}

			token, err := tokenAfter(10 * time.Minute)
			require.NoError(t, err)
			require.Equal(t, first, token, "a fresh token is kept")

			token, err = tokenAfter(time.Hour)
			require.NoError(t, err)
			require.NotEqual(t, first, token, "an expired token is replaced")

			isDown.Store(true)
			_, err = tokenAfter(time.Hour)
			require.ErrorContains(t, err, "503", "an expired token must not be used when the endpoint is down")
		})
	}
}
