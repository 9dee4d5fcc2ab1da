package brokerauth

import "sync"

// A refreshToken is the token from a file, and the token that has replaced it. An endpoint may accept
// each token only once, and end the grant if it sees one again (RFC 6749, sections 6 and 10.4).
type refreshToken struct {
	endpoint, fromFile string

	mu      sync.Mutex // held from a request to its response
	current string
}

// refreshTokens has the refresh token that each grant used last. It belongs to the process, because
// a command builds its clusters independently, and some of them twice.
var refreshTokens = struct {
	sync.Mutex

	byGrant map[*grant]*refreshToken
}{byGrant: map[*grant]*refreshToken{}}

// sharedRefreshToken returns the refresh token for the current content of the file, or nil if the grant has
// none. Grants share it if their endpoints and the tokens in their files are equal.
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
