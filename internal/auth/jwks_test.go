package auth

import (
	"context"
	"encoding/json"
	"log/slog"
	"maps"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/testkit/oidctest"
)

// withFields returns a copy of the key with the given fields replaced. A nil value removes a field.
func withFields(key oidctest.Key, changes oidctest.Key) oidctest.Key {
	key = maps.Clone(key)
	for name, value := range changes {
		if value == nil {
			delete(key, name)
		} else {
			key[name] = value
		}
	}
	return key
}

func publicJWK(t *testing.T, key signingKey, id string) oidctest.Key {
	t.Helper()
	text, err := json.Marshal(jose.JSONWebKey{Key: key.private.Public(), KeyID: id, Use: "sig"})
	require.NoError(t, err)
	var fields oidctest.Key
	require.NoError(t, json.Unmarshal(text, &fields))
	return fields
}

// The cases are unusual key sets (JWKS) and token headers of the kind that real identity providers produce.
func TestJWTNeedsAnAllowedTypeAndExactlyOneMatchingKey(t *testing.T) {
	provider := oidctest.Start(t)
	rsa, es, ed := newKey(t, "", jose.RS256), newKey(t, "", jose.ES256), newKey(t, "", jose.EdDSA)
	noKid := map[string]any{"kid": nil}
	type keys = []oidctest.Key

	for name, c := range map[string]struct {
		publish func(own oidctest.Key) keys
		headers map[string]any
		says    string // the expected error, or "" if the token is accepted
	}{
		"one ordinary key": {publish: func(own oidctest.Key) keys { return keys{own} }},
		"kid repeats, other types": {publish: func(own oidctest.Key) keys {
			id := own["kid"].(string)
			return keys{publicJWK(t, es, id), publicJWK(t, ed, id), own}
		}},
		"kid repeats, other algorithms": {publish: func(own oidctest.Key) keys {
			return keys{withFields(own, oidctest.Key{"alg": "RS512"}), withFields(own, oidctest.Key{"alg": "PS256"}), own}
		}},
		"kid repeats, for encryption": {publish: func(own oidctest.Key) keys {
			return keys{withFields(publicJWK(t, rsa, own["kid"].(string)), oidctest.Key{"use": "enc"}), own}
		}},
		"listed twice": {publish: func(own oidctest.Key) keys { return keys{own, own} }},
		"wrong x5t": {publish: func(own oidctest.Key) keys {
			return keys{withFields(own, oidctest.Key{"x5t": "AAAA", "x5t#S256": "AAAA"})}
		}},
		"unreadable x5c": {publish: func(own oidctest.Key) keys {
			return keys{withFields(own, oidctest.Key{"x5c": []string{"AAAA"}, "x5u": ":"})}
		}},
		"typ application/jwt":    {headers: map[string]any{"typ": "application/JWT"}},
		"typ application/at+jwt": {headers: map[string]any{"typ": "application/at+jwt"}},
		"no typ":                 {headers: map[string]any{"typ": nil}},
		"typ of a logout token":  {headers: map[string]any{"typ": "application/logout+jwt"}, says: `the token's type (typ) is "application/logout+jwt"`},
		"no kid, one key":        {headers: noKid},
		"no kid, one RSA key":    {publish: func(own oidctest.Key) keys { return keys{publicJWK(t, es, "es"), publicJWK(t, ed, "ed"), own} }, headers: noKid},
		"no kid, one key for RS256": {publish: func(own oidctest.Key) keys {
			return keys{withFields(publicJWK(t, rsa, "b"), oidctest.Key{"alg": "RS384"}), own}
		}, headers: noKid},
		"no kid, two keys": {publish: func(own oidctest.Key) keys { return keys{own, publicJWK(t, rsa, "b")} }, headers: noKid,
			says: "the token needs a key id (kid) in its header: the issuer has 2 keys for RS256"},
		"kid of two keys": {publish: func(own oidctest.Key) keys { return keys{own, publicJWK(t, rsa, own["kid"].(string))} },
			says: "the issuer has 2 keys for RS256 with the token's key id"},
		"kid of another type": {publish: func(own oidctest.Key) keys { return keys{publicJWK(t, es, own["kid"].(string))} },
			says: `the token is signed with "RS256", but its key is for another algorithm`},
	} {
		t.Run(name, func(t *testing.T) {
			provider.Publish(c.publish)
			a, err := New(Config{OIDC: OIDC{Issuer: provider.URL, Audiences: []string{"coordsvc"}, Subjects: []string{"*"}}})
			require.NoError(t, err)
			ctx, stop := context.WithCancel(t.Context())
			ended := make(chan struct{})
			go func() {
				defer close(ended)
				a.Run(ctx, time.Hour, slog.New(slog.DiscardHandler))
			}()
			defer func() { stop(); <-ended }()

			token := provider.Sign(t, map[string]any{"iss": provider.URL, "aud": "coordsvc", "sub": "alice", "exp": time.Now().Add(time.Hour).Unix()}, c.headers)
			caller, err := a.Authenticate(t.Context(), Credentials{Authorization: []string{"Bearer " + token}})
			if c.says != "" {
				require.ErrorContains(t, err, c.says)
				return
			}
			require.NoError(t, err)
			require.Equal(t, "jwt:alice", caller.String())
		})
	}
}
