package service_test

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
	"github.com/coordsvc/coordsvc/pool"
	"github.com/coordsvc/coordsvc/service"
)

func TestLookupsFailWithARetriableErrorUntilTheTokenEndpointIsBack(t *testing.T) {
	var isBack atomic.Bool
	token := func(context.Context) (string, error) {
		if isBack.Load() {
			return "token", nil
		}
		return "", &pool.LoginOutageError{Service: "the token endpoint", Err: errors.New("login.test answered 503")}
	}

	inSimulation(t, 3, "4.4.0", service.FinderConfig{}, func(r *rig) {
		for range 20 { // long enough for the backoff between dials to reach its maximum
			failure := r.find(5*time.Second, "orders")[0].Err
			require.Equal(t, service.ReasonBrokerUnreachable, failure.Reason)
			require.True(t, failure.Retriable)
			require.ErrorContains(t, failure, "login.test answered 503; retry, and if the error persists, check that the token endpoint is up")
			require.NotContains(t, failure.Error(), "kafka.sasl")
		}

		isBack.Store(true)
		r.requireFound(r.find(3*time.Second, "orders"))
	}, func(r *rig, cfg *pool.Config) {
		for _, stub := range r.stubs {
			stub.RequireSASL(&kafkatest.SASL{Users: map[string]string{"token": "alice"}})
		}
		cfg.SASL = &pool.SASL{Mechanism: pool.MechanismOAuthBearer, AllowPlaintext: true, Credential: token}
	})
}
