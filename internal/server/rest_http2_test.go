package server

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"io"
	"net"
	"net/http"
	"net/http/httptrace"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/net/http2"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
)

// This test sends valid and invalid requests over TLS, where the client negotiates HTTP/2.
func TestRESTWorksOverHTTP2(t *testing.T) {
	ca := kafkatest.NewAuthority(t, "ca")
	r := start(t, &fakeService{}, newTLSDir(t, issue(t, ca, "server", time.Hour)).enableTLS, func(c *Config) { c.MaxMessageBytes = 1 << 20 })
	client := r.connect(t, ca)
	manyKeys := `{"keys":["` + strings.Repeat("k", 500_000) + `"]}`

	for _, c := range []struct {
		method, target, body string
		status               int
		reason               string
	}{
		{"GET", "/v1/coordinators/GROUP/a%2Fb", "", 200, ""},
		{"HEAD", "/v1/brokers", "", 200, ""},
		{"OPTIONS", "/v1/brokers", "", 204, ""},
		{"POST", "/v1/coordinators:find", manyKeys, 200, ""},
		{"POST", "/v1/coordinators:find", manyKeys + strings.Repeat(" ", 1<<20), 413, "REQUEST_TOO_LARGE"},
		{"POST", "/v1/coordinators:find", `{"keys":["a"`, 400, "INVALID_ARGUMENT"},
		{"GET", "/v1/nothing", "", 404, "NOT_FOUND"},
		{"GET", "/v1/coordinators?kes=a", "", 400, "UNKNOWN_FIELD"},
	} {
		request, err := http.NewRequestWithContext(t.Context(), c.method, client.rest+c.target, strings.NewReader(c.body))
		require.NoError(t, err)
		request.Header.Set("Content-Type", asJSON)
		response, err := client.http.Do(request)
		require.NoError(t, err, "%s %s", c.method, c.target)
		body, err := io.ReadAll(response.Body)
		require.NoError(t, err)
		require.NoError(t, response.Body.Close())

		require.Equal(t, "HTTP/2.0", response.Proto)
		require.Equal(t, c.status, response.StatusCode, "%s %s: %.200s", c.method, c.target, body)
		if c.reason != "" {
			requireStatus(t, httpResponse{response.StatusCode, response.Header, body}, c.reason)
		}
	}
}

func alwaysOld(c *Config) { c.MaxConnectionAge = time.Nanosecond }

// countConnections returns a context for REST calls, and the set of the connections that those calls have used.
func countConnections(t *testing.T) (context.Context, map[net.Conn]bool) {
	used := map[net.Conn]bool{}
	trace := &httptrace.ClientTrace{GotConn: func(c httptrace.GotConnInfo) { used[c.Conn] = true }}
	return httptrace.WithClientTrace(t.Context(), trace), used
}

// Closing an HTTP/2 connection would drop the calls that are on their way.
func TestMaxAgeEndsARESTConnectionOnlyOverHTTP1(t *testing.T) {
	ca := kafkatest.NewAuthority(t, "ca")
	r := start(t, &fakeService{}, newTLSDir(t, issue(t, ca, "server", time.Hour), ca).enableMutualTLS, alwaysOld)

	for usesHTTP2, want := range map[bool]int{true: 1, false: 3} {
		client := r.connect(t, ca, issue(t, ca, "orders", time.Hour).pair)
		client.http.Transport.(*http.Transport).ForceAttemptHTTP2 = usesHTTP2
		ctx, used := countConnections(t)
		for range 3 {
			got, err := client.get(ctx, "/v1/brokers")
			require.NoError(t, err)
			require.Equal(t, http.StatusOK, got.status)
		}
		require.Len(t, used, want, "HTTP/2: %t", usesHTTP2)
	}
}

// The client presents its new certificate only on a new connection, so it would otherwise be refused forever.
func TestOldHTTP2ConnectionEndsOnceItsCertificateIsRefused(t *testing.T) {
	ca := kafkatest.NewAuthority(t, "ca")
	nextCA := kafkatest.NewAuthority(t, "next")
	server := issue(t, ca, "server", time.Hour)
	folder := newTLSDir(t, server, ca)
	r := start(t, &fakeService{}, folder.enableMutualTLS, alwaysOld)

	certificate := issue(t, ca, "orders", time.Hour).pair
	current := func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &certificate, nil }
	client := r.connectWith(t, &tls.Config{RootCAs: ca.Pool(), GetClientCertificate: current, MinVersion: tls.VersionTLS12})
	statusOfCall := func() int {
		got, err := client.get(t.Context(), "/v1/brokers")
		require.NoError(t, err)
		return got.status
	}
	require.Equal(t, http.StatusOK, statusOfCall())

	certificate = issue(t, nextCA, "orders", time.Hour).pair
	folder.swap(t, server.cert, server.key, nextCA)
	eventually(t, func() bool { return strings.Contains(r.log.String(), "tls.client-ca-file") })

	require.Equal(t, http.StatusUnauthorized, statusOfCall())
	require.Equal(t, http.StatusOK, statusOfCall())
}

func TestCertificateIsRefusedIfItHasExpiredSinceTheHandshake(t *testing.T) {
	ca := kafkatest.NewAuthority(t, "ca")
	r := start(t, &fakeService{}, newTLSDir(t, issue(t, ca, "server", time.Hour), ca).enableMutualTLS)
	root, _ := pem.Decode(ca.PEM)

	for good, want := range map[time.Duration]bool{time.Hour: false, -time.Minute: true} {
		chain := []*x509.Certificate{issue(t, ca, "orders", good).pair.Leaf, {Raw: root.Bytes, NotAfter: time.Now().Add(time.Hour)}}
		state := &tls.ConnectionState{VerifiedChains: [][]*x509.Certificate{chain}}
		require.Equal(t, want, r.access.refusesCertificate(state), good)
	}
}

// dialHTTP2 opens an HTTP/2 connection to the REST port, on which the test reads single frames.
func dialHTTP2(t *testing.T, changes ...func(*Config)) *http2.Framer {
	t.Helper()
	ca := kafkatest.NewAuthority(t, "ca")
	r := start(t, &fakeService{}, append(changes, newTLSDir(t, issue(t, ca, "server", time.Hour)).enableTLS)...)
	socket, err := tls.Dial("tcp", r.HTTPAddr().String(), &tls.Config{RootCAs: ca.Pool(), NextProtos: []string{"h2"}, MinVersion: tls.VersionTLS12})
	require.NoError(t, err)
	t.Cleanup(func() { socket.Close() })
	require.NoError(t, socket.SetDeadline(time.Now().Add(time.Minute)))

	_, err = io.WriteString(socket, http2.ClientPreface)
	require.NoError(t, err)
	frames := http2.NewFramer(socket, socket)
	require.NoError(t, frames.WriteSettings())
	return frames
}

// awaitFrame reads frames until it finds one of type F.
func awaitFrame[F http2.Frame](t *testing.T, frames *http2.Framer) F {
	t.Helper()
	for {
		frame, err := frames.ReadFrame()
		require.NoError(t, err)
		if found, ok := frame.(F); ok {
			return found
		}
	}
}

// Java's HttpClient fails the calls beyond the server's limit.
func TestRESTAllowsAsManyStreamsAsGRPC(t *testing.T) {
	settings := awaitFrame[*http2.SettingsFrame](t, dialHTTP2(t))

	streams, _ := settings.Value(http2.SettingMaxConcurrentStreams)
	require.EqualValues(t, 1000, streams)
}

func TestIdleHTTP2ConnectionsAreClosedAfterTheIdleTimeout(t *testing.T) {
	frames := dialHTTP2(t, func(c *Config) { c.HTTPIdleTimeout = 50 * time.Millisecond })

	require.Equal(t, http2.ErrCodeNo, awaitFrame[*http2.GoAwayFrame](t, frames).ErrCode)
}

func TestOnlyAProxysHTTP2ConnectionStaysOpenDuringTheDrainDelay(t *testing.T) {
	for _, c := range []struct {
		name    string
		version int
		header  string
		age     time.Duration
		ends    bool
	}{
		{"a direct client", 2, "Accept", 0, true},
		{"a proxy with HTTP/1.1", 1, "X-Forwarded-Proto", 0, true},
		{"Envoy", 2, "X-Forwarded-Proto", 0, false},
		{"HAProxy with option forwardfor", 2, "X-Forwarded-For", 0, false},
		{"a proxy that follows RFC 7239", 2, "Forwarded", 0, false},
		{"a proxy at the maximum age", 2, "X-Forwarded-Proto", 2 * time.Hour, false},
	} {
		// The request has no connection and so the age 0. Lowering the maximum age has the same effect as raising that age.
		h := &restHandler{cfg: Config{MaxConnectionAge: time.Hour - c.age}, stopping: new(atomic.Bool)}
		h.stopping.Store(true)
		r := &http.Request{ProtoMajor: c.version, Header: http.Header{c.header: {"x"}}}

		require.Equal(t, c.ends, h.endsConnection(r), c.name)
	}
}

// The server's log must say that the client used the wrong port. Over TLS, the client's error must say so too.
func TestGRPCCallToTheRESTPortIsLoggedAsAMistake(t *testing.T) {
	ca := kafkatest.NewAuthority(t, "ca")
	for name, c := range map[string]struct {
		change      func(*Config)
		credentials credentials.TransportCredentials
		code        codes.Code
		says        string
	}{
		"plaintext": {func(*Config) {}, insecure.NewCredentials(), codes.Unavailable, ""},
		"TLS": {newTLSDir(t, issue(t, ca, "server", time.Hour)).enableTLS, credentials.NewTLS(&tls.Config{RootCAs: ca.Pool(), MinVersion: tls.VersionTLS12}),
			codes.Unimplemented, "connect the gRPC client to the gRPC port"},
	} {
		t.Run(name, func(t *testing.T) {
			r := start(t, &fakeService{}, c.change)
			conn, err := grpc.NewClient(r.HTTPAddr().String(), grpc.WithTransportCredentials(c.credentials))
			require.NoError(t, err)
			defer conn.Close()

			_, err = coordsvcv1.NewCoordinatorServiceClient(conn).ListBrokers(t.Context(), &coordsvcv1.ListBrokersRequest{})
			require.Equal(t, c.code, status.Code(err))
			require.ErrorContains(t, err, c.says)
			eventually(t, func() bool { return strings.Contains(r.log.String(), "a gRPC client called the REST port") })
		})
	}
}

func TestRepeatedGRPCCallsToTheRESTPortLogOnlyOneWarning(t *testing.T) {
	r := start(t, &fakeService{})

	for range 3 {
		got := r.do(t, http.MethodPost, "/coordsvc.v1.CoordinatorService/ListBrokers", "", "Content-Type", "application/grpc")
		require.Contains(t, string(got.body), "connect the gRPC client to the gRPC port", "every call must get the advice")
	}

	log := r.log.String()
	require.Equal(t, 1, strings.Count(log, "a gRPC client called the REST port"), log)
}

func TestShutdownLetsHTTP2CallsInFlightFinish(t *testing.T) {
	ca := kafkatest.NewAuthority(t, "ca")
	svc, inside, open := blockingService(t)
	r := start(t, svc, newTLSDir(t, issue(t, ca, "server", time.Hour)).enableTLS)
	client := r.connect(t, ca)

	type result struct {
		answer httpResponse
		err    error
	}
	done := make(chan result, 1)
	go func() {
		got, err := client.get(t.Context(), "/v1/coordinator?key=orders")
		done <- result{got, err}
	}()
	<-inside

	r.stop()
	eventually(t, func() bool { return strings.Contains(r.log.String(), "stopping: draining") })
	open()

	got := <-done
	require.NoError(t, got.err)
	require.Equal(t, 200, got.answer.status)
	r.waitStopped(t)
}
