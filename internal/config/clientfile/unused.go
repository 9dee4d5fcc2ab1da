package clientfile

import (
	"cmp"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/coordsvc/coordsvc/internal/text/spelling"
)

// This file warns about each setting of TLS or of the login that the translation did not use. So
// a setting that a client gains later gets a warning too.

// The beginnings of the names that count for TLS, for any login, for a login by a token, and for Kerberos.
var (
	ofTLS      = []string{"ssl.", "enable.ssl.", "security."}
	ofLogin    = []string{"sasl.", "security.", "plugin.library.paths"}
	ofToken    = []string{"sasl.oauthbearer.", "enable.sasl.oauthbearer.", "https.", "oauth."}
	ofKerberos = []string{"sasl.kerberos."}
)

// harmless matches names that decide neither who logs in nor whom we trust: times, retries, logs,
// how a client reads its own token, how it keeps its Kerberos tickets, and the settings of brokers.
var harmless = regexp.MustCompile(`^(` + strings.Join([]string{
	`sasl\.login\.(refresh|retry|connect|read)\..*`,
	`sasl\.kerberos\.(min\.time\.before\.relogin|ticket\.renew\..*|principal\.to\.local\.rules)`,
	`serviceName|debug|storeKey|doNotPrompt|renewTicket|renewTGT|renewable|refreshKrb5Config|client|isInitiator|credsType`,
	`sasl\.oauthbearer\.(.*\.claim\.name|header\.urlencode|jwks\..*|expected\..*|clock\.skew\.seconds)`,
	`sasl\.(enabled\.mechanisms|server\..*|mechanism\..*\.protocol)|security\.inter\.broker\.protocol|ssl\.(client\.auth|principal\.mapping\.rules)`,
	`(oauth\.)?ssl\.secure\.random\.implementation`,
	`oauth\.((fallback\.)?username\.(claim|prefix)|force\.jsonpath\.username\.extraction|access\.token\.is\.jwt|tokens\.not\.jwt)`,
	`oauth\.(.*\.seconds|http\.retr.*|config\.id|enable\.metrics|include\.accept\.header)`,
	`awsDebugCreds|awsMaxRetries|awsMaxBackOffTimeMs`,
}, "|") + `)$`)

var storeTypes = []string{"jks", "pkcs12", "pem"}

// asWeDo has the values, in lower case, with which a setting asks for what coordsvc does anyway. A
// class counts without its package.
var asWeDo = map[string][]string{
	"ssl.truststore.type":                           storeTypes,
	"ssl.keystore.type":                             storeTypes,
	"oauth.ssl.truststore.type":                     storeTypes,
	"ssl.keymanager.algorithm":                      {"sunx509", "newsunx509", "pkix"},
	"ssl.trustmanager.algorithm":                    {"sunx509", "pkix"},
	"ssl.provider":                                  {"sunjsse"},
	"ssl.providers":                                 {"default", "legacy", "default,legacy"},
	"ssl.ca.certificate.stores":                     {"root"},
	"ssl.engine.id":                                 {"dynamic"},
	"ssl.endpoint.identification.algorithm":         {"https"},
	"oauth.ssl.endpoint.identification.algorithm":   {"https"},
	"sasl.oauthbearer.method":                       {"oidc"},
	"sasl.oauthbearer.grant.type":                   {"client_credentials"},
	"sasl.oauthbearer.metadata.authentication.type": {"none"},
	"sasl.oauthbearer.jwt.retriever.class":          {"defaultjwtretriever", "clientcredentialsjwtretriever", "filejwtretriever"},
	"sasl.oauthbearer.jwt.validator.class":          {"defaultjwtvalidator", "clientjwtvalidator"},
	"enable.sasl.oauthbearer.unsecure.jwt":          falseValues,
	"oauth.client.credentials.grant.type":           {"client_credentials"},
	"oauth.client.assertion.type":                   {"urn:ietf:params:oauth:client-assertion-type:jwt-bearer"},
	"sasl.client.callback.handler.class":            {"iamclientcallbackhandler", "saslclientcallbackhandler"},
	"sasl.login.callback.handler.class":             {"abstractlogin$defaultlogincallbackhandler"},
	"sasl.login.class":                              {"defaultlogin"},
	"tokenauth":                                     {"false"},
	"awsShouldUseFips":                              {"false"},
	"awsAddDefaultProviders":                        {"true"},
}

const notObeyed = "coordsvc does not support this setting, and connects without it"

func (t *translator) warnAboutUnused() {
	if t.mistakes != nil {
		return // the translation has stopped early
	}
	reason := notObeyed
	if !t.has("security.protocol") {
		t.inEffect = slices.Concat(ofTLS, ofLogin, ofToken)
		reason = "it has no effect, because the file has no security.protocol, whose default is PLAINTEXT"
	}
	t.warnAboutEntries(reason)
	t.warnAboutSlips()
}

// warnAboutEntries warns about each unused entry that matters.
func (t *translator) warnAboutEntries(reason string) {
	var unused []entry
	for e := range maps.Values(t.entries) {
		if !t.used[e.key] && t.matters(e) {
			unused = append(unused, e)
		}
	}
	slices.SortFunc(unused, func(a, b entry) int { return cmp.Or(a.line-b.line, strings.Compare(a.key, b.key)) })
	for _, e := range unused[:min(len(unused), maxMessages)] {
		e.key = nameWithoutSecret(e)
		t.warn(e, "%s", reason)
	}
}

// maxSlipChecks is more than a client has settings. Each comparison of names takes time.
const maxSlipChecks = 2000

// warnAboutSlips finds names such as securty.protocol, which do not begin like a setting of TLS or of the login.
func (t *translator) warnAboutSlips() {
	if len(t.entries) > maxSlipChecks {
		return
	}
	prefixes := slices.Concat(ofTLS, ofLogin, ofToken)
	missing := slices.DeleteFunc(slices.Sorted(maps.Keys(keys)), func(key string) bool { return t.has(key) || !beginsWithOne(key, prefixes) })
	for _, name := range slices.Sorted(maps.Keys(t.entries)) {
		if !t.has(name) || beginsWithOne(name, prefixes) {
			continue
		}
		typed := spelling.NewTyped(name)
		if slices.ContainsFunc(missing, func(key string) bool {
			_, near := typed.Slips(key)
			return near
		}) {
			t.warn(t.entries[name], "it has no effect, because no Kafka client has such a config; did you mean %s?", spelling.Nearest(name, missing))
		}
	}
}

func beginsWithOne(name string, prefixes []string) bool {
	return slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(name, prefix) })
}

// matters reports whether an entry may decide who logs in or whom we trust.
func (t *translator) matters(e entry) bool {
	name := strings.TrimPrefix(e.key, optionPrefix)
	value := strings.ToLower(e.value[strings.LastIndex(e.value, ".")+1:])
	switch {
	case !beginsWithOne(e.key, t.inEffect), beginsWithOne(e.key, ofToken) && !slices.Contains(t.inEffect, ofToken[0]):
		return false
	case beginsWithOne(e.key, ofKerberos) && !slices.Contains(t.inEffect, ofKerberos[0]):
		return false
	case e.value == "":
		return strings.HasSuffix(name, "endpoint.identification.algorithm") // here it turns the check off
	default:
		return !slices.Contains(asWeDo[name], value) && !harmless.MatchString(name)
	}
}
