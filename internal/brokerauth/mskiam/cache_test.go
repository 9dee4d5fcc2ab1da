package mskiam

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/credentials/ssocreds"
	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/config"
	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
	"github.com/coordsvc/coordsvc/pool"
)

// The tests in this file run in simulated time, which doesn't advance while a client waits for a socket or a process.

// An issuer acts as every source of temporary credentials. Their session token is the time at which they expire.
type issuer struct {
	file       string // what a credential_process prints
	expiry     atomic.Pointer[string]
	requests   atomic.Int32
	down       atomic.Bool // each request loses its connection
	stsRefuses atomic.Bool // STS refuses each request, even if down is set
}

// startIssuer starts an issuer, and points the AWS SDK at it. In the lines of the profile, DIR stands for a directory with
// the files "token" and "credentials".
func startIssuer(t *testing.T, profile string) *issuer {
	t.Helper()
	dir := t.TempDir()
	s := &issuer{file: filepath.Join(dir, "credentials")}
	server := httptest.NewUnstartedServer(s)
	server.Config.SetKeepAlivesEnabled(false) // an idle connection would stop the simulated time
	server.Start()
	t.Cleanup(server.Close)

	useProfile(t, strings.ReplaceAll(profile, "DIR", dir))
	t.Setenv("HOME", dir)
	t.Setenv("AWS_MAX_ATTEMPTS", "1")
	t.Setenv("AWS_ENDPOINT_URL_STS", server.URL)
	t.Setenv("AWS_ENDPOINT_URL_SSO", server.URL)
	t.Setenv("AWS_EC2_METADATA_SERVICE_ENDPOINT", server.URL)
	t.Setenv("AWS_EC2_METADATA_DISABLED", "false")
	if strings.Contains(strings.ToLower(profile), "container") {
		t.Setenv("AWS_CONTAINER_CREDENTIALS_FULL_URI", server.URL+"/container")
	}

	ssoToken, err := ssocreds.StandardCachedTokenFilepath("https://sso.example")
	require.NoError(t, err)
	require.NoError(t, os.MkdirAll(filepath.Dir(ssoToken), 0o700))
	require.NoError(t, os.WriteFile(ssoToken, []byte(`{"accessToken":"t","expiresAt":"2100-01-01T00:00:00Z"}`), 0o600))
	require.NoError(t, os.WriteFile(filepath.Join(dir, "token"), []byte("jwt"), 0o600))
	return s
}

// issue makes the issuer return credentials that expire in 15 minutes, and returns their session token.
func (s *issuer) issue(t *testing.T) string {
	t.Helper()
	expiry := time.Now().Add(15 * time.Minute).UTC().Format(time.RFC3339)
	s.expiry.Store(&expiry)
	require.NoError(t, os.WriteFile(s.file, []byte(credentialsJSON(expiry)), 0o600))
	return expiry
}

func credentialsJSON(expiry string) string {
	return fmt.Sprintf(`{"Version":1,"Code":"Success","AccessKeyId":%q,"SecretAccessKey":%q,"Token":%[3]q,"SessionToken":%[3]q,"Expiration":%[3]q}`,
		kafkatest.AWSAccessKeyID, kafkatest.AWSSecretAccessKey, expiry)
}

func (s *issuer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	s.requests.Add(1)
	expiry := *s.expiry.Load()
	action := r.FormValue("Action")
	switch {
	case action != "" && s.stsRefuses.Load():
		w.WriteHeader(http.StatusForbidden)
		fmt.Fprint(w, `<ErrorResponse><Error><Code>ExpiredToken</Code><Message>no</Message></Error></ErrorResponse>`)
	case s.down.Load():
		panic(http.ErrAbortHandler)
	case action != "":
		fmt.Fprintf(w, `<%[1]sResponse><%[1]sResult><Credentials><AccessKeyId>%[2]s</AccessKeyId><SecretAccessKey>%[3]s</SecretAccessKey>`+
			`<SessionToken>%[4]s</SessionToken><Expiration>%[4]s</Expiration></Credentials></%[1]sResult></%[1]sResponse>`,
			action, kafkatest.AWSAccessKeyID, kafkatest.AWSSecretAccessKey, expiry)
	case r.URL.Path == "/federation/credentials":
		at, _ := time.Parse(time.RFC3339, expiry)
		fmt.Fprintf(w, `{"roleCredentials":{"accessKeyId":"SSO","secretAccessKey":"s","sessionToken":%q,"expiration":%d}}`, expiry, at.UnixMilli())
	case r.URL.Path == "/latest/api/token":
		w.Header().Set("X-Aws-Ec2-Metadata-Token-Ttl-Seconds", "300")
		fmt.Fprint(w, "token")
	case r.URL.Path == "/latest/meta-data/iam/security-credentials/":
		fmt.Fprint(w, "role")
	default:
		w.Header().Set("Content-Type", "application/json")
		fmt.Fprint(w, credentialsJSON(expiry))
	}
}

// A temporarySource is a way to get credentials that expire.
type temporarySource struct {
	profile string
	role    string // the setting
	chained bool   // the role is assumed with credentials that expire too
}

var temporarySources = map[string]temporarySource{
	"role setting":                    {profile: keyLines("ONE", ""), role: aRole},
	"web identity":                    {profile: "web_identity_token_file = DIR/token\nrole_arn = " + aRole},
	"instance role":                   {},
	"credential_process":              {profile: "credential_process = cat DIR/credentials"},
	"SSO":                             {profile: "sso_start_url = https://sso.example\nsso_region = eu-west-1\nsso_account_id = 1\nsso_role_name = reader"},
	"container":                       {profile: "# container"},
	"role setting on a container":     {profile: "# container", role: aRole, chained: true},
	"profile's role on a container":   {profile: "credential_source = EcsContainer\nrole_arn = " + aRole, chained: true},
	"profile's role on instance role": {profile: "credential_source = Ec2InstanceMetadata\nrole_arn = " + aRole, chained: true},
}

// run runs a test in simulated time, with a Signer that uses the source.
func (source temporarySource) run(t *testing.T, test func(*testing.T, *issuer, *Signer)) {
	t.Helper()
	issuer := startIssuer(t, source.profile)
	synctest.Test(t, func(t *testing.T) {
		s, err := New(config.KafkaAWS{Profile: "kafka", RoleARN: source.role}, nil, slog.New(slog.DiscardHandler))
		require.NoError(t, err)
		test(t, issuer, s)
		time.Sleep(time.Minute) // lets a renewal in the background end
	})
}

func requireToken(t *testing.T, s *Signer, want string) {
	t.Helper()
	_, token, err := login(t, s)
	require.NoError(t, err)
	require.Equal(t, want, token)
}

func TestAWSCredentialsAreRenewedInTheirLastFiveMinutesAndNotBefore(t *testing.T) {
	for name, source := range temporarySources {
		t.Run(name, func(t *testing.T) {
			source.run(t, func(t *testing.T, issuer *issuer, s *Signer) {
				old := issuer.issue(t)
				requireToken(t, s, old)

				issuer.requests.Store(0)
				time.Sleep(9*time.Minute + 59*time.Second)
				fresh := issuer.issue(t)
				requireToken(t, s, old)
				require.Zero(t, issuer.requests.Load())

				time.Sleep(2 * time.Second)
				requireToken(t, s, fresh)
			})
		})
	}
}

func TestOldAWSCredentialsBridgeAnOutageUntilTheyExpire(t *testing.T) {
	for name, source := range temporarySources {
		t.Run(name, func(t *testing.T) {
			source.run(t, func(t *testing.T, issuer *issuer, s *Signer) {
				old := issuer.issue(t)
				requireToken(t, s, old)

				issuer.down.Store(true)
				issuer.stsRefuses.Store(source.chained)
				require.NoError(t, os.Truncate(issuer.file, 0))
				time.Sleep(14*time.Minute + 10*time.Second)
				for range 3 {
					requireToken(t, s, old)
				}

				time.Sleep(time.Minute)
				_, _, err := login(t, s)
				if name == "credential_process" { // its exit code doesn't say whether AWS is down
					require.ErrorContains(t, err, "the credential_process of the AWS profile failed")
				} else {
					require.ErrorIs(t, err, ErrOutage)
				}

				issuer.down.Store(false)
				issuer.stsRefuses.Store(false)
				time.Sleep(10 * time.Second)
				requireToken(t, s, issuer.issue(t))
			})
		})
	}
}

func TestLoginsDoNotHammerASourceThatHasNoNewAWSCredentials(t *testing.T) {
	for name, fault := range map[string]func(*issuer){
		"same credentials": func(*issuer) {},
		"outage":           func(s *issuer) { s.down.Store(true) },
		"refusal":          func(s *issuer) { s.stsRefuses.Store(true) },
	} {
		t.Run(name, func(t *testing.T) {
			temporarySources["role setting"].run(t, func(t *testing.T, issuer *issuer, s *Signer) {
				old := issuer.issue(t)
				requireToken(t, s, old)

				fault(issuer)
				issuer.requests.Store(0)
				time.Sleep(14 * time.Minute)
				for range 55 {
					requireToken(t, s, old)
					time.Sleep(time.Second)
				}
				require.EqualValues(t, 8, issuer.requests.Load(), "the pauses are 1, 2, 4, 8 and then 10 seconds")

				_, _, err := login(t, s)
				if name == "refusal" {
					require.ErrorContains(t, err, "AWS refused")
				} else {
					require.ErrorIs(t, err, ErrOutage, "a broker might refuse credentials that last only 5 seconds")
				}
			})
		})
	}
}

// The source issues new credentials on each request, and their expiry follows AWS's clock.
func TestAWSCredentialsAreRenewedInTimeButNotAtEachLogin(t *testing.T) {
	for _, c := range []struct {
		lifetime, slowClock time.Duration
		renewalsPerHour     int
	}{
		{15 * time.Minute, 0, 6},
		{15 * time.Minute, 4 * time.Minute, 4},
		{5 * time.Minute, 0, 25},
		{5 * time.Minute, 3 * time.Minute, 15},
		{2 * time.Minute, 0, 60},
	} {
		synctest.Test(t, func(t *testing.T) {
			requests := 0
			cache := newCache(&source{}, aws.CredentialsProviderFunc(func(context.Context) (aws.Credentials, error) {
				requests++
				expiry := time.Now().Add(c.slowClock + c.lifetime)
				return aws.Credentials{AccessKeyID: "KEY", SecretAccessKey: "s", CanExpire: true, Expires: expiry}, nil
			}))

			for range 3600 {
				credentials, err := cache.Retrieve(t.Context())
				require.NoError(t, err)
				require.GreaterOrEqual(t, time.Until(credentials.Expires)-c.slowClock, time.Minute, "%+v", c)
				time.Sleep(time.Second)
			}

			require.InDelta(t, c.renewalsPerHour, requests, 1, "%+v", c)
			require.False(t, cache.source.backoff.InOutage())
		})
	}
}

// A source with a cache of its own hands out credentials that are about to expire, although it works.
func TestFirstAWSCredentialsAreNoOutageEvenIfTheyExpireSoon(t *testing.T) {
	temporarySources["container"].run(t, func(t *testing.T, issuer *issuer, s *Signer) {
		old := issuer.issue(t)
		time.Sleep(12 * time.Minute)
		requireToken(t, s, old)

		requireToken(t, s, issuer.issue(t))
	})
}

// Our clock may be slow, so the same credentials again are no reason to wait longer before the next attempt.
func TestUnchangedAWSCredentialsStayDueForRenewal(t *testing.T) {
	temporarySources["container"].run(t, func(t *testing.T, issuer *issuer, s *Signer) {
		old := issuer.issue(t)
		requireToken(t, s, old)
		time.Sleep(10*time.Minute + time.Second)
		requireToken(t, s, old)

		time.Sleep(10 * time.Second)
		requireToken(t, s, issuer.issue(t))
	})
}

func TestSlowRenewalDoesNotBlockALoginWhileTheOldCredentialsWork(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		respond := make(chan struct{})
		var requests atomic.Int32
		c := newCache(&source{}, aws.CredentialsProviderFunc(func(context.Context) (aws.Credentials, error) {
			requests.Add(1)
			<-respond
			return aws.Credentials{AccessKeyID: "NEW", SecretAccessKey: "s"}, nil
		}))
		c.held.Store(&aws.Credentials{AccessKeyID: "OLD", SecretAccessKey: "s", CanExpire: true, Expires: time.Now().Add(time.Minute)})
		requireKey := func(want string) {
			credentials, err := c.Retrieve(t.Context())
			require.NoError(t, err)
			require.Equal(t, want, credentials.AccessKeyID)
		}

		requireKey("OLD")
		requireKey("OLD")
		close(respond)
		synctest.Wait()
		requireKey("NEW")
		require.EqualValues(t, 1, requests.Load())
	})
}

// The broker ends each session when its credentials expire, as MSK does.
func TestConnectionOutlivesTheAWSCredentialsOfItsSessions(t *testing.T) {
	temporarySources["role setting"].run(t, func(t *testing.T, issuer *issuer, s *Signer) {
		network := kafkatest.NewNetwork()
		stub := kafkatest.NewStub(t, kafkatest.StubConfig{Network: network, Addr: mskHost + ":9098"})
		sasl := &kafkatest.SASL{Users: awsUsers()}
		stub.RequireSASL(sasl)

		shortest := time.Hour
		sign := func(ctx context.Context, host string) (string, error) {
			issuer.issue(t)
			message, err := s.Message(ctx, host)
			if err != nil {
				return "", err
			}
			var fields struct {
				Expiry time.Time `json:"x-amz-security-token"`
			}
			err = json.Unmarshal([]byte(message), &fields)
			sasl.Session = time.Until(fields.Expiry)
			shortest = min(shortest, sasl.Session)
			return message, err
		}
		cfg := pool.DefaultConfig()
		cfg.Bootstrap = []string{stub.Addr()}
		cfg.Dial = network.DialContext
		cfg.MaxConnectionsPerBroker = 1
		cfg.SASL = &pool.SASL{Mechanism: pool.MechanismAWSMSKIAM, AllowPlaintext: true, Sign: sign}
		c, err := pool.NewCluster(cfg)
		require.NoError(t, err)

		c.Start()
		time.Sleep(50 * time.Minute)
		require.NoError(t, c.Close(t.Context()))

		require.GreaterOrEqual(t, shortest, time.Minute)
		require.GreaterOrEqual(t, issuer.requests.Load(), int32(4))
		require.Zero(t, c.Stats().FailedRenewals)
		require.Equal(t, 1, stub.Accepted())
		require.Empty(t, sasl.Violations())
	})
}
