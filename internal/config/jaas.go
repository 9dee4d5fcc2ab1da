package config

import (
	"slices"
	"strings"

	"github.com/coordsvc/coordsvc/internal/config/clientfile"
)

// This file adds the settings from kafka.sasl.jaas-file, the file in which Java clients configure their Kerberos login.

const jaasFile = "kafka.sasl.jaas-file"

// addJAAS reads the JAAS file, if one is set, and adds its settings to valuesByPath with the lowest precedence. It skips
// the JAAS file if the properties file turns on SASL and takes its login from sasl.jaas.config. If there is no properties
// file, pass an empty File.
func (l *Loaded) addJAAS(valuesByPath map[string][]located, properties *clientfile.File) []error {
	named := valuesByPath[jaasFile]
	if named == nil {
		return nil
	}
	strongest := named[len(named)-1]
	if find(table, jaasFile).assign(&l.Settings, strongest.value) != nil {
		return nil // applyValues reports the invalid value
	}
	path := l.Kafka.SASL.JAASFile
	if path == "" {
		return nil
	}

	if properties.HasLoginModule {
		ignored := &Error{Setting: jaasFile, Origin: strongest.origin, Reason: "it has no effect, because " + propertiesFile + " has sasl.jaas.config"}
		l.Warnings = append(l.Warnings, ignored.Error())
		delete(valuesByPath, jaasFile)
		return nil
	}

	text, err := readFile(path, maxProperties)
	if err != nil {
		return []error{&Error{Setting: jaasFile, Origin: strongest.origin, Reason: "cannot read the file: " + err.Error()}}
	}
	file, wrong := clientfile.ReadJAAS(text)
	if mistakes := l.reportClientFile(path, file, wrong); mistakes != nil {
		return mistakes
	}

	overridden := overriddenIn(file, valuesByPath)
	// If the properties file sets security.protocol, that property decides whether to use SASL, so ignore the JAAS file's
	// mechanism (GSSAPI). To detect security.protocol, look at kafka.tls.enabled, which every protocol sets to true or
	// false.
	overridden["kafka.sasl.mechanism"] = properties.Value("kafka.tls.enabled") != ""
	for _, setting := range file.Settings {
		origin := inProperties(path, setting.Line)
		inClient := properties.Value(kerberosService)
		if setting.Path == kerberosService && inClient != "" && inClient != setting.Value {
			return []error{&Error{Setting: "serviceName", Origin: origin, Reason: "it differs from sasl.kerberos.service.name in " + propertiesFile + "; remove one of them"}}
		}
		if !overridden[setting.Path] {
			l.noteClientName(setting, origin, "the JAAS file")
			valuesByPath[setting.Path] = slices.Insert(valuesByPath[setting.Path], 0, located{setting.Path, raw{text: setting.Value}, origin})
		}
	}
	return nil
}

// javaOptionWarnings returns a warning for each Kerberos option in KAFKA_OPTS that this cluster's login may need. Kafka's
// own tools read that variable, but coordsvc ignores it.
func (l *Loaded) javaOptionWarnings() []string {
	if l.Kafka.SASL.Mechanism != "GSSAPI" {
		return nil
	}
	var warnings []string
	warn := func(option, setting string) {
		if strings.Contains(lookupEnv(l.environ, "KAFKA_OPTS"), option+"=") {
			warnings = append(warnings, l.OwnNames("KAFKA_OPTS (environment): coordsvc ignores "+option+"; set "+setting+" to its value"))
		}
	}
	if !slices.ContainsFunc([]string{kerberosKeytab, kerberosUseKeytab, kerberosCache, kerberosUseCache}, l.isNonDefault) {
		warn("-Djava.security.auth.login.config", jaasFile)
	}
	if !l.isNonDefault(kerberosConfig) && lookupEnv(l.environ, "KRB5_CONFIG") == "" {
		warn("-Djava.security.krb5.conf", kerberosConfig)
	}
	if !l.isNonDefault(kerberosDomain) {
		warn("-Dkerberos.domain.name", kerberosDomain)
	}
	return warnings
}
