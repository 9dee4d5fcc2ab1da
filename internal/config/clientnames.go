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

// sameInClient lists settings that each correspond to exactly one Kafka client config, so a message can use that config's
// name instead. Settings that end in -file are treated the same way without being listed. kafka.tls.enabled and
// kafka.sasl.mechanism are left out, because they also depend on security.protocol.
var sameInClient = []string{
	brokersSetting, "kafka.tls.version", "kafka.tls.skip-host-name-check", "kafka.tls.insecure-skip-verify",
	"kafka.sasl.oauth.token-endpoint-url", "kafka.sasl.aws.profile", kerberosPrincipal, kerberosService, kerberosDomain,
}

// noteClientName records the name under which the user wrote a setting in a Kafka client file, if the setting ends in -file
// or is in sameInClient. The last argument, such as "the JAAS file", is what messages call the client file.
func (l *Loaded) noteClientName(s clientfile.Setting, origin Origin, file string) {
	if strings.HasSuffix(s.Path, "-file") || slices.Contains(sameInClient, s.Path) {
		l.clientNames[settingAt{s.Path, origin}] = cmp.Or(s.Variable, file+"'s "+s.Key)
	}
}

// WrittenNames rewrites the setting paths in text to the names that the user wrote. For example, if
// kafka.tls.cert-file comes from a Kafka client's properties file, it becomes "the properties file's ssl.keystore.location".
// Only some settings are translated like this (see sameInClient). Other paths are rewritten as by OwnNames.
func (l *Loaded) WrittenNames(text string) string {
	return renamePaths(text, func(path string) string {
		isWholeLogin := path == "kafka.sasl.*" || path == "kafka.sasl.oauth.*"
		if isWholeLogin && l.loginIsInProperties() {
			return "the properties file's sasl.*"
		}
		return cmp.Or(l.clientNames[settingAt{path, l.origins[path]}], pathIn(l.Cluster, path))
	})
}

// loginIsInProperties reports whether SASL is on, and the kafka.sasl.* settings come only from Kafka client files or
// defaults.
func (l *Loaded) loginIsInProperties() bool {
	for path, origin := range l.origins {
		if strings.HasPrefix(path, "kafka.sasl.") && origin.Source > SourceProperties {
			return false
		}
	}
	return l.Kafka.SASL.Mechanism != ""
}
