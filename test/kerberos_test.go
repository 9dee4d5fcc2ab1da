package test

import (
	"encoding/binary"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
	"github.com/coordsvc/coordsvc/internal/testkit/testenv"
)

const (
	keytabFlag    = "--kafka-sasl-kerberos-keytab-file"
	cacheFlag     = "--kafka-sasl-kerberos-ticket-cache-file"
	principalFlag = "--kafka-sasl-kerberos-principal"

	// shortTicket is the lifetime of tickets that must expire during a test.
	shortTicket = 5 * time.Second
)

// A kerberized holds what a Kerberos test needs: a cluster whose broker accepts GSSAPI logins, and the test's own KDC.
type kerberized struct {
	*securedCluster
	kdc *kafkatest.KDC
}

// TestKafkaKerberos logs in to a real broker through a real KDC.
func TestKafkaKerberos(t *testing.T) {
	t.Parallel()
	kafkatest.RequireReal(t, "4.4.0")
	s := &securedCluster{dir: t.TempDir(), authority: kafkatest.NewAuthority(t, "coordsvc test authority")}
	s.write(t, "ca.pem", s.authority.PEM)
	certificate := s.authority.Issue("broker", "localhost")
	s.Cluster = kafkatest.Start(t, kafkatest.StartKDC(t).Secure(kafkatest.Options{
		Version:    "4.4.0",
		Partitions: 1,
		Listeners:  []kafkatest.Listener{{Name: "SASL_PLAINTEXT"}, {Name: "SASL_SSL"}},
		Properties: map[string]string{
			"connections.max.reauth.ms":      "3000",
			"ssl.keystore.type":              pemType,
			"ssl.keystore.key":               string(certificate.KeyPEM),
			"ssl.keystore.certificate.chain": string(certificate.CertPEM),
			"authorizer.class.name":          "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
			"allow.everyone.if.no.acl.found": "true",
		},
	}))
	require.NoError(t, s.Warm(t.Context(), numberOf(coordsvcv1.KeyType_GROUP)))

	for name, test := range map[string]func(*testing.T, kerberized){
		"logins":           kerberosLogins,
		"errors":           kerberosErrors,
		"short tickets":    serviceOutlivesTickets,
		"replaced keytab":  serviceTakesNewKeytab,
		"KDC outage":       serviceSurvivesKDCOutage,
		"many connections": connectionsShareOneLogin,
		"ACL advice":       adviceNamesShortPrincipal,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t, kerberized{s, kafkatest.StartKDC(t)})
		})
	}
}

// Kafka 0.10 has no SaslAuthenticate request, so the client sends its GSSAPI tokens without a Kafka request header.
func TestKafkaKerberosLoginWorksOnBrokersTooOldForSaslAuthenticate(t *testing.T) {
	t.Parallel()
	kafkatest.RequireReal(t, "0.10.2.2")
	k := kerberized{new(securedCluster), kafkatest.StartKDC(t)}
	k.Cluster = kafkatest.Start(t, k.kdc.Secure(kafkatest.Options{
		Version:    "0.10.2.2",
		Partitions: 1,
		Listeners:  []kafkatest.Listener{{Name: "SASL_PLAINTEXT"}},
	}))
	require.NoError(t, k.Warm(t.Context()))
	code, out := k.lookup(nil, k.flags(keytabFlag, k.kdc.Add("coordsvc"))...)
	require.Zero(t, code, out)
	require.Contains(t, out, "localhost")

	// Make the broker's keytab outdated, so that the broker rejects the next ticket. Kafka 0.10 sends no error when it
	// rejects a ticket. It only closes the connection.
	k.kdc.ChangeKey("kafka/localhost")
	code, out = k.lookup(nil, k.flags(keytabFlag, k.kdc.Keytab("coordsvc"))...)
	t.Log(out)
	require.Equal(t, 3, code)
	require.Contains(t, out, "keytab")
}

// addr returns a listener's address with the host name "localhost", because the broker's principal is kafka/localhost.
func (k kerberized) addr(listener string) string {
	return strings.Replace(k.Broker(1).AddrOf(listener), "127.0.0.1", "localhost", 1)
}

// flags returns the flags for GSSAPI without TLS, and appends any flags that the caller passes.
func (k kerberized) flags(more ...string) []string {
	return k.flagsAt(k.addr("SASL_PLAINTEXT"), more...)
}

func (k kerberized) flagsAt(addr string, more ...string) []string {
	return with([]string{"--kafka-brokers", addr, "--kafka-sasl-mechanism", "GSSAPI", "--kafka-sasl-kerberos-config-file", k.kdc.Config}, more...)
}

// lookup runs "coordsvc lookup orders", and returns its exit code and its combined stdout and stderr.
func (kerberized) lookup(env []string, flags ...string) (code int, out string) {
	cmd := command(with([]string{"lookup", "orders", "--timeout", "30s"}, flags...)...)
	cmd.Env = append(cmd.Env, env...)
	printed, _ := cmd.CombinedOutput()
	return cmd.ProcessState.ExitCode(), string(printed)
}

func kerberosLogins(t *testing.T, k kerberized) {
	const (
		guest  = "guest@" + kafkatest.OtherRealm
		aes128 = "aes128-cts-hmac-sha1-96:normal"
		aes256 = "aes256-cts-hmac-sha1-96:normal"
		sha2   = "aes256-cts-hmac-sha384-192:normal,aes128-cts-hmac-sha256-128:normal"
	)
	keytab := k.kdc.Add("coordsvc")
	cache := k.kdc.Kinit("coordsvc", keytab)
	guestKeytab := k.kdc.Add(guest)
	tls := k.flagsAt(k.addr("SASL_SSL"), "--kafka-tls-enabled", "--kafka-tls-ca-file", filepath.Join(k.dir, "ca.pem"))
	bare := []string{"--kafka-brokers", k.addr("SASL_PLAINTEXT"), "--kafka-sasl-mechanism", "GSSAPI"}

	for name, c := range map[string]struct{ env, flags []string }{
		"keytab":                       {flags: k.flags(keytabFlag, keytab, principalFlag, "coordsvc@"+kafkatest.Realm)},
		"keytab over TLS":              {flags: with(tls, keytabFlag, keytab)},
		"cache":                        {flags: k.flags(cacheFlag, cache)},
		"cache over TLS":               {flags: with(tls, cacheFlag, cache)},
		"environment":                  {flags: bare, env: []string{"KRB5_CONFIG=" + k.kdc.Config, "KRB5CCNAME=FILE:" + cache}},
		"principal without a realm":    {flags: k.flags(keytabFlag, keytab, principalFlag, "coordsvc")},
		"keytab of the other realm":    {flags: k.flags(keytabFlag, guestKeytab, principalFlag, guest)},
		"cache of the other realm":     {flags: k.flags(cacheFlag, k.kdc.Kinit(guest, guestKeytab))},
		"reverse lookup of the broker": {flags: k.flagsAt(k.Broker(1).AddrOf("SASL_PLAINTEXT"), keytabFlag, keytab)},
		"shared principal":             {flags: k.flagsAt("alias.test:1", "--kafka-address-map", "alias.test:1="+k.addr("SASL_PLAINTEXT"), keytabFlag, keytab, "--kafka-sasl-kerberos-domain-name", "localhost")},
		"only AES-128":                 {flags: k.flags(keytabFlag, k.kdc.Add("small", "-e", aes128))},
		"fewer keys than the KDC":      {flags: k.flags(keytabFlag, withoutFirstKey(t, k.kdc.Add("partial", "-e", aes256+","+aes128)))},
		"only SHA-2":                   {flags: k.flags(keytabFlag, k.kdc.Add("modern", "-e", sha2))},
	} {
		t.Run(name, func(t *testing.T) {
			code, out := k.lookup(c.env, c.flags...)
			require.Zero(t, code, out)
			require.Contains(t, out, "localhost")
		})
	}
}

// withoutFirstKey removes the first entry from a keytab file, and returns the file's path. A keytab starts with a
// two-byte version, and each entry starts with its size in four bytes.
func withoutFirstKey(t *testing.T, keytab string) string {
	t.Helper()
	content, err := os.ReadFile(keytab)
	require.NoError(t, err)
	second := 6 + binary.BigEndian.Uint32(content[2:])
	require.NoError(t, os.WriteFile(keytab, append(content[:2], content[second:]...), 0o600))
	return keytab
}

func kerberosErrors(t *testing.T, k kerberized) {
	keytab := k.kdc.Add("coordsvc")
	expiredCache := k.kdc.Kinit("coordsvc", keytab, "-l", "1s")
	expired := time.After(time.Second + kafkatest.ClockSkew)
	oldKeytab := k.kdc.Add("changed")
	k.kdc.ChangeKey("changed")
	unknownKeytab := kafkatest.StartKDC(t).Add("unknown")
	wrongService := []string{keytabFlag, keytab, "--kafka-sasl-kerberos-service-name", "broker"}

	fails := func(name string, flags []string, says ...string) {
		t.Run(name, func(t *testing.T) {
			code, out := k.lookup(nil, flags...)
			t.Log(out)
			assert.Equal(t, 3, code)
			assert.Regexp(t, `^coordsvc: .+; .+\n$`, out, "one line must have the cause and the remedy")
			assert.NotRegexp(t, `KRB Error|Root cause|KDC_ERR`, out, "the library's text must not appear")
			for _, part := range says {
				assert.Contains(t, out, part)
			}
		})
	}
	fails("old key", k.flags(keytabFlag, oldKeytab), "changed@"+kafkatest.Realm, "keytab")
	fails("unknown client", k.flags(keytabFlag, unknownKeytab), "unknown@"+kafkatest.Realm)
	fails("wrong service name", k.flags(wrongService...), "broker/localhost", "kafka.sasl.kerberos.service-name")
	fails("IP address", k.flagsAt(k.Broker(1).AddrOf("SASL_PLAINTEXT"), wrongService...), "broker/127.0.0.1", "IP address")

	k.kdc.Pause()
	time.AfterFunc(6*time.Second, k.kdc.Resume) // longer than the default of kafka.dial-timeout
	out, err := command(append([]string{"lookup", "orders"}, k.flags(keytabFlag, keytab, "--timeout", "30s")...)...).CombinedOutput()
	require.NoError(t, err, "the lookup must wait for a slow KDC: %s", out)

	k.kdc.ChangeKey("kafka/localhost")
	fails("old key of the broker", k.flags(keytabFlag, keytab), "keytab")
	<-expired
	fails("expired ticket", k.flags(cacheFlag, expiredCache), "expired", "kinit")
	k.kdc.Pause()
	fails("silent KDC", k.flags(keytabFlag, keytab, "--timeout", "3s"), "KDC", "does not respond")
}

// serveWithShortTickets starts a service whose Kerberos tickets are renewable, and expire after a few seconds. A slow
// machine may not renew them in time, so it leaves the test to the full run.
func (k kerberized) serveWithShortTickets(t *testing.T) (p *process, keytab string) {
	t.Helper()
	testenv.RequireFullRun(t)
	keytab = k.kdc.Add("coordsvc", "-maxlife", shortTicket.String())
	p = serve(t, nil, k.flags(keytabFlag, keytab)...)
	p.ready(t)
	return p, keytab
}

// awaitStatus repeats a lookup until the service responds with the wanted HTTP status.
func awaitStatus(t *testing.T, p *process, want int) {
	t.Helper()
	for end := time.Now().Add(time.Minute); ; time.Sleep(100 * time.Millisecond) {
		status, _, body := getOne(t, p, groups("orders"))
		if status == want {
			return
		}
		require.True(t, time.Now().Before(end), "status %d instead of %d: %s\n%s", status, want, body, p.logged())
	}
}

func serviceOutlivesTickets(t *testing.T, k kerberized) {
	p, _ := k.serveWithShortTickets(t)
	for end := time.Now().Add(2*shortTicket + kafkatest.ClockSkew); time.Now().Before(end); time.Sleep(50 * time.Millisecond) {
		status, _, body := getOne(t, p, groups("orders"))
		require.Equal(t, http.StatusOK, status, "%s\n%s", body, p.logged())
	}
	awaitRenewals(t, p, 2)
	require.NotContains(t, p.logged(), "re-authentication failed")
	require.NotContains(t, p.logged(), `"level":"ERROR"`)
}

func serviceTakesNewKeytab(t *testing.T, k kerberized) {
	p, keytab := k.serveWithShortTickets(t)
	k.kdc.ChangeKey("coordsvc")
	awaitStatus(t, p, http.StatusServiceUnavailable)
	require.NoError(t, os.Rename(k.kdc.Keytab("coordsvc"), keytab))
	awaitStatus(t, p, http.StatusOK)
}

func serviceSurvivesKDCOutage(t *testing.T, k kerberized) {
	p, _ := k.serveWithShortTickets(t)
	k.kdc.Stop()
	expired := time.After(shortTicket + kafkatest.ClockSkew + time.Second)
	awaitStatus(t, p, http.StatusServiceUnavailable)
	<-expired // an expired ticket can't be renewed, so the service will have to log in again
	k.kdc.Start()
	awaitStatus(t, p, http.StatusOK)
}

// connectionsShareOneLogin checks that the service logs in to the KDC only once, however many connections it opens. It
// sends each key in a separate request, so that the pool opens many connections.
func connectionsShareOneLogin(t *testing.T, k kerberized) {
	p := serve(t, nil, k.flags(keytabFlag, k.kdc.Add("coordsvc"), "--pool-max-connections-per-broker", "16", "--lookup-chunk-keys", "1")...)
	client := p.client(t)
	q := groups(kafkatest.WellFormedKeys(0, "many", 500)...)
	for end := time.Now().Add(time.Minute); ; {
		require.Zero(t, q.send(t, client).GetFailed(), p.logged())
		list, err := client.ListBrokers(t.Context(), new(coordsvcv1.ListBrokersRequest))
		require.NoError(t, err)
		open := list.GetBrokers()[0].GetConnections().GetOpen()
		if open >= 8 {
			break
		}
		require.True(t, time.Now().Before(end), "only %d connections are open", open)
	}
	require.Equal(t, 1, k.kdc.Logins("coordsvc"))
}

func adviceNamesShortPrincipal(t *testing.T, k kerberized) {
	flags := k.flags(keytabFlag, k.kdc.Add("reader/app.test"))
	k.deny(t, "User:reader", "secret-group")
	require.EventuallyWithT(t, func(t *assert.CollectT) {
		out, _ := command(with([]string{"explain", "secret-group"}, flags...)...).CombinedOutput()
		assert.Contains(t, string(out), "--allow-principal User:reader ")
	}, time.Minute, 100*time.Millisecond)
}
