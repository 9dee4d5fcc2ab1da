package kafkaconn

import (
	"fmt"
	"strings"
)

// A user can turn on TLS and SASL in two ways: with kafka.tls.* and kafka.sasl.*, or with a prefix such as SASL_SSL:// in
// kafka.brokers. The advice in this file matches the way that the user chose.

// tlsAdvice says how to turn TLS on. There is no advice to turn it off, because a failed handshake doesn't prove that a
// listener is plaintext: a TLS listener at its connection limit fails in the same ways.
func (cfg *Config) tlsAdvice() string {
	if cfg.Protocol == "" {
		return "set kafka.tls.enabled"
	}
	return cfg.replaceProtocol(true, strings.HasPrefix(cfg.Protocol, "SASL_"))
}

// saslAdvice says how to turn SASL on if it is off, and how to turn it off if it is on.
func (cfg *Config) saslAdvice() string {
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

// settingsToCheck names the settings that must match the broker's listener. The text is used in advice to the operator.
func (d *Dialer) settingsToCheck() string {
	if d.cfg.Protocol != "" {
		return "the protocol and the port in " + d.addrSetting() + ", kafka.tls.* and kafka.sasl.*"
	}
	return "the port in " + d.addrSetting() + ", kafka.tls.* and kafka.sasl.*"
}
