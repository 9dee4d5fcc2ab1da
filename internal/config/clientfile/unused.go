package clientfile

import (
	"cmp"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/coordsvc/coordsvc/internal/text/spelling"
)

// This file warns about TLS and login configs that coordsvc ignores, unless they are known to be harmless. It recognizes
// them by prefix rather than by a list of names, so it also catches configs that future Kafka clients add.

// These are the prefixes of the configs for TLS, for any SASL login, for OAUTHBEARER, and for Kerberos.
var (
	tlsPrefixes      = []string{"ssl.", "enable.ssl.", "security."}
	loginPrefixes    = []string{"sasl.", "security.", "plugin.library.paths"}
	tokenPrefixes    = []string{"sasl.oauthbearer.", "enable.sasl.oauthbearer.", "https.", "oauth."}
	kerberosPrefixes = []string{"sasl.kerberos."}
)

// harmless matches the configs that coordsvc ignores without a warning. These configs affect neither who logs in nor which
// servers are trusted. Some are configs for brokers, not for clients. Others control things such as timeouts, retries,
// logging, the parsing of the client's own token, and the renewal of Kerberos tickets.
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

// equivalentValues maps a config to the values that match what coordsvc does anyway. Ignoring a config with such a value
// changes nothing, so it gets no warning. The values are in lower case, and class names have no package.
var equivalentValues = map[string][]string{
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

const unsupportedReason = "coordsvc does not support this setting, and connects without it"

func (t *translator) warnAboutUnused() {
	if t.mistakes != nil {
		return // a mistake may have stopped the translation early, so valid configs would look unused
	}
	reason := unsupportedReason
	if !t.has("security.protocol") {
		t.activePrefixes = slices.Concat(tlsPrefixes, loginPrefixes, tokenPrefixes)
		reason = "it has no effect, because the file has no security.protocol, whose default is PLAINTEXT"
	}
	t.warnAboutEntries(reason)
	t.warnAboutSlips()
}

// warnAboutEntries warns about the unused entries that may affect the login or TLS, up to the limit of maxMessages
// warnings. reason is the text of each warning.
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

// maxSlipChecks is the most entries that a client file may have for coordsvc to check it for typos. The check is slow, and
// no real client file has this many.
const maxSlipChecks = 2000

// warnAboutSlips warns about misspelled TLS and login configs whose typo is in the prefix, such as securty.protocol.
// warnAboutEntries misses these configs, because it looks only for correctly spelled prefixes.
func (t *translator) warnAboutSlips() {
	if len(t.entries) > maxSlipChecks {
		return
	}
	prefixes := slices.Concat(tlsPrefixes, loginPrefixes, tokenPrefixes)
	missing := slices.DeleteFunc(slices.Sorted(maps.Keys(keys)), func(key string) bool { return t.has(key) || !hasAnyPrefix(key, prefixes) })
	for _, name := range slices.Sorted(maps.Keys(t.entries)) {
		if !t.has(name) || hasAnyPrefix(name, prefixes) {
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

func hasAnyPrefix(name string, prefixes []string) bool {
	return slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(name, prefix) })
}

// matters reports whether an unused entry deserves a warning, because it may affect who logs in or which servers are
// trusted.
func (t *translator) matters(e entry) bool {
	name := strings.TrimPrefix(e.key, optionPrefix)
	value := strings.ToLower(e.value[strings.LastIndex(e.value, ".")+1:])
	switch {
	case !hasAnyPrefix(e.key, t.activePrefixes), hasAnyPrefix(e.key, tokenPrefixes) && !slices.Contains(t.activePrefixes, tokenPrefixes[0]):
		return false
	case hasAnyPrefix(e.key, kerberosPrefixes) && !slices.Contains(t.activePrefixes, kerberosPrefixes[0]):
		return false
	case e.value == "":
		return strings.HasSuffix(name, "endpoint.identification.algorithm") // an empty value turns off the host name check
	default:
		return !slices.Contains(equivalentValues[name], value) && !harmless.MatchString(name)
	}
}
