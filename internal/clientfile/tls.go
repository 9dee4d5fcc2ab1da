package clientfile

import (
	"path/filepath"
	"strings"
)

const (
	caFile   = "kafka.tls.ca-file"
	certFile = "kafka.tls.cert-file"
	keyFile  = "kafka.tls.key-file"
)

// tls translates the settings of TLS. protocol is the entry that requires it.
func (t *translator) tls(protocol entry) {
	t.give("kafka.tls.enabled", "true", protocol)
	t.refuseClasses(nil, "ssl.engine.factory.class")
	t.checks()
	if e, ok := t.find("ssl.truststore.certificates", "ssl.ca.pem"); ok {
		t.giveText(caFile, e.value, e)
	} else if e, ok := t.find("ssl.truststore.location", "ssl.ca.location"); ok && e.value != "probe" { // probe means the CAs of the system
		t.give(caFile, absolute(e.value), e)
	}
	t.certificate()
	for password, names := range map[*string]string{
		&t.file.TruststorePassword: "ssl.truststore.password", &t.file.KeystorePassword: "ssl.keystore.password", &t.file.KeyPassword: "ssl.key.password",
	} {
		if e, ok := t.find(names); ok {
			*password = e.value
		}
	}
}

// checks translates how the client verifies brokers.
func (t *translator) checks() {
	if e, ok := t.entries["ssl.endpoint.identification.algorithm"]; ok {
		switch strings.ToLower(e.value) {
		case "https":
		case "", "none":
			t.give("kafka.tls.skip-host-name-check", "true", e)
		default:
			t.fail(e, "%s is not supported; use https, or an empty value to accept any host name", quoted(e.value))
		}
	}
	if e, ok := t.find("enable.ssl.certificate.verification"); ok && strings.EqualFold(e.value, "false") {
		t.give("kafka.tls.insecure-skip-verify", "true", e)
	}
}

// certificate translates the client certificate and its key.
func (t *translator) certificate() {
	if store, ok := t.find("ssl.keystore.location"); ok { // has both
		t.give(certFile, absolute(store.value), store)
		t.give(keyFile, absolute(store.value), store)
		return
	}
	for _, names := range []struct{ setting, java, pem, location string }{
		{certFile, "ssl.keystore.certificate.chain", "ssl.certificate.pem", "ssl.certificate.location"},
		{keyFile, "ssl.keystore.key", "ssl.key.pem", "ssl.key.location"},
	} {
		if e, ok := t.find(names.java, names.pem); ok {
			t.giveText(names.setting, e.value, e)
		} else if e, ok := t.find(names.location); ok {
			t.give(names.setting, absolute(e.value), e)
		}
	}
}

// absolute returns the path as seen from the working directory, as Kafka's clients do. Errors
// then show where the file was expected.
func absolute(path string) string {
	if full, err := filepath.Abs(path); err == nil {
		return full
	}
	return path
}
