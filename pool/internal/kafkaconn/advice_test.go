package kafkaconn

import (
	"context"
	"crypto/tls"
	"io"
	"net"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
	"github.com/coordsvc/coordsvc/kafkawire"
)

// A bootstrap address has to be corrected in kafka.brokers, whereas a discovered address has to be corrected in the
// broker's advertised.listeners.
func TestConnectionErrorSaysWhichSettingSuppliedTheBrokerAddress(t *testing.T) {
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
					d := NewDialer(cfg, stub.Addr(), &countingObserver{})
					d.Advertised = advertised
					_, err := d.Connect(t.Context(), nil)
					require.ErrorContains(t, err, source)
					require.ErrorContains(t, d.NoResponseYet(), source)
				}
			})
		})
	}
}

// If the coordsvc process is paused, even a long SASL session can expire before coordsvc renews it. So the error must name
// a pause as a possible cause.
func TestReauthenticationErrorSuggestsCheckingWhetherCoordsvcWasPaused(t *testing.T) {
	stub := kafkatest.NewStub(t, kafkatest.StubConfig{}) // this stub responds to SaslHandshake with ILLEGAL_SASL_STATE
	cfg := testConfig()
	c, err := NewDialer(cfg, stub.Addr(), &countingObserver{}).Connect(t.Context(), nil)
	require.NoError(t, err)
	defer c.Close()
	cfg.SASL = &SASL{Mechanism: MechanismPlain, AllowPlaintext: true, Username: "ada", Credential: func(context.Context) (string, error) { return "secret", nil }}
	c.session.Mechanism = MechanismPlain
	require.ErrorContains(t, c.Authenticate(t.Context()), "check whether the coordsvc process is being paused")
}

// When a broker is at a connection limit, the symptoms resemble those of a wrong security protocol. The error must name
// the limit, and must not tell the user to change the protocol.
func TestDialErrorSaysTheBrokerMayBeAtItsConnectionLimit(t *testing.T) {
	for fault, limit := range map[string]string{"closes": "max.connections.per.ip", "resets": "connection_creation_rate", "waits": "max.connections or"} {
		for _, protocol := range []string{"PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL"} {
			for history, hasWorked := range map[string]bool{"new": false, "known": true} {
				t.Run(fault+"/"+protocol+"/"+history, func(t *testing.T) {
					synctest.Test(t, func(t *testing.T) {
						err := connectAtLimit(t, fault, protocol, hasWorked)
						require.ErrorContains(t, err, limit)
						require.NotRegexp(t, `unset|instead of \w+://`, err.Error())
					})
				})
			}
		}
	}
}

// connectAtLimit connects to a broker that has reached a connection limit, and returns the error. If hasWorked is true,
// the Dialer has connected to the broker successfully before.
func connectAtLimit(t *testing.T, fault, protocol string, hasWorked bool) error {
	t.Helper()
	network := kafkatest.NewNetwork()
	cfg, stubConfig := testConfig(), kafkatest.StubConfig{Network: network, Addr: "broker:9092"}
	cfg.Protocol = protocol
	if strings.HasSuffix(protocol, "SSL") {
		ca := kafkatest.NewAuthority(t, "root")
		stubConfig.TLS = &tls.Config{Certificates: []tls.Certificate{ca.Issue("broker", "broker").Pair(t)}}
		cfg.TLS = func() *tls.Config { return &tls.Config{RootCAs: ca.Pool()} }
	}
	stub := kafkatest.NewStub(t, stubConfig)
	if strings.HasPrefix(protocol, "SASL") {
		stub.RequireSASL(&kafkatest.SASL{Users: map[string]string{"ada": "secret"}})
		cfg.SASL = &SASL{Mechanism: MechanismPlain, AllowPlaintext: true, Username: "ada", Credential: func(context.Context) (string, error) { return "secret", nil }}
	}

	cfg.Dial = network.DialContext
	d := NewDialer(cfg, stub.Addr(), &countingObserver{})
	if hasWorked {
		c, err := d.Connect(t.Context(), nil)
		require.NoError(t, err)
		c.Close()
	}

	cfg.Dial = func(context.Context, string, string) (net.Conn, error) {
		client, server := net.Pipe()
		t.Cleanup(func() { server.Close() })
		go io.Copy(io.Discard, server)
		return limitedConn{client, map[string]error{"closes": io.EOF, "resets": syscall.ECONNRESET}[fault]}, nil
	}
	_, err := d.Connect(t.Context(), nil)
	require.ErrorContains(t, d.NoResponseYet(), "max.connections")
	return err
}

// A limitedConn simulates a connection to a broker at its connection limit. Each Read fails with err, or blocks if err is
// nil.
type limitedConn struct {
	net.Conn

	err error
}

func (c limitedConn) Read(p []byte) (int, error) {
	if c.err != nil {
		return 0, c.err
	}
	return c.Conn.Read(p)
}
