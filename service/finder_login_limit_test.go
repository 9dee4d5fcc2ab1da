package service_test

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/pool"
	"github.com/coordsvc/coordsvc/service"
)

// mskLogins answers logins as Amazon MSK does.
type mskLogins struct {
	mu             sync.Mutex
	refusal        string // "" accepts the logins
	refusedAt      map[*kafkatest.Stub]time.Time
	hastyLogins    int // logins less than a second after a refusal by the same broker
	rejectedTokens atomic.Int64
}

func (m *mskLogins) serve(mechanism string) func(*rig, *pool.Config) {
	m.refusedAt = map[*kafkatest.Stub]time.Time{}
	return func(r *rig, cfg *pool.Config) {
		for _, stub := range r.stubs {
			stub.On(kafkawire.APIKeySaslHandshake, func(r *kafkatest.Request) { r.Reply(&kafkawire.SaslHandshakeResponse{}) })
			stub.On(kafkawire.APIKeySaslAuthenticate, func(r *kafkatest.Request) { r.Reply(m.respond(stub)) })
		}
		cfg.SASL = &pool.SASL{
			AllowPlaintext: true,
			Mechanism:      mechanism, Username: "alice",
			Credential: func(context.Context) (string, error) { return "hunter2", nil },
			Sign:       func(context.Context, string) (string, error) { return "hunter2", nil },
			Rejected:   func(string) { m.rejectedTokens.Add(1) },
		}
	}
}

func (m *mskLogins) respond(stub *kafkatest.Stub) *kafkawire.SaslAuthenticateResponse {
	m.mu.Lock()
	defer m.mu.Unlock()
	if time.Since(m.refusedAt[stub]) < time.Second {
		m.hastyLogins++
	}
	if m.refusal == "" {
		return &kafkawire.SaslAuthenticateResponse{}
	}
	m.refusedAt[stub] = time.Now()
	return &kafkawire.SaslAuthenticateResponse{ErrorCode: kafkawire.ErrSaslAuthenticationFailed, ErrorMessage: "[446c81dc]: " + m.refusal}
}

func TestMSKLoginLimitIsRetriedAtMostOncePerSecondAndBroker(t *testing.T) {
	for _, mechanism := range []string{pool.MechanismAWSMSKIAM, pool.MechanismOAuthBearer} {
		msk := &mskLogins{refusal: "Too many connects"}
		inSimulation(t, 3, "4.4.0", service.FinderConfig{}, func(r *rig) {
			for range 10 {
				failure := r.find(5*time.Second, "orders")[0].Err
				require.Equal(t, service.ReasonBrokerUnreachable, failure.Reason)
				require.True(t, failure.Retriable)
				require.ErrorContains(t, failure, "limit on IAM logins per second")
				require.NotContains(t, failure.Error(), "credentials")
			}

			msk.mu.Lock()
			msk.refusal = ""
			hasty := msk.hastyLogins
			msk.mu.Unlock()
			r.requireFound(r.find(3*time.Second, "orders"))
			require.Zero(t, hasty)
			require.Zero(t, msk.rejectedTokens.Load())
		}, msk.serve(mechanism))
	}
}

func TestOtherRefusalsOfALoginStayFinal(t *testing.T) {
	for mechanism, refusal := range map[string]string{pool.MechanismAWSMSKIAM: "Access denied", pool.MechanismPlain: "Too many connects"} {
		msk := &mskLogins{refusal: refusal}
		inSimulation(t, 3, "4.4.0", service.FinderConfig{}, func(r *rig) {
			failure := r.find(5*time.Second, "orders")[0].Err
			require.Equal(t, service.ReasonSASLFailed, failure.Reason)
			require.False(t, failure.Retriable)
		}, msk.serve(mechanism))
	}
}

func TestNewCredentialIsUsedAtOnceAfterAPausedLogin(t *testing.T) {
	var isReplaced atomic.Bool
	token := func(context.Context) (string, error) {
		if isReplaced.Load() {
			return "token", nil
		}
		return "", fmt.Errorf("invalid_grant; %w", pool.ErrLoginPaused)
	}

	inSimulation(t, 3, "4.4.0", service.FinderConfig{}, func(r *rig) {
		for range 100 { // long enough for the backoff between dials to reach its maximum
			failure := r.find(5*time.Second, "orders")[0].Err
			require.Equal(t, service.ReasonSASLFailed, failure.Reason)
			time.Sleep(time.Second)
		}
		for _, stub := range r.stubs {
			require.LessOrEqual(t, stub.Accepted(), 3, "a paused login must not cost the broker more connections")
		}

		isReplaced.Store(true)
		time.Sleep(1200 * time.Millisecond)
		r.requireFound(r.find(time.Second, "orders"))
	}, func(r *rig, cfg *pool.Config) {
		for _, stub := range r.stubs {
			stub.RequireSASL(&kafkatest.SASL{Users: map[string]string{"token": "alice"}})
		}
		cfg.SASL = &pool.SASL{Mechanism: pool.MechanismOAuthBearer, AllowPlaintext: true, Credential: token}
	})
}
