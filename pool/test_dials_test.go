package pool

import (
	"context"
	"errors"
	"os"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
	"github.com/coordsvc/coordsvc/kafkawire"
)

// startWithPassword starts a pool that has the bootstrap hosts "a" and "b" and logs in with SASL/PLAIN. It returns after
// the pool has closed its first connections to these hosts for being idle.
func (m *movingNames) startWithPassword(t *testing.T, password func() (string, error)) *kafkatest.SASL {
	t.Helper()

	sasl := &kafkatest.SASL{Users: testUsers()}
	m.east.RequireSASL(sasl)
	m.point("a", eastAddr)
	m.point("b", eastAddr)

	m.startPool(t, oneConnection, func(cfg *Config) {
		cfg.MaxLifetime = 24 * time.Hour
		cfg.SASL = &SASL{Mechanism: MechanismPlain, Username: testUser, Credential: func(context.Context) (string, error) { return password() }}
	})
	time.Sleep(4 * time.Minute)

	m.point("a", eastAddr)
	m.point("b", eastAddr)
	return sasl
}

// The pool logs in at its bootstrap addresses periodically, to check them. After a rejected login it must check less
// often, because frequent failed logins could lock the account.
func TestPoolBacksOffFromProbingBootstrapAddressesAfterARejectedLogin(t *testing.T) {
	for _, until := range []string{"a new password", "another address accepts it", "two hours"} {
		t.Run(until, func(t *testing.T) {
			withMovingNames(t, func(t *testing.T, m *movingNames) {
				var password atomic.Pointer[string]
				password.Store(new(testPassword))
				sasl := m.startWithPassword(t, func() (string, error) { return *password.Load(), nil })
				accept := func(password string) { sasl.Change(func(s *kafkatest.SASL) { s.Users[testUser] = password }) }

				accept("another")
				for end := time.Now().Add(oneRound); m.down() == nil && time.Now().Before(end); {
					time.Sleep(time.Second)
				}
				require.Equal(t, 1, m.dialsTo("a", "b"), "after a rejected login, the pool skips the other address in this round")

				for _, step := range []struct {
					wait  time.Duration
					dials int
				}{{110 * time.Second, 2}, {190 * time.Second, 4}, {28 * time.Minute, 4}, {7 * time.Minute, 6}} {
					time.Sleep(step.wait)
					require.Equal(t, step.dials, m.dialsTo("a", "b"), "each address pauses for 2 minutes, and then for 32")
				}
				require.Equal(t, []string{"a", "b"}, m.down())

				switch until {
				case "a new password":
					password.Store(new("another"))
				case "another address accepts it":
					m.point("a", dropsAddr) // keeps the pool's regular dials from logging in at a or b
					m.point("b", dropsAddr)
					m.east.Disconnect()
					time.Sleep(5 * time.Second)
					accept(testPassword)
					time.Sleep(9 * time.Second)
					m.point("a", eastAddr)
					m.point("b", eastAddr)
				default:
					accept(testPassword)
					time.Sleep(113 * time.Minute)
					require.Equal(t, 6, m.dialsTo("a", "b"))
					time.Sleep(2 * time.Minute)
				}

				time.Sleep(2 * oneRound)
				require.Empty(t, m.down())
			})
		})
	}
}

func TestBootstrapBrokersAreMarkedDownWhileTheyRejectThePassword(t *testing.T) {
	withMovingNames(t, func(t *testing.T, m *movingNames) {
		var password atomic.Pointer[string]
		password.Store(new(testPassword))
		sasl := m.startWithPassword(t, func() (string, error) { return *password.Load(), nil })

		for _, next := range []string{"second", "third", "fourth"} {
			password.Store(&next)
			time.Sleep(time.Minute)
			require.Equal(t, []string{"a", "b"}, m.down())

			sasl.Change(func(s *kafkatest.SASL) { s.Users[testUser] = next })
			time.Sleep(2 * time.Minute)
			require.Empty(t, m.down())
		}
	})
}

func TestBurstOfRejectedLoginsDoesNotEscalateTheBackoff(t *testing.T) {
	l := logins{haveWorked: true}
	for second := range 30 {
		l.beginPause(instant(0).Add(time.Duration(second+1) * time.Second))
	}

	require.EqualValues(t, 30*time.Second+2*time.Minute, l.refusedUntil)
}

func TestRejectedKerberosLoginIsRetriedAtMostOnceInHalfAnHour(t *testing.T) {
	for name, c := range map[string]struct {
		token string
		err   error
		dials int // the expected number of dials in half an hour
	}{
		"the KDC refuses":    {err: errors.New("the client's credentials have been revoked"), dials: 1},
		"the broker refuses": {token: "unknown", dials: 2},
	} {
		t.Run(name, func(t *testing.T) {
			withMovingNames(t, func(t *testing.T, m *movingNames) {
				var isRefused atomic.Bool
				logIn := func(context.Context, string) (*KerberosLogin, error) {
					login := &KerberosLogin{Token: []byte(testToken), Answer: func(offer []byte) ([]byte, error) { return offer, nil }, Refused: func() {}}
					if !isRefused.Load() {
						return login, nil
					}

					login.Token = []byte(c.token)
					return login, c.err
				}

				m.east.RequireSASL(&kafkatest.SASL{Users: testUsers()})
				m.point("a", eastAddr)
				m.startPool(t, oneConnection, func(cfg *Config) {
					cfg.MaxLifetime = 24 * time.Hour
					cfg.SASL = &SASL{Mechanism: MechanismGSSAPI, Kerberos: logIn}
				})
				time.Sleep(4 * time.Minute)

				m.point("a", eastAddr)
				isRefused.Store(true)
				time.Sleep(30 * time.Minute)
				require.Equal(t, c.dials, m.dialsTo("a"))
			})
		})
	}
}

func TestRunningOutOfFileDescriptorsIsNotTakenForARejectedLogin(t *testing.T) {
	withMovingNames(t, func(t *testing.T, m *movingNames) {
		var isShort atomic.Bool
		m.startWithPassword(t, func() (string, error) {
			if isShort.Load() {
				return "", &os.PathError{Op: "open", Path: "token", Err: syscall.EMFILE}
			}
			return testPassword, nil
		})

		isShort.Store(true)
		time.Sleep(10 * time.Minute)
		require.Equal(t, []string{"a", "b"}, m.down())

		isShort.Store(false)
		time.Sleep(2 * oneRound)
		require.Empty(t, m.down())
	})
}

func TestPoolLimitsRedialsOfABootstrapAddressThatDisconnectsDuringLogin(t *testing.T) {
	for name, bare := range map[string]bool{"with SaslAuthenticate": false, "before Kafka 1.0": true} {
		t.Run(name, func(t *testing.T) {
			withMovingNames(t, func(t *testing.T, m *movingNames) {
				m.west.On(kafkawire.APIKeySaslHandshake, func(r *kafkatest.Request) { r.Reply(new(kafkawire.SaslHandshakeResponse)) })
				m.west.On(kafkawire.APIKeySaslAuthenticate, kafkatest.Hangup)
				if bare {
					m.west.RequireSASL(&kafkatest.SASL{Bare: true})
				}

				m.point("never-worked", westAddr)
				m.startWithPassword(t, func() (string, error) { return testPassword, nil })

				m.point("a", westAddr, eastAddr)
				m.point("b", westAddr)
				time.Sleep(10 * time.Minute)

				require.Equal(t, []string{"b", "never-worked"}, m.down())
				require.Equal(t, 3, m.dialsTo("b"))
				require.Equal(t, 1, m.dialsTo("never-worked"))
			})
		})
	}
}

func TestPoolBacksOffWhenTheIdentityProviderRejectsItsCredentials(t *testing.T) {
	refusal := errors.New("invalid_client")

	for _, failure := range []error{refusal, &LoginOutageError{Service: "the token endpoint", Err: errors.New("503")}} {
		withMovingNames(t, func(t *testing.T, m *movingNames) {
			var fails atomic.Bool
			var failures atomic.Int32
			m.startWithPassword(t, func() (string, error) {
				if fails.Load() {
					failures.Add(1)
					return "", failure
				}
				return testPassword, nil
			})

			fails.Store(true)
			time.Sleep(10 * time.Minute)
			require.Equal(t, []string{"a", "b"}, m.down())

			fails.Store(false)
			if !IsLoginOutage(failure) {
				require.EqualValues(t, 2, failures.Load())
				m.east.Disconnect() // forces a new login, whose success ends the backoff
			}

			time.Sleep(2 * oneRound)
			require.Empty(t, m.down())
		})
	}
}
