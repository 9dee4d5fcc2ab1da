package config

import (
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/coordsvc/coordsvc/internal/config/clientfile"
)

// This file adds the settings from kafka.properties-file, the settings file of a Kafka client.

const propertiesFile = "kafka.properties-file"

// maxProperties limits the size of the file. It may contain certificates.
const maxProperties = 1 << 20

// pairs lists settings that belong together. If the properties file has the first one, and
// another source sets one of the others, the file's settings of the row have no effect: a user
// name from one source does not fit the password from another.
var pairs = [][]string{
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

// addProperties adds the settings of the properties file and of the JAAS file to given, as the weakest
// ones. The clusters may share the file.
func (l *Loaded) addProperties(given map[string][]located, clusters []namedCluster) []error {
	named := given[propertiesFile]
	if named == nil {
		return l.addJAAS(given, &clientfile.File{})
	}
	strongest := named[len(named)-1]
	if find(l.table, propertiesFile).assign(&l.Settings, strongest.value) != nil {
		return nil // load reports it
	}
	path := l.Kafka.PropertiesFile
	l.Kafka.Properties, l.Kafka.Variables = nil, nil
	text, err := readFile(path, maxProperties)
	if err != nil {
		return []error{&Error{Setting: propertiesFile, Origin: strongest.origin, Reason: "cannot read the file: " + err.Error()}}
	}
	file, wrong := clientfile.Read(path, text)
	if wrong == nil {
		if l.Kafka.Variables = l.variablesFor(file, given, clusters); l.Kafka.Variables != nil {
			file, wrong = clientfile.Read(path, text, l.Kafka.Variables...)
		}
	}
	if mistakes := l.report(path, file, wrong); mistakes != nil {
		return mistakes
	}
	if !isRegular(path) {
		l.Kafka.Properties = file
	}
	overridden := overriddenIn(file, given)
	for _, setting := range file.Settings {
		if setting.Value == path && !isRegular(path) {
			setting = l.readOnce(setting, file)
		}
		if !overridden[setting.Path] {
			weakest := located{setting.Path, raw{text: setting.Value}, inProperties(path, setting.Line)}
			if setting.Variable != "" {
				weakest.origin.Name += " with " + setting.Variable
			}
			l.noteClientName(setting, weakest.origin, "the properties file")
			given[setting.Path] = slices.Insert(given[setting.Path], 0, weakest)
		}
	}
	return l.addJAAS(given, file)
}

// report adds the warnings about the file at path to l, and returns its mistakes.
func (l *Loaded) report(path string, file *clientfile.File, wrong []*clientfile.Error) []error {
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

// overriddenIn returns the settings of a file that do not fit the settings of stronger sources.
func overriddenIn(file *clientfile.File, given map[string][]located) map[string]bool {
	overridden := make(map[string]bool)
	for _, pair := range pairs {
		if file.Value(pair[0]) != "" && slices.ContainsFunc(pair, func(path string) bool { return given[path] != nil }) {
			for _, path := range pair {
				overridden[path] = true
			}
		}
	}
	// A principal from another source keeps the file's keytab. Otherwise the login would fall back to the default cache.
	for _, stronger := range []string{kerberosKeytab, kerberosUseKeytab, kerberosCache, kerberosUseCache} {
		for _, path := range replaces[stronger] {
			overridden[path] = overridden[path] || given[stronger] != nil
		}
	}
	return overridden
}

// variablesFor returns the environment variables of the file's client if the login is incomplete without
// them. Otherwise it warns about them: earlier releases ignored them, and a login that works must not change.
func (l *Loaded) variablesFor(file *clientfile.File, given map[string][]located, clusters []namedCluster) []clientfile.Variable {
	const oauth = "kafka.sasl.oauth."
	has := func(paths ...string) bool {
		return slices.ContainsFunc(paths, func(path string) bool {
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

// isRegular reports whether a file can be read again. A pipe cannot: --command-config <(COMMAND).
func isRegular(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.Mode().IsRegular()
}

// readOnce returns the secret itself in place of the file that has it.
func (l *Loaded) readOnce(setting clientfile.Setting, file *clientfile.File) clientfile.Setting {
	if secret := find(l.table, strings.TrimSuffix(setting.Path, "-file")); secret != nil && secret.Secret {
		setting.Path, setting.Value = secret.Path, file.Text(setting.Path)
	}
	return setting
}

func inProperties(path string, line int) Origin {
	if line == 0 {
		return Origin{SourceProperties, path}
	}
	return Origin{SourceProperties, fmt.Sprintf("%s:%d", path, line)}
}
