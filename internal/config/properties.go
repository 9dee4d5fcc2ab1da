package config

import (
	"fmt"
	"slices"

	"github.com/coordsvc/coordsvc/internal/config/clientfile"
)

// This file adds the settings from kafka.properties-file, the settings file of a Kafka client.

const propertiesFile = "kafka.properties-file"

// maxProperties limits the size of a properties or JAAS file, in bytes. It leaves room for inline certificates.
const maxProperties = 1 << 20

// relatedSettings lists groups of settings that are overridden together. For example, if a flag overrides the user name in
// a Kafka client file, the file's password is ignored too. The rule applies only if the file has the group's first
// setting, its main credential (see overriddenIn).
var relatedSettings = [][]string{
	{"kafka.sasl.password-file", "kafka.sasl.password", "kafka.sasl.username"},
	{"kafka.sasl.oauth.client-secret-file", "kafka.sasl.oauth.client-secret", "kafka.sasl.oauth.client-id", oauthAssertion},
	{oauthAssertion, "kafka.sasl.oauth.client-secret-file", "kafka.sasl.oauth.client-secret"},
	{oauthPassword, oauthUsername, oauthRefreshToken},
	{oauthRefreshToken, oauthUsername, oauthPassword},
	{awsSecretKey, awsKeyID, awsSessionToken},
	{"kafka.sasl.token-file", "kafka.sasl.oauth.token-endpoint-url"},
	{"kafka.sasl.oauth.token-endpoint-url", "kafka.sasl.token-file"},
	{"kafka.tls.key-file", "kafka.tls.cert-file"},
}

// addProperties adds the settings from the properties file and the JAAS file to valuesByPath, with lower precedence than
// the values already there.
func (l *Loaded) addProperties(valuesByPath map[string][]located, clusters []namedCluster) []error {
	named := valuesByPath[propertiesFile]
	if named == nil {
		return l.addJAAS(valuesByPath, &clientfile.File{})
	}
	strongest := named[len(named)-1]
	if find(table, propertiesFile).assign(&l.Settings, strongest.value) != nil {
		return nil // applyValues reports the invalid value
	}

	path := l.Kafka.PropertiesFile
	l.Kafka.Variables = nil
	text, err := readFile(path, maxProperties)
	if err != nil {
		return []error{&Error{Setting: propertiesFile, Origin: strongest.origin, Reason: "cannot read the file: " + err.Error()}}
	}
	file, wrong := clientfile.Read(path, text)
	if wrong == nil {
		// The OAuth login may lack a part, such as the client secret, that an environment variable supplies. In that case,
		// read the file again with the variables applied.
		if l.Kafka.Variables = l.variablesFor(file, valuesByPath, clusters); l.Kafka.Variables != nil {
			file, wrong = clientfile.Read(path, text, l.Kafka.Variables...)
		}
	}
	if mistakes := l.reportClientFile(path, file, wrong); mistakes != nil {
		return mistakes
	}

	l.propertiesHaveLogin = file.Value("kafka.sasl.mechanism") != ""
	overridden := overriddenIn(file, valuesByPath)
	for _, setting := range file.Settings {
		if !overridden[setting.Path] {
			weakest := located{setting.Path, raw{text: setting.Value}, inProperties(path, setting.Line)}
			if setting.Variable != "" {
				weakest.origin.Name += " with " + setting.Variable
			}
			l.noteClientName(setting, weakest.origin, "the properties file")
			valuesByPath[setting.Path] = slices.Insert(valuesByPath[setting.Path], 0, weakest)
		}
	}

	return l.addJAAS(valuesByPath, file)
}

// reportClientFile adds the warnings about the Kafka client file at path to l.Warnings, and converts its mistakes to
// *Error.
func (l *Loaded) reportClientFile(path string, file *clientfile.File, wrong []*clientfile.Error) []error {
	if file != nil {
		for _, w := range file.Warnings {
			l.Warnings = append(l.Warnings, (&Error{Setting: w.Key, Origin: inProperties(path, w.Line), Reason: w.Reason}).Error())
		}
	}
	var mistakes []error
	for _, w := range wrong {
		mistakes = append(mistakes, &Error{Setting: w.Key, Origin: inProperties(path, w.Line), Reason: w.Reason})
	}
	return mistakes
}

// overriddenIn returns the settings to ignore in a Kafka client file. For example, if a flag gives the user name, the
// file's password is ignored, because it may belong to another user. valuesByPath holds the values that take precedence
// over the file, such as flags.
func overriddenIn(file *clientfile.File, valuesByPath map[string][]located) map[string]bool {
	overridden := make(map[string]bool)
	for _, pair := range relatedSettings {
		// If the file lacks the main credential (pair[0]), such as the password, keep its related settings. That way, a file
		// with only a user name can still be combined with a password from a flag.
		if file.Value(pair[0]) != "" && slices.ContainsFunc(pair, func(path string) bool { return valuesByPath[path] != nil }) {
			for _, path := range pair {
				overridden[path] = true
			}
		}
	}
	// If a stronger source, such as a flag, chooses a keytab or a ticket cache, ignore the file's conflicting Kerberos
	// settings. The loop deliberately doesn't check for a stronger kerberosPrincipal, because a flag that names only the
	// principal must still work with the file's keytab.
	for _, stronger := range []string{kerberosKeytab, kerberosUseKeytab, kerberosCache, kerberosUseCache} {
		for _, path := range displacedSettings[stronger] {
			overridden[path] = overridden[path] || valuesByPath[stronger] != nil
		}
	}
	return overridden
}

// variablesFor returns the environment variables to apply to the file's OAuth login. They are applied only if the login
// lacks a required setting, such as the client secret. Applying them to a complete login, as Strimzi's client does, could
// break it. So for a complete login, variablesFor warns about each variable and returns nil.
func (l *Loaded) variablesFor(file *clientfile.File, given map[string][]located, clusters []namedCluster) []clientfile.Variable {
	const oauth = "kafka.sasl.oauth."
	has := func(paths ...string) bool {
		return slices.ContainsFunc(paths, func(path string) bool {
			// Check whether the user has already provided this setting, such as the client id. It may be in the properties file
			// or in coordsvc's own settings. It may also be in a named cluster that shares this properties file.
			return file.Value(path) != "" || given[path] != nil ||
				slices.ContainsFunc(clusters, func(c namedCluster) bool { return c.sets(path) && !c.sets(propertiesFile) })
		})
	}
	variables := file.Variables(l.environ)
	complete := has("kafka.sasl.token-file") || has(oauth+"token-endpoint-url") && has(oauth+"client-id") &&
		has(oauth+"client-secret", oauth+"client-secret-file", oauthAssertion, oauthUsername, oauthRefreshToken)
	if !complete {
		return variables
	}
	for _, v := range variables {
		l.Warnings = append(l.Warnings, (&Error{Setting: v.Name, Origin: Origin{Source: SourceEnv}, Reason: "Strimzi's client uses this variable, but coordsvc ignores it, " +
			"because the login is complete without it; put its value into " + l.Kafka.PropertiesFile + ", or unset it"}).Error())
	}
	return nil
}

func inProperties(path string, line int) Origin {
	if line == 0 {
		return Origin{Source: SourceProperties, Name: path}
	}
	return Origin{Source: SourceProperties, Name: fmt.Sprintf("%s:%d", path, line)}
}
