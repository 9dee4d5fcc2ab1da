package brokerauth

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/config"
	"github.com/coordsvc/coordsvc/pool"
)

// The tests in this file run in synctest's simulated time, although the server uses real sockets. Simulated time
// doesn't advance while a client waits for a socket, so requests never time out.

// A loginService is a fake server that acts as an OAuth token endpoint, as AWS STS, and as AWS's credentials endpoint for
// containers.
type loginService struct {
	url      string
	requests atomic.Int32
	// validTo is the expiry time of the credentials that STS issues. While validTo is nil, every request fails.
	validTo atomic.Pointer[time.Time]
}

func startLoginService(t *testing.T, status int, header http.Header) *loginService {
	t.Helper()
	s := new(loginService)

	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		s.requests.Add(1)
		validTo := s.validTo.Load()
		switch {
		case validTo == nil:
			for name := range header {
				w.Header().Set(name, header.Get(name))
			}
			w.WriteHeader(status)
			fmt.Fprint(w, `<ErrorResponse><Error><Code>Throttling</Code></Error></ErrorResponse>`)
		case r.URL.Path == "/":
			fmt.Fprintf(w, `<AssumeRoleResponse><AssumeRoleResult><Credentials><AccessKeyId>A</AccessKeyId><SecretAccessKey>s</SecretAccessKey>`+
				`<SessionToken>t</SessionToken><Expiration>%s</Expiration></Credentials></AssumeRoleResult></AssumeRoleResponse>`, validTo.UTC().Format(time.RFC3339))
		default:
			w.Header().Set("Content-Type", "application/json")
			fmt.Fprint(w, `{"access_token":"one","token_type":"bearer","AccessKeyId":"A","SecretAccessKey":"s"}`)
		}
	}))

	server.Config.SetKeepAlivesEnabled(false) // an idle connection would stop the simulated time
	server.Start()
	t.Cleanup(server.Close)
	s.url = server.URL
	return s
}

func (s *loginService) recover() { s.validTo.Store(new(time.Now().Add(time.Hour))) }

// loginFunc returns a function that fetches credentials from the service, as a new broker connection does. kind is
// "OAuth", "STS" or "container".
func (s *loginService) loginFunc(t *testing.T, kind string) func() error {
	t.Helper()
	dir := newTestDir(t)
	t.Setenv("AWS_CONFIG_FILE", dir.write("config", []byte("[profile container]\nregion = eu-west-1\n")))
	t.Setenv("AWS_SHARED_CREDENTIALS_FILE", filepath.Join(t.TempDir(), "none"))
	t.Setenv("AWS_ENDPOINT_URL_STS", s.url)
	t.Setenv("AWS_CONTAINER_CREDENTIALS_FULL_URI", s.url+"/container")

	settings := map[string]config.KafkaSASL{
		"OAuth":     oauthSettings(s.url+"/token", "hunter2"),
		"STS":       {Mechanism: pool.MechanismAWSMSKIAM, AWS: config.KafkaAWS{Region: "eu-west-1", RoleARN: "arn:aws:iam::123456789012:role/reader"}},
		"container": {Mechanism: pool.MechanismAWSMSKIAM, AWS: config.KafkaAWS{Profile: "container"}},
	}
	sasl, err := SASL(config.Kafka{SASL: settings[kind]}, slog.New(slog.DiscardHandler))
	require.NoError(t, err)

	return func() (err error) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if sasl.Sign != nil {
			_, err = sasl.Sign(ctx, "kafka.test")
		} else {
			_, err = sasl.Credential(ctx)
		}
		return err
	}
}

// requestsInAMinute tries to log in every second for a minute, as the pool does during an outage. It returns how many
// requests reached the login service s.
func (s *loginService) requestsInAMinute(t *testing.T, logIn func() error) int {
	t.Helper()
	s.requests.Store(0)
	for start := time.Now(); time.Since(start) < time.Minute; time.Sleep(time.Second) {
		err := logIn()
		require.True(t, pool.IsLoginOutage(err), "the error must be retriable: %v", err)
	}
	return int(s.requests.Load())
}

func timeToLogIn(logIn func() error) time.Duration {
	start := time.Now()
	for logIn() != nil && time.Since(start) < time.Hour {
		time.Sleep(time.Second)
	}
	return time.Since(start)
}

func TestLoginsBackOffWhileTheTokenEndpointOrAWSIsFailing(t *testing.T) {
	inSeconds := http.Header{"Retry-After": {"60"}}
	asDate := http.Header{"Date": {"Mon, 02 Jan 2006 15:04:05 GMT"}, "Retry-After": {"Mon, 02 Jan 2006 15:05:05 GMT"}}

	for name, c := range map[string]struct {
		kind     string
		status   int
		header   http.Header
		requests int // how many requests reach the service in the second minute of the outage
		recovery time.Duration
	}{
		"OAuth, 503":                  {"OAuth", http.StatusServiceUnavailable, nil, 6, 10 * time.Second},
		"OAuth, 500":                  {"OAuth", http.StatusInternalServerError, nil, 12, 10 * time.Second}, // two requests per fetch: credentials in the header, then in the body
		"OAuth, 429 with seconds":     {"OAuth", http.StatusTooManyRequests, inSeconds, 1, time.Minute},
		"OAuth, 500 with seconds":     {"OAuth", http.StatusInternalServerError, inSeconds, 1, time.Minute},
		"OAuth, 503 with a date":      {"OAuth", http.StatusServiceUnavailable, asDate, 1, time.Minute},
		"OAuth, Retry-After of zero":  {"OAuth", http.StatusTooManyRequests, http.Header{"Retry-After": {"0"}}, 6, 10 * time.Second},
		"OAuth, Retry-After of a day": {"OAuth", http.StatusTooManyRequests, http.Header{"Retry-After": {"86400"}}, 0, 2 * time.Minute},
		"STS, throttled":              {"STS", http.StatusBadRequest, nil, 6, 10 * time.Second},
		"STS, 503 with seconds":       {"STS", http.StatusServiceUnavailable, inSeconds, 1, time.Minute},
		"container, 503":              {"container", http.StatusServiceUnavailable, nil, 6, 10 * time.Second},
		"container, with seconds":     {"container", http.StatusTooManyRequests, inSeconds, 1, time.Minute},
	} {
		t.Run(name, func(t *testing.T) {
			service := startLoginService(t, c.status, c.header)
			synctest.Test(t, func(t *testing.T) {
				logIn := service.loginFunc(t, c.kind)
				first := service.requestsInAMinute(t, logIn)
				if c.requests <= 1 {
					assert.Equal(t, 1, first, "in the first minute")
				}
				assert.Equal(t, c.requests, service.requestsInAMinute(t, logIn), "in the second minute")

				service.recover()
				assert.LessOrEqual(t, timeToLogIn(logIn), c.recovery)
			})
		})
	}
}

func TestRenewalOfExpiredAWSCredentialsBacksOffUntilSTSIsBack(t *testing.T) {
	service := startLoginService(t, http.StatusServiceUnavailable, nil)
	synctest.Test(t, func(t *testing.T) {
		logIn := service.loginFunc(t, "STS")
		service.recover()
		require.NoError(t, logIn())

		service.validTo.Store(nil)
		time.Sleep(2 * time.Hour)
		service.requestsInAMinute(t, logIn)
		require.Equal(t, 6, service.requestsInAMinute(t, logIn))

		service.recover()
		require.LessOrEqual(t, timeToLogIn(logIn), 10*time.Second)
	})
}
