package pool

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"runtime/debug"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"go.uber.org/goleak"

	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
	"github.com/coordsvc/coordsvc/kafkawire"
)

func TestMain(m *testing.M) {
	debug.SetGCPercent(400) // with a heap this small, the default spends a third of the time on collections
	goleak.VerifyTestMain(m)
}

// newCluster returns a cluster with the defaults and these addresses, and closes it at the end of the test. Without a
// network it uses real sockets.
func newCluster(t testing.TB, network *kafkatest.Network, bootstrap []string, adjust ...func(*Config)) *Cluster {
	t.Helper()
	cfg := DefaultConfig()
	cfg.Bootstrap = bootstrap
	if network != nil {
		cfg.Dial = network.DialContext
	}
	for _, f := range adjust {
		f(&cfg)
	}
	c, err := NewCluster(cfg)
	require.NoError(t, err)
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
		defer cancel()
		require.NoError(t, c.Close(ctx))
		assertCounts(t, c)
	})
	return c
}

// wrapping replaces each dialed connection.
func wrapping(replace func(net.Conn) net.Conn) func(*Config) {
	return func(cfg *Config) {
		dial := cfg.Dial
		cfg.Dial = func(ctx context.Context, network, addr string) (net.Conn, error) {
			nc, err := dial(ctx, network, addr)
			if err != nil {
				return nil, err
			}
			return replace(nc), nil
		}
	}
}

// assertCounts checks that nothing is left in use after Close.
func assertCounts(t testing.TB, c *Cluster) {
	t.Helper()
	c.mu.Lock()
	defer c.mu.Unlock()
	require.Zero(t, c.dialing, "dials in progress")
	require.Zero(t, c.idle, "idle connections")
	for _, b := range c.brokers {
		require.Zero(t, b.inUse, "connections in use, %s", b.addr)
		require.Zero(t, b.pool.Stat().TotalResources(), "connections in puddle, %s", b.addr)
	}
	require.Empty(t, c.open, "open connections")
}

// assertSameCounts checks that our counts are those of puddle.
func assertSameCounts(t testing.TB, c *Cluster) {
	t.Helper()
	c.mu.Lock()
	defer c.mu.Unlock()
	idle, open := 0, 0
	for _, b := range c.brokers {
		stat := b.pool.Stat()
		assert.EqualValues(t, stat.IdleResources(), b.idle, "idle connections, %s", b.addr)
		assert.EqualValues(t, stat.AcquiredResources(), b.inUse, "connections in use, %s", b.addr)
		assert.Zero(t, stat.ConstructingResources(), b.addr)
		idle += b.idle
		open += b.open()
	}
	assert.Equal(t, idle, c.idle)
	assert.GreaterOrEqual(t, len(c.open), open) // brokers that left may still have connections
}

func withoutDiscovery(cfg *Config) { cfg.DiscoverBrokers = false }

func oneConnection(cfg *Config) { cfg.MaxConnectionsPerBroker = 1 }

// simulated runs a test in a bubble with an in-memory network.
func simulated(t *testing.T, test func(t *testing.T, network *kafkatest.Network)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) { test(t, kafkatest.NewNetwork()) })
}

// acquire takes a lease, and releases it at the end of the test if the test has not.
func acquire(t testing.TB, c *Cluster) *Lease {
	t.Helper()
	lease, err := c.Acquire(t.Context(), 0)
	require.NoError(t, err)
	t.Cleanup(func() {
		if lease.res != nil {
			lease.Release()
		}
	})
	return lease
}

// lookup exchanges one FindCoordinator request for a group.
func lookup(ctx context.Context, lease *Lease, key string) (kafkawire.Coordinator, error) {
	req := &kafkawire.FindCoordinatorRequest{Keys: []string{key}}
	var resp kafkawire.FindCoordinatorResponse
	_, err := lease.Exchange(ctx, []kafkawire.Request{req}, []kafkawire.Response{&resp}, lease.FindCoordinatorVersion(), 1)
	if err != nil {
		return kafkawire.Coordinator{}, err
	}
	return resp.Coordinators[0], nil
}

// use acquires a connection, looks up one key and releases it.
func use(ctx context.Context, c *Cluster, key string) (addr string, err error) {
	lease, err := c.Acquire(ctx, 0)
	if err != nil {
		return "", err
	}
	defer lease.Release()
	_, err = lookup(ctx, lease, key)
	return lease.Addr(), err
}

// requireKind checks the kind of an error, and that its text contains all parts.
func requireKind(t testing.TB, err error, kind ErrorKind, parts ...string) *Error {
	t.Helper()
	var e *Error
	require.ErrorAs(t, err, &e)
	require.Equal(t, kind.String(), e.Kind.String(), "%v", err)
	for _, part := range parts {
		require.ErrorContains(t, err, part)
	}
	return e
}

// logged collects the messages of a logger.
type logged struct {
	slog.Handler
	messages chan string
}

func newLogged() (*slog.Logger, *logged) {
	l := &logged{Handler: slog.DiscardHandler, messages: make(chan string, 1000)}
	return slog.New(l), l
}

func (l *logged) Enabled(context.Context, slog.Level) bool { return true }

func (l *logged) WithAttrs([]slog.Attr) slog.Handler { return l }

func (l *logged) Handle(_ context.Context, r slog.Record) error {
	if r.Level < slog.LevelInfo {
		return nil
	}
	select {
	case l.messages <- r.Message:
		return nil
	default:
		return errors.New("too much was logged")
	}
}
