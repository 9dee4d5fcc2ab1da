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

	assertionFile = "sasl.oauthbearer.assertion.file"
)

// token translates an OAUTHBEARER login. The options that begin with "oauth." belong to Strimzi's OAuth library.
func (t *translator) token() {
	t.activePrefixes = append(t.activePrefixes, tokenPrefixes...)
	t.refuseClasses([]string{tokenPackage + "OAuthBearerLoginCallbackHandler", tokenPackage + "secured.OAuthBearerLoginCallbackHandler", strimziHandler}, loginHandler)
	t.refuseClasses([]string{tokenPackage + "internals.OAuthBearerRefreshingLogin", tokenClientHandler}, loginClass, clientHandler)
	t.refuseUnsupportedAssertion()
	t.jaas(tokenModule)
	t.useVariables()
	if unsigned := t.withPrefix(option("unsecuredLogin")); unsigned != nil {
		t.fail(t.entries[jaasConfig], "tokens without a signature (%s) are not supported", strings.TrimPrefix(nameWithoutSecret(entry{key: unsigned[0]}), optionPrefix))
	}
	if !t.setStrimziToken(tokenFile, "oauth.access.token") {
		t.tokenEndpoint()
	}
	t.extensions()
}

// refuseUnsupportedAssertion records a mistake if the file has an assertion that coordsvc would have to sign, or that is the
// grant itself instead of the client's credential.
func (t *translator) refuseUnsupportedAssertion() {
	const keyFile = "sasl.oauthbearer.assertion.private.key.file"
	isGrant := strings.HasSuffix(t.entries["sasl.oauthbearer.grant.type"].value, "jwt-bearer") ||
		strings.HasSuffix(t.entries["sasl.oauthbearer.jwt.retriever.class"].value, "JwtBearerJwtRetriever")

	switch {
	case t.has(assertionFile) && isGrant:
		t.fail(t.entries[assertionFile], "the jwt-bearer grant is not supported; use the client credentials grant, with this file or a client secret")
	case t.has(keyFile) && !t.has(assertionFile):
		t.fail(t.entries[keyFile], "coordsvc cannot sign an assertion; use a client secret, or put a signed assertion into "+assertionFile)
	}
}

// clientCredential translates the client's secret or the assertion file of Kafka's client, and reports whether it found
// either. Kafka's client prefers the assertion (KIP-1258), whereas Strimzi's library doesn't read that config.
func (t *translator) clientCredential() bool {
	secretNames := t.orderedNames("oauth.client.secret", "sasl.oauthbearer.client.credentials.client.secret", "sasl.oauthbearer.client.secret", option("clientSecret"))
	if t.isStrimzi() || !t.setLocation(oauth+"client-assertion-file", assertionFile) {
		return t.setInline(oauth+"client-secret-file", secretNames...)
	}

	for _, name := range secretNames {
		if t.has(name) {
			t.used[name] = true
			t.warn(t.entries[name], "coordsvc ignores it, because "+assertionFile+" takes precedence")
		}
	}
	return true
}

func (t *translator) tokenEndpoint() {
	e, ok := t.find(t.orderedNames("oauth.token.endpoint.uri", "sasl.oauthbearer.token.endpoint.url")...)
	if strings.HasPrefix(e.value, "file:") {
		file, err := url.Parse(e.value)
		if err != nil || file.Path == "" {
			t.fail(e, "the value is not the URL of a file, such as file:///run/secrets/token")
			return
		}
		t.set(tokenFile, file.Path, e)
	} else if ok {
		t.set(oauth+"token-endpoint-url", e.value, e)
	}
	t.setValue(oauth+"client-id", t.orderedNames("oauth.client.id", "sasl.oauthbearer.client.credentials.client.id", "sasl.oauthbearer.client.id", option("clientId"))...)
	hasCredential := t.clientCredential()
	t.setValue(oauth+"scope", t.orderedNames("oauth.scope", "sasl.oauthbearer.scope", option("scope"))...)
	t.setValue(oauth+"audience", option("oauth.audience"))
	t.endpointCAs()

	// The cases below are OAuth grant types, in the order in which Strimzi's library tries them.
	username, password := option("oauth.password.grant.username"), option("oauth.password.grant.password")
	switch {
	case t.setStrimziToken(oauth+"refresh-token-file", "oauth.refresh.token"):
	case t.has(username) && t.has(password):
		t.setValue(oauth+"username", username)
		t.setInline(oauth+"password-file", password)
	case !hasCredential:
		t.setStrimziToken(oauth+"client-assertion-file", "oauth.client.assertion")
	}
}

// orderedNames lists the names under which one config may appear, in the order in which [translator.find] should try them.
// Strimzi's name for the config comes first if the file uses Strimzi's callback handler, and last otherwise.
func (t *translator) orderedNames(strimziOption string, others ...string) []string {
	if t.isStrimzi() {
		return append([]string{option(strimziOption)}, others...)
	}
	return append(others, option(strimziOption))
}

// setStrimziToken translates the Strimzi option optionName into the setting at settingPath, and reports whether it found
// a token. The token can be inline, as in oauth.access.token, or in a separate file, as in oauth.access.token.location.
// The inline token is used only if no file is named or the file can't be read.
func (t *translator) setStrimziToken(settingPath, optionName string) bool {
	if e, ok := t.find(option(optionName + ".location")); ok {
		if _, ok := t.readOptionalFile(e); ok {
			t.set(settingPath, absolutePath(e.value), e)
			return true
		}
	}
	return t.setInline(settingPath, option(optionName))
}

// endpointCAs translates the truststore configs for the OAuth token endpoint into coordsvc's settings.
func (t *translator) endpointCAs() {
	const path = oauth + "ca-file"
	if e, ok := t.find(t.orderedNames("oauth.ssl.truststore.password", option("ssl.truststore.password"))...); ok {
		t.file.OAuthTruststorePassword = e.value
	}
	if e, ok := t.find(t.orderedNames("oauth.ssl.truststore.certificates", "https.ca.pem", option("ssl.truststore.certificates"))...); ok {
		_, err := pemfile.CACertificates(reload.File{}, []byte(e.value), slog.New(slog.DiscardHandler))
		if err == nil {
			t.file.texts[path] = e.value
			t.set(path, t.path, e)
			return
		}
		t.warn(e, "coordsvc ignores it: %s", errors.Unwrap(err))
	}
	t.caLocation(path, t.orderedNames("oauth.ssl.truststore.location", "https.ca.location", option("ssl.truststore.location"))...)
}

// extensions translates the SASL extensions. Java sets each extension in its own option of the login module, while
// librdkafka lists them all in sasl.oauthbearer.extensions.
func (t *translator) extensions() {
	var pairs []string
	seen := make(map[string]bool)
	for _, prefix := range []string{option("extension_"), option(strimziExtension)} {
		for _, name := range t.withPrefix(prefix) {
			// Skip a value that contains a comma, because kafka.sasl.oauth.extensions is a comma-separated list.
			if extension := strings.TrimPrefix(name, prefix); !seen[extension] && !strings.Contains(t.entries[name].value, ",") {
				e, _ := t.find(name)
				pairs, seen[extension] = append(pairs, extension+"="+e.value), true
			}
		}
	}
	if pairs == nil {
		t.setValue(oauth+"extensions", "sasl.oauthbearer.extensions")
		return
	}
	t.set(oauth+"extensions", strings.Join(pairs, ","), t.entries[jaasConfig])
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
