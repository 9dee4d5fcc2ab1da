//go:build linux

package test

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"flag"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	_ "google.golang.org/grpc/health" // the client otherwise ignores healthCheckConfig
	"google.golang.org/protobuf/encoding/protojson"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/internal/openfiles"
	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
)

var (
	leakSize     = flag.Int64("leak", 10_000, "how many clients BenchmarkMemoryOfLeakedConnections leaks")
	leakKeyBytes = flag.Int("leak-key-bytes", 10, "the length of the key that each leaked client looks up")
)

func leakedLookup() question { return question{keys: []string{strings.Repeat("k", *leakKeyBytes)}} }

// reconnectingConfig is the part of the manual's service config that keeps an unused channel connected.
const reconnectingConfig = `{"loadBalancingConfig":[{"round_robin":{}}],"healthCheckConfig":{"serviceName":"coordsvc.v1.CoordinatorService"}}`

// A leakingCall makes one call with a new client, which stays open until the benchmark ends. Without TLS, secure is nil.
type leakingCall func(b *testing.B, service *process, secure *tls.Config) error

// BenchmarkMemoryOfLeakedConnections reports the peak memory of a service with the chart's memory limit, while a caller
// creates a client for each call and closes none. Only channels that reconnect by themselves should have failed calls.
func BenchmarkMemoryOfLeakedConnections(b *testing.B) {
	for _, c := range []struct {
		name   string
		hasTLS bool
		call   leakingCall
	}{
		{"REST", false, leakHTTPClient},
		{"REST with TLS and HTTP2", true, leakHTTPClient},
		{"gRPC", false, leakChannel("{}")},
		{"gRPC with TLS and health streams", true, leakChannel(reconnectingConfig)},
	} {
		b.Run(c.name, func(b *testing.B) {
			for b.Loop() {
				service, secure := serveInContainer(b, chartMemoryMiB, c.hasTLS, kafkatest.NewStub(b, kafkatest.StubConfig{}))
				failed := leak(func() error { return c.call(b, service, secure) })

				service.ready(b)
				reportPeak(b, service.peakRSS(b))
				b.ReportMetric(float64(failed), "failed-calls")
			}
		})
	}
}

// leak makes the calls, four at a time, and returns how many have failed. It makes fewer calls than the flag asks for if
// this process has too few file descriptors.
func leak(call func() error) int64 {
	const callers = 4
	calls := min(*leakSize, openfiles.Limit()*3/4)

	var failed atomic.Int64
	var calling sync.WaitGroup
	for range callers {
		calling.Go(func() {
			for range calls / callers {
				if call() != nil {
					failed.Add(1)
				}
			}
		})
	}
	calling.Wait()
	return failed.Load()
}

// serveInContainer starts a service as if its container had the given memory limit in MiB. With TLS, it also returns the
// configuration for a client.
func serveInContainer(b *testing.B, mib int, hasTLS bool, kafka *kafkatest.Stub, flags ...string) (*process, *tls.Config) {
	var secure *tls.Config
	if hasTLS {
		ca := kafkatest.NewAuthority(b, "test CA")
		issued := ca.Issue("coordsvc", "127.0.0.1")
		certFile := filepath.Join(b.TempDir(), "tls.crt")
		keyFile := filepath.Join(b.TempDir(), "tls.key")
		require.NoError(b, os.WriteFile(certFile, issued.CertPEM, 0o600))
		require.NoError(b, os.WriteFile(keyFile, issued.KeyPEM, 0o600))
		flags = append(flags, "--tls-enabled", "--tls-cert-file", certFile, "--tls-key-file", keyFile)
		secure = &tls.Config{RootCAs: ca.Pool(), MinVersion: tls.VersionTLS12}
	}

	inContainer(b, mib)
	service := serve(b, []string{kafka.Addr()}, flags...)
	service.ready(b)
	return service, secure
}

func leakHTTPClient(b *testing.B, service *process, secure *tls.Config) error {
	scheme := "http://"
	if secure != nil {
		scheme = "https://"
	}
	client := &http.Client{Transport: &http.Transport{TLSClientConfig: secure.Clone(), ForceAttemptHTTP2: true}, Timeout: time.Minute}
	b.Cleanup(client.CloseIdleConnections)

	body, err := protojson.Marshal(leakedLookup().request())
	if err != nil {
		return err
	}
	resp, err := client.Post(scheme+service.addresses["REST"]+"/v1/coordinators:find", "application/json", bytes.NewReader(body))
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return errors.New(resp.Status)
	}
	_, err = io.Copy(io.Discard, resp.Body)
	return err
}

func leakChannel(serviceConfig string) leakingCall {
	return func(b *testing.B, service *process, secure *tls.Config) error {
		transport := insecure.NewCredentials()
		if secure != nil {
			transport = credentials.NewTLS(secure)
		}
		channel, err := grpc.NewClient(service.addresses["gRPC"], grpc.WithTransportCredentials(transport), grpc.WithDefaultServiceConfig(serviceConfig))
		if err != nil {
			return err
		}
		b.Cleanup(func() { channel.Close() })

		ctx, cancel := context.WithTimeout(b.Context(), time.Minute)
		defer cancel()
		_, err = coordsvcv1.NewCoordinatorServiceClient(channel).FindCoordinators(ctx, leakedLookup().request())
		return err
	}
}
