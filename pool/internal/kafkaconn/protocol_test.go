package kafkaconn

import (
	"crypto/tls"
	"testing"

	"github.com/stretchr/testify/require"
)

// Users can choose the security protocol with settings, or with a prefix such as SSL:// in kafka.brokers. An error's
// advice must refer to the form that the user chose.
func TestErrorSaysToChangeTheProtocolInTheBrokerAddressIfItHasOne(t *testing.T) {
	for protocol, want := range map[string]struct{ tls, sasl string }{
		"":               {"set kafka.tls.enabled", "set kafka.sasl.mechanism"},
		"PLAINTEXT":      {"write SSL:// instead of PLAINTEXT:// in kafka.brokers", "set kafka.sasl.mechanism and write SASL_PLAINTEXT:// instead of PLAINTEXT:// in kafka.brokers"},
		"SASL_PLAINTEXT": {"write SASL_SSL:// instead of SASL_PLAINTEXT:// in kafka.brokers", "unset kafka.sasl.mechanism and write PLAINTEXT:// instead of SASL_PLAINTEXT:// in kafka.brokers"},
		"SSL":            {"", "set kafka.sasl.mechanism and write SASL_SSL:// instead of SSL:// in kafka.brokers"},
		"SASL_SSL":       {"", "unset kafka.sasl.mechanism and write SSL:// instead of SASL_SSL:// in kafka.brokers"},
	} {
		cfg := &Config{Protocol: protocol}
		if protocol == "SSL" || protocol == "SASL_SSL" {
			cfg.TLS = func() *tls.Config { return nil }
		}
		if protocol == "SASL_PLAINTEXT" || protocol == "SASL_SSL" {
			cfg.SASL = &SASL{}
		}
		if cfg.TLS == nil {
			require.Equal(t, want.tls, cfg.tlsAdvice(), protocol)
		}
		require.Equal(t, want.sasl, cfg.saslAdvice(), protocol)
	}

	cfg := &Config{TLS: func() *tls.Config { return nil }, SASL: &SASL{}}
	require.Equal(t, "unset kafka.sasl.mechanism", cfg.saslAdvice())
}
