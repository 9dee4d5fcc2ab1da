//go:build linux

package test

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/internal/democluster"
	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
)

// The tests search coordsvc's JSON responses to the startup probe for these strings, to tell what each response reported.
const (
	saysHealthy = `"whole":true`
	saysLagging = `"REPLICAS_LAGGING"`
	saysSilent  = `"BROKER_SILENT"`
	saysDown    = `"BROKER_DOWN"`
)

var brokerOneLags = democluster.State{Lagging: map[int32][]int32{1: {1}}}

func startStaging(t *testing.T) *democluster.Cluster {
	t.Helper()
	layout := democluster.Scene("staging")
	layout.Listen = kafkatest.ListenReserved(t)
	cluster, err := democluster.Start(layout)
	require.NoError(t, err)
	t.Cleanup(cluster.Close)
	return cluster
}

// openPort returns an address that accepts connections, but never responds.
func openPort(t *testing.T, addr string) string {
	t.Helper()
	listener, err := net.Listen("tcp", addr)
	require.NoError(t, err)
	t.Cleanup(func() { listener.Close() })
	return listener.Addr().String()
}

// The startup probe waits up to ten minutes for coordsvc to report a healthy cluster, and then waits for the broker's port
// to open. Here the port is open all the time, so only coordsvc can make the probe wait.
func TestStartupProbeWaitsUntilTheClusterIsHealthy(t *testing.T) {
	t.Parallel()
	cluster := startStaging(t)
	service := serve(t, cluster.Addrs())
	service.ready(t)
	addr, responses := recordResponses(t, service)
	probe := probeFromPage(t, addr, openPort(t, "127.0.0.1:0")).withoutPauses(t)

	require.NoError(t, cluster.Change(democluster.State{Crashed: []int32{1}}))
	run := probe.start(t)
	run.requireWaitsFor(responses, saysSilent, 2)
	require.NoError(t, cluster.Change(democluster.State{Down: []int32{1}}))
	run.requireWaitsFor(responses, saysDown, 2)
	require.NoError(t, cluster.Change(brokerOneLags))
	run.requireWaitsFor(responses, saysLagging, 2)
	require.Zero(t, responses.count(saysHealthy))

	require.NoError(t, cluster.Change(democluster.State{}))
	run.requirePasses()
	require.Positive(t, responses.count(saysHealthy))
}

// The probe must wait for consecutive healthy results, because a single one can be wrong. If a broker crashes and restarts
// during one call, coordsvc may still see the ISRs from before the crash.
func TestStartupProbeNeedsConsecutiveHealthyResults(t *testing.T) {
	t.Parallel()
	var calls atomic.Int64
	responses := new(transcript)
	alternating := httptest.NewServer(http.HandlerFunc(func(reply http.ResponseWriter, _ *http.Request) {
		isHealthy := calls.Add(1)%2 == 1
		fmt.Fprintf(io.MultiWriter(responses, reply), `{"whole":%t}`, isHealthy)
	}))
	t.Cleanup(alternating.Close)
	probe := probeFromPage(t, alternating.Listener.Addr().String(), openPort(t, "127.0.0.1:0")).withoutPauses(t)
	probe.start(t).requireWaitsFor(responses, saysHealthy, 3)
}

func TestBrokerStartupProbeStopsWaitingAndPassesIfCoordsvcIsDown(t *testing.T) {
	t.Parallel()
	const timer = time.Second
	for name, coordsvc := range map[string]string{
		"coordsvc refuses connections": kafkatest.ReserveAddr(t),
		"coordsvc never responds":      openPort(t, "127.0.0.1:0"),
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			probe := probeFromPage(t, coordsvc, openPort(t, "127.0.0.1:0")).withoutPauses(t).withTimer(t, timer)
			began := time.Now()
			run := probe.start(t)
			run.requirePasses()
			require.GreaterOrEqual(t, time.Since(began), timer, "the probe must wait for its timer")
			require.Zero(t, run.failures, "the script must end before timeoutSeconds")
		})
	}
}

func TestStartupProbeWaitsUntilTheBrokerPortIsOpen(t *testing.T) {
	t.Parallel()
	const timer = 100 * time.Millisecond
	broker := kafkatest.ReserveAddr(t)
	refused := "/dev/tcp/" + devTCP(broker) + ":"
	probe := probeFromPage(t, kafkatest.ReserveAddr(t), broker)
	const year = 365 * 24 * time.Hour
	require.Greater(t, time.Duration(probe.failureThreshold)*probe.timeout, year, "the kubelet must not give up on a slow broker")
	probe = probe.withoutPauses(t).withTimer(t, timer)

	patient := probe.start(t)
	patient.requireWaitsFor(&patient.output, refused, 20) // 20 refused connections take 1 s, far beyond the 100 ms timer

	// A broker's port can stay closed for a long time while the broker loads its logs. The probe's script must therefore
	// wait for the port without a time limit of its own. To check this, give the simulated kubelet a short timeout. The
	// script must keep waiting until the kubelet kills it.
	probe.timeout = 5 * timer
	require.ErrorIs(t, probe.attempt(t.Context(), new(transcript)), context.DeadlineExceeded)

	openPort(t, broker)
	patient.requirePasses()
	require.Zero(t, patient.failures, "the script must wait, and not fail")
}

// wholeFunction returns the part of the probe's script that defines the shell function "whole", which asks coordsvc
// whether the cluster is healthy.
func wholeFunction(t *testing.T, coordsvc string) string {
	t.Helper()
	function, _, found := strings.Cut(probeFromPage(t, coordsvc, kafkatest.ReserveAddr(t)).script, "export -f whole")
	require.True(t, found)
	return function
}

func runBash(t *testing.T, script string, env ...string) (string, error) {
	t.Helper()
	return runInShell(t, "bash", script, env...)
}

func runInShell(t *testing.T, sh, script string, env ...string) (string, error) {
	t.Helper()
	cmd := shellCommand(t.Context(), sh, "-c", script)
	cmd.Env = append(os.Environ(), env...)
	out, err := cmd.CombinedOutput()
	return string(out), err
}

// The probe searches the response for the text "whole":true. A response can also contain names from the request or from
// Kafka, and a name could include that text. This must not fool the probe: JSON escapes the quotation marks in a name.
func TestStartupProbeIsNotFooledByTextThatLooksLikeSuccess(t *testing.T) {
	t.Parallel()
	cluster := startStaging(t)
	require.NoError(t, cluster.Change(brokerOneLags))
	service := serve(t, cluster.Addrs())
	service.ready(t)
	for _, parameter := range []string{"hosts", "cluster"} {
		addr, responses := recordResponses(t, service)
		query := "&" + parameter + "=" + strings.ReplaceAll(url.QueryEscape(saysHealthy), "%", "%%") // the script's printf needs %% for %
		_, err := runBash(t, replaceInScript(t, wholeFunction(t, addr), "timeout=30s", "timeout=30s"+query)+"whole")
		require.Error(t, err, "%s", responses)
		require.Regexp(t, `\\"whole\\+":true`, responses.String(), "the response must quote %s", parameter)
	}
}

// The probe searches the entire response for the text "whole":true, so no other field of the response may be named
// "whole".
func TestOnlyOneResponseFieldCanMatchTheStartupProbe(t *testing.T) {
	var matches []protoreflect.FullName
	var visit func(protoreflect.MessageDescriptor)
	visit = func(message protoreflect.MessageDescriptor) {
		for i := range message.Fields().Len() {
			field := message.Fields().Get(i)
			require.False(t, field.IsMap(), "%s can have any key", field.FullName())
			if field.JSONName() == "whole" {
				matches = append(matches, field.FullName())
			}
			if field.Message() != nil {
				visit(field.Message())
			}
		}
	}
	visit(new(coordsvcv1.IsWholeResponse).ProtoReflect().Descriptor())
	require.Equal(t, []protoreflect.FullName{"coordsvc.v1.IsWholeResponse.whole"}, matches)
}

func TestDocumentedCommandForTryingTheStartupProbeWorks(t *testing.T) {
	t.Parallel()
	inZshAnd(t, "bash", commandForTryingTheProbeWorks)
}

func commandForTryingTheProbeWorks(t *testing.T, sh string) {
	requirePrograms(t, "bash", "timeout", "grep")
	cluster := startStaging(t)
	service := serve(t, cluster.Addrs())
	service.ready(t)
	const kubectl = `kubectl() { while [ "$1" != -- ]; do shift; done; shift; "$@"; }` + "\n"
	try := func(broker string) (string, error) {
		return runInShell(t, sh, kubectl+withAddresses(t, blockWith(t, probePage, "kubectl"), service.addresses["REST"], broker))
	}

	out, err := try(cluster.Addrs()[0])
	require.NoError(t, err, out)
	require.Contains(t, out, saysHealthy)

	out, err = try(kafkatest.ReserveAddr(t))
	require.Error(t, err, out)
	require.Contains(t, out, "Connection refused")
}

func TestStartupProbeWorksWithTLSAndABearerToken(t *testing.T) {
	t.Parallel()
	requirePrograms(t, "bash", "curl", "grep")
	token := strings.Repeat("0123456789abcdef", 4)
	authority := kafkatest.NewAuthority(t, "callers")
	certificate := authority.Issue("coordsvc", "127.0.0.1")
	dir := t.TempDir()
	file := func(name string, content []byte) string {
		path := filepath.Join(dir, name)
		require.NoError(t, os.WriteFile(path, content, 0o600))
		return path
	}
	cluster := startStaging(t)
	service := serve(t, cluster.Addrs(), "--tls-enabled",
		"--tls-cert-file", file("tls.crt", certificate.CertPEM),
		"--tls-key-file", file("tls.key", certificate.KeyPEM),
		"--auth-token-file", file("tokens", []byte("brokers:"+token+"\n")))
	service.ready(t)
	function := replaceInScript(t, blockWith(t, probePage, "curl"), "coordsvc.kafka-tools.svc:8080", service.addresses["REST"])
	function = replaceInScript(t, function, "/etc/coordsvc/ca.crt", file("ca.crt", authority.PEM))
	script := function + "export -f whole; bash -c whole"

	out, err := runBash(t, script, "COORDSVC_TOKEN="+token)
	require.NoError(t, err, out)

	_, err = runBash(t, script, "COORDSVC_TOKEN=wrong")
	require.Error(t, err, "a rejected call must not count as healthy")

	require.NoError(t, cluster.Change(brokerOneLags))
	_, err = runBash(t, script, "COORDSVC_TOKEN="+token)
	require.Error(t, err, "a lagging replica must not count as healthy")
}
