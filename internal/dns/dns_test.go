package dns_test

import (
	"context"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/dns"
	"github.com/coordsvc/coordsvc/internal/dns/dnstest"
	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
)

func TestTimeSpentWaitingForDNSDoesNotCountTowardATimeout(t *testing.T) {
	for name, c := range map[string]struct {
		isShared bool
		want     time.Duration
	}{
		"shared query":    {true, 7 * time.Second},
		"unrelated query": {false, 2 * time.Second},
	} {
		synctest.Test(t, func(t *testing.T) {
			var watch dns.Watch
			go dns.Query(watch.Attach(t.Context()), "a.test", dnstest.Slow(5*time.Second))
			synctest.Wait()

			began := time.Now()
			outer, cancelOuter := dns.WithTimeout(t.Context(), 3*time.Second)
			defer cancelOuter()
			ctx, cancel := dns.WithTimeout(outer, 2*time.Second)
			defer cancel()
			if c.isShared {
				stop := watch.ShareWith(ctx)
				defer stop()
			}

			<-ctx.Done()
			require.Equal(t, c.want, time.Since(began), name)
			require.ErrorIs(t, ctx.Err(), context.DeadlineExceeded)
		})
	}
}

func TestParentContextDeadlineEndsADNSQuery(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		parent, cancelParent := context.WithTimeout(t.Context(), 3*time.Second)
		defer cancelParent()
		ctx, cancel := dns.WithTimeout(parent, time.Second)
		defer cancel()

		_, err := dns.Query(ctx, "a.test", dnstest.Dead)
		require.EqualError(t, err, "DNS did not resolve a.test (no name server responded in time)")
		require.Equal(t, 3*time.Second, time.Since(began))
	})
}

func TestDialTimeoutExcludesTheTimeSpentOnDNS(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := kafkatest.NewNetwork()
		network.SetSilent("10.0.0.1:80", true)
		dialer := dns.Dialer{Lookup: dnstest.Slow(5*time.Second, "10.0.0.1", "10.0.0.2"), Dial: network.DialContext, Timeout: time.Second}

		began := time.Now()
		_, err := dialer.DialContext(t.Context(), "tcp", "a.test:80")
		require.ErrorContains(t, err, "timeout")
		require.False(t, dns.Failed(err))
		require.Equal(t, 6*time.Second, time.Since(began))

		listener, err := network.Listen("tcp", "10.0.0.2:80")
		require.NoError(t, err)
		defer listener.Close()

		conn, err := dialer.DialContext(t.Context(), "tcp", "a.test:80")
		require.NoError(t, err)
		conn.Close()
	})
}

func TestDialerTriesTheOtherIPVersionRightAfterTheFirstAddressFails(t *testing.T) {
	for _, tc := range []struct{ resolved, dialed []string }{
		{[]string{"[::1]:1", "[::2]:1", "[::3]:1", "10.0.0.1:1"}, []string{"[::1]:1", "10.0.0.1:1", "[::2]:1", "[::3]:1"}},
		{[]string{"10.0.0.1:1", "10.0.0.2:1", "[::1]:1"}, []string{"10.0.0.1:1", "[::1]:1", "10.0.0.2:1"}},
		{[]string{"10.0.0.2:1", "10.0.0.1:1"}, []string{"10.0.0.2:1", "10.0.0.1:1"}},
	} {
		synctest.Test(t, func(t *testing.T) {
			var dialed []string
			d := dns.Dialer{Timeout: time.Second, Dial: func(_ context.Context, _, addr string) (net.Conn, error) {
				dialed = append(dialed, addr)
				return nil, net.ErrClosed
			}}

			_, err := d.DialAny(t.Context(), "tcp", tc.resolved)

			require.Error(t, err)
			require.Equal(t, tc.dialed, dialed)
		})
	}
}
