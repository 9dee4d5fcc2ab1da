package brokerauth

import "sync"

// A refreshToken tracks a refresh token from a file, and the latest replacement that the token endpoint has issued for
// it. We must always send the latest one, because an endpoint may accept each refresh token only once, and revoke our
// access if an old one is reused (RFC 6749, sections 6 and 10.4).
type refreshToken struct {
	endpoint, fromFile string

	mu      sync.Mutex // held during a whole token request, so that the next request sees any replacement token
	current string
}

// refreshTokens lets clusters share an OAuth refresh token. Suppose that clusters A and B use the same token, and the
// token endpoint gives A a replacement. B needs the replacement too. So this map points the credentials ([grant]) of both
// clusters to the same [refreshToken].
var refreshTokens = struct {
	sync.Mutex

	byGrant map[*grant]*refreshToken
}{byGrant: map[*grant]*refreshToken{}}

// sharedRefreshToken returns the [refreshToken] that tracks the current content of g's refresh token file, or nil if g has
// no such file. Two grants get the same refreshToken if they use the same endpoint and their files hold the same token.
func (g *grant) sharedRefreshToken() *refreshToken {
	fromFile := g.refreshToken()
	if fromFile == "" {
		return nil
	}
	token := &refreshToken{endpoint: g.settings.TokenEndpointURL, fromFile: fromFile, current: fromFile}
	refreshTokens.Lock()
	defer refreshTokens.Unlock()
	for _, other := range refreshTokens.byGrant {
		if other.endpoint == token.endpoint && other.fromFile == fromFile {
			token = other
			break
		}
	}
	refreshTokens.byGrant[g] = token
	return token
}
