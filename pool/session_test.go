package pool

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
	"github.com/coordsvc/coordsvc/internal/testkit/testenv"
)

// Callers make lookups for five seconds, while sessions last only one or two seconds and each authentication step takes
// 300 ms. No session may expire during a lookup, and no caller may hang.
func TestSASLSessionsAreRenewedUnderLoad(t *testing.T) {
	for mechanism, callers := range map[string]int{"PLAIN": 50, "OAUTHBEARER": 50, "SCRAM-SHA-256": 4} {
		t.Run(mechanism, func(t *testing.T) {
			simulated(t, func(t *testing.T, network *kafkatest.Network) {
				stub := kafkatest.NewStub(t, kafkatest.StubConfig{Network: network})
				session := time.Second
				if mechanism == "SCRAM-SHA-256" {
					session = 2 * time.Second // SCRAM takes two steps of 300 ms, so it needs a longer session
				}
				sasl := &kafkatest.SASL{Users: testUsers(), Session: session, Takes: 300 * time.Millisecond}
				stub.RequireSASL(sasl)
				stub.On(findCoordinator, kafkatest.After(2*time.Millisecond, kafkatest.Default))
				c := newCluster(t, network, kafkatest.Addrs(stub), validLogin(mechanism))
				c.Start()
				synctest.Wait()

				end := time.Now().Add(5 * time.Second)
				var asked atomic.Int64
				var all sync.WaitGroup
				for range callers {
					all.Go(func() {
						for time.Now().Before(end) {
							lease, err := c.Acquire(t.Context(), Want{})
							if err != nil {
								t.Error(err)
								return
							}
							row, err := lookup(t.Context(), lease, "group")
							lease.Release()
							if err != nil || row.ErrorCode != 0 {
								t.Error(err, row.ErrorCode)
								return
							}
							asked.Add(1)
							time.Sleep(time.Millisecond)
						}
					})
				}
				all.Wait()

				require.Empty(t, sasl.Violations())
				require.Less(t, time.Since(end), 2*time.Second)
				require.Greater(t, asked.Load(), int64(1000))
				require.LessOrEqual(t, stub.Accepted(), 4)
				s := c.Stats()
				require.GreaterOrEqual(t, s.Renewals, int64(3), "the test spans at least three renewals")
				require.Zero(t, s.FailedRenewals)
				in := c.Brokers()[0].RenewIn
				require.NotNil(t, in)
				require.LessOrEqual(t, *in, session)
			})
		})
	}
}

func TestSASLSessionOfAnIdleConnectionIsRenewedBeforeItExpires(t *testing.T) {
	simulated(t, func(t *testing.T, network *kafkatest.Network) {
		stub := kafkatest.NewStub(t, kafkatest.StubConfig{Network: network})
		sasl := &kafkatest.SASL{Users: testUsers(), Session: 3 * time.Second}
		stub.RequireSASL(sasl)
		c := newCluster(t, network, kafkatest.Addrs(stub), validLogin("SCRAM-SHA-512"))
		c.Start()
		time.Sleep(time.Minute)
		require.Empty(t, sasl.Violations())
		require.Equal(t, 1, stub.Accepted())
		require.InDelta(t, 22, c.Stats().Renewals, 3)
		began := sasl.Began()
		for i := range began[1:] {
			require.InDelta(t, 2.7, began[i+1].Sub(began[i]).Seconds(), 0.2, "a session is renewed after 85 to 95 % of its lifetime")
		}
	})
}

// Acquire has to renew or replace the SASL sessions itself here, because the test doesn't call Start, which would renew
// them in the background.
func TestAcquireRenewsAnExpiringSASLSessionAndReplacesAnExpiredOne(t *testing.T) {
	simulated(t, func(t *testing.T, network *kafkatest.Network) {
		stub := kafkatest.NewStub(t, kafkatest.StubConfig{Network: network})
		sasl := &kafkatest.SASL{Users: testUsers(), Session: 10 * time.Second}
		stub.RequireSASL(sasl)
		c := newCluster(t, network, kafkatest.Addrs(stub), validLogin("PLAIN"))
		for _, pause := range []time.Duration{0, 9600 * time.Millisecond, 11 * time.Second} {
			time.Sleep(pause)
			_, err := acquireAndLookup(t.Context(), c, "group")
			require.NoError(t, err)
		}
		require.Empty(t, sasl.Violations())
		require.EqualValues(t, 1, c.Stats().Renewals)
		require.EqualValues(t, 1, c.Stats().Retired["session"])
		require.Equal(t, 2, stub.Accepted())
	})
}

// The broker reports a session lifetime, in milliseconds, that is tiny, negative or huge.
func TestExtremeSASLSessionLifetimesDoNotCauseConstantLogins(t *testing.T) {
	for says, most := range map[int64]int{1: 14, 300: 14, -1: 1, -1 << 63: 1, 1<<63 - 1: 1} {
		t.Run(fmt.Sprint(says), func(t *testing.T) {
			simulated(t, func(t *testing.T, network *kafkatest.Network) {
				stub := kafkatest.NewStub(t, kafkatest.StubConfig{Network: network})
				sasl := &kafkatest.SASL{Users: testUsers(), Says: says}
				stub.RequireSASL(sasl)
				c := newCluster(t, network, kafkatest.Addrs(stub), validLogin("PLAIN"), oneConnection)
				c.Start()
				for range 6000 {
					_, err := acquireAndLookup(t.Context(), c, "group")
					require.NoError(t, err)
					time.Sleep(10 * time.Millisecond)
				}
				require.LessOrEqual(t, len(sasl.Began()), most, "too many logins in one minute")
			})
		})
	}
}

// The broker rejects a re-authentication, because the pool now has another user's token. Lookups must continue over a new
// connection. Later the broker rejects new logins too, and then lookups must fail.
func TestConnectionIsReplacedIfReauthenticationIsRejected(t *testing.T) {
	simulated(t, func(t *testing.T, network *kafkatest.Network) {
		stub := kafkatest.NewStub(t, kafkatest.StubConfig{Network: network})
		sasl := &kafkatest.SASL{Users: map[string]string{"token-of-alice": "alice", "token-of-bob": "bob"}, Session: 10 * time.Second}
		stub.RequireSASL(sasl)
		var token atomic.Value
		token.Store("token-of-alice")
		c := newCluster(t, network, kafkatest.Addrs(stub), oneConnection, func(cfg *Config) {
			cfg.SASL = &SASL{Mechanism: MechanismOAuthBearer, Credential: func(context.Context) (string, error) { return token.Load().(string), nil }}
		})
		c.Start()
		for second := range 60 {
			if second == 5 {
				token.Store("token-of-bob") // Kafka rejects this with "Cannot change principals"
			}
			_, err := acquireAndLookup(t.Context(), c, "group")
			require.NoError(t, err)
			time.Sleep(time.Second)
		}
		require.Equal(t, 2, stub.Accepted())
		require.EqualValues(t, 1, c.Stats().FailedRenewals)

		sasl.Change(func(s *kafkatest.SASL) { s.Users = nil })
		time.Sleep(11 * time.Second)
		_, err := acquireAndLookup(t.Context(), c, "group")
		requireKind(t, err, SASLFailed, "rejected the token")
	})
}

func TestFailedReauthenticationsOnManyBrokersLogOnlyOneWarning(t *testing.T) {
	simulated(t, func(t *testing.T, network *kafkatest.Network) {
		const brokers, session = 20, 10 * time.Second
		stubs := kafkatest.NewStubs(t, brokers, kafkatest.StubConfig{Network: network})
		sasl := &kafkatest.SASL{Users: testUsers(), Session: session}
		for _, stub := range stubs {
			stub.RequireSASL(sasl)
		}

		var log testenv.Buffer
		c := newCluster(t, network, kafkatest.Addrs(stubs...), validLogin("PLAIN"), withoutDiscovery, func(cfg *Config) {
			cfg.Logger = slog.New(slog.NewTextHandler(&log, nil))
		})
		c.Start()
		time.Sleep(session / 2)

		sasl.Change(func(s *kafkatest.SASL) { s.Users = nil })
		time.Sleep(session)

		require.GreaterOrEqual(t, c.Stats().FailedRenewals, int64(brokers))
		require.Equal(t, 1, strings.Count(log.String(), "re-authentication failed"))
	})
}

// A broker grants only a short SASL session for a token that is about to expire. When the pool renews the session, it must
// read the token again, because a new token may have replaced the old one.
func TestSASLReauthenticationUsesTheLatestOAuthToken(t *testing.T) {
	simulated(t, func(t *testing.T, network *kafkatest.Network) {
		stub := kafkatest.NewStub(t, kafkatest.StubConfig{Network: network})
		sasl := &kafkatest.SASL{Users: map[string]string{"old": "svc", "new": "svc"}, Session: 5 * time.Second}
		stub.RequireSASL(sasl)
		token := make(chan string, 3)
		token <- "old"
		token <- "new"
		c := newCluster(t, network, kafkatest.Addrs(stub), oneConnection, func(cfg *Config) {
			cfg.SASL = &SASL{Mechanism: MechanismOAuthBearer, Credential: func(context.Context) (string, error) { return <-token, nil }}
		})
		c.Start()
		time.Sleep(time.Second)
		sasl.Change(func(s *kafkatest.SASL) { s.Session = time.Hour })
		time.Sleep(30 * time.Minute)
		_, err := acquireAndLookup(t.Context(), c, "group")
		require.NoError(t, err)
		require.Len(t, sasl.Began(), 2)
		require.Empty(t, token)
		require.Equal(t, 1, stub.Accepted())
	})
}

func TestPoolClosesWithoutErrorDuringSASLReauthentication(t *testing.T) {
	simulated(t, func(t *testing.T, network *kafkatest.Network) {
		stub := kafkatest.NewStub(t, kafkatest.StubConfig{Network: network})
		sasl := &kafkatest.SASL{Users: testUsers(), Session: 10 * time.Second}
		stub.RequireSASL(sasl)
		c := newCluster(t, network, kafkatest.Addrs(stub), validLogin("PLAIN"))
		_, err := acquireAndLookup(t.Context(), c, "group")
		require.NoError(t, err)
		sasl.Change(func(s *kafkatest.SASL) { s.Takes = time.Hour })
		time.Sleep(9900 * time.Millisecond)
		go func() { _, _ = c.Acquire(t.Context(), Want{}) }()
		time.Sleep(10 * time.Millisecond) // Acquire checks the idle connection for 1 ms before it re-authenticates
		require.Len(t, sasl.Began(), 2)
		require.NoError(t, c.Close(t.Context()))
	})
}

func TestConnectionWhoseSASLSessionIsAboutToExpireCanBeReplaced(t *testing.T) {
	simulated(t, func(t *testing.T, network *kafkatest.Network) {
		stub := kafkatest.NewStub(t, kafkatest.StubConfig{Network: network})
		stub.RequireSASL(&kafkatest.SASL{Users: testUsers(), Session: time.Minute})
		c := newCluster(t, network, kafkatest.Addrs(stub), validLogin("PLAIN"))
		lease := acquire(t, c)
		require.False(t, lease.SessionWaning())
		time.Sleep(49 * time.Second)
		require.True(t, lease.SessionWaning())
		lease.Retire()
		lease.Release()
		require.EqualValues(t, 1, c.Stats().Retired["session"])
		require.False(t, acquire(t, c).SessionWaning())
	})
}
