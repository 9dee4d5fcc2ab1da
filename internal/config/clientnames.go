package config

import (
	"cmp"
	"slices"
	"strings"

	"github.com/coordsvc/coordsvc/internal/config/clientfile"
)

// This file lets messages name the place where the user wrote a value, if that is the file of a Kafka client.

// A settingAt is one of the places that give a value to a setting.
type settingAt struct {
	path   string
	origin Origin
}

// sameInClient lists the settings, other than files, that messages name and that one property of a client replaces.
// kafka.tls.enabled and kafka.sasl.mechanism are missing, because they also depend on security.protocol.
var sameInClient = []string{
	brokersSetting, "kafka.tls.version", "kafka.tls.skip-host-name-check", "kafka.tls.insecure-skip-verify",
	"kafka.sasl.oauth.token-endpoint-url", "kafka.sasl.aws.profile", kerberosPrincipal, kerberosService, kerberosDomain,
}

// noteClientName records the name that a setting has in a file, such as "the JAAS file".
func (l *Loaded) noteClientName(s clientfile.Setting, origin Origin, file string) {
	if strings.HasSuffix(s.Path, "-file") || slices.Contains(sameInClient, s.Path) {
		l.clientNames[settingAt{s.Path, origin}] = cmp.Or(s.Variable, file+"'s "+s.Key)
	}
}

// WrittenNames is like OwnNames, but a setting that comes from the file of a Kafka client gets the name that it has
// there: the properties file's ssl.keystore.location in place of kafka.tls.cert-file.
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
