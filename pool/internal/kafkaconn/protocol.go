package kafkaconn

import (
	"fmt"
	"strings"
)

// TLS and SASL are settings, but the protocol in kafka.brokers can decide about them, too. This file gives advice for
// the one that the user wrote.

// switchTLS says how to use TLS. We never advise turning it off, because no failed handshake proves that a
// listener is plaintext. A TLS listener at a connection limit fails in the same ways.
func (cfg *Config) switchTLS() string {
	if cfg.Protocol == "" {
		return "set kafka.tls.enabled"
	}
	return cfg.replaceProtocol(true, strings.HasPrefix(cfg.Protocol, "SASL_"))
}

// switchSASL says how to authenticate, or how to stop if the configuration has SASL.
func (cfg *Config) switchSASL() string {
	useSASL := cfg.SASL == nil
	advice := "unset kafka.sasl.mechanism"
	if useSASL {
		advice = "set kafka.sasl.mechanism"
	}
	if cfg.Protocol != "" {
		advice += " and " + cfg.replaceProtocol(cfg.TLS != nil, useSASL)
	}
	return advice
}

func (cfg *Config) replaceProtocol(useTLS, useSASL bool) string {
	protocol := "PLAINTEXT"
	if useTLS {
		protocol = "SSL"
	}
	if useSASL {
		protocol = "SASL_" + protocol
	}
	return fmt.Sprintf("write %s:// instead of %s:// in kafka.brokers", protocol, cfg.Protocol)
}

// settings lists what decides how connections begin.
func (d *Dialer) settings() string {
	if d.cfg.Protocol != "" {
		return "the protocol and the port in " + d.source() + ", kafka.tls.* and kafka.sasl.*"
	}
	return "the port in " + d.source() + ", kafka.tls.* and kafka.sasl.*"
}
