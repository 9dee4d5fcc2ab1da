package clientfile

import (
	"errors"
	"log/slog"
	"net/url"
	"slices"
	"strings"

	"github.com/coordsvc/coordsvc/internal/files/pemfile"
	"github.com/coordsvc/coordsvc/internal/files/reload"
)

const (
	tokenPackage       = securityPackage + "oauthbearer."
	tokenModule        = tokenPackage + "OAuthBearerLoginModule"
	tokenClientHandler = tokenPackage + "internals.OAuthBearerSaslClientCallbackHandler"
	strimziHandler     = "io.strimzi.kafka.oauth.client.JaasClientOauthLoginCallbackHandler"

	oauth     = "kafka.sasl.oauth."
	tokenFile = "kafka.sasl.token-file"
)

// token translates the login by a token. The options that begin with "oauth." are those of Strimzi.
func (t *translator) token() {
	t.inEffect = append(t.inEffect, ofToken...)
	t.refuseClasses([]string{tokenPackage + "OAuthBearerLoginCallbackHandler", tokenPackage + "secured.OAuthBearerLoginCallbackHandler", strimziHandler}, loginHandler)
	t.refuseClasses([]string{tokenPackage + "internals.OAuthBearerRefreshingLogin", tokenClientHandler}, loginClass, clientHandler)
	if e, ok := t.find("sasl.oauthbearer.assertion.file", "sasl.oauthbearer.assertion.private.key.file"); ok {
		t.fail(e, "a signed assertion is not supported; use a client secret")
	}
	t.jaas(tokenModule)
	t.useVariables()
	if unsigned := t.withPrefix(option("unsecuredLogin")); unsigned != nil {
		t.fail(t.entries[jaasConfig], "tokens without a signature (%s) are not supported", strings.TrimPrefix(nameWithoutSecret(entry{key: unsigned[0]}), optionPrefix))
	}
	if !t.secret(tokenFile, "oauth.access.token") {
		t.tokenEndpoint()
	}
	t.extensions()
}

func (t *translator) tokenEndpoint() {
	e, ok := t.find(t.either("oauth.token.endpoint.uri", "sasl.oauthbearer.token.endpoint.url")...)
	if strings.HasPrefix(e.value, "file:") {
		file, err := url.Parse(e.value)
		if err != nil || file.Path == "" {
			t.fail(e, "the value is not the URL of a file, such as file:///run/secrets/token")
			return
		}
		t.give(tokenFile, file.Path, e)
	} else if ok {
		t.give(oauth+"token-endpoint-url", e.value, e)
	}
	t.value(oauth+"client-id", t.either("oauth.client.id", "sasl.oauthbearer.client.credentials.client.id", "sasl.oauthbearer.client.id", option("clientId"))...)
	hasSecret := t.text(oauth+"client-secret-file",
		t.either("oauth.client.secret", "sasl.oauthbearer.client.credentials.client.secret", "sasl.oauthbearer.client.secret", option("clientSecret"))...)
	t.value(oauth+"scope", t.either("oauth.scope", "sasl.oauthbearer.scope", option("scope"))...)
	t.value(oauth+"audience", option("oauth.audience"))
	t.endpointCAs()

	// Strimzi tries the grants in this order.
	username, password := option("oauth.password.grant.username"), option("oauth.password.grant.password")
	switch {
	case t.secret(oauth+"refresh-token-file", "oauth.refresh.token"):
	case t.has(username) && t.has(password):
		t.value(oauth+"username", username)
		t.text(oauth+"password-file", password)
	case !hasSecret:
		t.secret(oauth+"client-assertion-file", "oauth.client.assertion")
	}
}

// either returns the names of a setting, first those that the handler of the file reads.
func (t *translator) either(strimzi string, others ...string) []string {
	if t.isStrimzi() {
		return append([]string{option(strimzi)}, others...)
	}
	return append(others, option(strimzi))
}

// secret translates an option of Strimzi with a token. The option NAME.location names its file, and wins.
func (t *translator) secret(path, name string) bool {
	if e, ok := t.find(option(name + ".location")); ok {
		if _, ok := t.usable(e); ok {
			t.give(path, absolute(e.value), e)
			return true
		}
	}
	return t.text(path, option(name))
}

// endpointCAs translates whom the client trusts as the token endpoint.
func (t *translator) endpointCAs() {
	const path = oauth + "ca-file"
	if e, ok := t.find(t.either("oauth.ssl.truststore.password", option("ssl.truststore.password"))...); ok {
		t.file.OAuthTruststorePassword = e.value
	}
	if e, ok := t.find(t.either("oauth.ssl.truststore.certificates", "https.ca.pem", option("ssl.truststore.certificates"))...); ok {
		_, err := pemfile.CACertificates(reload.File{}, []byte(e.value), slog.New(slog.DiscardHandler))
		if err == nil {
			t.file.texts[path] = e.value
			t.give(path, t.path, e)
			return
		}
		t.warn(e, "coordsvc ignores it: %s", errors.Unwrap(err))
	}
	t.caLocation(path, t.either("oauth.ssl.truststore.location", "https.ca.location", option("ssl.truststore.location"))...)
}

// extensions translates the SASL extensions. Each option of the login module has one.
func (t *translator) extensions() {
	var pairs []string
	seen := make(map[string]bool)
	for _, prefix := range []string{option("extension_"), option(strimziExtension)} {
		for _, name := range t.withPrefix(prefix) {
			// A comma would begin another extension.
			if extension := strings.TrimPrefix(name, prefix); !seen[extension] && !strings.Contains(t.entries[name].value, ",") {
				e, _ := t.find(name)
				pairs, seen[extension] = append(pairs, extension+"="+e.value), true
			}
		}
	}
	if pairs == nil {
		t.value(oauth+"extensions", "sasl.oauthbearer.extensions")
		return
	}
	t.give(oauth+"extensions", strings.Join(pairs, ","), t.entries[jaasConfig])
}

// withPrefix returns the names of entries that begin with prefix, sorted.
func (t *translator) withPrefix(prefix string) []string {
	var names []string
	for name := range t.entries {
		if strings.HasPrefix(name, prefix) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}
