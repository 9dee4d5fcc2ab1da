package pool

import (
	"context"
	"crypto/tls"
	"net"
	"net/url"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
)

func TestTLSAlertIsReportedIfTheDialFunctionDoesTheHandshake(t *testing.T) {
	simulated(t, func(t *testing.T, network *kafkatest.Network) {
		authority := kafkatest.NewAuthority(t, "ca")
		server := authority.Server(t, "broker-0")
		server.ClientAuth = tls.RequireAnyClientCert
		stub := kafkatest.NewStub(t, kafkatest.StubConfig{Network: network, TLS: server})
		stub.OnConnect(func(c *kafkatest.Conn) {
			c.Write([]byte{0})   // starts the handshake
			c.Sleep(time.Second) // stays open after the alert
		})
		c := newCluster(t, network, kafkatest.Addrs(stub), wrapConns(func(nc net.Conn) net.Conn {
			return tls.Client(nc, &tls.Config{RootCAs: authority.Pool(), ServerName: "broker-0"})
		}))

		_, err := c.Acquire(t.Context(), Want{})
		requireKind(t, err, TLSFailed, "certificate required")
	})
}

func TestPanicDuringReauthenticationOnlyCostsTheConnection(t *testing.T) {
	simulated(t, func(t *testing.T, network *kafkatest.Network) {
		stub := kafkatest.NewStub(t, kafkatest.StubConfig{Network: network})
		stub.RequireSASL(&kafkatest.SASL{Users: testUsers(), Session: 10 * time.Second})
		var logins atomic.Int32
		c := newCluster(t, network, kafkatest.Addrs(stub), oneConnection, func(cfg *Config) {
			cfg.SASL = &SASL{Mechanism: MechanismPlain, Username: testUser, Credential: func(context.Context) (string, error) {
				if logins.Add(1) == 2 {
					panic("no password")
				}
				return testPassword, nil
			}}
		})
		c.Start()
		time.Sleep(15 * time.Second)

		require.EqualValues(t, 1, c.Stats().FailedRenewals)
		acquire(t, c)
	})
}

func TestPanicWhileConnectingIsAnErrorAndLeavesNoSocketOpen(t *testing.T) {
	for name, breakCallback := range map[string]func(*Config){
		"LookupHost": func(cfg *Config) {
			cfg.LookupHost = func(context.Context, string) ([]string, error) { panic("broken") }
		},
		"TLS": func(cfg *Config) {
			cfg.TLS = func() *tls.Config { panic("broken") }
		},
		"Credential": func(cfg *Config) {
			cfg.SASL = &SASL{Mechanism: MechanismPlain, Username: testUser}
			cfg.SASL.Credential = func(context.Context) (string, error) { panic("broken") }
		},
		"Dial to a proxy with two addresses": func(cfg *Config) {
			cfg.Proxy = &url.URL{Scheme: "socks5", Host: "proxy:1080"}
			cfg.LookupHost = func(context.Context, string) ([]string, error) { return []string{"192.0.2.1", "192.0.2.2"}, nil }
			cfg.Dial = func(context.Context, string, string) (net.Conn, error) { panic("broken") }
		},
	} {
		t.Run(name, func(t *testing.T) {
			simulated(t, func(t *testing.T, network *kafkatest.Network) {
				stub := kafkatest.NewStub(t, kafkatest.StubConfig{Network: network})
				c := newCluster(t, network, kafkatest.Addrs(stub), breakCallback)

				_, err := c.Acquire(t.Context(), Want{})
				requireKind(t, err, Unreachable, "panic: broken")
				synctest.Wait()
				require.Zero(t, stub.Open())

				requireKind(t, c.ConfirmRunning(t.Context(), 0, stub.Addr()), Unreachable, "panic: broken")
			})
		})
	}
}
