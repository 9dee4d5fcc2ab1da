package auth

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/dns/dnstest"
)

// The first fetch of the issuer's signing keys may finish while keySet.find is running. find must then use the fetched
// keys, and not refuse the token.
func TestSigningKeyLookupSucceedsWhenItRacesWithTheFirstJWKSFetch(t *testing.T) {
	key := newKey(t, "one", jose.ES256)
	keys := publicKeys{{Key: key.private.Public(), KeyID: key.id}}
	for range 3000 {
		set := newKeySet("https://issuer.example", nil, defaultKeyTimes)
		var calls sync.WaitGroup
		refusals := make(chan *RefusalError, 8)
		for range cap(refusals) {
			calls.Go(func() {
				_, refusal := set.find(t.Context(), jose.Header{KeyID: "one", Algorithm: string(jose.ES256)})
				refusals <- refusal
			})
		}
		set.store(keys, nil, slog.New(slog.DiscardHandler))
		calls.Wait()
		for range cap(refusals) {
			require.Nil(t, <-refusals)
		}
	}
}

func TestCallWaitsForAJWKSFetchOnlyIfANewKeyCouldAdmitIt(t *testing.T) {
	const fetchTime = 3 * time.Second
	own, other := newKey(t, "", jose.ES256), newKey(t, "", jose.EdDSA)

	for name, c := range map[string]struct {
		known    signingKey
		lifetime time.Duration
		cause    string
		waits    time.Duration
	}{
		"known key":                {known: own, lifetime: time.Hour},
		"new key without a key id": {known: other, lifetime: time.Hour, waits: fetchTime},
		"already expired":          {known: other, lifetime: -time.Second, cause: CauseExpiredToken},
		"expires during the fetch": {known: other, lifetime: time.Second, cause: CauseExpiredToken, waits: fetchTime},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				a := offlineAuthenticator(t)
				finishFetch(a, c.known)
				time.Sleep(defaultKeyTimes.cooldown)
				fetch := time.AfterFunc(fetchTime, func() { finishFetch(a, own) })
				defer fetch.Stop()

				start := time.Now()
				_, cause := authenticate(t.Context(), a, tokenFor(t, a, own, c.lifetime))
				require.Equal(t, c.cause, cause)
				require.Equal(t, c.waits, time.Since(start))
			})
		})
	}
}

func TestCachedJWTIsRefusedOnceTheIssuerWithdrawsItsKey(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := offlineAuthenticator(t)
		key := newKey(t, "old", jose.ES256)
		token := tokenFor(t, a, key, time.Hour)
		finishFetch(a, key)
		_, cause := authenticate(t.Context(), a, token)
		require.Empty(t, cause)

		finishFetch(a, newKey(t, "new", jose.ES256))
		_, cause = authenticate(t.Context(), a, token)
		require.Equal(t, CauseUnknownToken, cause)
	})
}

func TestFailedJWKSFetchIsRetriedLongBeforeTheNextRefresh(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		set := offlineAuthenticator(t).jwts.keys
		var attempts atomic.Int64
		set.lookupHost = func(context.Context, string) ([]string, error) {
			attempts.Add(1)
			return nil, errors.New("no such host")
		}
		ctx, stop := context.WithTimeout(t.Context(), 10*time.Second)
		defer stop()

		set.run(ctx, slog.New(slog.DiscardHandler))
		require.EqualValues(t, 4, attempts.Load(), "at 0, 1, 3 and 7 seconds")
	})
}

func TestShutdownNeitherBlamesTheIssuerNorLeavesCallsWaiting(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := offlineAuthenticator(t)
		ctx, stop := context.WithCancel(t.Context())
		stop()
		a.Run(ctx, time.Hour, slog.New(slog.DiscardHandler))
		require.NoError(t, a.jwts.keys.status())

		token := tokenFor(t, a, newKey(t, "1", jose.ES256), time.Hour)
		_, cause := authenticate(t.Context(), a, token)
		require.NotEmpty(t, cause)
	})
}

// offlineAuthenticator returns an Authenticator that cannot reach its issuer. Give it keys with finishFetch.
func offlineAuthenticator(t *testing.T) *Authenticator {
	t.Helper()
	a := authenticatorOf(t, Config{OIDC: OIDC{Issuer: "https://localhost", Audiences: []string{"coordsvc"}, Subjects: []string{"*"}}})
	a.jwts.keys.lookupHost = dnstest.Dead
	return a
}

// finishFetch acts as if the issuer had just returned this key and no other.
func finishFetch(a *Authenticator, key signingKey) {
	keys := publicKeys{{Key: key.private.Public(), KeyID: key.id}}
	a.jwts.keys.store(keys, nil, slog.New(slog.DiscardHandler))
}

// tokenFor returns a JWT with the issuer and the audience that the Authenticator expects.
func tokenFor(t *testing.T, a *Authenticator, key signingKey, lifetime time.Duration) string {
	t.Helper()
	claims := map[string]any{"iss": a.jwts.Issuer, "aud": a.jwts.Audiences, "sub": "alice", "exp": time.Now().Add(lifetime).Unix()}
	return key.sign(t, claims, nil)
}

func TestCallWaitsForAHungJWKSFetchUntilShortlyBeforeItsDeadline(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		set := newKeySet("https://login.example", nil, defaultKeyTimes) // nothing runs it, so its first fetch never ends
		ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
		defer cancel()
		began := time.Now()

		_, refusal := set.find(ctx, jose.Header{KeyID: "one", Algorithm: string(jose.ES256)})
		require.Equal(t, CauseIssuerUnreachable, refusal.Cause)
		require.Equal(t, 2900*time.Millisecond, time.Since(began), "the fetch gets all the time that the refusal doesn't need")
	})
}
