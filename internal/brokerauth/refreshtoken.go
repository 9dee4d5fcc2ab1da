package brokerauth

import "sync"

// A refreshToken tracks a refresh token from a file, and the latest token that the endpoint has issued to replace it.
// An endpoint may accept each refresh token only once, and revoke the grant if a token is reused (RFC 6749, sections 6
// and 10.4).
type refreshToken struct {
	endpoint, fromFile string

	mu      sync.Mutex // held during a whole token request, so that two requests never send the same token
	current string
}

// refreshTokens holds the refresh token that each grant used last. It is global so that clusters can share a token: a
// command sets up each of its clusters independently, and some of them twice.
var refreshTokens = struct {
	sync.Mutex

	byGrant map[*grant]*refreshToken
}{byGrant: map[*grant]*refreshToken{}}

// sharedRefreshToken returns the refreshToken for the current content of the grant's file, or nil if the grant doesn't
// use a refresh token. Grants with the same endpoint and the same token in their files get the same refreshToken.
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
