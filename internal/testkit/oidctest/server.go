// Package oidctest has an identity provider for tests: the one of zitadel/oidc. It signs
// tokens with its own key and publishes that key.
package oidctest

import (
	"context"
	"encoding/json"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/go-jose/go-jose/v4"
	"github.com/zitadel/oidc/v3/example/server/exampleop"
	"github.com/zitadel/oidc/v3/example/server/storage"
	"github.com/zitadel/oidc/v3/pkg/op"
)

// The client that the provider knows. It is the audience and the subject of its own
// tokens.
const (
	ClientID     = "sid1"
	ClientSecret = "verysecret"
)

const (
	tokenPath = "/oauth/token"
	keysPath  = "/keys"
)

// Server is a running provider.
type Server struct {
	URL     string // the issuer
	storage *storage.Storage
	asked   atomic.Int64

	mu      sync.Mutex
	publish func(Key) []Key // nil: the provider's own response
}

// A Key is a public key as JSON, by field: kid, kty, alg.
type Key map[string]any

// Start runs a provider until the end of the test.
func Start(t testing.TB) *Server {
	t.Helper()
	listener := httptest.NewUnstartedServer(nil)
	s := &Server{URL: "http://" + listener.Listener.Addr().String()}
	s.storage = storage.NewStorage(storage.NewUserStore(s.URL))
	provider := exampleop.SetupServer(s.URL, jwtStorage{s.storage}, slog.New(slog.DiscardHandler), false)
	listener.Config.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case tokenPath:
			s.asked.Add(1)
		case keysPath:
			if s.changedKeys(w, provider, r) {
				return
			}
		}
		provider.ServeHTTP(w, r)
	})
	listener.Start()
	t.Cleanup(listener.Close)
	return s
}

// TokenEndpoint returns the URL that issues tokens.
func (s *Server) TokenEndpoint() string { return s.URL + tokenPath }

// Keys returns the URL of the public keys.
func (s *Server) Keys() string { return s.URL + keysPath }

// Asked returns the number of requests for a token.
func (s *Server) Asked() int { return int(s.asked.Load()) }

// Publish changes the keys that the provider publishes. change gets its own key.
func (s *Server) Publish(change func(own Key) []Key) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.publish = change
}

func (s *Server) changedKeys(w http.ResponseWriter, provider http.Handler, r *http.Request) bool {
	s.mu.Lock()
	change := s.publish
	s.mu.Unlock()
	if change == nil {
		return false
	}
	recorded := httptest.NewRecorder()
	provider.ServeHTTP(recorded, r)
	var set struct {
		Keys []Key `json:"keys"`
	}
	if err := json.Unmarshal(recorded.Body.Bytes(), &set); err != nil || len(set.Keys) != 1 {
		http.Error(w, "the provider has no single key", http.StatusInternalServerError)
		return true
	}
	_ = json.NewEncoder(w).Encode(map[string]any{"keys": change(set.Keys[0])})
	return true
}

// Sign signs claims with the provider's key. A header of nil is left out: kid and typ are
// set otherwise.
func (s *Server) Sign(t testing.TB, claims, headers map[string]any) string {
	t.Helper()
	own, err := s.storage.SigningKey(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	options := &jose.SignerOptions{}
	all := map[string]any{"kid": own.ID(), "typ": "JWT"}
	for name, value := range headers {
		all[name] = value
	}
	for name, value := range all {
		if value != nil {
			options.WithHeader(jose.HeaderKey(name), value)
		}
	}
	signer, err := jose.NewSigner(jose.SigningKey{Algorithm: own.SignatureAlgorithm(), Key: own.Key()}, options)
	if err != nil {
		t.Fatal(err)
	}
	payload, err := json.Marshal(claims)
	if err != nil {
		t.Fatal(err)
	}
	signed, err := signer.Sign(payload)
	if err != nil {
		t.Fatal(err)
	}
	token, err := signed.CompactSerialize()
	if err != nil {
		t.Fatal(err)
	}
	return token
}

// jwtStorage gives the client tokens that carry their claims; else they would be
// references that only the provider understands.
type jwtStorage struct{ *storage.Storage }

func (s jwtStorage) ClientCredentials(ctx context.Context, id, secret string) (op.Client, error) {
	client, err := s.Storage.ClientCredentials(ctx, id, secret)
	if err != nil {
		return nil, err
	}
	return jwtClient{client}, nil
}

type jwtClient struct{ op.Client }

func (jwtClient) AccessTokenType() op.AccessTokenType { return op.AccessTokenTypeJWT }
