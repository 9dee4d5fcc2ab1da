package clientfile

import (
	"maps"
	"slices"
	"strings"
)

// This file has the environment variables of Strimzi's OAuth library. For the option
// oauth.client.id, the library takes OAUTH_CLIENT_ID, then the variable oauth.client.id, and only
// then the option in the file.

// strimziOptions are the options that decide who logs in or whom we trust, besides the extensions.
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

// Variables returns the variables that change the login for the client of this file. environ has
// the form of os.Environ.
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
		// Only for the check of the host name is an empty value not the same as none.
		if value, ok := set[name]; ok && (value != f.overridable[option] || strings.HasSuffix(option, ".algorithm") && value == "") &&
			(f.overridable[option] != "" || !slices.Contains(asWeDo[option], strings.ToLower(value))) {
			found = append(found, Variable{name, option, value})
		}
	}
	return found
}

// useVariables puts the variables in the place of the options, if the file has Strimzi's handler.
func (t *translator) useVariables() {
	if !t.isStrimzi() {
		return
	}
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
