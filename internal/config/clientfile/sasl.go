package clientfile

import (
	"slices"
	"strings"
)

const (
	loginClass    = "sasl.login.class"
	loginHandler  = "sasl.login.callback.handler.class"
	clientHandler = "sasl.client.callback.handler.class"

	securityPackage = "org.apache.kafka.common.security."
	mechanisms      = "PLAIN, SCRAM-SHA-256, SCRAM-SHA-512, OAUTHBEARER, AWS_MSK_IAM or GSSAPI"
)

// sasl translates the file's SASL configs into coordsvc's kafka.sasl settings. The argument protocol is the file's
// security.protocol entry.
func (t *translator) sasl(protocol entry) {
	t.activePrefixes = append(t.activePrefixes, loginPrefixes...)
	mechanism, ok := t.find("sasl.mechanism", "sasl.mechanisms")
	if !ok {
		mechanism = entry{key: "sasl.mechanism", line: protocol.line, value: "GSSAPI"}
	}
	if !ok && t.hasOtherLogin() {
		t.fail(mechanism, "it is not set, and its default GSSAPI (Kerberos) does not match the login in the file; set it to "+mechanisms)
		return
	}

	name := strings.ToUpper(mechanism.value)
	switch {
	case name == "PLAIN", name == "SCRAM-SHA-256", name == "SCRAM-SHA-512":
		t.password()
	case name == "OAUTHBEARER" && strings.HasSuffix(t.entries[loginHandler].value, iamTokenHandler):
		name = "AWS_MSK_IAM" // MSK's IAM listener accepts the same signature through either mechanism
		t.refuseClasses([]string{iamTokenHandler, tokenClientHandler}, loginHandler, clientHandler)
		t.aws(tokenModule)
	case name == "OAUTHBEARER":
		t.token()
	case name == "AWS_MSK_IAM":
		t.aws(iamModule)
	case name == "GSSAPI":
		t.kerberos()
	default:
		t.fail(mechanism, "%s is not supported; use "+mechanisms, strings.Trim(quoted(mechanism.value), `"`))
		return
	}
	t.set("kafka.sasl.mechanism", name, mechanism)
}

// hasOtherLogin reports whether the file has a login that is not for Kerberos.
func (t *translator) hasOtherLogin() bool {
	if module, ok := t.find(jaasConfig); ok {
		return !strings.Contains(module.value, "Krb5LoginModule")
	}
	return t.has("sasl.username") || t.has("sasl.password") || slices.ContainsFunc(t.withPrefix(tokenPrefixes[0]), t.has)
}

// password translates a PLAIN or SCRAM login.
func (t *translator) password() {
	const defaults = securityPackage + "authenticator."
	t.refuseClasses([]string{defaults + "DefaultLogin", defaults + "AbstractLogin$DefaultLoginCallbackHandler", defaults + "SaslClientCallbackHandler"},
		loginClass, loginHandler, clientHandler)
	username, password := []string{"sasl.username"}, []string{"sasl.password"}
	if t.jaas(securityPackage+"plain.PlainLoginModule", securityPackage+"scram.ScramLoginModule") {
		username, password = t.credentialConfigNames(option("username"), "sasl.username"), t.credentialConfigNames(option("password"), "sasl.password")
	}
	if e := t.entries[option("tokenauth")]; strings.EqualFold(e.value, "true") {
		t.fail(t.entries[jaasConfig], "delegation tokens (tokenauth) are not supported; log in as a user")
	}
	t.setValue("kafka.sasl.username", username...)
	t.setInline("kafka.sasl.password-file", password...)
}

// credentialConfigNames returns the config names under which to look for a user name or password. A file can give that
// value twice: as javaName, an option in sasl.jaas.config, and as librdkafkaName. If the values differ, javaName wins.
func (t *translator) credentialConfigNames(javaName, librdkafkaName string) []string {
	if t.entries[javaName].value == t.entries[librdkafkaName].value {
		// Both names have the same value. Return librdkafkaName too, so that it counts as used and the user isn't warned
		// that coordsvc ignores it.
		return []string{javaName, librdkafkaName}
	}

	// The values differ, or only one is set. Use only javaName, even if it has no value. Otherwise, a user name from
	// sasl.jaas.config could be paired with librdkafka's sasl.password, which may belong to another user.
	return []string{javaName}
}

// jaas parses sasl.jaas.config, adds the options of its login module to t.entries, and reports whether the file has that
// config. The login module must be one of allowedClasses. Its class name may have an extra prefix, because some programs
// shade the Kafka client into their own package.
func (t *translator) jaas(allowedClasses ...string) bool {
	e, ok := t.find(jaasConfig)
	if !ok {
		return false
	}
	t.file.HasLoginModule = true
	found, err := parseJAAS(e.value)
	switch {
	case err != nil && strings.Contains(e.value, "\u00a0"):
		t.fail(e, "%s; the value contains a no-break space (U+00A0), so replace it with a normal space", err)
	case err != nil:
		t.fail(e, "%s", err)
	case !hasAnySuffix(found.class, allowedClasses):
		t.fail(e, "the login module %s is not supported for this mechanism; use %s", found.class, strings.Join(allowedClasses, " or "))
	default:
		t.addOptions(found, e.line)
	}
	return true
}

// addOptions copies the options of a JAAS login module into t.entries, so that they can be looked up like
// the file's configs.
func (t *translator) addOptions(found *login, line int) {
	for name, value := range found.options {
		written := found.written[name]
		unquoted := written == value
		t.entries[option(name)] = entry{
			key: option(name), line: line, value: value, unquoted: unquoted, lostBackslash: !unquoted && dropsBackslash(written, "abfnrtv01234567"),
		}
	}
}

// refuseClasses records a mistake if one of the given configs names a Java class that is not in allowedClasses. coordsvc
// can't run Java code, so it supports only the classes whose behavior it implements itself.
func (t *translator) refuseClasses(allowedClasses []string, configNames ...string) {
	for _, name := range configNames {
		// Compare only the end of the class name, because some programs shade the Kafka client into their own package.
		if e, ok := t.find(name); ok && !hasAnySuffix(e.value, allowedClasses) {
			t.fail(e, "the class %s is not supported; coordsvc cannot run Java code", valueOrStandIn(e.value))
		}
	}
}

func hasAnySuffix(class string, names []string) bool {
	return slices.ContainsFunc(names, func(name string) bool { return strings.HasSuffix(class, name) })
}
