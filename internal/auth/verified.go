package auth

import (
	"crypto/sha256"
	"sync"

	"github.com/go-jose/go-jose/v4/jwt"
)

// verifiedTokens caches the JWTs whose signatures were valid. Clients send the same token for minutes, and checking a
// signature costs more than a coordinator lookup. Only tokens that the issuer has signed are added, so strangers cannot
// fill the cache. Each successful fetch of the issuer's keys invalidates the cache.
type verifiedTokens struct {
	mu     sync.Mutex
	keys   *publicKeys
	claims map[[sha256.Size]byte]jwt.Claims
}

// maxVerified limits the number of cached tokens, which keeps the cache to a few hundred KiB. A full cache is emptied.
const maxVerified = 1024

func (v *verifiedTokens) get(token string, keys *publicKeys) (jwt.Claims, bool) {
	digest := sha256.Sum256([]byte(token))
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.keys != keys {
		return jwt.Claims{}, false
	}
	claims, ok := v.claims[digest]
	return claims, ok
}

func (v *verifiedTokens) add(token string, claims jwt.Claims, keys *publicKeys) {
	digest := sha256.Sum256([]byte(token))
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.claims == nil || v.keys != keys || len(v.claims) >= maxVerified {
		v.keys, v.claims = keys, make(map[[sha256.Size]byte]jwt.Claims)
	}
	v.claims[digest] = claims
}
