package main

import (
	"context"
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/democluster"
	"github.com/coordsvc/coordsvc/internal/dns"
	"github.com/coordsvc/coordsvc/internal/dns/dnstest"
)

// namedBrokers starts three healthy brokers, kafka-1:9092 to kafka-3:9092. If a host name begins with prefix, the resolver
// first calls lookup, which can delay the resolution or make it fail.
func (n network) namedBrokers(t *testing.T, prefix string, lookup dns.LookupFunc) network {
	t.Helper()

	layout := democluster.Scene("staging")
	layout.Listen = func(node int32) (net.Listener, error) { return n.listenOn(fmt.Sprintf("kafka-%d:9092", node)) }
	cluster, err := democluster.Start(layout)
	require.NoError(t, err)
	t.Cleanup(cluster.Close)

	n.LookupHost = func(ctx context.Context, host string) (_ []string, err error) {
		if strings.HasPrefix(host, prefix) {
			_, err = lookup(ctx, host)
		}

		return []string{host}, err // the in-memory network accepts host names as addresses
	}

	return n
}

func TestCommandsWorkWithSlowDNS(t *testing.T) {
	for _, c := range []struct {
		command, slow string
		delay         time.Duration
	}{
		{"lookup orders", "kafka", 1500 * time.Millisecond},
		{"lookup orders --timeout 6s", "kafka", 5 * time.Second},
		{"brokers --timeout 30s", "kafka", 5 * time.Second},
		{"is-whole --timeout 30s", "kafka", 5 * time.Second},
		{"is-whole --timeout 30s", "kafka-2", 5 * time.Second},
		{"ok-to-stop 3 --timeout 30s", "kafka-2", 5 * time.Second},
	} {
		t.Run(c.command, func(t *testing.T) {
			simulate(t, func(t *testing.T, n network) {
				n = n.namedBrokers(t, c.slow, dnstest.Slow(c.delay, "10.0.0.1"))

				got := n.coordsvc(t, strings.Fields(c.command+" --kafka-brokers kafka-1:9092")...)
				require.Equal(t, exitOK, got.code, got)
			})
		})
	}
}

func TestCommandsReportUnresponsiveDNSWhenTheyTimeOut(t *testing.T) {
	for _, command := range []string{"lookup orders", "explain orders", "brokers", "clusters", "partitions", "is-whole", "ok-to-stop 1"} {
		t.Run(command, func(t *testing.T) {
			simulate(t, func(t *testing.T, n network) {
				n = n.namedBrokers(t, "kafka", dnstest.Dead)

				began := time.Now()
				got := n.coordsvc(t, strings.Fields(command+" --timeout 5s --kafka-brokers kafka-1:9092")...)
				require.NotEqual(t, exitOK, got.code)
				require.Contains(t, got.out+got.err, "DNS has not resolved kafka-1 yet")
				require.Less(t, time.Since(began), 5500*time.Millisecond)
			})
		})
	}
}

func TestHealthCommandDoesNotBlameABrokerForADNSFailure(t *testing.T) {
	for _, c := range []struct {
		lookup               dns.LookupFunc
		timeout, says, omits string
	}{
		{dnstest.Dead, "5s", "DNS has not resolved kafka-2 yet", "hung"},
		{dnstest.Dead, "60s", "DNS did not resolve kafka-2", "crashed"},
		{dnstest.Slow(0), "5s", "this host name does not exist", "name servers"},
	} {
		simulate(t, func(t *testing.T, n network) {
			n = n.namedBrokers(t, "kafka-2", c.lookup)

			got := n.coordsvc(t, "is-whole", "--timeout", c.timeout, "--kafka-brokers", "kafka-1:9092")
			require.Contains(t, got.out, c.says)
			require.NotContains(t, got.out, c.omits)
		})
	}
}

func TestBrokersCommandDistinguishesDNSOutagesFromUnknownHosts(t *testing.T) {
	for state, lookup := range map[string]dns.LookupFunc{"unresolved": dnstest.Dead, "down": dnstest.Slow(0)} {
		simulate(t, func(t *testing.T, n network) {
			n = n.namedBrokers(t, "kafka-2", lookup)

			got := n.coordsvc(t, "brokers", "--timeout", "60s", "--kafka-brokers", "kafka-1:9092")
			require.Regexp(t, `kafka-2:9092 +`+state, got.out)
		})
	}
}
