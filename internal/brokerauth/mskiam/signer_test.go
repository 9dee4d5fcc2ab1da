package mskiam

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/config"
	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
	"github.com/coordsvc/coordsvc/pool"
)

// TestMain makes sure that no test contacts AWS or the EC2 metadata service. It points the HTTP proxy variables at a
// local server, and fails the run if that server receives a request. In addition, package testenv (which kafkatest imports)
// sets fake AWS keys and stops the AWS SDK from using the metadata service.
func TestMain(m *testing.M) {
	var caught atomic.Bool
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		caught.Store(true)
		fmt.Fprintln(os.Stderr, "FAIL: a request left the machine:", r.Method, r.URL, r.Host)
		w.WriteHeader(http.StatusForbidden)
	}))
	for _, name := range []string{"HTTP_PROXY", "HTTPS_PROXY", "http_proxy", "https_proxy"} {
		_ = os.Setenv(name, proxy.URL)
	}
	for _, name := range []string{"NO_PROXY", "no_proxy", "AWS_REGION", "AWS_DEFAULT_REGION", "AWS_PROFILE"} {
		_ = os.Unsetenv(name)
	}
	code := m.Run()
	proxy.Close()
	if caught.Load() {
		code = 1
	}
	os.Exit(code)
}

const mskHost = "b-1.demo-us-west-1-app.abc123.c2.kafka.eu-west-1.amazonaws.com"

func TestRegionIsParsedFromMSKHostNames(t *testing.T) {
	for host, want := range map[string]string{
		mskHost: "eu-west-1",
		"boot-abc123.c1.kafka-serverless.us-gov-west-1.amazonaws.com": "us-gov-west-1",
		"b-1.demo.abc123.c2.kafka.cn-north-1.amazonaws.com.cn":        "cn-north-1",
		"vpce-0123-abc.kafka.us-east-1.vpce.amazonaws.com":            "us-east-1",
		"B-1.DEMO.KAFKA.EU-WEST-1.AMAZONAWS.COM.":                     "eu-west-1",
		"kafka-eu-west-1.example":                                     "", "eu-west-1.example": "", "127.0.0.1": "", "::1": "", "amazonaws.com": "",
	} {
		require.Equal(t, want, regionOf(host), host)
	}
}

// connect opens one connection to the broker at addr, logs in with the given AWS settings, and returns any error.
func connect(t *testing.T, network *kafkatest.Network, addr string, settings config.KafkaAWS) error {
	t.Helper()
	c := newCluster(t, network, addr, settings)
	lease, err := c.Acquire(t.Context(), pool.Want{})
	if err == nil {
		lease.Release()
	}
	return err
}

func newCluster(t *testing.T, network *kafkatest.Network, addr string, settings config.KafkaAWS) *pool.Cluster {
	t.Helper()
	signer, err := New(settings, nil, slog.New(slog.DiscardHandler))
	require.NoError(t, err)
	cfg := pool.DefaultConfig()
	cfg.Bootstrap, cfg.Dial, cfg.MaxConnectionsPerBroker = []string{addr}, network.DialContext, 1
	cfg.SASL = &pool.SASL{Mechanism: pool.MechanismAWSMSKIAM, AllowPlaintext: true, Sign: signer.Message}
	c, err := pool.NewCluster(cfg)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, c.Close(context.Background())) })
	return c
}

func awsUsers() map[string]string {
	return map[string]string{kafkatest.AWSAccessKeyID: kafkatest.AWSSecretAccessKey}
}

// The region comes from kafka.sasl.aws.region if that is set, otherwise from the broker's host name, and otherwise from
// AWS_REGION.
func TestSigningRegionComesFromSettingThenHostNameThenEnvironment(t *testing.T) {
	for _, test := range []struct{ host, setting, environment, want, says string }{
		{mskHost, "", "us-east-1", "eu-west-1", ""},
		{mskHost, "eu-north-1", "us-east-1", "eu-north-1", ""},
		{"kafka.example", "", "us-east-1", "us-east-1", ""},
		{"kafka.example", "", "", "", "the broker's host name contains no AWS region; set kafka.sasl.aws.region or AWS_REGION"},
		{mskHost, "us-east-1", "", "eu-west-1", "rejected the credentials (AWS_MSK_IAM): it says \"[7fee7b65] Access denied\"; check that the AWS credentials"},
	} {
		t.Setenv("AWS_REGION", test.environment)
		synctest.Test(t, func(t *testing.T) {
			network := kafkatest.NewNetwork()
			stub := kafkatest.NewStub(t, kafkatest.StubConfig{Network: network, Addr: test.host + ":9098"})
			stub.RequireSASL(&kafkatest.SASL{Users: awsUsers(), Region: test.want})

			err := connect(t, network, stub.Addr(), config.KafkaAWS{Region: test.setting})
			if test.says == "" {
				require.NoError(t, err, "%+v", test)
				return
			}
			require.ErrorContains(t, err, test.says)
			require.NotContains(t, err.Error(), kafkatest.AWSSecretAccessKey)
		})
	}
}

// The SASL session lasts ten minutes. The pool must keep renewing it on the same connection (KIP-368).
func TestConnectionReauthenticatesBeforeItsSessionExpires(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := kafkatest.NewNetwork()
		stub := kafkatest.NewStub(t, kafkatest.StubConfig{Network: network, Addr: mskHost + ":9098"})
		sasl := &kafkatest.SASL{Users: awsUsers(), Session: 10 * time.Minute}
		stub.RequireSASL(sasl)
		c := newCluster(t, network, stub.Addr(), config.KafkaAWS{})

		c.Start()
		time.Sleep(50 * time.Minute)
		require.NoError(t, c.Close(t.Context()))

		require.GreaterOrEqual(t, c.Stats().Renewals, int64(5))
		require.Zero(t, c.Stats().FailedRenewals)
		require.Equal(t, 1, stub.Accepted())
		require.Empty(t, sasl.Violations())
	})
}
