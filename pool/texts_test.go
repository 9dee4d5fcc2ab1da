package pool

import (
	"crypto/tls"
	"strings"
	"testing"
	"unicode"
	"unicode/utf8"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
)

// requireShortAndPrintable checks that an error message is short, valid UTF-8 and safe to print. The length matters
// because a bulk lookup may repeat the message for each of 10,000 keys.
func requireShortAndPrintable(t *testing.T, text string) {
	t.Helper()
	require.Less(t, len(text), 3000)
	require.True(t, utf8.ValidString(text), "%.200q", text)
	require.Equal(t, -1, strings.IndexFunc(text, func(r rune) bool { return !unicode.IsPrint(r) }), "%.200q", text)
}

// The SCRAM and TLS libraries copy bytes from the server into their errors, however long or unprintable they are.
func TestServerTextInSCRAMAndTLSErrorsIsTruncatedAndEscaped(t *testing.T) {
	odd := strings.Repeat("\xff\x1b[2J\r\n", 50_000)
	for name, answer := range map[string]string{"an error": "e=" + odd, "no message": odd} {
		t.Run("SCRAM, "+name, func(t *testing.T) {
			simulated(t, func(t *testing.T, network *kafkatest.Network) {
				stub := kafkatest.NewStub(t, kafkatest.StubConfig{Network: network})
				stub.RequireSASL(&kafkatest.SASL{Users: testUsers(), Alter: func(round int, said string) string {
					if round == 2 {
						return answer
					}
					return said
				}})
				c := newCluster(t, network, kafkatest.Addrs(stub), validLogin("SCRAM-SHA-256"))
				_, err := c.Acquire(t.Context(), Want{})
				requireKind(t, err, SASLFailed, "the broker's SCRAM message is invalid")
				requireShortAndPrintable(t, err.Error())
				requireShortAndPrintable(t, c.Brokers()[0].LastError.Message)
			})
		})
	}

	authority := kafkatest.NewAuthority(t, "ca")
	long := strings.Repeat("n", 20_000)
	for name, cert := range map[string]kafkatest.Certificate{
		"names":     authority.Issue("b", long+".a", long+".b", "a\x1b[2J\r\nb.example"),
		"authority": kafkatest.NewAuthority(t, strings.Repeat("\x1b", 20_000)).Issue(long, "127.0.0.1"),
	} {
		t.Run("TLS, "+name, func(t *testing.T) {
			stub := kafkatest.NewStub(t, kafkatest.StubConfig{TLS: &tls.Config{Certificates: []tls.Certificate{cert.Pair(t)}}})
			c := newCluster(t, nil, kafkatest.Addrs(stub), func(cfg *Config) {
				cfg.TLS = func() *tls.Config { return &tls.Config{RootCAs: authority.Pool()} }
			})

			_, err := c.Acquire(t.Context(), Want{})
			requireKind(t, err, TLSFailed, "certificate")
			requireShortAndPrintable(t, err.Error())
		})
	}
}
