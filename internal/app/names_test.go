package app

import (
	"bytes"
	"crypto/tls"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/internal/config"
	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
	"github.com/coordsvc/coordsvc/kafkawire"
)

func TestSettingNamesInErrorsAndLogsIncludeTheClusterName(t *testing.T) {
	for name, handler := range map[string]kafkatest.Handler{"specific advice": kafkatest.Raw([]byte("HTTP/1.1 400\r\n")), "general advice": kafkatest.Reset} {
		t.Run(name, func(t *testing.T) {
			stub := kafkatest.NewStub(t, kafkatest.StubConfig{})
			stub.On(kafkawire.APIKeyAPIVersions, handler)
			stub.On(kafkawire.APIKeyMetadata, handler)
			stub.On(kafkawire.APIKeyFindCoordinator, handler)
			_, port, _ := net.SplitHostPort(stub.Addr())
			loaded := &config.Loaded{Cluster: "eu"}
			loaded.Kafka.Brokers, loaded.Kafka.DiscoverBrokers, loaded.Lookup.DefaultTimeout = []string{stub.Addr()}, true, 300*time.Millisecond
			var log bytes.Buffer
			direct, err := Connect(loaded, Build{}, Network{}, slog.New(slog.NewTextHandler(&log, nil)))
			require.NoError(t, err)

			var lookupErr error
			require.Eventually(t, func() bool { // retry, because on a busy machine the call may time out before the broker reacts
				_, lookupErr = direct.GetCoordinator(t.Context(), &coordsvcv1.GetCoordinatorRequest{Key: "orders"})
				return status.Code(lookupErr) != codes.DeadlineExceeded
			}, time.Minute, time.Millisecond)
			brokers, err := direct.ListBrokers(t.Context(), nil)
			require.NoError(t, err)
			direct.instance.logger.Warn("check kafka.tls.*", "setting", "kafka.tls.ca-file")
			direct.Close()

			require.ErrorContains(t, lookupErr, "clusters.eu.")
			require.Contains(t, brokers.String(), port)
			require.Contains(t, log.String(), "setting=clusters.eu.tls.ca-file")
			require.NotRegexp(t, `kafka\.[a-z]`, lookupErr.Error()+brokers.String()+log.String())
		})
	}
}

func TestRejectedClientCertificateErrorMentionsSSLKeystoreLocation(t *testing.T) {
	write := func(name string, content []byte) string {
		path := filepath.Join(t.TempDir(), name)
		require.NoError(t, os.WriteFile(path, content, 0o600))
		return path
	}
	authority := kafkatest.NewAuthority(t, "authority")
	server := authority.Server(t, "127.0.0.1")
	server.ClientAuth = tls.RequireAndVerifyClientCert
	server.ClientCAs = authority.Pool()
	server.MaxVersion = tls.VersionTLS12 // with TLS 1.3, a TCP reset could hide the alert that rejects the certificate
	stub := kafkatest.NewStub(t, kafkatest.StubConfig{TLS: server})
	expired := authority.IssueUntil(time.Now().Add(-time.Minute), "client")

	client := write("client.properties", []byte("bootstrap.servers="+stub.Addr()+"\nsecurity.protocol=SSL\nssl.keystore.type=PEM"+
		"\nssl.keystore.location="+write("keystore.pem", slices.Concat(expired.KeyPEM, expired.CertPEM))+
		"\nssl.truststore.location="+write("ca.pem", authority.PEM)))
	loaded, err := config.Load(config.Sources{Environ: []string{"COORDSVC_KAFKA_PROPERTIES_FILE=" + client}})
	require.NoError(t, err)
	var log bytes.Buffer
	direct, err := Connect(loaded, Build{}, Network{}, slog.New(slog.NewTextHandler(&log, nil)))
	require.NoError(t, err)

	_, err = direct.GetCoordinator(t.Context(), &coordsvcv1.GetCoordinatorRequest{Key: "orders"})
	direct.instance.logger.Warn("check kafka.tls.ca-file", "setting", "kafka.tls.ca-file")
	direct.Close()

	require.ErrorContains(t, err, "the broker rejected the client certificate in the properties file's ssl.keystore.location")
	require.NotContains(t, err.Error()+log.String(), "cert-file")
	require.Contains(t, log.String(), `"check the properties file's ssl.truststore.location" setting=kafka.tls.ca-file`)
}
