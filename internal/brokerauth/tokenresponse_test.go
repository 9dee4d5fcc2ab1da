package brokerauth

import (
	"fmt"
	"log/slog"
	"math"
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

func TestTokenLifetimeMayHaveAFraction(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", r.URL.Query().Get("type"))
		fmt.Fprintf(w, `{"access_token": "a<&>b", "expires_in": %s}`, r.URL.Path[1:])
	}))
	defer server.Close()

	synctest.Test(t, func(t *testing.T) {
		for _, contentType := range []string{"application/json", "text/plain"} {
			fetch := func(lifetime string) (*tokens, string, error) {
				settings := oauthSettings(server.URL+"/"+lifetime+"?type="+contentType, "hunter2")
				tokens := startTokens(t, &settings.OAuth, slog.New(slog.DiscardHandler))
				token, err := tokens.current(t.Context())
				return tokens, token, err
			}

			for lifetime, seconds := range map[string]time.Duration{
				"1799": 1799, "1799.730214": 1799, `"1799.7"`: 1799, "1.8e3": 1800, "0.4": 1, "-2.5": -2, "1e30": math.MaxInt32,
			} {
				tokens, token, err := fetch(lifetime)
				require.NoError(t, err, lifetime)
				require.Equal(t, "a<&>b", token)
				require.Equal(t, seconds*time.Second, time.Until(tokens.token.Expiry), lifetime)
			}

			tokens, _, err := fetch("null")
			require.NoError(t, err)
			require.Zero(t, tokens.token.Expiry)
			_, _, err = fetch(`"soon"`)
			require.ErrorContains(t, err, "cannot parse")
		}
	})
}

func TestTokenResponseMayBeAForm(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprint(w, "access_token=one&expires_in=100")
	}))
	defer server.Close()

	settings := oauthSettings(server.URL, "hunter2")
	requireToken(t, startTokens(t, &settings.OAuth, slog.New(slog.DiscardHandler)), "one")
}
