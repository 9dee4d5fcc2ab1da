package pool

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/brokerauth/mskiam"
	"github.com/coordsvc/coordsvc/internal/config"
	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/pool/internal/kafkaconn"
)

const (
	testUser     = "alice"
	testPassword = "s3cret-Pass,word=1"
	testToken    = "s3cret.token.x"
)

func testUsers() map[string]string {
	return map[string]string{testUser: testPassword, "bob": "bobs-s3cret", testToken: testUser, kafkatest.AWSAccessKeyID: kafkatest.AWSSecretAccessKey}
}

// authenticatesBy makes connections authenticate with a fixed credential.
func authenticatesBy(mechanism, user, secret string) func(*Config) {
	return func(cfg *Config) {
		cfg.SASL = &SASL{Mechanism: mechanism, Username: user, Credential: func(context.Context) (string, error) { return secret, nil }}
	}
}

// validLogin makes connections authenticate with credentials that [testUsers] accepts.
func validLogin(mechanism string) func(*Config) {
	switch mechanism {
	case MechanismOAuthBearer:
		return authenticatesBy(mechanism, "", testToken)
	case MechanismGSSAPI:
		return func(cfg *Config) {
			cfg.SASL = &SASL{Mechanism: mechanism, Kerberos: func(context.Context, string) (*KerberosLogin, error) {
				echo := func(offer []byte) ([]byte, error) { return offer, nil }
				return &KerberosLogin{Principal: testUser, Token: []byte(testToken), Answer: echo, Refused: func() {}}, nil
			}}
		}
	case MechanismAWSMSKIAM:
		return func(cfg *Config) {
			cfg.SASL = &SASL{Mechanism: mechanism, Sign: func(ctx context.Context, host string) (string, error) {
				signer, err := mskiam.New(config.KafkaAWS{Region: "eu-west-1"}, nil, slog.New(slog.DiscardHandler))
				if err != nil {
					return "", err
				}
				return signer.Message(ctx, host)
			}}
		}
	}
	return authenticatesBy(mechanism, testUser, testPassword)
}

func TestEverySASLMechanismWorksOnOldAndNewKafkaVersions(t *testing.T) {
	for _, mechanism := range kafkaconn.Mechanisms() {
		for _, release := range []string{"4.4.0", "2.8.2", "2.3.1", "1.1.1", "0.10.2.2"} {
			t.Run(mechanism+" "+release, func(t *testing.T) {
				simulated(t, func(t *testing.T, network *kafkatest.Network) {
					stub := kafkatest.NewStub(t, kafkatest.StubConfig{Network: network, Release: release})
					sasl := &kafkatest.SASL{Users: testUsers(), Bare: release == "0.10.2.2"}
					stub.RequireSASL(sasl)
					c := newCluster(t, network, kafkatest.Addrs(stub), validLogin(mechanism))
					c.Start()

					for range 3 {
						_, err := acquireAndLookup(t.Context(), c, "group")
						require.NoError(t, err)
					}
					synctest.Wait()

					require.Empty(t, sasl.Violations())
					require.Equal(t, mechanism, c.Brokers()[0].Mechanism)
					require.Nil(t, c.Brokers()[0].RenewIn)
				})
			})
		}
	}
}

func TestSASLErrorsExplainTheFailureWithoutRevealingTheSecret(t *testing.T) {
	for name, test := range map[string]struct {
		sasl   *kafkatest.SASL
		client func(*Config)
		says   []string
	}{
		"wrong password, PLAIN": {client: authenticatesBy("PLAIN", testUser, "s3cret-wrong"), says: []string{"rejected the credentials (PLAIN)", "invalid credentials"}},
		"wrong password, SCRAM": {client: authenticatesBy("SCRAM-SHA-256", testUser, "s3cret-wrong"), says: []string{"rejected the credentials (SCRAM-SHA-256)"}},
		"unknown user":          {client: authenticatesBy("SCRAM-SHA-512", "mallory", "s3cret-wrong"), says: []string{"rejected the credentials (SCRAM-SHA-512)"}},
		"wrong token":           {client: authenticatesBy("OAUTHBEARER", "", "s3cret-wrong"), says: []string{"rejected the token", "invalid_token"}},
		"wrong password, before 1.0": {sasl: &kafkatest.SASL{Bare: true}, client: authenticatesBy("PLAIN", testUser, "s3cret-wrong"),
			says: []string{"closed the connection", "rejects credentials (PLAIN)"}},
		"mechanism not offered": {sasl: &kafkatest.SASL{Mechanisms: []string{"GSSAPI", "PLAIN"}}, client: validLogin("SCRAM-SHA-256"),
			says: []string{"does not offer the mechanism SCRAM-SHA-256; set kafka.sasl.mechanism to one that it offers: GSSAPI, PLAIN"}},
		"the credential can't be read": {client: func(cfg *Config) {
			cfg.SASL = &SASL{Mechanism: "PLAIN", Username: "a", Credential: func(context.Context) (string, error) { return "", errors.New("the file is gone") }}
		}, says: []string{"no credential to authenticate with: the file is gone"}},
		"empty password": {client: authenticatesBy("PLAIN", testUser, ""), says: []string{"it is empty"}},
		"no signature": {client: func(cfg *Config) {
			cfg.SASL = &SASL{Mechanism: MechanismAWSMSKIAM, Sign: func(context.Context, string) (string, error) { return "", errors.New("found no keys; set some") }}
		}, says: []string{": found no keys; set some"}},
		"wrong signature": {client: func(cfg *Config) {
			cfg.SASL = &SASL{Mechanism: MechanismAWSMSKIAM, Sign: func(context.Context, string) (string, error) { return "{}s3cret", nil }}
		}, says: []string{"rejected the credentials (AWS_MSK_IAM)", "Access denied", "kafka-cluster:Connect"}},
		"too few iterations": {sasl: &kafkatest.SASL{Iterations: 4095}, client: validLogin("SCRAM-SHA-256"),
			says: []string{`asks for "4095" iterations; coordsvc accepts 4096 to 1000000`}},
		"too many iterations": {sasl: &kafkatest.SASL{Alter: replaceInFirstMessage("i=4096", "i=1000001")}, client: validLogin("SCRAM-SHA-256"),
			says: []string{`asks for "1000001" iterations`}},
		"iteration count is not a number": {sasl: &kafkatest.SASL{Alter: replaceInFirstMessage("i=4096", "i=x")}, client: validLogin("SCRAM-SHA-512"), says: []string{`asks for "x" iterations`}},
		"a nonce that is not ours": {sasl: &kafkatest.SASL{Alter: replaceInFirstMessage("r=", "r=x")}, client: validLogin("SCRAM-SHA-256"),
			says: []string{"nonce does not extend coordsvc's nonce"}},
		"a broker that does not know the password": {sasl: &kafkatest.SASL{Alter: func(round int, answer string) string {
			if round == 2 {
				return "v=" + strings.Repeat("A", 43) + "="
			}
			return answer
		}}, client: validLogin("SCRAM-SHA-256"), says: []string{"server validation failed"}},
		"the broker sends no SCRAM signature": {sasl: &kafkatest.SASL{Alter: func(round int, answer string) string {
			if round == 2 {
				return ""
			}
			return answer
		}}, client: validLogin("SCRAM-SHA-256"), says: []string{"the broker's SCRAM message is invalid"}},
	} {
		t.Run(name, func(t *testing.T) {
			simulated(t, func(t *testing.T, network *kafkatest.Network) {
				stub := kafkatest.NewStub(t, kafkatest.StubConfig{Network: network})
				sasl := test.sasl
				if sasl == nil {
					sasl = &kafkatest.SASL{}
				}
				sasl.Users = testUsers()
				stub.RequireSASL(sasl)
				var log bytes.Buffer
				c := newCluster(t, network, kafkatest.Addrs(stub), test.client, logsTo(&log))

				_, err := c.Acquire(t.Context(), Want{})
				requireKind(t, err, SASLFailed, append(test.says, stub.Addr())...)

				require.NoError(t, c.Close(t.Context()))
				require.NotContains(t, log.String()+err.Error(), "s3cret")
				require.Contains(t, log.String(), "cannot connect to the broker")
			})
		})
	}
}

// replaceInFirstMessage returns a function for kafkatest.SASL.Alter that replaces a substring in the broker's first SASL
// message.
func replaceInFirstMessage(from, to string) func(int, string) string {
	return func(round int, answer string) string {
		if round == 1 {
			return strings.Replace(answer, from, to, 1)
		}
		return answer
	}
}

func logsTo(b *bytes.Buffer) func(*Config) {
	return func(cfg *Config) {
		cfg.Logger = slog.New(slog.NewTextHandler(b, &slog.HandlerOptions{Level: slog.LevelDebug}))
	}
}

// If a server responds in a protocol other than Kafka's, the pool quotes the response in its error. The server may have
// echoed the SASL password, so the pool must redact the password in the quote.
func TestPasswordEchoedByANonKafkaServerIsRedacted(t *testing.T) {
	page := kafkatest.Raw([]byte("HTTP/1.1 400 " + strings.Repeat("x", 60) + testPassword + "\r\n\r\n"))
	for _, api := range []kafkawire.APIKey{kafkawire.APIKeySaslAuthenticate, kafkawire.APIKeyFindCoordinator} {
		simulated(t, func(t *testing.T, network *kafkatest.Network) {
			stub := kafkatest.NewStub(t, kafkatest.StubConfig{Network: network})
			stub.On(kafkawire.APIKeySaslHandshake, func(r *kafkatest.Request) {
				r.Reply(&kafkawire.SaslHandshakeResponse{Mechanisms: []string{MechanismPlain}})
			})
			stub.On(kafkawire.APIKeySaslAuthenticate, func(r *kafkatest.Request) { r.Reply(&kafkawire.SaslAuthenticateResponse{}) })
			stub.On(api, page)
			_, err := acquireAndLookup(t.Context(), newCluster(t, network, kafkatest.Addrs(stub), validLogin(MechanismPlain)), "group")
			requireKind(t, err, NotKafka, "HTTP/1.1 400 xxx", "[secr")
			require.NotContains(t, err.Error(), testPassword[:4])
		})
	}
}

// If a client sends a request without authenticating, a SASL listener closes the connection without sending an error code.
// So the pool has to guess the cause.
func TestErrorSuggestsSASLIfTheListenerRequiresIt(t *testing.T) {
	simulated(t, func(t *testing.T, network *kafkatest.Network) {
		stub := kafkatest.NewStub(t, kafkatest.StubConfig{Network: network})
		stub.RequireSASL(&kafkatest.SASL{})
		_, err := acquireAndLookup(t.Context(), newCluster(t, network, kafkatest.Addrs(stub)), "group")
		requireKind(t, err, Unreachable, "the listener probably requires SASL", "set kafka.sasl.mechanism")
	})
}

// A broker answers ApiVersions before authentication, but that must not make the pool ready. Otherwise a rolling update
// could replace working coordsvc instances with instances that have a wrong password.
func TestPoolIsNotReadyIfItCannotAuthenticate(t *testing.T) {
	for name, cfg := range map[string]func(*Config){
		"wrong password": authenticatesBy("SCRAM-SHA-256", testUser, "wrong"),
		"no SASL":        func(*Config) {},
	} {
		for discovery, adjust := range map[string]func(*Config){"discovery": func(*Config) {}, "no discovery": withoutDiscovery} {
			t.Run(name+", "+discovery, func(t *testing.T) {
				simulated(t, func(t *testing.T, network *kafkatest.Network) {
					stub := kafkatest.NewStub(t, kafkatest.StubConfig{Network: network})
					stub.RequireSASL(&kafkatest.SASL{Users: testUsers()})
					logger, log := newLogRecorder()
					c := newCluster(t, network, kafkatest.Addrs(stub), cfg, adjust, func(cfg *Config) { cfg.Logger = logger })
					c.Start()

					for range 1200 {
						time.Sleep(100 * time.Millisecond)
						require.False(t, c.Ready())
						require.False(t, c.Brokers()[0].Reachable)
						require.NotNil(t, c.Brokers()[0].LastError)
					}

					require.NotZero(t, stub.Count(apiVersions), "the broker has answered ApiVersions")
					require.Len(t, log.messages, 1, "the failure is logged exactly once")
				})
			})
		}
	}
}

func TestErrorForADisconnectDuringSASLSaysTheCredentialsAreProbablyWrong(t *testing.T) {
	simulated(t, func(t *testing.T, network *kafkatest.Network) {
		stub := kafkatest.NewStub(t, kafkatest.StubConfig{Network: network})
		stub.On(kafkawire.APIKeySaslHandshake, func(r *kafkatest.Request) {
			r.Reply(&kafkawire.SaslHandshakeResponse{Mechanisms: []string{"PLAIN"}})
		})
		stub.On(kafkawire.APIKeySaslAuthenticate, kafkatest.Hangup)
		_, err := newCluster(t, network, kafkatest.Addrs(stub), validLogin("PLAIN")).Acquire(t.Context(), Want{})
		requireKind(t, err, Unreachable, "the broker closed the connection", "credentials are probably wrong", "kafka.sasl.*")
	})
}

// The test covers two cases: a listener that doesn't use SASL, and a broker that lacks the SaslHandshake API.
func TestLoginErrorExplainsThatTheBrokerDoesNotSupportSASL(t *testing.T) {
	simulated(t, func(t *testing.T, network *kafkatest.Network) {
		stub := kafkatest.NewStub(t, kafkatest.StubConfig{Network: network})
		_, err := newCluster(t, network, kafkatest.Addrs(stub), validLogin("PLAIN")).Acquire(t.Context(), Want{})
		requireKind(t, err, SASLFailed, "does not use SASL", "unset kafka.sasl.mechanism")
		stub.RemoveAPI(kafkawire.APIKeySaslHandshake)
		_, err = newCluster(t, network, kafkatest.Addrs(stub), validLogin("PLAIN")).Acquire(t.Context(), Want{})
		requireKind(t, err, SASLFailed, "doesn't support SaslHandshake")
	})
}

// If ApiVersions fails, the pool normally sends Metadata to check for an old Kafka version. It must not do so with SASL.
func TestPoolWithSASLDoesNotFallBackToMetadataIfApiVersionsFails(t *testing.T) {
	simulated(t, func(t *testing.T, network *kafkatest.Network) {
		stub := kafkatest.NewStub(t, kafkatest.StubConfig{Network: network})
		stub.On(apiVersions, kafkatest.Hangup)
		_, err := newCluster(t, network, kafkatest.Addrs(stub), validLogin("PLAIN")).Acquire(t.Context(), Want{})
		requireKind(t, err, Unreachable)
		require.Equal(t, 2, stub.Accepted())
		require.Zero(t, stub.Count(metadata))
	})
}

// Repeated logins with a wrong password can lock the account. The pool therefore retries rarely, and in between it returns
// the last error to callers immediately.
func TestRejectedCredentialsAreRetriedWithBackoff(t *testing.T) {
	simulated(t, func(t *testing.T, network *kafkatest.Network) {
		stub := kafkatest.NewStub(t, kafkatest.StubConfig{Network: network})
		sasl := &kafkatest.SASL{Users: testUsers()}
		stub.RequireSASL(sasl)
		var wrong atomic.Bool
		wrong.Store(true)
		c := newCluster(t, network, kafkatest.Addrs(stub), func(cfg *Config) {
			cfg.SASL = &SASL{Mechanism: "SCRAM-SHA-256", Username: testUser, Credential: func(context.Context) (string, error) {
				if wrong.Load() {
					return "wrong", nil
				}
				return testPassword, nil
			}}
		})

		c.Start()
		end := time.Now().Add(10 * time.Minute)
		for time.Now().Before(end) {
			begin := time.Now()
			_, err := c.Acquire(t.Context(), Want{})
			requireKind(t, err, SASLFailed)
			require.LessOrEqual(t, time.Since(begin), time.Second)
			time.Sleep(100 * time.Millisecond)
		}
		require.LessOrEqual(t, len(sasl.Began()), 30, "the backoff grows to one login every 24 to 36 seconds")
		require.GreaterOrEqual(t, len(sasl.Began()), 15)

		wrong.Store(false) // the operator corrects the password file
		time.Sleep(40 * time.Second)
		_, err := acquireAndLookup(t.Context(), c, "group")
		require.NoError(t, err)
	})
}

// The pool must not start a second login while a slow one is in progress, because repeated failures can lock the account.
func TestLoginAttemptsDoNotOverlapIfTheBrokerIsSlowToRejectAWrongPassword(t *testing.T) {
	for name, greets := range map[string]kafkatest.Handler{"slow login": nil, "slow login and ApiVersions": kafkatest.After(time.Second, kafkatest.Default)} {
		t.Run(name, func(t *testing.T) {
			simulated(t, func(t *testing.T, network *kafkatest.Network) {
				stub := kafkatest.NewStub(t, kafkatest.StubConfig{Network: network})
				stub.On(apiVersions, greets)
				sasl := &kafkatest.SASL{Users: testUsers(), Alter: func(_ int, answer string) string { time.Sleep(time.Second); return answer }}
				stub.RequireSASL(sasl)
				c := newCluster(t, network, kafkatest.Addrs(stub), authenticatesBy("SCRAM-SHA-256", testUser, "wrong"))

				c.Start()
				for range 60 {
					go func() { _, _ = c.Acquire(t.Context(), Want{}) }()
					time.Sleep(time.Second)
				}

				began := sasl.Began()
				require.GreaterOrEqual(t, len(began), 3)
				for i := range began[1:] {
					require.Greater(t, began[i+1].Sub(began[i]), time.Second)
				}
			})
		})
	}
}

// The host name has two IP addresses, and the broker at the first address never finishes the SASL authentication.
func TestNextIPAddressIsTriedIfAuthenticationHangs(t *testing.T) {
	simulated(t, func(t *testing.T, network *kafkatest.Network) {
		hangs := kafkatest.NewStub(t, kafkatest.StubConfig{Network: network, Addr: "10.0.0.1:9092"})
		hangs.RequireSASL(&kafkatest.SASL{Users: testUsers(), Takes: time.Hour})
		well := kafkatest.NewStub(t, kafkatest.StubConfig{Network: network, Addr: "10.0.0.2:9092"})
		well.RequireSASL(&kafkatest.SASL{Users: testUsers()})
		c := newCluster(t, network, []string{"kafka:9092"}, withoutDiscovery, validLogin("PLAIN"), func(cfg *Config) {
			cfg.Dial = func(ctx context.Context, n, addr string) (net.Conn, error) {
				if addr == "kafka:9092" {
					addr = hangs.Addr()
				}
				return network.DialContext(ctx, n, addr)
			}
			cfg.LookupHost = func(context.Context, string) ([]string, error) { return []string{"10.0.0.1", "10.0.0.2"}, nil }
		})
		c.Start()
		time.Sleep(30 * time.Second)
		require.Equal(t, 1, well.Open())
	})
}
