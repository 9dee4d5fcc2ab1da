package main

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/protobuf/encoding/protojson"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/internal/apicodec"
	"github.com/coordsvc/coordsvc/internal/config"
	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
	"github.com/coordsvc/coordsvc/internal/testkit/testenv"
	"github.com/coordsvc/coordsvc/kafkawire"
)

func TestLookupPrintsATableOfKeysAndTheirCoordinators(t *testing.T) {
	cluster := kafkatest.Fake(t, 3)
	addresses := cluster.ListenAddrs()
	got := commandLine{
		args:  []string{"lookup", "--kafka-brokers", strings.Join(addresses, ","), "orders", "2147483646", "-", "--", "-odd"},
		stdin: "payments\r\n\norders\n",
	}.run(t)
	require.Equal(t, exitOK, got.code, got.err)

	lines := strings.Split(got.out, "\n")
	require.Equal(t, "KEY         COORDINATOR", lines[0])
	for i, key := range []string{"orders", "2147483646", "payments", "orders", "-odd"} {
		coordinator, err := kafkatest.RawFind(addresses[0], 6, 0, key)
		require.NoError(t, err)
		require.Equal(t, fmt.Sprintf("%-10s  %s:%d (%d)", key, coordinator.Host, coordinator.Port, coordinator.Node), lines[i+1])
	}
	require.Equal(t, "", lines[6])
	require.Equal(t, "KEYS  BROKER", lines[7])
	require.Equal(t, "hint: "+coordinatorIDHint(2147483646)+"\n", got.err)
}

func TestLookupPrintsJSONInTheRESTFormatForEveryKeyType(t *testing.T) {
	addresses := kafkatest.Fake(t, 3).ListenAddrs()
	for _, keyType := range []string{"group", "TRANSACTION", "share"} {
		t.Run(keyType, func(t *testing.T) {
			keys := []string{"orders:nT3i4OXyR0mr0my1RZx9pQ:0", "größe <&>:nT3i4OXyR0mr0my1RZx9pQ:12"}
			got := coordsvc(t, append([]string{"lookup", "--kafka-brokers", addresses[0], "-t", keyType, "-o", "json"}, keys...)...)
			require.Equal(t, exitOK, got.code, got.err)
			var response coordsvcv1.FindCoordinatorsResponse
			require.NoError(t, protojson.Unmarshal([]byte(got.out), &response))
			require.Len(t, response.GetResults(), 2)
			require.Equal(t, keys[1], response.GetResults()[1].GetKey())
			again, err := apicodec.MarshalJSON(&response)
			require.NoError(t, err)
			require.Equal(t, string(again)+"\n", got.out, "the output must equal the REST response byte for byte")
		})
	}
}

// This broker accepts connections but never responds. "coordsvc brokers" must describe that symptom, and list the broker
// as "down" rather than "untried" in its table.
func TestBrokersCommandReportsAnUnresponsiveBrokerAsDown(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T, n network) {
		silent := n.listen(t)
		got := n.coordsvc(t, "brokers", "--kafka-brokers", silent.Addr().String(), "--timeout", "3s")
		require.Equal(t, exitUnreachable, got.code, got.err)
		require.Regexp(t, `(?s)down +- .*DEADLINE_EXCEEDED: .*accepts connections but does not respond`, got.out)
	})
}

func TestLookupCommandAcceptsMoreKeysThanOneRPCAllows(t *testing.T) {
	addresses := kafkatest.Fake(t, 3).ListenAddrs()
	var in strings.Builder
	for i := range 2500 {
		fmt.Fprintf(&in, "group-%d\n", i)
	}
	got := commandLine{args: []string{"lookup", "--kafka-brokers", addresses[0], "--lookup-max-keys=1000", "-o", "json", "-"}, stdin: in.String()}.run(t)
	require.Equal(t, exitOK, got.code, got.err)
	var response coordsvcv1.FindCoordinatorsResponse
	require.NoError(t, protojson.Unmarshal([]byte(got.out), &response))
	require.Len(t, response.GetResults(), 2500)
	require.Equal(t, "group-2499", response.GetResults()[2499].GetKey())
	require.Empty(t, got.err, "progress must be printed only on a terminal")
}

func TestLookupPrintsAllResultsButExitsWithCode1WhenAKeyFails(t *testing.T) {
	stub := kafkatest.NewStub(t, kafkatest.StubConfig{Node: 7})
	stub.SetCoordinator(func(_ kafkawire.KeyType, key string) kafkawire.Coordinator {
		if key == "secret" {
			return kafkatest.NoCoordinator(kafkawire.ErrGroupAuthorizationFailed)
		}
		return kafkatest.CoordinatorAt(stub.Broker())
	})
	brokers := "--kafka-brokers=" + kafkatest.Addrs(stub)[0]
	got := coordsvc(t, "lookup", brokers, "orders", "secret")
	require.Equal(t, exitFailed, got.code)
	require.Contains(t, got.out, "orders  "+kafkatest.Addrs(stub)[0]+" (7)\n")
	require.Contains(t, got.out, "secret  GROUP_AUTHORIZATION_FAILED\n")
	require.Contains(t, got.out, ": coordsvc explain secret\n")
	require.Contains(t, got.out, "\n   1  failed\n")
	require.Equal(t, sameFlagsHint+"\n", got.err, "stderr must not repeat the error in the table")

	got = coordsvc(t, "lookup", brokers, "-o", "json", "orders", "secret")
	require.Equal(t, exitFailed, got.code)
	require.Contains(t, got.out, `"failed":1}`)
	require.Contains(t, got.out, "grant coordsvc's principal DESCRIBE on GROUP")
}

func TestLookupReportsAnUnreachableCluster(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T, n network) {
		got := n.coordsvc(t, "lookup", "--kafka-brokers=127.0.0.1:1", "--timeout=1s", "orders")
		require.Equal(t, exitUnreachable, got.code)
		require.Empty(t, got.out)
		require.Contains(t, got.err, "127.0.0.1:1")
		require.Equal(t, 1, strings.Count(got.err, "\n"), "the error must be a single line")

		got = n.coordsvc(t, "lookup", "--kafka-brokers=127.0.0.1:1", "--timeout=1s", "-o", "json", "orders", "payments")
		require.Equal(t, exitUnreachable, got.code)
		var response coordsvcv1.FindCoordinatorsResponse
		require.NoError(t, protojson.Unmarshal([]byte(got.out), &response), "the output must be valid JSON even after a failure")
		require.Len(t, response.GetResults(), 2)
		require.EqualValues(t, 2, response.GetFailed())
		require.Equal(t, "BROKER_UNREACHABLE", response.GetResults()[1].GetError().GetReason())
	})
}

func TestLookupFailsIfTheBrokerAddressIsAWebServer(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T, n network) {
		web := http.Server{Handler: http.NotFoundHandler(), ReadHeaderTimeout: time.Second}
		listener := n.listen(t)
		go func() { _ = web.Serve(listener) }()
		t.Cleanup(func() { web.Close() })
		got := n.coordsvc(t, "lookup", "--kafka-brokers", listener.Addr().String(), "--timeout=2s", "orders")
		require.Equal(t, exitUnreachable, got.code)
		require.Contains(t, got.err, listener.Addr().String())
	})
}

// A KRaft controller responds to ApiVersions, but doesn't support FindCoordinator.
func TestLookupSaysThatANodeWithoutFindCoordinatorIsProbablyAController(t *testing.T) {
	stub := kafkatest.NewStub(t, kafkatest.StubConfig{})
	stub.RemoveAPI(kafkawire.APIKeyFindCoordinator)
	got := coordsvc(t, "lookup", "--kafka-brokers", stub.Addr(), "orders", "payments")
	require.Equal(t, exitUnreachable, got.code, got.err)
	require.Empty(t, got.out)
	require.Regexp(t, `^coordsvc: UNSUPPORTED_VERSION: .*probably a KRaft controller or a proxy; set kafka.brokers.*\n$`, got.err)
}

func TestCtrlCEndsALookupWithoutWaitingForTheBroker(t *testing.T) {
	simulate(t, func(t *testing.T, n network) {
		stub := n.stub(t, kafkatest.StubConfig{})
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		stub.On(kafkawire.APIKeyFindCoordinator, func(*kafkatest.Request) { cancel() }) // the broker never responds
		var out, stderr bytes.Buffer
		began := time.Now()
		code := run(ctx, []string{"coordsvc", "lookup", "--kafka-brokers", kafkatest.Addrs(stub)[0], "--timeout=30s", "k"}, streams{strings.NewReader(""), &out, &stderr}, nil, n.Network)
		require.Equal(t, exitInterrupted, code)
		require.Less(t, time.Since(began), 5*time.Second)
		require.Empty(t, out.String())
		require.Empty(t, stderr.String())
	})
}

// A backgroundCommand is a command that runs in a goroutine until the test stops it.
type backgroundCommand struct {
	out, err testenv.Buffer
	stop     context.CancelFunc
	code     chan int
}

func (n network) start(t *testing.T, args ...string) *backgroundCommand {
	t.Helper()
	b := &backgroundCommand{code: make(chan int, 1)}
	var ctx context.Context
	ctx, b.stop = context.WithCancel(t.Context())
	t.Cleanup(b.stop)
	go func() {
		b.code <- run(ctx, append([]string{"coordsvc"}, args...), streams{strings.NewReader(""), &b.out, &b.err}, nil, n.Network)
	}()
	return b
}

// waitFor waits until the command's output matches the pattern, and returns the match and its submatches.
func (b *backgroundCommand) waitFor(t *testing.T, pattern string) []string {
	t.Helper()
	re := regexp.MustCompile(pattern)
	var match []string
	require.Eventually(t, func() bool {
		match = re.FindStringSubmatch(b.out.String() + b.err.String())
		return match != nil
	}, 10*time.Second, 5*time.Millisecond, "waiting for %s", pattern)
	return match
}

func (b *backgroundCommand) end(t *testing.T) int {
	t.Helper()
	b.stop()
	select {
	case code := <-b.code:
		return code
	case <-time.After(10 * time.Second):
		t.Fatal("the command does not stop")
		return 0
	}
}

func TestServeAnswersLookupsOverRESTAndGRPC(t *testing.T) {
	brokers := strings.Join(kafkatest.Fake(t, 3).ListenAddrs(), ",")
	b := realSockets.start(t, "serve", "--kafka-brokers", brokers, "--grpc-address=127.0.0.1:0", "--http-address=127.0.0.1:0", "--admin-address=127.0.0.1:0",
		"--shutdown-drain-delay=0s", "--log-format=json")
	grpcAddress := b.waitFor(t, `"protocol":"gRPC","address":"([^"]+)"`)[1]
	rest := b.waitFor(t, `"protocol":"REST","address":"([^"]+)"`)[1]
	admin := b.waitFor(t, `"protocol":"admin","address":"([^"]+)"`)[1]

	require.Eventually(t, func() bool {
		return coordsvc(t, "healthcheck", "--ready", "--admin-address", admin).code == exitOK
	}, 10*time.Second, 10*time.Millisecond)

	status, body := realSockets.get(t, "http://"+rest+"/v1/coordinators?keys=orders&keys=payments")
	require.Equal(t, http.StatusOK, status)
	lookup := coordsvc(t, "lookup", "--kafka-brokers", brokers, "-o", "json", "orders", "payments")
	require.Equal(t, withoutAnsweredBy(t, lookup.out), withoutAnsweredBy(t, body), "lookup must print the same JSON as the REST API")

	conn, err := grpc.NewClient(grpcAddress, grpc.WithTransportCredentials(insecure.NewCredentials()))
	require.NoError(t, err)
	answer, err := coordsvcv1.NewCoordinatorServiceClient(conn).GetCoordinator(t.Context(), &coordsvcv1.GetCoordinatorRequest{Key: "orders"})
	require.NoError(t, err)
	require.Equal(t, "orders", answer.GetResult().GetKey())
	require.NoError(t, conn.Close())

	b.waitFor(t, `"level":"INFO","msg":"reached Kafka; ready for lookups","brokers":3`)
	require.Equal(t, exitOK, b.end(t), b.err.String())
	require.Equal(t, 1, strings.Count(b.err.String(), "reached Kafka"))
}

// withoutAnsweredBy parses a lookup response and removes the field answeredBy, because any broker may have answered.
func withoutAnsweredBy(t *testing.T, text string) any {
	t.Helper()
	var answer struct {
		Results []map[string]any
		Failed  int
	}
	require.NoError(t, json.Unmarshal([]byte(text), &answer))
	for _, result := range answer.Results {
		require.NotEmpty(t, result["answeredBy"])
		delete(result, "answeredBy")
	}
	return answer
}

func TestConfigAndServeCommandsRejectTheSameInvalidSettings(t *testing.T) {
	empty := filepath.Join(t.TempDir(), "empty")
	require.NoError(t, os.WriteFile(empty, nil, 0o600))

	for args, says := range map[string]string{
		"--kafka-tls-enabled --kafka-tls-ca-file=" + empty:                                                        "kafka.tls.ca-file (flag --kafka-tls-ca-file)",
		"--auth-token-file=" + empty:                                                                              "auth.token-file (flag --auth-token-file)",
		"--tls-enabled --tls-cert-file=" + empty + " --tls-key-file=" + empty:                                     "tls.cert-file (flag --tls-cert-file)",
		"--auth-oidc-issuer=http://login.example --auth-oidc-audience=a":                                          "auth.oidc.issuer (flag --auth-oidc-issuer)",
		"--limits-max-calls-memory=1KiB":                                                                          "limits.max-calls-memory",
		"--tracing-endpoint=http://127.0.0.1:1 OTEL_EXPORTER_OTLP_CERTIFICATE":                                    "tracing.endpoint is http://127.0.0.1:1/v1/traces, which contradicts a variable OTEL_EXPORTER_OTLP_*",
		"--kafka-sasl-mechanism=OAUTHBEARER --kafka-sasl-token-file=" + empty + " --kafka-brokers=SASL_SSL://a:1": "kafka.sasl.token-file (flag --kafka-sasl-token-file)",
	} {
		t.Run(args, func(t *testing.T) {
			if flags, variable, ok := strings.Cut(args, " OTEL"); ok {
				authority := kafkatest.NewAuthority(t, "collector")
				file := filepath.Join(t.TempDir(), "ca.pem")
				require.NoError(t, os.WriteFile(file, authority.PEM, 0o600))
				args = flags
				t.Setenv("OTEL"+variable, file)
			}
			flags := append([]string{"--kafka-brokers=127.0.0.1:1", "--grpc-address=127.0.0.1:0", "--http-address=127.0.0.1:0", "--admin-address=127.0.0.1:0"}, strings.Fields(args)...)

			serve, config := coordsvc(t, append([]string{"serve"}, flags...)...), coordsvc(t, append([]string{"config"}, flags...)...)
			require.NotZero(t, serve.code)
			require.Equal(t, exitUsage, config.code)
			require.Contains(t, config.err, says)
			require.Contains(t, serve.err, says)
		})
	}
}

// Users validate a server's settings on their own machine, which doesn't have the server's IP addresses.
func TestConfigCommandWarnsButSucceedsIfAListenAddressIsNotLocal(t *testing.T) {
	got := coordsvc(t, "config", "--kafka-brokers=127.0.0.1:1", "--http-address=192.0.2.1:8080", "--grpc-address=127.0.0.1:0", "--admin-address=127.0.0.1:0")
	require.Equal(t, exitOK, got.code)
	require.Contains(t, got.err, "warning: http.address (flag --http-address): serve cannot start on this machine: listen tcp 192.0.2.1:0")
	require.NotContains(t, got.err, "grpc.address")
}

func TestServeFailsIfItsPortIsInUse(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer listener.Close()
	got := coordsvc(t, "serve", "--kafka-brokers=127.0.0.1:1", "--grpc-address=127.0.0.1:0", "--admin-address=127.0.0.1:0", "--http-address", listener.Addr().String())
	require.Equal(t, exitFailed, got.code)
	require.Contains(t, got.err, "http.address")
	require.Contains(t, got.err, "address already in use")
}

func TestServerIsLiveButNotReadyWhileKafkaIsDown(t *testing.T) {
	b := realSockets.start(t, "serve", "--kafka-brokers=127.0.0.1:1", "--grpc-address=127.0.0.1:0", "--http-address=127.0.0.1:0", "--admin-address=127.0.0.1:0", "--shutdown-drain-delay=0s")
	admin := b.waitFor(t, `protocol=admin address=(\S+)`)[1]
	require.Equal(t, exitOK, coordsvc(t, "healthcheck", "--admin-address", admin).code)
	require.Equal(t, exitFailed, coordsvc(t, "healthcheck", "--ready", "--admin-address", admin).code)

	require.Equal(t, exitOK, b.end(t))
	require.NotContains(t, b.err.String(), "reached Kafka")
}

// The test runs the three lookup commands in the demo's startup message, and opens the URLs of the API docs and the console.
func TestDemoPrintsCommandsAndURLsThatWork(t *testing.T) {
	busy, err := net.Listen("tcp", "127.0.0.1:8080")
	if err == nil {
		defer busy.Close()
	} // if Listen failed, another program has the port, which works just as well
	file := filepath.Join(t.TempDir(), "coordsvc.yaml") // the demo must ignore this file's brokers, TLS and SASL
	require.NoError(t, os.WriteFile(file, []byte("kafka: {brokers: ['a:1'], tls: {enabled: true}, sasl: {mechanism: PLAIN}}\nlookup: {max-keys: 2}\n"), 0o600))

	b := realSockets.start(t, "demo", "--config", file, "--grpc-address=127.0.0.1:0", "--admin-address=127.0.0.1:0")
	b.waitFor(t, "Press Ctrl-C")
	printed := b.out.String()
	require.Contains(t, printed, "REST does not use its default port, because 127.0.0.1:8080 is in use.")
	require.LessOrEqual(t, strings.Count(printed, "\n"), 24, "the startup message must fit on one screen")

	_, commands, _ := strings.Cut(printed, "Or look up a coordinator:\n\n")
	commands, _, _ = strings.Cut(commands, "\n\n")
	lines := strings.Split(commands, "\n")
	require.Len(t, lines, 3)
	for _, line := range lines {
		t.Run(strings.Fields(line)[0], func(t *testing.T) { runDemoLine(t, strings.TrimSpace(line)) })
	}

	docs := regexp.MustCompile(`in a browser: (http://\S+/docs)\n`).FindStringSubmatch(printed)
	require.NotNil(t, docs, printed)
	status, page := realSockets.get(t, docs[1])
	require.Equal(t, http.StatusOK, status)
	require.Contains(t, page, "<html")

	console := regexp.MustCompile(`http://\S+/console`).FindString(printed)
	_, page = realSockets.get(t, console+"/brokers")
	require.Contains(t, page, "of 120 groups")
	_, page = realSockets.get(t, console+"/explain?key=orders")
	require.Contains(t, page, "__consumer_offsets-31")

	require.Equal(t, exitOK, b.end(t))
	require.Empty(t, b.err.String())
}

func runDemoLine(t *testing.T, line string) {
	program, arguments, _ := strings.Cut(line, " ")
	if program == "coordsvc" {
		got := coordsvc(t, strings.Fields(arguments)...)
		require.Equal(t, exitOK, got.code, got.err)
		require.Contains(t, got.out, "orders")
		return
	}
	if _, flags, ok := strings.Cut(arguments, "grpcurl@latest "); ok { // use a local grpcurl, because "go run" would download it
		program, arguments = "grpcurl", flags
	}
	path, err := exec.LookPath(program)
	if built := filepath.Join("..", "..", ".tools", program); err != nil && isFile(built) {
		path, err = built, nil
	}
	if err != nil {
		t.Skipf("%s is not installed, so the demo's example command can't run: %s", program, line)
	}
	if _, err := exec.LookPath("sh"); err != nil {
		t.Skip("the demo's example command needs sh")
	}

	out, err := exec.Command("sh", "-c", path+" "+arguments).Output()
	require.NoError(t, err, line)
	require.True(t, json.Valid(out), "%s answered %s", line, out)
	require.NotContains(t, string(out), `"message"`, line)
}

func isFile(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.Mode().IsRegular()
}

func TestProgramNameInDemoExamplesMatchesHowCoordsvcWasStarted(t *testing.T) {
	require.Equal(t, "coordsvc", ownCommand("coordsvc"))
	require.Equal(t, "./coordsvc", ownCommand("./coordsvc"))
	require.Equal(t, "go run ./cmd/coordsvc", ownCommand(filepath.Join(os.TempDir(), "go-build123", "b001", "exe", "coordsvc")))
	cached := filepath.Join("/ci cache", "77", strings.Repeat("77151fae", 8)+"-d", "coordsvc")
	require.Equal(t, "go run ./cmd/coordsvc", ownCommand(cached), "a repeated go run starts the binary from the build cache")
	require.Equal(t, "'./my tools/coordsvc'", ownCommand("./my tools/coordsvc"))
}

// The demo prints a grpcurl command. If Go is installed but grpcurl is not, that command must start grpcurl through Go.
func TestDemoSuggestsRunningGrpcurlViaGoIfGrpcurlIsNotInstalled(t *testing.T) {
	tools := t.TempDir()
	install := func(name string) {
		require.NoError(t, os.WriteFile(filepath.Join(tools, name), []byte("#!/bin/sh\n"), 0o755))
	}
	t.Setenv("PATH", tools)
	require.Equal(t, "grpcurl", grpcurlCommand())
	install("go")
	require.Equal(t, "go run github.com/fullstorydev/grpcurl/cmd/grpcurl@latest", grpcurlCommand())
	t.Chdir("../..")
	require.Equal(t, "go -C tools/grpcurl tool grpcurl", grpcurlCommand())
	install("grpcurl")
	require.Equal(t, "grpcurl", grpcurlCommand())
}

func TestConfigCommandHidesSecretsInEveryOutputFormat(t *testing.T) {
	const secret = "hunter2"
	env := []string{"COORDSVC_KAFKA_BROKERS=127.0.0.1:1"}
	for s := range config.All() {
		if s.Secret {
			env = append(env, s.Env()+"="+secret)
		}
	}
	for _, format := range []string{"table", "json", "yaml"} {
		got := commandLine{args: []string{"config", "-o", format}, env: env}.run(t)
		require.NotContains(t, got.out+got.err, secret)
		require.Contains(t, got.out, "127.0.0.1:1")
	}
}

// The service has two certificates: it presents one to its clients, and the other to the brokers.
func TestMetricsReportTheExpiryTimesOfTheTLSCertificates(t *testing.T) {
	authority := kafkatest.NewAuthority(t, "ca")
	ends := func(days int) time.Time {
		return time.Now().Add(time.Duration(days) * 24 * time.Hour).Truncate(time.Second)
	}

	args := []string{"serve", "--kafka-brokers=127.0.0.1:1", "--grpc-address=127.0.0.1:0", "--http-address=127.0.0.1:0",
		"--admin-address=127.0.0.1:0", "--shutdown-drain-delay=0s", "--log-format=json"}
	for setting, days := range map[string]int{"tls": 3, "kafka-tls": 5} {
		c := authority.IssueUntil(ends(days), "localhost")
		for kind, content := range map[string][]byte{"cert": c.CertPEM, "key": c.KeyPEM} {
			path := filepath.Join(t.TempDir(), kind)
			require.NoError(t, os.WriteFile(path, content, 0o600))
			args = append(args, "--"+setting+"-"+kind+"-file="+path)
		}
		args = append(args, "--"+setting+"-enabled")
	}

	b := realSockets.start(t, args...)
	admin := b.waitFor(t, `"protocol":"admin","address":"([^"]+)"`)[1]
	_, metrics := realSockets.get(t, "http://"+admin+"/metrics")

	for name, days := range map[string]int{"server": 3, "kafka": 5} {
		found := regexp.MustCompile(`coordsvc_certificate_not_after_seconds\{certificate="` + name + `"\} (\S+)`).FindStringSubmatch(metrics)
		require.NotNil(t, found, name)
		seconds, err := strconv.ParseFloat(found[1], 64)
		require.NoError(t, err)
		require.InDelta(t, float64(ends(days).Unix()), seconds, 60, name)
	}
}

// The test also checks that an unreachable trace collector doesn't hold up the shutdown.
func TestAdminPortServesMetricsSettingsAndProfiles(t *testing.T) {
	simulate(t, func(t *testing.T, n network) {
		brokers := n.fakeBrokers(t)
		collector := "http://" + kafkatest.ReserveAddr(t) // the exporter of spans always uses real sockets
		b := n.start(t, "serve", "--kafka-brokers", brokers, "--grpc-address=127.0.0.1:0", "--http-address=127.0.0.1:0", "--admin-address=127.0.0.1:0",
			"--shutdown-drain-delay=0s", "--log-format=json", "--tracing-endpoint="+collector, "--tracing-sample-ratio=1", "--admin-pprof")
		rest := b.waitFor(t, `"protocol":"REST","address":"([^"]+)"`)[1]
		admin := b.waitFor(t, `"protocol":"admin","address":"([^"]+)"`)[1]
		require.Eventually(t, func() bool {
			status, _ := n.get(t, "http://"+rest+"/v1/coordinators/GROUP/orders")
			return status == http.StatusOK
		}, 10*time.Second, 10*time.Millisecond)

		_, metrics := n.get(t, "http://"+admin+"/metrics")
		require.Regexp(t, `coordsvc_keys_total\{key_type="GROUP",outcome="FOUND"\} [1-9]`, metrics)
		require.Contains(t, metrics, `coordsvc_ready 1`)
		require.Contains(t, metrics, `coordsvc_build_info{commit="`)
		_, settings := n.get(t, "http://"+admin+"/configz")
		require.Contains(t, settings, `"setting": "tracing.endpoint"`)
		require.Contains(t, settings, `"value": "`+collector+`"`)
		status, _ := n.get(t, "http://"+admin+"/debug/pprof/heap")
		require.Equal(t, http.StatusOK, status)
		b.waitFor(t, `"trace_id":"`)

		began := time.Now()
		require.Equal(t, exitOK, b.end(t), b.err.String())
		require.Less(t, time.Since(began), 8*time.Second)
	})
}

// The broker works for other clients, so "down" would be a false alarm.
func TestBrokerThatRejectsTheLoginIsShownAsUnusableNotDown(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T, n network) {
		stub := n.stub(t, kafkatest.StubConfig{})
		stub.RequireSASL(&kafkatest.SASL{Users: map[string]string{"ops": "hunter2"}})
		password := filepath.Join(t.TempDir(), "password")
		require.NoError(t, os.WriteFile(password, []byte("wrong"), 0o600))
		for _, command := range []string{"brokers", "clusters"} {
			got := n.coordsvc(t, command, "--kafka-brokers", stub.Addr(),
				"--kafka-sasl-mechanism", "PLAIN", "--kafka-sasl-username", "ops", "--kafka-sasl-password-file", password)
			require.Equal(t, exitUnreachable, got.code, got.err)
			require.Regexp(t, `(?s) unusable .*SASL_AUTHENTICATION_FAILED`, got.out)
		}
	})
}
