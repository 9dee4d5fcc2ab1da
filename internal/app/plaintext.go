package app

import (
	"fmt"
	"net/url"

	"github.com/coordsvc/coordsvc/internal/config"
	"github.com/coordsvc/coordsvc/internal/envproxy"
	"github.com/coordsvc/coordsvc/internal/plaintext"
)

// This file refuses settings that would send a secret to another machine unencrypted. The pool checks the login at the
// brokers itself, because it learns most of their addresses later. Package telemetry checks each request to the trace
// collector, because trouble with traces must not stop the service.

// acceptsPlainLogin reports whether the secrets on the way to a cluster may be unencrypted. A user who has turned off TLS
// for the brokers has already accepted that for the login itself.
func acceptsPlainLogin(cluster *config.Loaded) bool {
	return cluster.AllowsPlainToken() || cluster.AllowsPlaintext()
}

// checkLoginSecrets checks the routes to a cluster's OAuth token endpoint and to its SOCKS proxy.
func checkLoginSecrets(cluster *config.Loaded) error {
	if endpoint := cluster.Kafka.SASL.OAuth.TokenEndpointURL; endpoint != "" {
		if err := envproxy.SecretRoute(endpoint).Check("the OAuth credentials", acceptsPlainLogin(cluster)); err != nil {
			return refusePlaintext(cluster, "kafka.sasl.oauth.token-endpoint-url", err, "use https://")
		}
	}

	if proxy := cluster.Kafka.ProxyURL(); hasPassword(proxy) {
		route := plaintext.Route{Addr: proxy.Host} // SOCKS5 has no encryption
		if err := route.Check("the proxy's password", acceptsPlainLogin(cluster)); err != nil {
			return refusePlaintext(cluster, "kafka.proxy", err, "use a proxy on this machine, such as ssh -D")
		}
	}
	return nil
}

func hasPassword(u *url.URL) bool {
	if u == nil {
		return false
	}
	_, isSet := u.User.Password()
	return isSet
}

func refusePlaintext(loaded *config.Loaded, setting string, exposed error, remedy string) error {
	const consent = `or accept the risk with --allow-plain-token, or with the line "allow-plain-token: true" in the settings file`
	return &SettingsError{loaded.Describe(setting, fmt.Sprintf("%s; %s, %s", exposed, remedy, consent))}
}
