package service_test

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/pool"
	"github.com/coordsvc/coordsvc/service"
)

// Suppose that a broker returns an authorization error for a key, 50 s into a SASL session of 60 s. The cause may be that
// the broker already considers the session expired, so the Finder must retry on a new connection. A denial on a new
// session is real, and must be reported without a retry.
func TestAuthorizationErrorIsRetriedIfTheSASLSessionIsAboutToExpire(t *testing.T) {
	for name, test := range map[string]struct {
		after  time.Duration // the time between the login and the lookup
		denied bool          // the broker denies the key on every connection
		asked  int
		found  bool
	}{
		"new session, denied on the first connection": {after: time.Second, asked: 1},
		"old session, denied on the first connection": {after: 50 * time.Second, asked: 2, found: true},
		"old session, denied on every connection":     {after: 50 * time.Second, denied: true, asked: 2},
		"new session, denied on every connection":     {after: time.Second, denied: true, asked: 1},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				network := kafkatest.NewNetwork()
				stub := kafkatest.NewStub(t, kafkatest.StubConfig{Network: network})
				stub.RequireSASL(&kafkatest.SASL{Users: map[string]string{"alice": "secret"}, Session: time.Minute})
				var asked atomic.Int64
				stub.On(kafkawire.APIKeyFindCoordinator, func(r *kafkatest.Request) {
					asked.Add(1)
					if test.denied || r.Conn.ID == 1 {
						kafkatest.Fail(kafkawire.ErrGroupAuthorizationFailed)(r)
						return
					}
					kafkatest.Default(r)
				})

				cfg := pool.DefaultConfig()
				cfg.Bootstrap, cfg.Dial = kafkatest.Addrs(stub), network.DialContext
				cfg.MaxConnectionsPerBroker = 1 // otherwise a refresh of Metadata may dial a second connection, with a younger session
				cfg.SASL = &pool.SASL{Mechanism: pool.MechanismPlain, AllowPlaintext: true, Username: "alice", Credential: func(context.Context) (string, error) { return "secret", nil }}
				cluster, err := pool.NewCluster(cfg)
				require.NoError(t, err)
				cluster.Start()
				finder := service.NewFinder(cluster, service.FinderConfig{})
				defer func() {
					require.NoError(t, finder.Close(context.Background()))
					require.NoError(t, cluster.Close(context.Background()))
				}()

				time.Sleep(test.after)
				ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
				defer cancel()
				results, err := finder.Find(ctx, kafkawire.KeyTypeGroup, []string{"group"})
				require.NoError(t, err)

				require.EqualValues(t, test.asked, asked.Load())
				if test.found {
					require.Nil(t, results[0].Err)
					return
				}
				require.EqualValues(t, "GROUP_AUTHORIZATION_FAILED", results[0].Err.Reason)
			})
		})
	}
}

// The broker loses the SASL sessions of all open connections, and answers lookups on them with ILLEGAL_SASL_STATE. The
// Finder retries a key only once after that error. A retry on another old connection would fail in the same way, so the
// retry must use a new connection.
func TestLookupSucceedsAfterABrokerLosesItsSASLSessions(t *testing.T) {
	inSimulation(t, 1, "2.8.2", service.FinderConfig{}, func(r *rig) {
		r.onLookup(kafkatest.After(30*time.Millisecond, kafkatest.Default))
		r.requireFound(r.find(10*time.Second, keysOf(100, "warm")...)) // opens several connections
		old := r.stubs[0].Accepted()
		require.Greater(t, old, 1)
		// Responses on each connection arrive 800 ms apart, so the Finder sees the first error while other keys
		// are still unanswered.
		r.onLookup(kafkatest.After(800*time.Millisecond, func(q *kafkatest.Request) {
			if q.Conn.ID <= old {
				kafkatest.Fail(kafkawire.ErrIllegalSaslState)(q)
				return
			}
			kafkatest.Default(q)
		}))
		r.requireFound(r.find(10*time.Second, keysOf(8, "key")...))
	}, func(r *rig, c *pool.Config) {
		r.stubs[0].RequireSASL(&kafkatest.SASL{Users: map[string]string{"alice": "secret"}})
		c.SASL = &pool.SASL{Mechanism: pool.MechanismPlain, AllowPlaintext: true, Username: "alice", Credential: func(context.Context) (string, error) { return "secret", nil }}
	})
}
