// Package oidctest runs the example identity provider from zitadel/oidc for tests. The provider signs tokens with its
// own key, and publishes the public key.
package oidctest

import (
	"context"
	"encoding/json"
	"log/slog"
	"maps"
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

// These are the credentials of the provider's registered client. The client's tokens have ClientID as both audience and
// subject.
const (
	ClientID     = "sid1"
	ClientSecret = "verysecret"
)

const (
	tokenPath = "/oauth/token"
	keysPath  = "/keys"
)

// Server is a running OpenID Connect identity provider.
type Server struct {
	URL     string // the issuer
	storage *storage.Storage
	asked   atomic.Int64

	mu      sync.Mutex
	publish func(Key) []Key // set by Publish; nil leaves the published keys unchanged
}

// A Key is a public JSON Web Key, with fields such as kid, kty and alg.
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

// Publish replaces the keys that the provider publishes. The callback receives the provider's real public key, and
// returns the keys to publish instead.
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

// Sign returns a JWT with the given claims, signed with the provider's key. The kid and typ headers are set by default.
// Entries in the headers map add to or override them, and a nil value removes a header.
func (s *Server) Sign(t testing.TB, claims, headers map[string]any) string {
	t.Helper()
	own, err := s.storage.SigningKey(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	options := &jose.SignerOptions{}
	all := map[string]any{"kid": own.ID(), "typ": "JWT"}
	maps.Copy(all, headers)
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

// jwtStorage makes the provider issue JWT access tokens. The default is opaque tokens, which only the provider can
// read.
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
