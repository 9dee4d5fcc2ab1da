package remote

import (
	"context"
	"net"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/internal/config"
	"github.com/coordsvc/coordsvc/internal/dns"
	"github.com/coordsvc/coordsvc/internal/dns/dnstest"
	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
)

func TestClientReportsDNSAndDialFailuresWithinItsTimeout(t *testing.T) {
	const timeout = 5 * time.Second

	for says, lookup := range map[string]dns.LookupFunc{
		"DNS did not resolve localhost": dnstest.Dead,
		"no such host":                  dnstest.Slow(time.Second),
		"itself has too many open files": func(context.Context, string) ([]string, error) {
			return nil, &net.DNSError{Err: "socket: " + syscall.EMFILE.Error()}
		},
		"connection refused": dnstest.Slow(4*time.Second, "127.0.0.1"),
	} {
		synctest.Test(t, func(t *testing.T) {
			dialer := dns.Dialer{Lookup: lookup, LookupTimeout: timeout, Dial: kafkatest.NewNetwork().DialContext, Timeout: timeout}
			client, err := New(&config.Terminal{Server: config.Choice{Value: "http://localhost:8080"}}, timeout, "test", dialer.DialContext)
			require.NoError(t, err)
			defer client.Close()

			began := time.Now()
			_, err = client.ListBrokers(t.Context(), new(coordsvcv1.ListBrokersRequest))
			require.ErrorContains(t, err, says)
			require.LessOrEqual(t, time.Since(began), timeout)
		})
	}
}
