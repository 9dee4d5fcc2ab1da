package config

import (
	"fmt"
	"net"
)

// A brokenRule is a callback that records a mistake: the setting at path contradicts another setting, or needs one that
// is not set. The message must name the other setting.
type brokenRule func(path, format string, args ...any)

// checkRules checks the settings against each other. It assumes that each setting is valid on its own.
func (l *Loaded) checkRules(listens bool) []error {
	var mistakes []error
	broken := func(path, format string, args ...any) {
		mistakes = append(mistakes, &Error{Setting: path, Origin: l.origins[path], Reason: fmt.Sprintf(format, args...)})
	}

	if len(l.named) == 0 || len(l.Kafka.Brokers) > 0 {
		mistakes = l.checkKafka()
	}
	for _, cluster := range l.named {
		if !cluster.checkDeferred {
			mistakes = append(mistakes, cluster.checkKafka()...)
		}
	}

	if l.Lookup.MaxTimeout < l.Lookup.DefaultTimeout {
		broken("lookup.max-timeout", "%s is less than lookup.default-timeout, which is %s (%s)",
			formatDuration(l.Lookup.MaxTimeout), formatDuration(l.Lookup.DefaultTimeout), l.origins["lookup.default-timeout"])
	}
	if l.Limits.MaxWaitingKeys < l.Lookup.MaxKeys {
		broken("limits.max-waiting-keys", "%d is less than lookup.max-keys, which is %d (%s): the largest call could never be served",
			l.Limits.MaxWaitingKeys, l.Lookup.MaxKeys, l.origins["lookup.max-keys"])
	}
	mistakes = append(mistakes, l.checkSecurity()...)

	listeners := []struct{ path, address string }{
		{"grpc.address", l.GRPC.Address},
		{"http.address", l.HTTP.Address},
		{"admin.address", l.Admin.Address},
	}
	for i, later := range listeners {
		if !listens {
			break
		}
		for _, earlier := range listeners[:i] {
			if portsConflict(earlier.address, later.address) {
				broken(later.path, "%s is already used by %s, which is %s (%s)",
					later.address, earlier.path, earlier.address, l.origins[earlier.path])
			}
		}
	}
	return mistakes
}

// portsConflict reports whether two listeners need the same port.
func portsConflict(a, b string) bool {
	hostA, portA, _ := net.SplitHostPort(a)
	hostB, portB, _ := net.SplitHostPort(b)
	if portA != portB || portA == "0" {
		return false
	}
	if hostB == "localhost" {
		hostA, hostB = hostB, hostA
	}
	sharesLoopback := hostA == "localhost" && (hostB == "127.0.0.1" || hostB == "::1")
	return hostA == hostB || sharesLoopback || isWildcardHost(hostA) || isWildcardHost(hostB)
}

func isWildcardHost(host string) bool {
	return host == "" || host == "0.0.0.0" || host == "::"
}
