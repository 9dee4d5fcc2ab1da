package pool

import (
	"crypto/tls"
	"io"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
)

func TestUnansweredTLSHandshakeNamesAFirewallOnlyIfTheHelloIsLarge(t *testing.T) {
	for name, test := range map[string]struct {
		config  *tls.Config
		godebug string
		isLarge bool
	}{
		"default":       {config: &tls.Config{}, isLarge: true},
		"TLS 1.2":       {config: &tls.Config{MaxVersion: tls.VersionTLS12}},
		"classic curve": {config: &tls.Config{CurvePreferences: []tls.CurveID{tls.X25519}}},
		"as advised":    {config: &tls.Config{}, godebug: "tlsmlkem=0"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Setenv("GODEBUG", test.godebug)
			requireAdvice := func(err error, says string) {
				require.ErrorContains(t, err, says)
				if test.isLarge {
					require.ErrorContains(t, err, "GODEBUG=tlsmlkem=0")
				} else {
					require.NotContains(t, err.Error(), "firewall")
				}
			}

			simulated(t, func(t *testing.T, network *kafkatest.Network) {
				listener, err := network.Listen("tcp", "mute:9092")
				require.NoError(t, err)
				defer listener.Close()
				go func() {
					for {
						conn, err := listener.Accept()
						if err != nil {
							return
						}
						go func() { _, _ = io.Copy(io.Discard, conn) }()
					}
				}()
				acquire := func(addr string, timeout time.Duration) error {
					c := newCluster(t, network, []string{addr}, withTLS(test.config), func(cfg *Config) { cfg.AcquireTimeout = timeout })
					_, err := c.Acquire(t.Context(), Want{})
					return err
				}

				requireAdvice(acquire("mute:9092", time.Minute), "does not respond to the TLS handshake")
				requireAdvice(acquire("mute:9092", 2*time.Second), "has not responded yet")
				plaintext := kafkatest.NewStub(t, kafkatest.StubConfig{Network: network, Addr: "plaintext:9092"})
				requireAdvice(acquire(plaintext.Addr(), time.Minute), "closed the connection during the TLS handshake")
			})
		})
	}
}
