package config

import (
	"cmp"
	"slices"
	"strings"

	"github.com/coordsvc/coordsvc/internal/config/clientfile"
)

// If a value came from a Kafka client's properties or JAAS file, messages should use the name that the user wrote there,
// not coordsvc's name for the setting. This file translates those names.

// A settingAt identifies one value of a setting, by the setting's path and the value's origin.
type settingAt struct {
	path   string
	origin Origin
}

// sameInClient lists the settings that appear in messages and correspond to exactly one Kafka client config. File
// settings need no entry, because noteClientName records them all. kafka.tls.enabled and kafka.sasl.mechanism are left
// out, because they also depend on security.protocol.
var sameInClient = []string{
	brokersSetting, "kafka.tls.version", "kafka.tls.skip-host-name-check", "kafka.tls.insecure-skip-verify",
	"kafka.sasl.oauth.token-endpoint-url", "kafka.sasl.aws.profile", kerberosPrincipal, kerberosService, kerberosDomain,
}

// noteClientName records the name under which the user wrote a setting in a Kafka client file. file describes that file
// in messages, for example "the JAAS file".
func (l *Loaded) noteClientName(s clientfile.Setting, origin Origin, file string) {
	if strings.HasSuffix(s.Path, "-file") || slices.Contains(sameInClient, s.Path) {
		l.clientNames[settingAt{s.Path, origin}] = cmp.Or(s.Variable, file+"'s "+s.Key)
	}
}

// WrittenNames is like OwnNames, but if a setting comes from a Kafka client file, it uses the name from that file. For
// example, kafka.tls.cert-file becomes "the properties file's ssl.keystore.location".
func (l *Loaded) WrittenNames(text string) string {
	return renamePaths(text, func(path string) string {
		isWholeLogin := path == "kafka.sasl.*" || path == "kafka.sasl.oauth.*"
		if isWholeLogin && l.loginIsInProperties() {
			return "the properties file's sasl.*"
		}
		return cmp.Or(l.clientNames[settingAt{path, l.origins[path]}], pathIn(l.Cluster, path))
	})
}

// loginIsInProperties reports whether there is a login, and all of its settings come from the properties file.
func (l *Loaded) loginIsInProperties() bool {
	for path, origin := range l.origins {
		if strings.HasPrefix(path, "kafka.sasl.") && origin.Source > SourceProperties {
			return false
		}
	}
	return l.Kafka.SASL.Mechanism != ""
}
