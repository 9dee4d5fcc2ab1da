package brokerauth

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/config"
)

// A rotatingEndpoint is a token endpoint that rotates refresh tokens. It accepts each refresh token only once, and the
// next refresh token is the old one plus "+". The access token is "SCOPE:REFRESH_TOKEN", taken from the request.
type rotatingEndpoint struct {
	url   string
	spent sync.Map
}

// newRotatingEndpoint starts a rotatingEndpoint that calls beforeResponse between accepting a refresh token and responding.
func newRotatingEndpoint(t *testing.T, beforeResponse func(token string)) *rotatingEndpoint {
	t.Helper()
	e := new(rotatingEndpoint)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		token := r.PostFormValue("refresh_token")
		if _, again := e.spent.LoadOrStore(token, true); again {
			w.WriteHeader(http.StatusBadRequest)
			_ = json.NewEncoder(w).Encode(map[string]any{"error": "invalid_grant"})
			return
		}
		beforeResponse(token)
		_ = json.NewEncoder(w).Encode(map[string]any{"access_token": r.PostFormValue("scope") + ":" + token, "refresh_token": token + "+"})
	}))
	t.Cleanup(server.Close)
	e.url = uniqueURL(server)
	return e
}

// uniqueURL appends a random path to the server's URL. coordsvc remembers rotated refresh tokens globally, by endpoint
// URL. Without the random path, a test could inherit the tokens of an earlier test whose server had the same port.
func uniqueURL(server *httptest.Server) string { return server.URL + "/" + rand.Text() }

// cluster returns a new token source, like the one that coordsvc has for each Kafka cluster. It uses this endpoint, and
// reads its refresh token from the file.
func (e *rotatingEndpoint) cluster(t *testing.T, scope, file string) *tokens {
	t.Helper()
	return startTokens(t, &config.KafkaOAuth{TokenEndpointURL: e.url, ClientID: "orders", Scope: scope, RefreshTokenFile: file}, noLog)
}

func requireToken(t *testing.T, cluster *tokens, want string) {
	t.Helper()
	got, err := cluster.current(t.Context())
	require.NoError(t, err)
	require.Equal(t, want, got)
}

func TestClustersShareARotatingRefreshToken(t *testing.T) {
	f := newTestDir(t)
	endpoint := newRotatingEndpoint(t, func(string) {})
	file := f.write("token", []byte("a"))
	eu := endpoint.cluster(t, "eu", file)
	requireToken(t, eu, "eu:a")
	us := endpoint.cluster(t, "us", file) // starts after eu has used up the token in the file
	copied := endpoint.cluster(t, "copied", f.write("copy", []byte("a")))
	requireToken(t, us, "us:a+")
	requireToken(t, eu, "eu:a++")
	requireToken(t, endpoint.cluster(t, "own", f.write("own", []byte("z"))), "own:z")
	requireToken(t, newRotatingEndpoint(t, func(string) {}).cluster(t, "elsewhere", file), "elsewhere:a")

	f.write("token", []byte("b"))
	requireToken(t, us, "us:b")
	requireToken(t, eu, "eu:b+")
	requireToken(t, copied, "copied:a+++")
	f.write("token", nil) // an empty file is ignored, so the token from before stays in use
	requireToken(t, us, "us:b++")
}

func TestRefreshTokenIsUsedOnlyOnceIfSeveralClustersLogInConcurrently(t *testing.T) {
	endpoint := newRotatingEndpoint(t, func(string) {})
	file := newTestDir(t).write("token", []byte("a"))
	var all sync.WaitGroup
	for range 8 {
		cluster := endpoint.cluster(t, "", file)
		for range 3 {
			all.Go(func() {
				_, err := cluster.current(t.Context())
				assert.NoError(t, err)
			})
		}
	}
	all.Wait()
}

func TestCancelingALoginDoesNotLoseTheNewRefreshToken(t *testing.T) {
	for name, test := range map[string]struct{ fileMeanwhile, want string }{
		"same file": {"a", "us:a+"},
		"new file":  {"b", "us:b"},
	} {
		t.Run(name, func(t *testing.T) {
			dial, cancel := context.WithCancel(t.Context())
			dialEnded := make(chan struct{})
			endpoint := newRotatingEndpoint(t, func(string) {
				cancel()
				<-dialEnded
			})
			f := newTestDir(t)
			file := f.write("token", []byte("a"))
			eu := endpoint.cluster(t, "eu", file)

			_, err := eu.current(dial)
			f.write("token", []byte(test.fileMeanwhile))
			close(dialEnded)

			require.EqualError(t, err, "token endpoint "+endpoint.url+": context canceled")
			requireToken(t, endpoint.cluster(t, "us", file), test.want)
			_, err = eu.current(t.Context())
			require.NoError(t, err)
		})
	}
}

func TestUnexpiredTokenIsUsedIfTheDialIsCanceledDuringATokenRefresh(t *testing.T) {
	dial, cancel := context.WithCancel(t.Context())
	endpoint := newRotatingEndpoint(t, func(token string) {
		if strings.HasSuffix(token, "+") {
			cancel()
			<-t.Context().Done()
		}
	})
	eu := endpoint.cluster(t, "eu", newTestDir(t).write("token", []byte("a")))
	requireToken(t, eu, "eu:a")

	eu.token.Expiry = time.Now().Add(time.Hour)
	got, err := eu.current(dial)
	require.NoError(t, err)
	require.Equal(t, "eu:a", got)
}

func TestRotatedRefreshTokenIsKeptIfTheAccessTokenIsInvalid(t *testing.T) {
	endpoint := newRotatingEndpoint(t, func(string) {})
	file := newTestDir(t).write("token", []byte("a"))
	_, err := endpoint.cluster(t, "\x01", file).current(t.Context())
	require.ErrorContains(t, err, "control character")
	requireToken(t, endpoint.cluster(t, "us", file), "us:a+")
}
