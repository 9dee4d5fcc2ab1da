package brokerauth

import (
	"log/slog"
	"net/url"

	"github.com/coordsvc/coordsvc/internal/config"
)

// A grant holds the credentials for requesting an access token from the OAuth token endpoint. coordsvc logs in with a
// refresh token (RFC 6749, section 6), with a user's password (section 4.3), or with only the client's own credentials
// (section 4.4).
type grant struct {
	settings *config.KafkaOAuth
	// Each of these functions returns the current secret, or "" if that secret is not configured.
	clientSecret, assertion, password, refreshToken func() string
}

func newGrant(kafka *config.Kafka, logger *slog.Logger) (*grant, error) {
	s := &kafka.SASL.OAuth
	g := &grant{settings: s}
	for _, source := range []struct {
		secret *func() string
		file   secretFile
		fixed  string
	}{
		{&g.clientSecret, passwordIn("kafka.sasl.oauth.client-secret-file", s.ClientSecretFile, "kafka.sasl.oauth.client-id", s.ClientID), s.ClientSecret},
		{&g.assertion, tokenIn("kafka.sasl.oauth.client-assertion-file", s.ClientAssertionFile), ""},
		{&g.password, passwordIn("kafka.sasl.oauth.password-file", s.PasswordFile, "kafka.sasl.oauth.username", s.Username), ""},
		{&g.refreshToken, tokenIn("kafka.sasl.oauth.refresh-token-file", s.RefreshTokenFile), ""},
	} {
		var err error
		if *source.secret, err = source.file.secret(kafka, source.fixed, logger); err != nil {
			return nil, err
		}
	}

	// The token endpoint may replace the refresh token, so clusters with the same token share one [refreshToken], which
	// holds the latest replacement. A refreshToken is kept only while some cluster uses it, so register this cluster now.
	// If we waited until its first login, the other clusters might have switched to new tokens from their files by then,
	// and the replacement would be lost.
	g.sharedRefreshToken()
	return g, nil
}

// form returns the parameters of the next token request, apart from those that the OAuth library adds: the client id, the
// client secret, the scope, and the default grant type, client_credentials. It also returns the secrets among the
// parameters, which must not appear in any error.
func (g *grant) form(refreshToken string) (form url.Values, secrets []string) {
	form = url.Values{}
	switch {
	case refreshToken != "":
		form = url.Values{"grant_type": {"refresh_token"}, "refresh_token": {refreshToken}}
	case g.settings.Username != "":
		form = url.Values{"grant_type": {"password"}, "username": {g.settings.Username}, "password": {g.password()}}
	}
	if assertion := g.assertion(); assertion != "" {
		form.Set("client_assertion", assertion)
		form.Set("client_assertion_type", "urn:ietf:params:oauth:client-assertion-type:jwt-bearer")
	}
	if g.settings.Audience != "" {
		form.Set("audience", g.settings.Audience)
	}
	return form, []string{form.Get("refresh_token"), form.Get("password"), form.Get("client_assertion")}
}
