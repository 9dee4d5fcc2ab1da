package pool

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
	"github.com/coordsvc/coordsvc/internal/testkit/testenv"
)

const (
	eastAddr    = "east:9092"
	westAddr    = "west:9092"
	refusesAddr = "refuses:9092"
	dropsAddr   = "drops:9092"

	// oneRound is long enough for one round of the pool's periodic checks of its bootstrap addresses ("visits"), including
	// the jitter.
	oneRound = 25 * time.Second
)

// A movingNames is a test setup with two Kafka clusters, east and west. As with DNS records, a test can point each
// bootstrap host name at either cluster. Pointing a name elsewhere doesn't affect open connections.
type movingNames struct {
	*Cluster

	network    *kafkatest.Network
	east, west *kafkatest.Stub
	log        testenv.Buffer

	mu      sync.Mutex
	targets map[string][]string
	dials   map[string]int
}

func withMovingNames(t *testing.T, test func(*testing.T, *movingNames)) {
	t.Helper()

	simulated(t, func(t *testing.T, network *kafkatest.Network) {
		stubs := twoClusters(t, network)
		network.SetSilent(dropsAddr, true)

		test(t, &movingNames{network: network, east: stubs[0], west: stubs[1], targets: map[string][]string{}, dials: map[string]int{}})
	})
}

// point makes new connections to a host name go to the given targets, in round-robin order.
func (m *movingNames) point(name string, targets ...string) {
	m.mu.Lock()
	defer m.mu.Unlock()

	m.targets[name+":9092"] = targets
	m.dials[name+":9092"] = 0
}

// dialsTo returns the total number of times that the pool has dialed the given host names. The method movingNames.point
// resets a name's count.
func (m *movingNames) dialsTo(names ...string) (dials int) {
	m.mu.Lock()
	defer m.mu.Unlock()

	for _, name := range names {
		dials += m.dials[name+":9092"]
	}

	return dials
}

func (m *movingNames) resolve(addr string) string {
	m.mu.Lock()
	defer m.mu.Unlock()

	targets := m.targets[addr]
	if targets == nil {
		return addr
	}

	turn := m.dials[addr]
	m.dials[addr]++
	return targets[turn%len(targets)]
}

// startPool starts a pool whose bootstrap addresses are the host names passed to [movingNames.point] so far. It lets the
// pool run for 10 seconds, which is too short for the pool's first periodic check of these addresses to become due.
func (m *movingNames) startPool(t *testing.T, adjust ...func(*Config)) {
	t.Helper()

	var bootstrap []string
	for addr := range m.targets {
		bootstrap = append(bootstrap, addr)
	}

	m.Cluster = newCluster(t, m.network, bootstrap, append(adjust, func(cfg *Config) {
		cfg.Logger = slog.New(slog.NewTextHandler(&m.log, &slog.HandlerOptions{Level: slog.LevelDebug}))
		cfg.Dial = func(ctx context.Context, protocol, addr string) (net.Conn, error) {
			return m.network.DialContext(ctx, protocol, m.resolve(addr))
		}
	})...)

	m.Start()
	time.Sleep(10 * time.Second)
}

// down returns the sorted host names that the pool reports as BrokerDown.
func (m *movingNames) down() (hosts []string) {
	for _, b := range m.Brokers() {
		if b.State == BrokerDown {
			hosts = append(hosts, b.Host)
		}
	}

	slices.Sort(hosts)
	return hosts
}

// requireNoProblemFor makes one lookup per second for the duration d. Each lookup must go to the east cluster, and the
// pool must stay ready and report no problem.
func (m *movingNames) requireNoProblemFor(t *testing.T, d time.Duration) {
	t.Helper()

	for range d / time.Second {
		time.Sleep(time.Second)

		addr, err := acquireAndLookup(t.Context(), m.Cluster, "group")
		require.NoError(t, err)
		require.Equal(t, eastAddr, addr)
		require.True(t, m.Ready())
		require.Empty(t, m.AddressProblems())
		require.Empty(t, m.Lost())
		require.Empty(t, m.Outdated())
	}
}

func TestPoolReportsAProblemWhileABootstrapAddressPointsToAnotherCluster(t *testing.T) {
	for want, end := range map[string]func(*movingNames){
		"id-east": func(m *movingNames) { m.point("a", eastAddr) },
		"id-west": func(m *movingNames) { m.east.Down() },
	} {
		withMovingNames(t, func(t *testing.T, m *movingNames) {
			m.point("a", eastAddr)
			m.startPool(t)

			m.point("a", westAddr)
			time.Sleep(2 * oneRound)
			require.Contains(t, requireOnlyProblem(t, m.Cluster, MixedClusters).Message, `("id-west" at a:9092), but results come from "id-east" until coordsvc restarts`)
			require.Equal(t, []string{"a"}, m.down())

			m.point("a", refusesAddr) // a new process would not find the other cluster either
			time.Sleep(oneRound)
			require.Empty(t, m.AddressProblems())

			m.point("a", westAddr)
			time.Sleep(oneRound)
			requireOnlyProblem(t, m.Cluster, MixedClusters)

			end(m)
			time.Sleep(oneRound)
			require.Empty(t, m.AddressProblems())
			require.Empty(t, m.down())
			require.Equal(t, want, m.Status().ID)
		})
	}
}

func TestPoolDetectsABootstrapAddressOfAnotherClusterEvenIfOthersAreDown(t *testing.T) {
	withMovingNames(t, func(t *testing.T, m *movingNames) {
		for n := range 20 {
			m.point(fmt.Sprint("retired-", n), dropsAddr)
		}
		m.point("a", eastAddr)
		m.startPool(t)

		m.point("a", westAddr)
		time.Sleep(90 * time.Second)
		requireOnlyProblem(t, m.Cluster, MixedClusters)
	})
}

func TestPoolDetectsAClusterChangeDespiteManySlowBootstrapHosts(t *testing.T) {
	withMovingNames(t, func(t *testing.T, m *movingNames) {
		m.east.On(apiVersions, kafkatest.After(time.Second, kafkatest.Default))
		m.west.On(apiVersions, kafkatest.After(time.Second, kafkatest.Default))

		var names []string
		for n := range 150 {
			names = append(names, fmt.Sprint("name-", n))
			m.point(names[n], eastAddr)
		}
		m.startPool(t)

		before := m.dialsTo(names...)
		time.Sleep(visitEvery)
		require.Equal(t, before+1, m.dialsTo(names...))

		for _, name := range names {
			m.point(name, westAddr)
		}
		time.Sleep(90 * time.Second)
		requireOnlyProblem(t, m.Cluster, MixedClusters)
	})
}

// The pool reports a move to another cluster only if no bootstrap address still leads to its own cluster. Here the address
// "a" has moved for good. The address "b" is only flaky: every third connection to it still reaches the pool's own
// cluster. So the pool must report no problem.
func TestFlakyBootstrapAddressIsNotMistakenForAChangeOfCluster(t *testing.T) {
	withMovingNames(t, func(t *testing.T, m *movingNames) {
		m.point("a", eastAddr)
		m.point("b", eastAddr)
		m.startPool(t)

		m.point("a", westAddr)

		// Dials to "b" rotate through three outcomes: a timeout, the other cluster (west), and the pool's own cluster (east).
		m.point("b", dropsAddr, westAddr, eastAddr)
		m.requireNoProblemFor(t, 3*time.Minute)
	})
}

func TestPoolReportsNoClusterChangeIfBootstrapProbesAreInconclusive(t *testing.T) {
	for name, test := range map[string]struct {
		a, b, down []string
	}{
		"both addresses are dead":                      {[]string{refusesAddr}, []string{dropsAddr}, []string{"a", "b"}},
		"one address still leads to our cluster":       {[]string{westAddr}, []string{eastAddr}, []string{"a"}},
		"a dead address last led to our cluster":       {[]string{westAddr}, []string{refusesAddr}, []string{"a", "b"}},
		"every second check reaches the other cluster": {[]string{westAddr, eastAddr}, []string{westAddr}, []string{"b"}},
		"every second check times out":                 {[]string{dropsAddr, eastAddr}, []string{eastAddr}, nil},
	} {
		t.Run(name, func(t *testing.T) {
			withMovingNames(t, func(t *testing.T, m *movingNames) {
				m.point("a", eastAddr)
				m.point("b", eastAddr)
				m.startPool(t)

				m.point("a", test.a...)
				m.point("b", test.b...)
				m.requireNoProblemFor(t, 4*time.Minute)

				require.Equal(t, test.down, m.down())
				require.Zero(t, m.Stats().Dials[Unreachable.String()], "bootstrap checks don't count as dials in Stats")
				for _, b := range m.Brokers() {
					require.Equal(t, slices.Contains(test.down, b.Host), b.LastError != nil, "whether %s was ever down", b.Host)
				}
			})
		})
	}
}

func TestMixedClustersProblemClearsWhenAllAddressesPointToTheOriginalCluster(t *testing.T) {
	withMovingNames(t, func(t *testing.T, m *movingNames) {
		m.point("a", eastAddr)
		m.point("b", refusesAddr)
		m.startPool(t)

		m.point("b", westAddr)
		time.Sleep(oneRound - 10*time.Second) // address b has never responded before, so one check is enough to report it
		require.Contains(t, requireOnlyProblem(t, m.Cluster, MixedClusters).Message, "belong to different clusters")

		m.point("a", westAddr)
		time.Sleep(2 * oneRound)
		require.Contains(t, requireOnlyProblem(t, m.Cluster, MixedClusters).Message, `"id-west" at a:9092 and b:9092`)
		require.Contains(t, m.log.String(), "restart coordsvc")

		m.point("a", eastAddr)
		m.point("b", eastAddr)
		time.Sleep(oneRound)
		require.Empty(t, m.AddressProblems())
		require.Empty(t, m.down())
	})
}

func TestProbesOfBootstrapAddressesAreInfrequentAndLeakNoConnections(t *testing.T) {
	for name, test := range map[string]struct {
		prepare  func(*movingNames)
		min, max int
	}{
		"one per round":                   {func(*movingNames) {}, 10, 15},
		"none with an advertised address": {func(m *movingNames) { m.point("east", eastAddr) }, 0, 0},
		"none without a cluster id":       {func(m *movingNames) { m.east.SetClusterID("") }, 0, 0},
	} {
		t.Run(name, func(t *testing.T) {
			withMovingNames(t, func(t *testing.T, m *movingNames) {
				m.point("a", eastAddr)
				m.point("b", eastAddr)
				test.prepare(m)
				m.startPool(t, oneConnection)

				before := m.dialsTo("a", "b", "east")
				log := m.log.String()
				time.Sleep(4 * time.Minute)

				visits := m.dialsTo("a", "b", "east") - before
				require.GreaterOrEqual(t, visits, test.min)
				require.LessOrEqual(t, visits, test.max)
				require.Equal(t, log, m.log.String())
				require.Equal(t, 1, m.east.Open(), "each bootstrap check closes its connection")
			})
		})
	}
}

func TestPoolIgnoresAStaleBrokerListFromABootstrapServer(t *testing.T) {
	withMovingNames(t, func(t *testing.T, m *movingNames) {
		m.point("a", eastAddr)
		m.point("b", eastAddr)
		m.startPool(t)
		// Below, a bootstrap address returns a stale broker list. First wait until the pool has closed its initial connections
		// to the bootstrap addresses. The pool pings open connections with Metadata requests, which would fetch the correct
		// list. That could hide a bug in which the pool accepts the stale one.
		time.Sleep(4 * time.Minute)

		m.west.SetClusterID("id-east")
		m.west.SetBrokers(m.east.Broker(), m.west.Broker())
		m.point("a", westAddr)
		m.requireNoProblemFor(t, 4*time.Minute)

		require.Positive(t, m.west.Count(metadata))
		require.Zero(t, m.west.Open())
	})
}

func TestPanicWhileProbingABootstrapAddressIsRecordedAsAnError(t *testing.T) {
	withMovingNames(t, func(t *testing.T, m *movingNames) {
		var panics atomic.Bool
		m.startWithPassword(t, func() (string, error) {
			if panics.Load() {
				panic("no password")
			}
			return testPassword, nil
		})

		panics.Store(true)
		time.Sleep(2 * oneRound)
		require.Contains(t, m.Status().LastError.Message, "panic: no password")
	})
}
