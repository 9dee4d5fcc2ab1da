package auth

import (
	"log/slog"
	"sync"
	"testing"

	"github.com/go-jose/go-jose/v4"
	"github.com/stretchr/testify/require"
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
