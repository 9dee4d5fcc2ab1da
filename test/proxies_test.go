package test

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/protojson"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/internal/console/consoletest"
	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
	"github.com/coordsvc/coordsvc/internal/testkit/testenv"
)

// A proxyProgram says how to run a real proxy with a config block from the manual.
type proxyProgram struct {
	// name is both the program's name and the language of its block in the manual.
	name string
	// configFile is the format of the whole config file. Besides the manual's block, it has only what keeps the proxy in
	// the foreground and out of the system's directories.
	configFile string
	// args make the proxy read proxy.conf in its working directory, and log to standard error.
	args []string
}

var proxyPrograms = []proxyProgram{
	{
		name: "nginx",
		configFile: `daemon off;
master_process off;
pid nginx.pid;
events {}
http {
access_log off;
client_body_temp_path body;
proxy_temp_path proxy;
fastcgi_temp_path fastcgi;
uwsgi_temp_path uwsgi;
scgi_temp_path scgi;
%s}
`,
		args: []string{"-p", ".", "-e", "stderr", "-c", "proxy.conf"},
	},
	{
		name:       "haproxy",
		configFile: "%s",
		args:       []string{"-db", "-f", "proxy.conf"},
	},
}

// TestBehindProxies puts nginx and HAProxy in front of two instances, with only the settings that docs/scaling.md gives.
func TestBehindProxies(t *testing.T) {
	testenv.RequireFullRun(t)
	for _, proxy := range proxyPrograms {
		t.Run(proxy.name+"/large calls", func(t *testing.T) {
			heavy(t)
			largeCallsPassTheProxy(t, serveBehind(t, proxy, "0s"))
		})
		t.Run(proxy.name+"/refused caller", func(t *testing.T) {
			heavy(t)
			refusedCallerHarmsNobody(t, serveBehind(t, proxy, "0s"))
		})
		t.Run(proxy.name+"/rolling restart", func(t *testing.T) {
			t.Parallel()
			drainDelay := proxyAdvice(t, "set the delay to `(\\w+)`")
			rollingRestartLosesNoCall(t, serveBehind(t, proxy, drainDelay))
		})
	}
}

// largeCallsPassTheProxy sends 2 MB of keys, which is twice what nginx accepts by default.
func largeCallsPassTheProxy(t *testing.T, s *proxiedService) {
	keys := paddedKeys(10_000, 200)
	require.NoError(t, s.post(t.Context(), consoletest.OnCall, keys))
	require.NoError(t, s.callGRPC(t.Context(), consoletest.OnCall, keys))
}

// refusedCallerHarmsNobody sends large calls with a wrong token. If coordsvc refused them by resetting the connection,
// nginx would take both instances for dead, and answer every caller with 502.
func refusedCallerHarmsNobody(t *testing.T, s *proxiedService) {
	lost := &failures{}
	defer lost.report(t)
	callers := s.startGoodCallers(t, lost)
	defer callers.stop()
	s.awaitCalls(t)

	keys := paddedKeys(2000, 40)
	for range 100 {
		err := s.post(t.Context(), "expired", keys)
		require.ErrorContains(t, err, "status 401")
		err = s.callGRPC(t.Context(), "expired", keys)
		require.Equal(t, codes.Unauthenticated, status.Code(err), "%v", err)

		// grpc-go repeats this name in its response, whose headers are then too large for nginx.
		unknown := "/" + strings.Repeat("X", 5000)
		require.Error(t, s.channel.Invoke(t.Context(), unknown, &coordsvcv1.ListBrokersRequest{}, &coordsvcv1.ListBrokersResponse{}))
	}
	s.awaitCalls(t)
}

func rollingRestartLosesNoCall(t *testing.T, s *proxiedService) {
	lost := &failures{}
	defer lost.report(t)
	callers := s.startGoodCallers(t, lost)
	defer callers.stop()
	s.awaitCalls(t)

	for i := range s.instances {
		s.instances[i].stop(t)
		s.startInstance(t, i)
		// The proxy must use the restarted instance again before the other instance stops.
		s.awaitCalls(t)
	}
}

// paddedKeys returns count different keys of the given length in bytes.
func paddedKeys(count, length int) []string {
	keys := make([]string, count)
	for i := range keys {
		keys[i] = fmt.Sprintf("%0*d", length, i)
	}
	return keys
}

// A proxiedService is two instances that require a token, and clients that call them through a proxy.
type proxiedService struct {
	brokers []string
	// flags has the flags of each instance, which keep its addresses the same after a restart.
	flags     [2][]string
	instances [2]*process

	restURL    string
	restClient *http.Client
	channel    *grpc.ClientConn
}

func serveBehind(t *testing.T, proxy proxyProgram, drainDelay string) *proxiedService {
	t.Helper()
	s := &proxiedService{brokers: kafkatest.Fake(t, 3).ListenAddrs()}
	tokens := testenv.File(t, "file", "oncall:"+consoletest.OnCall)
	for i := range s.instances {
		s.flags[i] = []string{
			"--auth-token-file", tokens,
			"--shutdown-drain-delay", drainDelay,
			"--grpc-address", kafkatest.ReserveAddr(t),
			"--http-address", kafkatest.ReserveAddr(t),
			"--admin-address", kafkatest.ReserveAddr(t),
		}
		s.startInstance(t, i)
	}

	restAddress := kafkatest.ReserveAddr(t)
	grpcAddress := kafkatest.ReserveAddr(t)
	proxy.start(t, restAddress, grpcAddress, s.instances[:])

	s.restURL = "http://" + restAddress
	s.restClient = &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: 10}}
	t.Cleanup(s.restClient.CloseIdleConnections)

	conn, err := grpc.NewClient(grpcAddress,
		grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithDefaultServiceConfig(serviceConfigForProxies(t)))
	require.NoError(t, err)
	t.Cleanup(func() { conn.Close() })
	s.channel = conn
	return s
}

func (s *proxiedService) startInstance(t *testing.T, i int) {
	t.Helper()
	s.instances[i] = serve(t, s.brokers, s.flags[i]...)
	s.instances[i].ready(t)
}

// start runs the proxy until the test ends, and returns once it is listening at both addresses.
func (proxy proxyProgram) start(t *testing.T, restAddress, grpcAddress string, instances []*process) {
	t.Helper()
	path, err := exec.LookPath(proxy.name)
	if err != nil {
		path = filepath.Join("/usr/sbin", proxy.name) // on Debian, only root has this directory in its PATH
	}
	requirePrograms(t, path)

	replacements := []string{
		"listen 8080", "listen " + restAddress,
		"listen 9090", "listen " + grpcAddress,
		"bind :8080", "bind " + restAddress,
		"bind :9090", "bind " + grpcAddress,
	}
	for i, p := range instances {
		_, adminPort, err := net.SplitHostPort(p.addresses["admin"])
		require.NoError(t, err)
		for protocol, port := range map[string]int{"REST": 8080, "gRPC": 9090} {
			documented := fmt.Sprintf("coordsvc-%d:%d", i+1, port)
			actual := p.addresses[protocol]
			replacements = append(replacements, documented+" check port 8081", actual+" check port "+adminPort)
			replacements = append(replacements, documented, actual)
		}
	}
	block := proxyAdvice(t, "(?s)```"+proxy.name+"\n(.*?)```")
	config := fmt.Sprintf(proxy.configFile, strings.NewReplacer(replacements...).Replace(block))

	var log testenv.Buffer
	cmd := exec.CommandContext(t.Context(), path, proxy.args...)
	cmd.Dir = t.TempDir()
	cmd.Stderr = &log
	require.NoError(t, os.WriteFile(filepath.Join(cmd.Dir, "proxy.conf"), []byte(config), 0o600))
	require.NoError(t, cmd.Start())
	t.Cleanup(func() {
		_ = cmd.Wait() // the end of the test's context has killed the proxy
		if t.Failed() {
			t.Logf("the log of %s begins with:\n%.4000s", proxy.name, log.String())
		}
	})

	for _, address := range []string{restAddress, grpcAddress} {
		require.Eventually(t, func() bool {
			conn, err := net.Dial("tcp", address)
			if err == nil {
				conn.Close()
			}
			return err == nil
		}, time.Minute, 20*time.Millisecond, "%s is not listening", proxy.name)
	}
}

// proxyAdvice returns what the pattern's first group captures in the manual's section on proxies.
func proxyAdvice(t *testing.T, pattern string) string {
	t.Helper()
	section := sectionUnder(t, "../docs/scaling.md", "behind-a-proxy")
	match := regexp.MustCompile(pattern).FindStringSubmatch(section)
	require.NotNil(t, match, "the section on proxies has no match for %s", pattern)
	return match[1]
}

// serviceConfigForProxies returns the manual's service config, without the field that clients of a proxy must leave out.
func serviceConfigForProxies(t *testing.T) string {
	t.Helper()
	section := sectionUnder(t, "../docs/grpc.md", "the-service-config")
	documented := regexp.MustCompile(`\{"methodConfig".*`).FindString(section)
	var fields map[string]json.RawMessage
	require.NoError(t, json.Unmarshal([]byte(documented), &fields))
	delete(fields, proxyAdvice(t, "Leave `(\\w+)` out"))
	config, err := json.Marshal(fields)
	require.NoError(t, err)
	return string(config)
}

// startGoodCallers keeps looking up a key by GET, by POST and by gRPC, and adds each failed call to lost. The REST
// callers don't retry.
func (s *proxiedService) startGoodCallers(t *testing.T, lost *failures) *load {
	t.Helper()
	keys := []string{"orders"}
	return startLoad(t, 4, 5*time.Millisecond, func(ctx context.Context, _ int) {
		if err := s.get(ctx, consoletest.OnCall, keys[0]); err != nil {
			lost.add("GET: %v", err)
		}
		if err := s.post(ctx, consoletest.OnCall, keys); err != nil {
			lost.add("POST: %v", err)
		}
		if err := s.callGRPC(ctx, consoletest.OnCall, keys); err != nil {
			lost.add("gRPC: %v", err)
		}
	})
}

// awaitCalls waits until each instance has answered further calls over both protocols, which shows that the proxy takes
// neither instance for dead.
func (s *proxiedService) awaitCalls(t *testing.T) {
	t.Helper()
	for i, p := range s.instances {
		for _, protocol := range []string{"REST", "gRPC"} {
			before := successfulLookups(t, p, protocol)
			require.Eventually(t, func() bool {
				return successfulLookups(t, p, protocol) > before
			}, time.Minute, 100*time.Millisecond, "instance %d gets no %s calls", i+1, protocol)
		}
	}
}

// successfulLookups returns how many FindCoordinators calls the process has answered over the protocol.
func successfulLookups(t *testing.T, p *process, protocol string) int {
	t.Helper()
	series := fmt.Sprintf(`coordsvc_calls_total{code="OK",method="FindCoordinators",protocol=%q}`, protocol)
	return p.adminNumber(t, "/metrics", regexp.QuoteMeta(series)+` (\d+)`)
}

func (s *proxiedService) get(ctx context.Context, token, key string) error {
	body, err := s.callREST(ctx, token, http.MethodGet, "/v1/coordinators/GROUP/"+key, nil)
	if err != nil {
		return err
	}
	var resp coordsvcv1.GetCoordinatorResponse
	if err := protojson.Unmarshal(body, &resp); err != nil {
		return err
	}
	return allFound([]string{key}, resp.GetResult())
}

func (s *proxiedService) post(ctx context.Context, token string, keys []string) error {
	request, err := protojson.Marshal(&coordsvcv1.FindCoordinatorsRequest{Keys: keys})
	if err != nil {
		return err
	}
	body, err := s.callREST(ctx, token, http.MethodPost, "/v1/coordinators:find", request)
	if err != nil {
		return err
	}
	var resp coordsvcv1.FindCoordinatorsResponse
	if err := protojson.Unmarshal(body, &resp); err != nil {
		return err
	}
	return allFound(keys, resp.GetResults()...)
}

// callREST returns the body of the response, or an error if the status is not 200.
func (s *proxiedService) callREST(ctx context.Context, token, method, path string, request []byte) ([]byte, error) {
	req, err := http.NewRequestWithContext(ctx, method, s.restURL+path, bytes.NewReader(request))
	if err != nil {
		return nil, err
	}
	req.Header.Set("Authorization", "Bearer "+token)
	req.Header.Set("Content-Type", "application/json")
	resp, err := s.restClient.Do(req)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if resp.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("status %d: %q", resp.StatusCode, body)
	}
	return body, err
}

func (s *proxiedService) callGRPC(ctx context.Context, token string, keys []string) error {
	ctx = metadata.AppendToOutgoingContext(ctx, "authorization", "Bearer "+token)
	resp, err := coordsvcv1.NewCoordinatorServiceClient(s.channel).FindCoordinators(ctx, &coordsvcv1.FindCoordinatorsRequest{Keys: keys})
	if err != nil {
		return err
	}
	return allFound(keys, resp.GetResults()...)
}

// allFound returns an error unless the results have a coordinator for each key.
func allFound(keys []string, results ...*coordsvcv1.CoordinatorResult) error {
	if len(results) != len(keys) {
		return fmt.Errorf("%d results for %d keys", len(results), len(keys))
	}
	for i, result := range results {
		if result.GetKey() != keys[i] || result.GetCoordinator() == nil {
			return fmt.Errorf("the result for %s is %v", keys[i], result)
		}
	}
	return nil
}
