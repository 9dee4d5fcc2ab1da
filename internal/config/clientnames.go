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

// sameInClient lists settings that mean the same as the Kafka client config that supplied their value. A message can then
// name that config, such as bootstrap.servers instead of kafka.brokers. kafka.tls.enabled and kafka.sasl.mechanism are left
// out, because neither has an exact counterpart: in a client file, security.protocol turns both TLS and SASL on or off.
var sameInClient = []string{
	brokersSetting, "kafka.tls.version", "kafka.tls.skip-host-name-check", "kafka.tls.insecure-skip-verify",
	"kafka.sasl.oauth.token-endpoint-url", "kafka.sasl.aws.profile", kerberosPrincipal, kerberosService, kerberosDomain,
}

// noteClientName remembers what the user's Kafka client file calls a setting, so that a message can say bootstrap.servers
// instead of kafka.brokers. The last argument describes the client file, for example "the JAAS file".
func (l *Loaded) noteClientName(s clientfile.Setting, origin Origin, file string) {
	// Use the client's name only for a setting that corresponds to a single client config.
	if strings.HasSuffix(s.Path, "-file") || slices.Contains(sameInClient, s.Path) {
		l.clientNames[settingAt{s.Path, origin}] = cmp.Or(s.Variable, file+"'s "+s.Key)
	}
}

// WrittenNames rewrites the setting paths in text to the names that the user wrote. For example, kafka.tls.cert-file may
// become "the properties file's ssl.keystore.location" (see noteClientName), and kafka.X becomes clusters.NAME.X for a
// named cluster.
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
