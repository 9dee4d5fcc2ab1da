package service_test

import (
	"context"
	"crypto/tls"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/pool"
	"github.com/coordsvc/coordsvc/service"
)

// Each case makes the broker fail in a different way. If coordsvc recognizes the cause, the message must give the advice
// for that cause, and leave out the general advice.
func TestLookupErrorsNameTheCauseAndGiveSpecificAdvice(t *testing.T) {
	answers := func(c kafkawire.Coordinator) func(*kafkatest.Stub, *pool.Config) {
		return func(s *kafkatest.Stub, _ *pool.Config) {
			s.SetCoordinator(func(kafkawire.KeyType, string) kafkawire.Coordinator { return c })
		}
	}
	on := func(key kafkawire.APIKey, h kafkatest.Handler) func(*kafkatest.Stub, *pool.Config) {
		return func(s *kafkatest.Stub, _ *pool.Config) { s.On(key, h) }
	}
	both := func(h kafkatest.Handler) func(*kafkatest.Stub, *pool.Config) {
		return func(s *kafkatest.Stub, _ *pool.Config) {
			s.On(kafkawire.APIKeyAPIVersions, h)
			s.On(kafkawire.APIKeyMetadata, h)
		}
	}
	password := func(p string) *pool.SASL {
		return &pool.SASL{Mechanism: pool.MechanismPlain, AllowPlaintext: true, Username: "alice", Credential: func(context.Context) (string, error) { return p, nil }}
	}
	// secured gives the stub a certificate for a host, and has the client verify it.
	secured := func(host string, lifetime time.Duration) func(*kafkatest.Stub, *pool.Config) {
		return func(s *kafkatest.Stub, cfg *pool.Config) {
			authority := kafkatest.NewAuthority(t, "ca")
			certificate := authority.IssueUntil(time.Now().Add(lifetime), "broker", host)
			s.SetTLS(&tls.Config{Certificates: []tls.Certificate{certificate.Pair(t)}})
			cfg.TLS = func() *tls.Config { return &tls.Config{RootCAs: authority.Pool()} }
		}
	}
	sasl := &kafkatest.SASL{Users: map[string]string{"alice": "right"}}
	const networkAdvice, waitAdvice = "DNS and the network", "longer timeout"
	for _, test := range []struct {
		name    string
		prepare func(*kafkatest.Stub, *pool.Config)
		reason  service.Reason
		starts  string // how the message continues after the key
		says    string
		never   string
	}{
		{"down", func(s *kafkatest.Stub, _ *pool.Config) { s.Down() }, service.ReasonBrokerUnreachable,
			"broker-0:9092: nothing is listening", "start Kafka, or correct kafka.brokers", networkAdvice},
		{"closes every connection", both(kafkatest.Hangup), service.ReasonBrokerUnreachable,
			"broker-0:9092: the server closes each connection", "kafka.tls.*", networkAdvice},
		{"requires SASL", func(s *kafkatest.Stub, _ *pool.Config) { s.RequireSASL(sasl) }, service.ReasonBrokerUnreachable,
			"broker-0:9092: the listener probably requires SASL", "; set kafka.sasl.mechanism", networkAdvice},
		{"silent", both(kafkatest.Silent), service.ReasonDeadlineExceeded,
			"broker-0:9092: the server accepts connections but does not respond; likely causes: ", "; check the port in kafka.brokers", waitAdvice},
		{"wrong password", func(s *kafkatest.Stub, cfg *pool.Config) { s.RequireSASL(sasl); cfg.SASL = password("wrong") }, service.ReasonSASLFailed,
			"broker-0:9092: the broker rejected the credentials", "; check the user and the password in kafka.sasl.*", "SASL authentication with the broker failed"},
		{"web server", on(kafkawire.APIKeyAPIVersions, kafkatest.Raw([]byte("HTTP/1.1 400 Bad Request\r\n\r\n"))), service.ReasonNotAKafkaBroker,
			"broker-0:9092: this is an HTTP server", "; check the port in kafka.brokers", "set kafka.tls.enabled for"},
		{"TLS listener", on(kafkawire.APIKeyAPIVersions, kafkatest.Raw([]byte{0x15, 3, 3, 0, 2, 2, 40})), service.ReasonNotAKafkaBroker,
			"broker-0:9092: the listener requires TLS", "; set kafka.tls.enabled", "check the host"},
		{"TLS listener behind PLAINTEXT://", func(s *kafkatest.Stub, cfg *pool.Config) {
			s.On(kafkawire.APIKeyAPIVersions, kafkatest.Raw([]byte{0x15, 3, 3, 0, 2, 2, 40}))
			cfg.Protocol = "PLAINTEXT"
		}, service.ReasonNotAKafkaBroker,
			"broker-0:9092: the listener requires TLS", "; write SSL:// instead of PLAINTEXT:// in kafka.brokers", "kafka.tls.enabled"},
		{"plaintext listener behind SSL://", func(_ *kafkatest.Stub, cfg *pool.Config) {
			cfg.TLS, cfg.Protocol = func() *tls.Config { return &tls.Config{} }, "SSL"
		}, service.ReasonTLSFailed,
			"broker-0:9092: the server closed the connection during the TLS handshake",
			"kafka.brokers has the port of a TLS listener", "kafka.tls.enabled"},
		{"certificate has expired", secured("broker-0", -time.Minute), service.ReasonTLSFailed,
			"broker-0:9092: the broker's certificate expired on", "; renew it on the broker", "kafka.tls.enabled"},
		{"certificate for another host", secured("broker-9", time.Hour), service.ReasonTLSFailed,
			`broker-0:9092: the broker's certificate is not for the name "broker-0"`, "or set kafka.tls.server-name", "kafka.tls.enabled"},
		{"old broker", func(s *kafkatest.Stub, _ *pool.Config) {
			s.SetAPI(kafkawire.APIKeyFindCoordinator, kafkawire.VersionRange{})
		}, service.ReasonUnsupportedKeyType,
			"the brokers' FindCoordinator versions do not support this key type", "; use brokers that support FindCoordinator v1 for TRANSACTION", networkAdvice},
		{"quota", func(s *kafkatest.Stub, cfg *pool.Config) {
			cfg.MaxConnectionsPerBroker = 1
			s.On(kafkawire.APIKeyFindCoordinator, func(r *kafkatest.Request) {
				r.Reply(&kafkawire.FindCoordinatorResponse{ThrottleMillis: 60_000, Coordinators: []kafkawire.Coordinator{{Key: "orders", ErrorCode: kafkawire.ErrCoordinatorNotAvailable}}})
			})
		}, service.ReasonOverloaded,
			"the brokers are throttling coordsvc because of a client quota", "; raise the quota for its user or for client id", "add instances"},
		{"response to another request", on(kafkawire.APIKeyFindCoordinator, func(r *kafkatest.Request) {
			r.ReplyAs(r.CorrelationID+7, r.Version, r.DefaultAnswer())
		}), service.ReasonInvalidAnswer, "the broker sent an invalid response", "check the broker and any proxy", networkAdvice},
		{"controller", func(s *kafkatest.Stub, _ *pool.Config) { s.RemoveAPI(kafkawire.APIKeyFindCoordinator) }, "UNSUPPORTED_VERSION",
			"broker-0:9092: the server doesn't support FindCoordinator", "; set kafka.brokers to the port of a broker", "does not support this lookup"},
		{"no address", answers(kafkawire.Coordinator{NodeID: 1}), service.ReasonInvalidAnswer, "the broker sent an invalid response", "no usable address", networkAdvice},
		{"other keys", on(kafkawire.APIKeyFindCoordinator, func(r *kafkatest.Request) {
			r.Reply(&kafkawire.FindCoordinatorResponse{Coordinators: []kafkawire.Coordinator{{Key: "another"}}})
		}), service.ReasonNotInAnswer, "the broker's response does not contain the key", "retry", networkAdvice},
		{"not authorized", answers(kafkawire.Coordinator{ErrorCode: kafkawire.ErrGroupAuthorizationFailed}), "GROUP_AUTHORIZATION_FAILED",
			"Kafka does not allow coordsvc to describe the group", `DESCRIBE on GROUP "orders"`, networkAdvice},
		{"loading", answers(kafkawire.Coordinator{ErrorCode: kafkawire.ErrCoordinatorLoadInProgress}), "COORDINATOR_LOAD_IN_PROGRESS",
			"the coordinator is still loading", "retry", networkAdvice},
		{"no coordinator", answers(kafkawire.Coordinator{ErrorCode: kafkawire.ErrCoordinatorNotAvailable}), "COORDINATOR_NOT_AVAILABLE",
			"no coordinator is available now", "__consumer_offsets", networkAdvice},
		{"bad group id", answers(kafkawire.Coordinator{ErrorCode: kafkawire.ErrInvalidGroupID}), "INVALID_GROUP_ID",
			"the broker rejected the group id", "correct the key", networkAdvice},
	} {
		t.Run(test.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				network := kafkatest.NewNetwork()
				stub := kafkatest.NewStub(t, kafkatest.StubConfig{Network: network})
				cfg := pool.DefaultConfig()
				cfg.Bootstrap, cfg.Dial, cfg.DialTimeout = kafkatest.Addrs(stub), network.DialContext, time.Second
				test.prepare(stub, &cfg)
				cluster, err := pool.NewCluster(cfg)
				require.NoError(t, err)
				defer func() { require.NoError(t, cluster.Close(context.Background())) }()
				finder := service.NewFinder(cluster, service.FinderConfig{})
				defer func() { require.NoError(t, finder.Close(context.Background())) }()

				ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
				defer cancel()
				keyType := kafkawire.KeyTypeGroup
				if test.reason == service.ReasonUnsupportedKeyType { // every broker supports GROUP
					keyType = kafkawire.KeyTypeTransaction
				}
				results, err := finder.Find(ctx, keyType, []string{"orders"})
				require.NoError(t, err)
				require.NotNil(t, results[0].Err)
				message := results[0].Err.Message(keyType, "orders", results[0].AnsweredBy)
				t.Log(message)
				require.Equal(t, test.reason, results[0].Err.Reason)
				require.Regexp(t, `^(group|transactional id) "orders": `+test.starts, message)
				require.Contains(t, message, test.says)
				require.NotContains(t, message, test.never)
			})
		})
	}
}
