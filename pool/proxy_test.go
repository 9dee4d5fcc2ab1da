package pool

import (
	"context"
	"encoding/binary"
	"io"
	"net"
	"net/url"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
)

// serveSOCKS5 acts as a SOCKS5 proxy for one client (RFC 1928). It requires a password (RFC 1929), and expects the target
// to be a host name.
func serveSOCKS5(client net.Conn, network *kafkatest.Network) {
	defer client.Close()
	read := func(n byte) []byte {
		b := make([]byte, n)
		io.ReadFull(client, b)
		return b
	}

	read(read(2)[1])
	client.Write([]byte{5, 2})
	if string(read(read(2)[1])) != "ada" || string(read(read(1)[0])) != "s3cret" {
		client.Write([]byte{1, 1})
		return
	}
	client.Write([]byte{1, 0})

	host := string(read(read(5)[4]))
	broker, err := network.DialContext(context.Background(), "tcp", joinAddr(host, int32(binary.BigEndian.Uint16(read(2)))))
	if err != nil {
		client.Write([]byte{5, 5, 0, 1})
		return
	}
	defer broker.Close()

	client.Write([]byte{5, 0, 0, 1, 0, 0, 0, 0, 0, 0})
	go io.Copy(client, broker)
	io.Copy(broker, client)
}

func TestSOCKS5ProxyIsUsedForLookupsAndItsCredentialsStayOutOfErrors(t *testing.T) {
	for name, test := range map[string]struct{ proxy, broker, says string }{
		"works":          {"ada:s3cret@proxy:1080", "broker-1:9092", ""},
		"wrong password": {"ada:s3cret2@proxy:1080", "broker-1:9092", "the proxy proxy:1080 refuses the login"},
		"no proxy":       {"ada:s3cret@proxy:1081", "broker-1:9092", "start the proxy, or correct kafka.proxy"},
		"no broker":      {"ada:s3cret@proxy:1080", "broker-2:9092", "the proxy proxy:1080 did not connect to broker-2:9092"},
	} {
		t.Run(name, func(t *testing.T) {
			simulated(t, func(t *testing.T, network *kafkatest.Network) {
				kafkatest.NewStubs(t, 1, kafkatest.StubConfig{Network: network})
				c := newCluster(t, network, []string{test.broker}, func(cfg *Config) {
					cfg.Proxy, _ = url.Parse("socks5://" + test.proxy)
					cfg.Dial = func(_ context.Context, _, addr string) (net.Conn, error) {
						if addr != "proxy:1080" {
							return nil, net.ErrClosed
						}
						ours, theirs := net.Pipe()
						go serveSOCKS5(theirs, network)
						return ours, nil
					}
				})

				addr, err := acquireAndLookup(t.Context(), c, "group")
				if test.says == "" {
					require.NoError(t, err)
					require.Equal(t, test.broker, addr)
					return
				}
				requireKind(t, err, Unreachable, test.says)
				require.NotRegexp(t, "ada|s3cret", err.Error())
			})
		})
	}
}
