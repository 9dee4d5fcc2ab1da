package pool

import (
	"crypto/tls"
	"io"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
)

func TestTLSErrorNamesAnUnderscoreThatJavaRefuses(t *testing.T) {
	illegalParameter := []byte{21, 3, 3, 0, 2, 2, 47} // a record with a fatal alert

	for name, test := range map[string]struct {
		addr, serverName string
		says, never      string
	}{
		"in the address": {
			addr:  "shop_kafka:9092",
			says:  `"shop_kafka", because Java allows no underscore in it.*; give the broker another name.*if no proxy routes by SNI, set kafka.tls.server-name`,
			never: "compare",
		},
		"in the setting": {
			addr: "kafka:9092", serverName: "shop_kafka",
			says:  `"shop_kafka", because Java allows no underscore in it.*; set kafka.tls.server-name to a name without`,
			never: "another name",
		},
		"not in the name that is sent": {addr: "shop_kafka:9092", serverName: "kafka", says: "illegal parameter", never: "underscore"},
	} {
		t.Run(name, func(t *testing.T) {
			simulated(t, func(t *testing.T, network *kafkatest.Network) {
				listener, err := network.Listen("tcp", test.addr)
				require.NoError(t, err)
				defer listener.Close()
				go func() {
					conn, err := listener.Accept()
					if err != nil {
						return
					}
					defer conn.Close()
					go func() { _, _ = conn.Write(illegalParameter) }()
					_, _ = io.Copy(io.Discard, conn)
				}()

				c := newCluster(t, network, []string{test.addr}, withTLS(&tls.Config{ServerName: test.serverName}))
				_, err = c.Acquire(t.Context(), Want{})
				requireKind(t, err, TLSFailed)
				require.Regexp(t, test.says, err.Error())
				require.NotContains(t, err.Error(), test.never)
			})
		})
	}
}

// A proxy that ends TLS may accept such a name, and choose the broker by it.
func TestNameWithAnUnderscoreIsStillSentAsSNI(t *testing.T) {
	simulated(t, func(t *testing.T, network *kafkatest.Network) {
		ca := kafkatest.NewAuthority(t, "root")
		certificate := ca.Issue("broker", "shop_kafka").Pair(t)
		byName := func(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
			return map[string]*tls.Certificate{"shop_kafka": &certificate}[hello.ServerName], nil
		}
		stub := kafkatest.NewStub(t, kafkatest.StubConfig{Network: network, Addr: "shop_kafka:9092", TLS: &tls.Config{GetCertificate: byName}})

		c := newCluster(t, network, kafkatest.Addrs(stub), withTLS(&tls.Config{RootCAs: ca.Pool()}))
		_, err := acquireAndLookup(t.Context(), c, "orders")
		require.NoError(t, err)
	})
}
