package pool

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
	"github.com/coordsvc/coordsvc/kafkawire"
)

// startWithPassword starts a pool with the names a and b, and returns once their first connections have idled out.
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

func TestVisitsRepeatNoRefusedLogin(t *testing.T) {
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
				require.Equal(t, 1, m.dialsTo("a", "b"), "a refusal ends the round")

				time.Sleep(10 * time.Minute)
				require.Equal(t, 2, m.dialsTo("a", "b"))
				require.Equal(t, []string{"a", "b"}, m.down())

				switch until {
				case "a new password":
					password.Store(new("another"))
				case "another address accepts it":
					m.point("a", dropsAddr) // so that only visits can show their recovery
					m.point("b", dropsAddr)
					m.east.Disconnect()
					time.Sleep(5 * time.Second)
					accept(testPassword)
					time.Sleep(9 * time.Second)
					m.point("a", eastAddr)
					m.point("b", eastAddr)
				default:
					accept(testPassword)
					time.Sleep(109 * time.Minute)
					require.Equal(t, 2, m.dialsTo("a", "b"))
					time.Sleep(time.Minute)
				}

				time.Sleep(2 * oneRound)
				require.Empty(t, m.down())
			})
		})
	}
}

func TestVisitsWhenALoginIsClosed(t *testing.T) {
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
				require.Equal(t, 2, m.dialsTo("b"))
				require.Equal(t, 1, m.dialsTo("never-worked"))
			})
		})
	}
}

func TestVisitsStopAskingAnIssuerThatRefuses(t *testing.T) {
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
				m.east.Disconnect() // the pool's next login shows that the issuer works again
			}

			time.Sleep(2 * oneRound)
			require.Empty(t, m.down())
		})
	}
}
