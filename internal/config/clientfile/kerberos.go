package clientfile

import (
	"regexp"
	"strings"
)

const (
	sunModule = "com.sun.security.auth.module.Krb5LoginModule"
	ibmModule = "com.ibm.security.auth.module.Krb5LoginModule"

	kerberos        = "kafka.sasl.kerberos."
	keytabFile      = kerberos + "keytab-file"
	ticketCacheFile = kerberos + "ticket-cache-file"

	librdkafkaKeytab = "sasl.kerberos.keytab"
)

// kerberos translates a GSSAPI login.
func (t *translator) kerberos() {
	t.activePrefixes = append(t.activePrefixes, kerberosPrefixes...)
	t.refuseClasses([]string{securityPackage + "kerberos.KerberosLogin", securityPackage + "kerberos.KerberosClientCallbackHandler",
		securityPackage + "authenticator.AbstractLogin$DefaultLoginCallbackHandler"}, loginClass, loginHandler, clientHandler)
	if t.jaas(sunModule, ibmModule) {
		t.kerberosModule(t.entries[jaasConfig])
	} else {
		t.librdkafkaKerberos()
	}
	t.serviceName()
	// Only some vendors' clients have these two configs.
	t.setValue(kerberos+"domain-name", "kerberos.domain.name", "sasl.kerberos.domain.name")
	t.kinitCommand()
}

// kerberosModule translates the options of Krb5LoginModule. moduleEntry contains the login module, and supplies the line
// number for messages.
func (t *translator) kerberosModule(moduleEntry entry) {
	t.setValue(kerberos+"principal", option("principal"))

	// Sun's and IBM's Krb5LoginModule name their options differently. useKeyTab, keyTab, useTicketCache and ticketCache are
	// Sun's names. useDefaultKeytab, useKeytab, useDefaultCcache and useCcache are IBM's.
	useKeytab := t.isTrue(option("useKeyTab"), option("useDefaultKeytab")) || t.has(option("useKeytab"))
	if useKeytab && !t.kerberosFile(keytabFile, option("keyTab"), option("useKeytab")) {
		t.set(kerberos+"use-default-keytab", "true", moduleEntry)
	}
	useCache := t.isTrue(option("useTicketCache"), option("useDefaultCcache")) || t.has(option("useCcache"))
	if useCache && !t.kerberosFile(ticketCacheFile, option("ticketCache"), option("useCcache")) {
		t.set(kerberos+"use-ticket-cache", "true", moduleEntry)
	}
	if !useKeytab && !useCache {
		t.fail(moduleEntry, "Krb5LoginModule would ask for a password, which coordsvc does not support; add useKeyTab=true and keyTab, or useTicketCache=true")
	}
	t.warnWithout("keyTab", "useKeyTab")
	t.warnWithout("ticketCache", "useTicketCache")
}

// isTrue reports whether a boolean option is "true". Like Java, it treats any other word as false.
func (t *translator) isTrue(names ...string) bool {
	e, ok := t.find(names...)
	isTrue := strings.EqualFold(e.value, "true")
	if ok && !isTrue && !strings.EqualFold(e.value, "false") {
		t.warn(e, "the value is neither true nor false, so it counts as false")
	}
	return isTrue
}

// warnWithout warns about an option that is set, but has no effect because enablingOption is not true. For example, keyTab
// has no effect without useKeyTab=true.
func (t *translator) warnWithout(name, enablingOption string) {
	if t.has(option(name)) && !t.used[option(name)] {
		t.used[option(name)] = true
		t.warn(t.entries[option(name)], "it has no effect without %s=true", enablingOption)
	}
}

func (t *translator) librdkafkaKerberos() {
	const principal = "sasl.kerberos.principal"
	hasKeytab := t.kerberosFile(keytabFile, librdkafkaKeytab)
	if !hasKeytab && t.entries[principal].value == "kafkaclient" {
		t.used[principal] = true // librdkafka's default principal is only for kinit; the ticket cache decides who logs in
		return
	}
	t.setValue(kerberos+"principal", principal)
}

func (t *translator) serviceName() {
	const setting = "sasl.kerberos.service.name"
	inModule := option("serviceName")
	t.setValue(kerberos+"service-name", setting, inModule)
	if t.has(inModule) && !t.used[inModule] {
		e, _ := t.find(setting)
		if e.value != t.entries[inModule].value { // compare again, now that placeholders such as ${env:NAME} are resolved
			t.fail(e, "it differs from serviceName in %s; remove one of them", jaasConfig)
		}
	}
}

// usualKinitWord matches the words of an ordinary kinit command, which only renews a ticket or logs in with the
// configured keytab.
var usualKinitWord = regexp.MustCompile(`^((.*/)?(kinit|true)|:|\|\||-[RVkt]+|"?%\{sasl\.kerberos\.(keytab|principal)\}"?)$`)

// kinitCommand warns if librdkafka's sasl.kerberos.kinit.cmd is set to an unusual command, because coordsvc doesn't run
// it and may log in differently. The warning doesn't quote the command, which may contain a password.
func (t *translator) kinitCommand() {
	const name = "sasl.kerberos.kinit.cmd"
	t.used[name] = true
	for word := range strings.FieldsSeq(t.entries[name].value) {
		if !usualKinitWord.MatchString(word) {
			t.warn(t.entries[name], "coordsvc never runs this command; give it a keytab, or run the command yourself to fill the ticket cache")
			return
		}
	}
}

// kerberosFile copies the path of a keytab or a ticket cache from a property in the client's file to the coordsvc setting
// settingPath. It removes a prefix such as "FILE:" (see [KerberosPath]). The property may have any of the given names.
// kerberosFile reports whether it found the property.
func (t *translator) kerberosFile(settingPath string, names ...string) bool {
	e, ok := t.find(names...)
	if !ok {
		return false
	}
	file, isFile := KerberosPath(e.value)
	if isFile {
		file = absolutePath(file)
	}
	t.set(settingPath, file, e)
	return true
}

var (
	fileType  = regexp.MustCompile(`^(?i:(WR)?FILE:(//)?)`)
	otherType = regexp.MustCompile(`^(KEYRING|KCM|API|DIR|MEMORY|MSLSA):`)
)

// KerberosPath returns the file path of a keytab or a ticket cache, by removing a prefix such as FILE: or file:// from
// its name. If the prefix says that it is not a file, as KEYRING: does, KerberosPath returns the name and false.
func KerberosPath(name string) (path string, isFile bool) {
	path = fileType.ReplaceAllString(name, "")
	return path, !otherType.MatchString(path)
}
