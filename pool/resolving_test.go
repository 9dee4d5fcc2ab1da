package pool

import (
	"context"
	"net"
	"net/url"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/dns"
	"github.com/coordsvc/coordsvc/internal/dns/dnstest"
	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
)

func resolvingWith(lookup dns.LookupFunc) func(*Config) {
	return func(cfg *Config) {
		cfg.LookupHost = lookup
		cfg.DialTimeout = 100 * time.Millisecond
		cfg.AcquireTimeout = time.Minute
	}
}

func TestHungDNSLookupDelaysOtherBootstrapAddressesOnlyBriefly(t *testing.T) {
	for range 10 { // the order of the addresses is random
		simulated(t, func(t *testing.T, network *kafkatest.Network) {
			kafkatest.NewStub(t, kafkatest.StubConfig{Network: network, Addr: "10.0.0.1:9092"})
			c := newCluster(t, network, []string{"a:9092", "b:9092", "10.0.0.1:9092"}, resolvingWith(dnstest.Dead))

			began := time.Now()
			acquire(t, c)
			require.LessOrEqual(t, time.Since(began), 2*hedgeSlowDNSAfter)
		})
	}
}

func TestTimeSpentOnDNSDoesNotCountAsWaitingForTheBroker(t *testing.T) {
	for name, test := range map[string]struct {
		lookup     dns.LookupFunc
		silence    time.Duration
		unanswered bool
		says       string
	}{
		"dead DNS":     {dnstest.Dead, 0, false, "DNS did not resolve kafka"},
		"dead broker":  {dnstest.Slow(5*time.Second, "10.0.0.1"), 100 * time.Millisecond, true, "i/o timeout"},
		"unknown name": {dnstest.Slow(5 * time.Second), 0, true, "this host name does not exist"},
	} {
		simulated(t, func(t *testing.T, network *kafkatest.Network) {
			network.SetSilent("10.0.0.1:9092", true)
			c := newCluster(t, network, []string{"kafka:9092"}, resolvingWith(test.lookup))

			_, err := acquireAndLookup(t.Context(), c, "group")
			requireKind(t, err, Unreachable, test.says)

			contact := c.Contact(-1) // a bootstrap address has no node id
			require.Equal(t, test.silence, contact.Silence, name)
			require.Equal(t, test.silence, contact.Connecting, name)
			require.Equal(t, test.unanswered, contact.Unanswered, name)
			require.Equal(t, test.unanswered, contact.DNSError == nil, name)
		})
	}
}

func TestProxyConnectionToleratesSlowDNSAndReportsDNSFailures(t *testing.T) {
	simulated(t, func(t *testing.T, network *kafkatest.Network) {
		kafkatest.NewStubs(t, 1, kafkatest.StubConfig{Network: network})
		try := func(lookup dns.LookupFunc) error {
			c := newCluster(t, network, []string{"broker-1:9092"}, resolvingWith(lookup), func(cfg *Config) {
				cfg.Proxy, _ = url.Parse("socks5://ada:s3cret@proxy:1080")
				cfg.Dial = func(context.Context, string, string) (net.Conn, error) {
					ours, theirs := net.Pipe()
					go serveSOCKS5(theirs, network)
					return ours, nil
				}
			})

			_, err := acquireAndLookup(t.Context(), c, "group")
			return err
		}

		require.NoError(t, try(dnstest.Slow(5*time.Second, "10.0.0.1")))
		requireKind(t, try(dnstest.Dead), Unreachable, "DNS did not resolve proxy", dns.Advice.Text)
		requireKind(t, try(dnstest.Slow(5*time.Second)), Unreachable, "no such host", "correct kafka.proxy")
	})
}

func TestOAuthLoginSucceedsDespiteSlowDNSForTheTokenEndpoint(t *testing.T) {
	simulated(t, func(t *testing.T, network *kafkatest.Network) {
		stub := kafkatest.NewStub(t, kafkatest.StubConfig{Network: network})
		stub.RequireSASL(&kafkatest.SASL{Users: map[string]string{"token": "alice"}})
		token := func(ctx context.Context) (string, error) {
			_, err := dns.Query(ctx, "login.test", dnstest.Slow(5*time.Second, "10.0.0.1"))
			return "token", err
		}

		acquire(t, newCluster(t, network, kafkatest.Addrs(stub), resolvingWith(nil), func(cfg *Config) {
			cfg.SASL = &SASL{Mechanism: MechanismOAuthBearer, Credential: token}
		}))
	})
}
