package brokerauth

import (
	"bytes"
	"context"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/config"
	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
	"github.com/coordsvc/coordsvc/internal/testkit/oidctest"
	"github.com/coordsvc/coordsvc/pool"
)

func oauthSettings(endpoint, secret string) config.KafkaSASL {
	return config.KafkaSASL{Mechanism: pool.MechanismOAuthBearer, OAuth: config.KafkaOAuth{
		TokenEndpointURL: endpoint, ClientID: oidctest.ClientID, ClientSecret: secret, Scope: "openid profile",
		Extensions: []string{"logicalCluster=lkc-1", "identityPoolId=pool=2"},
	}}
}

func TestConcurrentLoginsShareOneTokenFetch(t *testing.T) {
	provider := oidctest.Start(t)
	logger, log := newLog()
	sasl, err := SASL(config.Kafka{SASL: oauthSettings(provider.TokenEndpoint(), oidctest.ClientSecret), TLS: config.KafkaTLS{Enabled: true}}, logger)
	require.NoError(t, err)
	require.Equal(t, map[string]string{"logicalCluster": "lkc-1", "identityPoolId": "pool=2"}, sasl.Extensions)

	var all sync.WaitGroup
	for range 20 {
		all.Go(func() {
			token, err := sasl.Credential(t.Context())
			if err != nil {
				t.Error(err)
				return
			}
			var claims struct {
				Iss, Sub string
			}
			text, err := base64.RawURLEncoding.DecodeString(strings.Split(token, ".")[1])
			if err != nil || json.Unmarshal(text, &claims) != nil || claims.Iss != provider.URL || claims.Sub != oidctest.ClientID {
				t.Errorf("%s %v", text, err)
			}
		})
	}
	all.Wait()

	require.Equal(t, 1, provider.Asked())
	require.NotContains(t, log.String(), oidctest.ClientSecret)
}

func TestUnexpiredOAuthTokenIsUsedWhileTheTokenEndpointFails(t *testing.T) {
	var broken atomic.Bool
	var asked atomic.Int64
	endpoint := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		asked.Add(1)
		if broken.Load() {
			w.Header().Set("Retry-After", "120") // keeps the backoff from ending during a slow test run
			http.Error(w, r.Header.Get("Authorization")+" is out of order hunter2", http.StatusServiceUnavailable)
			return
		}
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(map[string]any{"access_token": "one", "token_type": "bearer", "expires_in": 100})
	}))
	defer endpoint.Close()

	logger, log := newLog()
	settings := oauthSettings(endpoint.URL, "hunter2")
	now := time.Now()
	tokens := startTokens(t, &settings.OAuth, logger)
	token, err := tokens.current(t.Context())
	require.NoError(t, err)
	require.Equal(t, "one", token)
	require.WithinRange(t, tokens.freshTo, now.Add(80*time.Second), time.Now().Add(80*time.Second))

	broken.Store(true)
	tokens.freshTo = now
	for range 150 { // one login per broker
		token, err = tokens.current(t.Context())
		require.NoError(t, err, "the old token has not expired yet")
		require.Equal(t, "one", token)
	}
	require.Equal(t, 1, strings.Count(log.String(), "cannot fetch a new token for the brokers"))

	tokens.token.Expiry = now.Add(time.Second)
	_, err = tokens.current(t.Context())
	require.ErrorContains(t, err, "it answered 503 Service Unavailable")
	require.NotContains(t, err.Error()+log.String(), "hunter2")
	require.EqualValues(t, 2, asked.Load(), "no request is sent during the backoff")

	broken.Store(false)
	tokens.endpoint.backoff.Reset()
	_, err = tokens.current(t.Context())
	require.NoError(t, err)
}

func TestTokenEndpointErrorsCountAsOutagesOnlyIfTheyAreTemporary(t *testing.T) {
	serving := func(handler http.HandlerFunc) string {
		server := httptest.NewServer(handler)
		t.Cleanup(server.Close)
		return server.URL
	}
	answer := func(status int, code string) string {
		return serving(func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Type", "application/json")
			w.WriteHeader(status)
			_ = json.NewEncoder(w).Encode(map[string]string{"error": code})
		})
	}

	for name, test := range map[string]struct {
		endpoint string
		isOutage bool
	}{
		"500":                {answer(http.StatusInternalServerError, ""), true},
		"503":                {answer(http.StatusServiceUnavailable, ""), true},
		"429":                {answer(http.StatusTooManyRequests, "too_many_requests"), true},
		"400 for an outage":  {answer(http.StatusBadRequest, "temporarily_unavailable"), true},
		"refused connection": {"http://" + kafkatest.ReserveAddr(t), true},
		"closed connection":  {serving(func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }), true},
		"401":                {answer(http.StatusUnauthorized, "invalid_client"), false},
		"404":                {answer(http.StatusNotFound, ""), false},
		"500 for a refusal":  {answer(http.StatusInternalServerError, "invalid_client"), false},
		"unknown CA":         {newStrictEndpoint(t, true).URL, false},
		"no TLS":             {strings.Replace(answer(http.StatusOK, ""), "http:", "https:", 1), false},
	} {
		settings := oauthSettings(test.endpoint, "hunter2").OAuth
		_, err := startTokens(t, &settings, slog.New(slog.DiscardHandler)).current(t.Context())
		require.ErrorContains(t, err, "token endpoint "+test.endpoint, name)
		require.Equal(t, test.isOutage, pool.IsLoginOutage(err), "%s: %v", name, err)
		if test.isOutage {
			require.NotContains(t, err.Error(), "kafka.sasl", name)
		}
	}
}

func startTokens(t *testing.T, settings *config.KafkaOAuth, logger *slog.Logger) *tokens {
	t.Helper()
	tokens, err := newTokens(&config.Kafka{SASL: config.KafkaSASL{OAuth: *settings}}, logger)
	require.NoError(t, err)
	return tokens
}

func TestTokenFetchErrorsNameTheEndpointButNotTheSecret(t *testing.T) {
	provider := oidctest.Start(t)
	elsewhere := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { t.Error("the client followed a redirect with its secret") }))
	defer elsewhere.Close()
	answer := func(status int, body string) string {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Type", "application/json")
			w.Header().Set("Location", elsewhere.URL)
			w.WriteHeader(status)
			_, _ = w.Write([]byte(body))
		}))
		t.Cleanup(server.Close)
		return server.URL
	}
	silent := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		_, _ = new(bytes.Buffer).ReadFrom(r.Body)
		<-r.Context().Done()
	}))
	defer silent.Close()
	defer silent.CloseClientConnections() // the fetch keeps running after its caller has timed out

	for name, test := range map[string]struct{ endpoint, says string }{
		"wrong secret":             {provider.TokenEndpoint(), "it answered 4"},
		"wrong path":               {provider.URL + "/nothing", "it answered 404"},
		"refused":                  {"http://127.0.0.1:1/token", "connection refused"},
		"redirect":                 {answer(http.StatusTemporaryRedirect, ""), "it answered 307"},
		"error repeats the secret": {answer(http.StatusBadRequest, `{"error":"invalid_client","error_description":"hunter2+& is wrong"}`), `"invalid_client", "[secret] is wrong"`},
		"error repeats the encoded secret": {answer(http.StatusBadRequest, `{"error":"invalid_request","error_description":"client_secret=hunter2%2B%26 or `+
			base64.StdEncoding.EncodeToString([]byte(oidctest.ClientID+":hunter2%2B%26"))+`"}`), `"client_secret=[secret] or [secret]"`},
		"no token":                       {answer(http.StatusOK, `{"token_type":"bearer"}`), "access_token"},
		"no JSON":                        {answer(http.StatusOK, `hunter2+&`), "token endpoint"},
		"control character in the token": {answer(http.StatusOK, `{"access_token":"a\u0001b"}`), "control character"},
		"silence":                        {silent.URL, "deadline"},
	} {
		t.Run(name, func(t *testing.T) {
			sasl, err := SASL(config.Kafka{SASL: oauthSettings(test.endpoint, "hunter2+&"), TLS: config.KafkaTLS{Enabled: true}}, slog.New(slog.DiscardHandler))
			require.NoError(t, err)
			patience := 20 * time.Second
			if test.endpoint == silent.URL {
				patience = 300 * time.Millisecond
			}
			ctx, cancel := context.WithTimeout(t.Context(), patience)
			defer cancel()

			_, err = sasl.Credential(ctx)
			require.ErrorContains(t, err, test.says)
			require.ErrorContains(t, err, test.endpoint)
			require.NotContains(t, err.Error(), "hunter2")
			require.Equal(t, name == "refused" || name == "silence", pool.IsLoginOutage(err))
			require.Equal(t, 1, strings.Count(err.Error(), test.endpoint), "%v", err)
		})
	}
}

// strictEndpoint is a token endpoint that counts requests. Like many real endpoints, it accepts the client credentials in
// only one place: in the Authorization header if inHeader is true, and otherwise in the body.
type strictEndpoint struct {
	*httptest.Server
	inHeader  atomic.Bool
	asked     atomic.Int64
	audiences chan string // receives the audience of each successful request
}

func newStrictEndpoint(t *testing.T, overTLS bool) *strictEndpoint {
	t.Helper()
	e := &strictEndpoint{audiences: make(chan string, 10)}
	handler := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		e.asked.Add(1)
		w.Header().Set("Content-Type", "application/json")
		refuse := func(status int, code, description string) {
			w.WriteHeader(status)
			_ = json.NewEncoder(w).Encode(map[string]string{"error": code, "error_description": description})
		}

		id, secret, inHeader := r.BasicAuth()
		if !e.inHeader.Load() {
			id, secret = r.PostFormValue("client_id"), r.PostFormValue("client_secret")
		}
		switch {
		case e.inHeader.Load() != inHeader:
			refuse(http.StatusBadRequest, "invalid_request", "there is no client id")
		case id != oidctest.ClientID || secret != oidctest.ClientSecret:
			refuse(http.StatusUnauthorized, "invalid_client", "the secret is wrong")
		case r.PostFormValue("scope") == "typo":
			refuse(http.StatusBadRequest, "invalid_scope", "there is no scope typo")
		default:
			e.audiences <- r.PostFormValue("audience")
			_ = json.NewEncoder(w).Encode(map[string]any{"access_token": "one", "token_type": "bearer", "expires_in": 100})
		}
	})

	if overTLS {
		e.Server = httptest.NewTLSServer(handler)
	} else {
		e.Server = httptest.NewServer(handler)
	}
	t.Cleanup(e.Close)
	return e
}

// fetchAndCount fetches a token, and returns how many requests that took.
func (e *strictEndpoint) fetchAndCount(t *testing.T, tokens *tokens) (requests int64, err error) {
	t.Helper()
	before := e.asked.Load()
	tokens.freshTo = time.Time{}
	_, err = tokens.endpoint.fetch(t.Context())
	return e.asked.Load() - before, err
}

func TestOAuthClientRemembersWhetherCredentialsGoInHeaderOrBody(t *testing.T) {
	endpoint := newStrictEndpoint(t, false)
	settings := oauthSettings(endpoint.URL, oidctest.ClientSecret).OAuth
	settings.Audience = "https://kafka.example"
	tokens := startTokens(t, &settings, slog.New(slog.DiscardHandler))

	for _, step := range []struct {
		inHeader bool
		requests int64
		fails    bool
	}{
		{false, 2, false}, // the client tries the header first
		{false, 1, false},
		{false, 1, false},
		{true, 1, true}, // the endpoint now wants the header, so the body fails once
		{true, 1, false},
		{true, 1, false},
	} {
		endpoint.inHeader.Store(step.inHeader)
		requests, err := endpoint.fetchAndCount(t, tokens)
		require.Equal(t, step.fails, err != nil, "%v", err)
		require.Equal(t, step.requests, requests)
		if err == nil {
			require.Equal(t, "https://kafka.example", <-endpoint.audiences)
		}
	}
}

// The OAuth client may send its credentials twice: first in the header, and then in the body. The test's endpoint reads
// only one of these places, so the other attempt fails with a misleading error about a missing client id. The client must
// report the real problem, which is the wrong scope or secret.
func TestOAuthErrorSaysWhetherTheScopeOrTheSecretIsWrong(t *testing.T) {
	for name, test := range map[string]struct {
		inHeader      bool
		secret, scope string
		requests      int64
		says          string
	}{
		"scope, header":  {true, oidctest.ClientSecret, "typo", 1, `"invalid_scope", "there is no scope typo"`},
		"scope, body":    {false, oidctest.ClientSecret, "typo", 2, `"invalid_scope", "there is no scope typo"`},
		"secret, header": {true, "hunter2", "", 2, `"invalid_client", "the secret is wrong"`},
		"secret, body":   {false, "hunter2", "", 2, `"invalid_client", "the secret is wrong"`},
	} {
		endpoint := newStrictEndpoint(t, false)
		endpoint.inHeader.Store(test.inHeader)
		settings := oauthSettings(endpoint.URL, test.secret).OAuth
		settings.Scope = test.scope
		requests, err := endpoint.fetchAndCount(t, startTokens(t, &settings, slog.New(slog.DiscardHandler)))
		require.ErrorContains(t, err, test.says, name)
		require.Equal(t, test.requests, requests, name)
	}
}

func TestCAFileForTheOAuthTokenEndpointIsReloadedWhenItChanges(t *testing.T) {
	f := newTestDir(t)
	endpoint := newStrictEndpoint(t, true)
	settings := oauthSettings(endpoint.URL, oidctest.ClientSecret).OAuth
	_, err := endpoint.fetchAndCount(t, startTokens(t, &settings, slog.New(slog.DiscardHandler)))
	require.ErrorContains(t, err, "certificate") // the rest of the message depends on the operating system

	settings.CAFile = f.write("ca.pem", kafkatest.NewAuthority(t, "another").PEM)
	tokens := startTokens(t, &settings, slog.New(slog.DiscardHandler))
	_, err = endpoint.fetchAndCount(t, tokens)
	require.ErrorContains(t, err, "add the CA to kafka.sasl.oauth.ca-file")
	f.write("ca.pem", pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: endpoint.Certificate().Raw}))
	_, err = endpoint.fetchAndCount(t, tokens)
	require.NoError(t, err, "the file is read again")

	require.NoError(t, os.Remove(settings.CAFile))
	_, err = SASL(config.Kafka{SASL: config.KafkaSASL{Mechanism: pool.MechanismOAuthBearer, OAuth: settings}}, slog.New(slog.DiscardHandler))
	require.ErrorContains(t, err, "kafka.sasl.oauth.ca-file: "+settings.CAFile+": cannot be read")
}

func TestTokenFetchErrorBlamesTheProxyIfTheProxyRefusesTheRequest(t *testing.T) {
	for scheme, says := range map[string]string{"https": "in https_proxy does not connect to", "http": "this response may come from the proxy"} {
		kafkatest.RefusingProxy(t, scheme+"_proxy", http.StatusForbidden)
		settings := oauthSettings(kafkatest.BehindProxy(t, scheme), oidctest.ClientSecret).OAuth
		endpoint, err := newTokenEndpoint(&config.Kafka{SASL: config.KafkaSASL{OAuth: settings}}, slog.New(slog.DiscardHandler))
		require.NoError(t, err)
		_, err = endpoint.fetch(t.Context())
		require.ErrorContains(t, err, says)
		require.NotContains(t, err.Error(), "check kafka.sasl.oauth.*")
	}
}

// If the OAuth token endpoint sends no expires_in field, the expiry time comes from the exp claim of the JWT.
func TestTokenExpiryComesFromTheJWTIfTheTokenEndpointReportsNone(t *testing.T) {
	expiry := time.Now().Add(time.Hour).Truncate(time.Second)
	payload, err := json.Marshal(map[string]any{"exp": expiry.Unix()})
	require.NoError(t, err)
	token := "e30." + base64.RawURLEncoding.EncodeToString(payload) + ".c2ln"
	var asked atomic.Int64
	endpoint := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		asked.Add(1)
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(map[string]any{"access_token": token, "token_type": "bearer"})
	}))
	defer endpoint.Close()
	settings := oauthSettings(endpoint.URL, "hunter2").OAuth
	tokens := startTokens(t, &settings, slog.New(slog.DiscardHandler))

	for range 3 {
		got, err := tokens.current(t.Context())
		require.NoError(t, err)
		require.Equal(t, token, got)
	}
	require.EqualValues(t, 1, asked.Load())
	require.WithinDuration(t, expiry, tokens.token.Expiry, 0)

	for _, opaque := range []string{"", "a.b", "a.!.c", "a.e30.c"} {
		require.Zero(t, expiryOf(opaque), opaque)
	}
}

// An endpoint may repeat the request's URL in its error. That error reaches the log and the callers of ListClusters, so
// it must not contain a secret from the query string.
func TestErrorsHideSecretsInTheQueryStringOfTheTokenEndpointURL(t *testing.T) {
	endpoint := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		w.WriteHeader(http.StatusBadRequest)
		_ = json.NewEncoder(w).Encode(map[string]any{"error": "invalid_scope", "error_description": r.RequestURI + " " + r.URL.Query().Get("code")})
	}))
	logger, _ := newLog()
	settings := oauthSettings(endpoint.URL+"/token?v=1&code=hunter2%2f", "other")
	tokens := startTokens(t, &settings.OAuth, logger)
	name := "token endpoint " + endpoint.URL + "/token?[redacted]: "
	_, err := tokens.current(t.Context())
	require.EqualError(t, err, name+`it answered 400 Bad Request, "invalid_scope", "/token?v=1&code=[secret] [secret]"; check kafka.sasl.oauth.*`)

	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	_, err = tokens.endpoint.fetch(ctx)
	require.EqualError(t, err, name+"context canceled")
	endpoint.Close()
}

func TestUnreachableSTSEndpointIsReportedAsAnAuthServiceOutage(t *testing.T) {
	t.Setenv("AWS_ENDPOINT_URL_STS", "http://"+kafkatest.ReserveAddr(t))
	t.Setenv("AWS_MAX_ATTEMPTS", "1")
	aws := config.KafkaAWS{Region: "eu-west-1", RoleARN: "arn:aws:iam::123456789012:role/reader"}
	sasl, err := SASL(config.Kafka{SASL: config.KafkaSASL{Mechanism: pool.MechanismAWSMSKIAM, AWS: aws}}, slog.New(slog.DiscardHandler))
	require.NoError(t, err)
	_, err = sasl.Sign(t.Context(), "kafka.test")
	require.True(t, pool.IsLoginOutage(err), "%v", err)
}
