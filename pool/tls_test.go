package pool

import (
	"crypto/tls"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
)

func withTLS(cfg *tls.Config) func(*Config) {
	return func(c *Config) { c.TLS = func() *tls.Config { return cfg } }
}

func TestTLSConnectionIsReusedUntilTheBrokerClosesIt(t *testing.T) {
	bothNetworks(t, func(t *testing.T, network *kafkatest.Network) {
		authority := kafkatest.NewAuthority(t, "ca")
		stub := kafkatest.NewStub(t, kafkatest.StubConfig{Network: network, TLS: authority.Server(t, "broker-0", "127.0.0.1")})
		sasl := &kafkatest.SASL{Users: testUsers()}
		stub.RequireSASL(sasl)
		c := newCluster(t, network, kafkatest.Addrs(stub), validLogin("SCRAM-SHA-512"), withTLS(&tls.Config{RootCAs: authority.Pool()}))
		for range 5 {
			_, err := acquireAndLookup(t.Context(), c, "group")
			require.NoError(t, err)
			time.Sleep(20 * time.Millisecond) // Acquire then checks the idle connection, and must ignore TLS session tickets
		}
		require.Equal(t, 1, stub.Accepted())
		stub.Disconnect()
		stub.AwaitOpen(0)
		time.Sleep(1100 * time.Millisecond / time.Duration(map[bool]int{true: 10, false: 1}[network == nil]))
		_, err := acquireAndLookup(t.Context(), c, "group")
		require.NoError(t, err, "the pool notices that the broker has closed an idle TLS connection")
		require.EqualValues(t, 1, c.Stats().Retired["stale"])
	})
}

func TestFailedTLSHandshakesReportTheirCause(t *testing.T) {
	authority := kafkatest.NewAuthority(t, "ca")
	good := authority.Issue("broker", "127.0.0.1")
	trusting := &tls.Config{RootCAs: authority.Pool()}
	wants := func(cert kafkatest.Certificate) *tls.Config {
		return &tls.Config{Certificates: []tls.Certificate{cert.Pair(t)}, ClientCAs: authority.Pool(), ClientAuth: tls.RequireAndVerifyClientCert}
	}
	stranger := kafkatest.NewAuthority(t, "stranger").Issue("coordsvc").Pair(t)

	for name, test := range map[string]struct {
		stub   *tls.Config
		client *tls.Config
		kind   ErrorKind
		says   []string
	}{
		"expired": {&tls.Config{Certificates: []tls.Certificate{authority.IssueUntil(time.Now().Add(-time.Minute), "b", "127.0.0.1").Pair(t)}}, trusting,
			TLSFailed, []string{"expired on"}},
		"not yet valid": {&tls.Config{Certificates: []tls.Certificate{authority.IssueUntil(time.Now().Add(10*time.Hour), "b", "127.0.0.1").Pair(t)}}, trusting,
			TLSFailed, []string{"not valid before", "clock"}},
		"unknown authority": {&tls.Config{Certificates: []tls.Certificate{good.Pair(t)}}, &tls.Config{RootCAs: kafkatest.NewAuthority(t, "other").Pool()},
			TLSFailed, []string{`not trusted here ("CN=ca")`, "kafka.tls.ca-file"}},
		"wrong name": {&tls.Config{Certificates: []tls.Certificate{authority.Issue("b", "elsewhere").Pair(t)}}, trusting,
			TLSFailed, []string{`not for the name "127.0.0.1"`, "it is for elsewhere", "kafka.tls.server-name"}},
		"no client certificate":      {wants(good), trusting, TLSFailed, []string{"requires a client certificate", "kafka.tls.cert-file"}},
		"client certificate refused": {wants(good), &tls.Config{RootCAs: authority.Pool(), Certificates: []tls.Certificate{stranger}}, TLSFailed, []string{"certificate"}},
		"old version": {&tls.Config{Certificates: []tls.Certificate{good.Pair(t)}, MaxVersion: tls.VersionTLS12}, &tls.Config{RootCAs: authority.Pool(), MinVersion: tls.VersionTLS13},
			TLSFailed, []string{"protocol version"}},
	} {
		t.Run(name, func(t *testing.T) {
			stub := kafkatest.NewStub(t, kafkatest.StubConfig{TLS: test.stub})
			c := newCluster(t, nil, kafkatest.Addrs(stub), func(cfg *Config) {
				cfg.TLS = func() *tls.Config { return test.client }
			})

			_, err := c.Acquire(t.Context(), Want{})
			requireKind(t, err, test.kind, test.says...)
		})
	}
}

// A plaintext listener reads the first four bytes of the TLS handshake as a request size of about 369 MB. That is too
// large, so it closes the connection.
func TestTLSHandshakeWithAPlaintextListenerFailsWithAdviceToCheckThePort(t *testing.T) {
	stub := kafkatest.NewStub(t, kafkatest.StubConfig{})
	_, err := newCluster(t, nil, kafkatest.Addrs(stub), withTLS(&tls.Config{})).Acquire(t.Context(), Want{})
	requireKind(t, err, TLSFailed, "a plaintext listener", "kafka.brokers has the port of a TLS listener")
	stub.OnConnect(func(c *kafkatest.Conn) { c.Write([]byte("HTTP/1.1 400 Bad Request\r\n\r\n")) })
	_, err = newCluster(t, nil, kafkatest.Addrs(stub), withTLS(&tls.Config{})).Acquire(t.Context(), Want{})
	requireKind(t, err, TLSFailed, "does not speak TLS", "; check the host and the port in kafka.brokers")
}

func TestUnansweredTLSHandshakeFailsAtTheDialTimeout(t *testing.T) {
	simulated(t, func(t *testing.T, network *kafkatest.Network) {
		listener, err := network.Listen("tcp", "mute:9092")
		require.NoError(t, err)
		defer listener.Close()
		go func() {
			for {
				if _, err := listener.Accept(); err != nil {
					return
				}
			}
		}()
		c := newCluster(t, network, []string{"mute:9092"}, withTLS(&tls.Config{}), func(cfg *Config) { cfg.AcquireTimeout = time.Minute })
		begin := time.Now()
		_, err = c.Acquire(t.Context(), Want{})
		requireKind(t, err, Timeout, "does not respond to the TLS handshake within 5s", "a plaintext listener")
		require.Equal(t, 5*time.Second, time.Since(begin))
	})
}

// The pool calls Config.TLS for each new connection, so a new certificate takes effect without a restart.
func TestTLSConfigIsReloadedForEachNewConnection(t *testing.T) {
	t.Parallel()
	authority := kafkatest.NewAuthority(t, "ca")
	stub := kafkatest.NewStub(t, kafkatest.StubConfig{TLS: &tls.Config{
		Certificates: []tls.Certificate{authority.Issue("b", "127.0.0.1").Pair(t)}, ClientCAs: authority.Pool(), ClientAuth: tls.RequireAndVerifyClientCert,
	}})
	var current atomic.Pointer[tls.Config]
	current.Store(&tls.Config{RootCAs: authority.Pool()})
	c := newCluster(t, nil, kafkatest.Addrs(stub), func(cfg *Config) { cfg.TLS = current.Load })
	_, err := c.Acquire(t.Context(), Want{})
	requireKind(t, err, TLSFailed)
	current.Store(&tls.Config{RootCAs: authority.Pool(), Certificates: []tls.Certificate{authority.Issue("coordsvc").Pair(t)}})
	require.Eventually(t, func() bool {
		_, err := acquireAndLookup(t.Context(), c, "group")
		return err == nil
	}, time.Minute, 20*time.Millisecond)
}

func TestInterruptedTLSHandshakeIsRetriedOnce(t *testing.T) {
	for name, tc := range map[string]struct {
		certifiedFor string
		lost         int
		kind         ErrorKind
		dials        int
	}{
		"one is lost":         {"broker-0", 1, 0, 2},
		"all are lost":        {"broker-0", 100, TLSFailed, 2},
		"a wrong certificate": {"elsewhere", 0, TLSFailed, 1},
	} {
		simulated(t, func(t *testing.T, network *kafkatest.Network) {
			authority := kafkatest.NewAuthority(t, "ca")
			stub := kafkatest.NewStub(t, kafkatest.StubConfig{Network: network, TLS: authority.Server(t, tc.certifiedFor)})
			stub.OnConnect(func(c *kafkatest.Conn) {
				if network.Dials(stub.Addr()) <= tc.lost {
					c.Close()
				}
			})

			c := newCluster(t, network, kafkatest.Addrs(stub), withTLS(&tls.Config{RootCAs: authority.Pool()}))
			_, err := acquireAndLookup(t.Context(), c, "group")

			require.Equal(t, tc.kind, KindOf(err), "%s: %v", name, err)
			require.Equal(t, tc.dials, network.Dials(stub.Addr()), name)
		})
	}
}
