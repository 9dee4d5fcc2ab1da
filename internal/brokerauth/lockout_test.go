package brokerauth

import (
	"fmt"
	"log/slog"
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

// An errorResponse is the HTTP status and the OAuth error code of a token response.
type errorResponse struct {
	status int
	code   string
}

// A passwordEndpoint issues tokens for the password "right", or for the client secret "right". It answers other requests
// with an error, which depends on where the client secret is.
type passwordEndpoint struct {
	inHeader, inBody errorResponse
	url              string
	dir              testDir
	requests         atomic.Int64
	acceptsAll       atomic.Bool
}

func (e *passwordEndpoint) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	e.requests.Add(1)
	w.Header().Set("Content-Type", "application/json")
	_, secret, hasHeader := r.BasicAuth()
	if r.FormValue("password") == "right" || secret == "right" || e.acceptsAll.Load() {
		fmt.Fprint(w, `{"access_token": "token"}`)
		return
	}
	response := e.inBody
	if hasHeader {
		response = e.inHeader
	}
	w.WriteHeader(response.status)
	fmt.Fprintf(w, `{"error": %q}`, response.code)
}

func withPasswordEndpoint(t *testing.T, inHeader, inBody errorResponse, test func(*testing.T, *passwordEndpoint)) {
	t.Run(fmt.Sprint(inHeader, inBody), func(t *testing.T) {
		e := &passwordEndpoint{inHeader: inHeader, inBody: inBody, dir: newTestDir(t)}
		server := httptest.NewServer(e)
		defer server.Close()
		e.url = uniqueURL(server)
		synctest.Test(t, func(t *testing.T) { test(t, e) })
	})
}

func (e *passwordEndpoint) cluster(t *testing.T, username, scope string) *tokens {
	return startTokens(t, &config.KafkaOAuth{
		TokenEndpointURL: e.url, ClientID: "app", ClientSecretFile: e.dir.write("secret", []byte("wrong-secret")), Scope: scope,
		Username: username, PasswordFile: e.dir.write("password", []byte("hunter2")),
	}, slog.New(slog.DiscardHandler))
}

// isAsked reports whether a failing login sends a request to the endpoint.
func (e *passwordEndpoint) isAsked(t *testing.T, cluster *tokens) bool {
	t.Helper()
	before := e.requests.Load()
	_, err := cluster.current(t.Context())
	require.Error(t, err)
	require.NotContains(t, err.Error(), "hunter2")
	return e.requests.Load() > before
}

func TestRefusedPasswordIsHeldBackButANewOneIsTriedAtOnce(t *testing.T) {
	denied, wrongStyle := errorResponse{401, "access_denied"}, errorResponse{401, invalidClient}
	for _, responses := range [][2]errorResponse{
		{{400, invalidGrant}}, {{401, invalidGrant}}, {{403, invalidGrant}}, {{500, invalidGrant}}, {{200, invalidGrant}},
		{denied, denied}, {denied, wrongStyle}, {wrongStyle, denied}, {{400, "invalid_request"}, {400, "invalid_request"}},
	} {
		withPasswordEndpoint(t, responses[0], responses[1], func(t *testing.T, e *passwordEndpoint) {
			cluster := e.cluster(t, "alice", "")
			for range 2 {
				require.True(t, e.isAsked(t, cluster))
				time.Sleep(refusalPause - time.Second)
				require.False(t, e.isAsked(t, cluster))
				time.Sleep(time.Second)
			}
			_, err := cluster.current(t.Context())
			require.ErrorIs(t, err, pool.ErrLoginPaused)
			require.False(t, pool.IsLoginOutage(err))

			e.dir.write("password", []byte("right"))
			requireToken(t, cluster, "token")
		})
	}
}

func TestFailureThatIsNotAboutThePasswordStartsNoPause(t *testing.T) {
	for _, responses := range [][2]errorResponse{
		{{503, ""}}, {{429, ""}}, {{404, ""}}, {{302, ""}}, {{400, "temporarily_unavailable"}}, {{400, "invalid_scope"}},
		{{500, ""}, {500, ""}}, {{401, invalidClient}, {401, invalidClient}}, {{401, ""}, {503, ""}}, {{401, ""}, {400, "invalid_scope"}},
	} {
		withPasswordEndpoint(t, responses[0], responses[1], func(t *testing.T, e *passwordEndpoint) {
			cluster := e.cluster(t, "alice", "")
			require.True(t, e.isAsked(t, cluster))
			e.acceptsAll.Store(true)
			time.Sleep(time.Second) // the first pause in an outage
			requireToken(t, cluster, "token")
		})
	}
}

func TestFirstRefusalWithoutAnErrorCodeStartsAShortPause(t *testing.T) {
	withPasswordEndpoint(t, errorResponse{403, ""}, errorResponse{401, ""}, func(t *testing.T, e *passwordEndpoint) {
		cluster := e.cluster(t, "alice", "")
		for range 2 { // a success begins the count again
			e.acceptsAll.Store(false)
			for _, pause := range []time.Duration{doubtfulPause, refusalPause} {
				require.True(t, e.isAsked(t, cluster))
				time.Sleep(pause - time.Second)
				require.False(t, e.isAsked(t, cluster))
				time.Sleep(time.Second)
			}
			e.acceptsAll.Store(true)
			requireToken(t, cluster, "token")
		}
	})
}

func TestClustersShareOnlyTheRefusalsThatApplyToThem(t *testing.T) {
	withPasswordEndpoint(t, errorResponse{400, invalidGrant}, errorResponse{}, func(t *testing.T, e *passwordEndpoint) {
		require.True(t, e.isAsked(t, e.cluster(t, "alice", "a")))
		require.False(t, e.isAsked(t, e.cluster(t, "alice", "b")))
		require.True(t, e.isAsked(t, e.cluster(t, "bob", "a")))

		withoutUser := e.cluster(t, "", "a")
		require.True(t, e.isAsked(t, withoutUser))
		require.True(t, e.isAsked(t, withoutUser))
	})

	denied := errorResponse{401, "access_denied"}
	withPasswordEndpoint(t, denied, denied, func(t *testing.T, e *passwordEndpoint) {
		require.True(t, e.isAsked(t, e.cluster(t, "alice", "a")))
		require.True(t, e.isAsked(t, e.cluster(t, "alice", "b")))
		cluster := e.cluster(t, "alice", "a")
		require.False(t, e.isAsked(t, cluster))

		e.dir.write("secret", []byte("right"))
		requireToken(t, cluster, "token")
	})
}
