package pool

import (
	"context"
	"net"
	"net/url"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
	"github.com/coordsvc/coordsvc/kafkawire"
)

func TestPasswordWithoutTLSPassesOnlyAProxyOnThisMachine(t *testing.T) {
	for proxy, isLocal := range map[string]bool{"127.0.0.1:1080": true, "192.0.2.1:1080": false} {
		simulated(t, func(t *testing.T, network *kafkatest.Network) {
			stub := kafkatest.NewStub(t, kafkatest.StubConfig{Network: network, Addr: "localhost:9092"})
			stub.RequireSASL(&kafkatest.SASL{Users: testUsers()})
			listener, err := network.Listen("tcp", proxy)
			require.NoError(t, err)
			defer listener.Close()
			go acceptSOCKS5(listener, network)

			cfg := Config{Bootstrap: kafkatest.Addrs(stub), BootstrapOnly: true, Dial: network.DialContext, Proxy: &url.URL{Host: proxy, User: url.UserPassword("ada", "s3cret")}}
			validLogin(MechanismPlain)(&cfg)
			c, err := NewCluster(cfg)
			require.NoError(t, err)
			defer c.Close(context.Background())

			_, err = acquireAndLookup(t.Context(), c, "group")
			if isLocal {
				require.NoError(t, err)
				return
			}
			requireKind(t, err, SASLFailed, "login would be sent unencrypted to ")
			require.Zero(t, stub.Count(kafkawire.APIKeySaslAuthenticate))
		})
	}
}

// acceptSOCKS5 serves the connections of a SOCKS5 proxy until its listener is closed.
func acceptSOCKS5(listener net.Listener, network *kafkatest.Network) {
	for {
		client, err := listener.Accept()
		if err != nil {
			return
		}
		go serveSOCKS5(client, network)
	}
}
