package clientfile

import (
	"slices"
	"strings"
)

const (
	caFile   = "kafka.tls.ca-file"
	certFile = "kafka.tls.cert-file"
	keyFile  = "kafka.tls.key-file"
)

// These are the words that librdkafka accepts as booleans, in lower case.
var trueValues, falseValues = []string{"true", "t", "1"}, []string{"false", "f", "0"}

// tls translates the TLS configs. The argument protocol is the security.protocol entry that turns TLS on. It is recorded
// as the source of kafka.tls.enabled.
func (t *translator) tls(protocol entry) {
	t.activePrefixes = append(t.activePrefixes, tlsPrefixes...)
	t.set("kafka.tls.enabled", "true", protocol)
	t.refuseClasses([]string{securityPackage + "ssl.DefaultSslEngineFactory", securityPackage + "ssl.CommonNameLoggingSslEngineFactory"}, "ssl.engine.factory.class")
	t.verification()
	t.version()
	if !t.setInline(caFile, "ssl.truststore.certificates", "ssl.ca.pem") {
		t.caLocation(caFile, "ssl.truststore.location", "ssl.ca.location")
	}
	t.setLocation("kafka.tls.crl-file", "ssl.crl.location")
	t.certificate()
	password := func(name string) string {
		e, _ := t.find(name)
		return e.value
	}
	t.file.TruststorePassword = password("ssl.truststore.password")
	t.file.KeystorePassword = password("ssl.keystore.password")
	t.file.KeyPassword = password("ssl.key.password")
}

// caLocation is like setLocation, but for the CA certificates. It ignores librdkafka's special value "probe", which means
// the system's CAs.
func (t *translator) caLocation(path string, names ...string) {
	if e, ok := t.find(names...); ok && e.value != "probe" {
		t.set(path, absolutePath(e.value), e)
	}
}

// verification translates the configs that turn off the check of a broker's host name or certificate.
func (t *translator) verification() {
	const algorithm = "ssl.endpoint.identification.algorithm"
	// An empty value turns the host name check off. Read the map directly, because t.has treats an empty value as unset.
	if written, ok := t.entries[algorithm]; ok {
		e, _ := t.find(algorithm)
		t.used[algorithm] = true
		switch strings.ToLower(e.value) {
		case "https":
		case "", "none":
			t.set("kafka.tls.skip-host-name-check", "true", written)
		default:
			t.fail(e, "%s is not supported; use https", quoted(e.value))
		}
	}
	switch e, ok := t.find("enable.ssl.certificate.verification"); {
	case slices.Contains(falseValues, strings.ToLower(e.value)):
		t.set("kafka.tls.insecure-skip-verify", "true", e)
	case ok && !slices.Contains(trueValues, strings.ToLower(e.value)):
		t.warn(e, "the value is neither true nor false, so coordsvc verifies the certificates")
	}
}

// version sets kafka.tls.version if the Java client's settings allow only one of TLS 1.2 and TLS 1.3. In Java,
// ssl.enabled.protocols lists the allowed versions, and ssl.protocol is an upper limit.
func (t *translator) version() {
	const path, old, latest = "kafka.tls.version", "TLSv1.2", "TLSv1.3"
	names := func(e entry, version string) bool {
		return strings.Contains(strings.ToLower(e.value), strings.ToLower(version))
	}

	enabled, limited := t.find("ssl.enabled.protocols")
	highest, given := t.find("ssl.protocol")
	switch {
	case names(enabled, latest) && !names(enabled, old):
		t.set(path, latest, enabled)
	case names(enabled, old) && !names(enabled, latest):
		t.set(path, old, enabled)
	case names(highest, old):
		t.set(path, old, highest)
	}

	const tooOld = "coordsvc ignores it, because it uses only TLSv1.2 and TLSv1.3"
	if limited && !names(enabled, old) && !names(enabled, latest) {
		t.warn(enabled, tooOld)
	}
	if given && !names(highest, old) && !names(highest, latest) && !strings.EqualFold(highest.value, "TLS") {
		t.warn(highest, tooOld)
	}
}

// certificate translates the client certificate and its key.
func (t *translator) certificate() {
	if store, ok := t.find("ssl.keystore.location"); ok { // a keystore holds both the certificate and the key
		t.set(certFile, absolutePath(store.value), store)
		t.set(keyFile, absolutePath(store.value), store)
		return
	}
	if !t.setInline(certFile, "ssl.keystore.certificate.chain", "ssl.certificate.pem") {
		t.setLocation(certFile, "ssl.certificate.location")
	}
	if !t.setInline(keyFile, "ssl.keystore.key", "ssl.key.pem") {
		t.setLocation(keyFile, "ssl.key.location")
	}
}
