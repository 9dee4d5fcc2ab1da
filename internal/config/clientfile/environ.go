package clientfile

import (
	"maps"
	"slices"
	"strings"
)

// This file handles the environment variables of Strimzi's OAuth library, which override the options of the login module.
// For example, the library looks for oauth.client.id first in the variable OAUTH_CLIENT_ID, then in a variable named
// oauth.client.id, and only then in the file.

// strimziOptions lists the options of Strimzi's OAuth library that affect the client's identity or the servers that the
// client trusts. The options for SASL extensions are not listed, because their names vary. Those names begin with
// strimziExtension.
var strimziOptions = []string{
	"oauth.token.endpoint.uri", "oauth.client.id", "oauth.client.secret", "oauth.scope", "oauth.audience",
	"oauth.access.token", "oauth.access.token.location", "oauth.refresh.token", "oauth.refresh.token.location",
	"oauth.client.assertion", "oauth.client.assertion.location", "oauth.client.assertion.type",
	"oauth.password.grant.username", "oauth.password.grant.password", "oauth.client.credentials.grant.type",
	"oauth.ssl.truststore.location", "oauth.ssl.truststore.certificates", "oauth.ssl.truststore.password",
	"oauth.ssl.truststore.type", "oauth.ssl.endpoint.identification.algorithm",
}

const strimziExtension = "oauth.sasl.extension."

// A Variable is an environment variable that overrides an option of the login module.
type Variable struct {
	Name          string
	option, value string
}

// Variables returns the environment variables that would change this file's OAuth login. Strimzi's OAuth library lets
// variables such as OAUTH_CLIENT_ID override the login options in a file. The argument has the form of os.Environ.
func (f *File) Variables(environ []string) []Variable {
	set := make(map[string]string)
	for _, variable := range environ {
		name, value, _ := strings.Cut(variable, "=")
		set[name] = value
	}

	var found []Variable
	for _, option := range slices.Sorted(maps.Keys(f.overridable)) {
		name := strings.ToUpper(strings.NewReplacer(".", "_", "-", "_").Replace(option))
		if _, ok := set[name]; !ok {
			name = option
		}

		// Report a variable if its value differs from the option in the file. Also report the variable for
		// oauth.ssl.endpoint.identification.algorithm if it is empty, because an empty value turns off the TLS host name
		// check. The comparison alone could miss that, because an option that the file lacks is stored as "" too.
		if value, ok := set[name]; ok && (value != f.overridable[option] || strings.HasSuffix(option, ".algorithm") && value == "") &&
			// If the file doesn't set the option, skip a variable that only asks for coordsvc's default behavior.
			(f.overridable[option] != "" || !slices.Contains(equivalentValues[option], strings.ToLower(value))) {
			found = append(found, Variable{name, option, value})
		}
	}

	return found
}

// useVariables lets environment variables override the OAuth options in the properties file, as Strimzi's OAuth library
// does. It applies only to a file that uses Strimzi's callback handler.
func (t *translator) useVariables() {
	if !t.isStrimzi() {
		return
	}
	// [File.Variables] needs to know whether an environment variable differs from the value in the file. So save the file's
	// values before the variables override them.
	t.file.overridable = make(map[string]string)
	for _, name := range slices.Concat(strimziOptions, t.withPrefix(option(strimziExtension))) {
		name = strings.TrimPrefix(name, optionPrefix)
		t.file.overridable[name] = t.entries[option(name)].value
	}
	for _, v := range t.variables {
		t.entries[option(v.option)] = entry{key: option(v.option), value: v.value, variable: v.Name}
	}
}

func (t *translator) isStrimzi() bool {
	return strings.HasSuffix(t.entries[loginHandler].value, strimziHandler)
}
