package kafkaconn

import (
	"context"
	"crypto/tls"
	"net"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/kafkatest"
	"github.com/coordsvc/coordsvc/kafkawire"
)

// An operator cannot correct the address of a discovered broker in kafka.brokers.
func TestAdviceNamesTheSourceOfTheAddress(t *testing.T) {
	answers := func(h kafkatest.Handler) func(*kafkatest.Stub, *Config) {
		return func(s *kafkatest.Stub, _ *Config) {
			s.On(kafkawire.APIKeyAPIVersions, h)
			s.On(kafkawire.APIKeyMetadata, h)
		}
	}
	noSuchHost := func(context.Context, string, string) (net.Conn, error) { return nil, &net.DNSError{IsNotFound: true} }
	for name, fault := range map[string]struct {
		tls   bool
		cause func(*kafkatest.Stub, *Config)
	}{
		"refused":            {cause: func(s *kafkatest.Stub, _ *Config) { s.Down() }},
		"no such host":       {cause: func(_ *kafkatest.Stub, cfg *Config) { cfg.Dial = noSuchHost }},
		"no FindCoordinator": {cause: func(s *kafkatest.Stub, _ *Config) { s.RemoveAPI(kafkawire.APIKeyFindCoordinator) }},
		"HTTP":               {cause: answers(kafkatest.Raw([]byte("HTTP/1.1 400\r\n")))},
		"SSH":                {cause: answers(kafkatest.Raw([]byte("SSH-2.0\r\n")))},
		"MySQL":              {cause: answers(kafkatest.Raw([]byte("J\x00\x00\x00\x0a8.0")))},
		"closes":             {cause: answers(kafkatest.Hangup)},
		"silent":             {cause: answers(kafkatest.Silent)},
		"another TLS name":   {tls: true, cause: func(*kafkatest.Stub, *Config) {}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				network := kafkatest.NewNetwork()
				cfg, stubConfig := testConfig(), kafkatest.StubConfig{Network: network}
				cfg.Dial = network.DialContext
				if fault.tls {
					ca := kafkatest.NewAuthority(t, "root")
					stubConfig.TLS = &tls.Config{Certificates: []tls.Certificate{ca.Issue("broker", "elsewhere").Pair(t)}}
					cfg.TLS = func() *tls.Config { return &tls.Config{RootCAs: ca.Pool()} }
				}
				stub := kafkatest.NewStub(t, stubConfig)
				fault.cause(stub, cfg)
				for advertised, source := range map[bool]string{false: "kafka.brokers", true: "advertised.listeners"} {
					d := NewDialer(cfg, stub.Addr(), &observed{})
					d.Advertised = advertised
					_, err := d.Connect(t.Context())
					require.ErrorContains(t, err, source)
					require.ErrorContains(t, d.NoResponseYet(), source)
				}
			})
		})
	}
}
