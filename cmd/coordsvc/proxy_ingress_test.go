package main

import (
	"cmp"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/democluster"
	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
	"github.com/coordsvc/coordsvc/kafkawire"
)

// advertiseRoutes edits a broker's responses to simulate a cluster behind an Ingress, with broker N at kafka-N.test:443.
// As in Kafka, a broker refuses to describe another broker's configs, and puts its own id in the error.
func advertiseRoutes(node int32, resp kafkawire.Response) {
	switch resp := resp.(type) {
	case *kafkawire.MetadataResponse:
		resp.Brokers = slices.Clone(resp.Brokers)
		for i, b := range resp.Brokers {
			resp.Brokers[i].Host = fmt.Sprintf("kafka-%d.test", b.NodeID)
			resp.Brokers[i].Port = 443
		}
	case *kafkawire.DescribeConfigsResponse:
		for i, r := range resp.Resources {
			if r.Type == kafkawire.ConfigResourceBroker && r.Name != fmt.Sprint(node) {
				resp.Resources[i].ErrorCode = kafkawire.ErrInvalidRequest
				resp.Resources[i].ErrorMessage = fmt.Sprintf("Unexpected broker id, expected %d", node)
			}
		}
	}
}

// startIngress starts three brokers behind one TLS port, and returns that port's address and the flags that a client needs.
// The parameter "routes" maps TLS server names (SNI) to node ids. Any other server name goes to broker 1.
func (n network) startIngress(t *testing.T, routes map[string]int) (addr string, flags []string) {
	t.Helper()
	backends := n.startLayout(t, democluster.Layout{Brokers: 3, Alter: advertiseRoutes}).cluster.Addrs()
	hosts := []string{"bootstrap.test", "kafka-1.test", "kafka-2.test", "kafka-3.test"}
	authority := kafkatest.NewAuthority(t, "ca")
	listener := tls.NewListener(n.listen(t), authority.Server(t, hosts...))
	addr = listener.Addr().String()

	forward := func(client *tls.Conn) {
		defer client.Close()
		if client.Handshake() != nil {
			return
		}
		node := cmp.Or(routes[client.ConnectionState().ServerName], 1)
		if broker, err := n.Dial(t.Context(), "tcp", backends[node-1]); err == nil {
			relay(client, broker)
		}
	}
	go func() {
		for client, err := listener.Accept(); err == nil; client, err = listener.Accept() {
			go forward(client.(*tls.Conn))
		}
	}()

	ca := filepath.Join(t.TempDir(), "ca.pem")
	require.NoError(t, os.WriteFile(ca, authority.PEM, 0o600))
	var entries []string
	for _, host := range hosts {
		entries = append(entries, host+":443="+addr)
	}
	return addr, []string{"--kafka-tls-enabled", "--kafka-tls-ca-file=" + ca, "--kafka-address-map=" + strings.Join(entries, ",")}
}

func relay(client, broker net.Conn) {
	defer broker.Close()
	go io.Copy(client, broker)
	io.Copy(broker, client)
}

func TestErrorsMentionTheTLSServerNameSettingForBrokersBehindAnIngress(t *testing.T) {
	simulate(t, func(t *testing.T, n network) {
		addr, flags := n.startIngress(t, map[string]int{"kafka-2.test": 2, "kafka-3.test": 3})
		run := func(command string) outcome { return n.coordsvc(t, append(splitArgs(command), flags...)...) }

		got := run("is-whole --kafka-brokers=" + addr)
		require.Contains(t, got.err, "or set kafka.tls.server-name unless an Ingress")

		got = run("is-whole --kafka-tls-server-name=typo.test --kafka-brokers=" + addr)
		require.Contains(t, got.err, "this name comes from kafka.tls.server-name")
		require.NotContains(t, got.err, "or set")

		for _, command := range []string{"is-whole", "ok-to-stop 2", "explain billing-daily", "brokers", "keys", "partitions"} {
			got = run(command + " --kafka-tls-server-name=bootstrap.test --kafka-brokers=" + addr)
			require.Contains(t, got.out+got.err, "probably because kafka.tls.server-name", command)
		}

		got = run("is-whole --kafka-brokers=bootstrap.test:443")
		require.Equal(t, exitOK, got.code, got)
	})
}

func TestHealthCommandReportsAnAddressThatLeadsToTheWrongBroker(t *testing.T) {
	simulate(t, func(t *testing.T, n network) {
		_, flags := n.startIngress(t, map[string]int{"kafka-3.test": 3})

		got := n.coordsvc(t, append(splitArgs("is-whole --kafka-brokers=bootstrap.test:443"), flags...)...)

		require.Contains(t, got.out, "leads to broker 1")
		require.NotContains(t, got.out+got.err, "server-name")
	})
}
