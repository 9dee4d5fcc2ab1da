package test

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/internal/testkit/testenv"
)

// program is the path of the coordsvc binary, which TestMain builds once for all tests.
var program string

func TestMain(m *testing.M) {
	_ = flag.Set("test.parallel", "6") // run 6 tests at once by default, because many of them mostly wait for coordsvc
	os.Exit(func() int {
		dir, err := os.MkdirTemp("", "coordsvc-test-")
		if err != nil {
			panic(err)
		}
		defer os.RemoveAll(dir)
		// The tests' home directory is kept between runs, but the commands' ZooKeeper backoff must not be.
		if err := os.Setenv("XDG_CACHE_HOME", filepath.Join(dir, "cache")); err != nil {
			panic(err)
		}
		program = filepath.Join(dir, "coordsvc")
		if out, err := buildProgram(program, buildFlags...); err != nil {
			fmt.Fprintf(os.Stderr, "cannot build coordsvc: %v\n%s", err, out)
			return 1
		}
		return m.Run()
	}())
}

// buildProgram builds coordsvc into the file at path, and returns the compiler's output.
func buildProgram(path string, flags ...string) ([]byte, error) {
	args := slices.Concat([]string{"build", "-ldflags=-s -w"}, flags, []string{"-o", path, "../cmd/coordsvc"})
	return testenv.Tool(context.Background(), "go", args...).CombinedOutput()
}

// callTimeoutEnv gives each call enough time to finish on a slow machine. The full run keeps coordsvc's default, because
// some of its tests check that calls succeed within that time. A test that waits for a timeout should set its own.
func callTimeoutEnv() []string {
	if testenv.InFullRun() {
		return nil
	}
	return []string{"COORDSVC_LOOKUP_DEFAULT_TIMEOUT=30s"}
}

// command prepares to run coordsvc. It removes the test's COORDSVC_ variables from the environment, because coordsvc would
// reject variables like COORDSVC_TEST_CHROMIUM as unknown settings.
func command(args ...string) *exec.Cmd {
	cmd := exec.Command(program, args...)
	cmd.Env = slices.DeleteFunc(os.Environ(), func(v string) bool { return strings.HasPrefix(v, "COORDSVC_") })
	cmd.Env = append(cmd.Env, callTimeoutEnv()...)
	return cmd
}

// requirePrograms skips the test unless the programs are installed.
func requirePrograms(t *testing.T, names ...string) {
	t.Helper()
	for _, name := range names {
		if _, err := exec.LookPath(name); err != nil {
			t.Skipf("this test needs %s", name)
		}
	}
}

// A process is a running coordsvc.
type process struct {
	cmd *exec.Cmd
	// addresses has the address of each listener, under the keys "gRPC", "REST" and "admin".
	addresses map[string]string
	exited    chan error

	log testenv.Buffer
}

// serve starts "coordsvc serve" on free ports, and returns once the process is listening. The process is stopped when the
// test ends, and the test fails if the process doesn't exit cleanly or has logged a data race.
func serve(t testing.TB, bootstrap []string, flags ...string) *process {
	t.Helper()
	if bootstrap != nil {
		flags = append([]string{"--kafka-brokers", strings.Join(bootstrap, ",")}, flags...)
	}
	args := append([]string{"serve", "--grpc-address", "127.0.0.1:0", "--http-address", "127.0.0.1:0", "--admin-address", "127.0.0.1:0",
		"--log-format", "json", "--shutdown-drain-delay", "0s"}, flags...)

	p := &process{cmd: command(args...), addresses: map[string]string{}, exited: make(chan error, 1)}
	stderr, err := p.cmd.StderrPipe()
	require.NoError(t, err)
	require.NoError(t, p.cmd.Start())
	listening := make(chan struct{})
	go p.follow(stderr, listening)
	t.Cleanup(func() { p.stop(t) })

	select {
	case <-listening:
	case err := <-p.exited:
		p.exited <- err
		t.Fatalf("coordsvc serve ended: %v\n%s", err, p.logged())
	case <-time.After(time.Minute):
		t.Fatalf("coordsvc serve is not listening after a minute\n%s", p.logged())
	}
	return p
}

// follow copies the process's log to p.log, except for the lines about individual calls, and takes the listeners'
// addresses from the log. It closes the listening channel once all three addresses are known.
func (p *process) follow(stderr io.Reader, listening chan<- struct{}) {
	lines := bufio.NewScanner(stderr)
	lines.Buffer(nil, 1<<20)
	for lines.Scan() {
		var line struct{ Msg, Protocol, Address string }
		_ = json.Unmarshal(lines.Bytes(), &line)
		if strings.HasPrefix(line.Msg, "call") {
			continue // one line per call would drown out the rest of the log
		}
		fmt.Fprintln(&p.log, lines.Text())
		if line.Msg == "listening" {
			p.addresses[line.Protocol] = line.Address
			if len(p.addresses) == 3 {
				close(listening)
			}
		}
	}
	p.exited <- p.cmd.Wait()
}

func (p *process) logged() string { return p.log.String() }

func (p *process) stop(t testing.TB) {
	t.Helper()
	_ = p.cmd.Process.Signal(syscall.SIGTERM)
	select {
	case err := <-p.exited:
		if err != nil {
			t.Errorf("coordsvc serve ended with %v\n%s", err, p.logged())
		}
		p.exited <- err
	case <-time.After(time.Minute):
		_ = p.cmd.Process.Kill()
		t.Errorf("coordsvc serve did not stop\n%s", p.logged())
	}
	if strings.Contains(p.logged(), "DATA RACE") {
		t.Errorf("data race in coordsvc serve\n%s", p.logged())
	}
}

// ready waits until /readyz returns 200.
func (p *process) ready(t testing.TB) {
	t.Helper()
	require.Eventually(t, func() bool {
		resp, err := http.Get("http://" + p.addresses["admin"] + "/readyz")
		if err != nil {
			return false
		}
		defer resp.Body.Close()
		return resp.StatusCode == http.StatusOK
	}, time.Minute, 20*time.Millisecond, "not ready\n%s", p.logged())
}

// adminNumber fetches a page from the admin port, and returns the number that the pattern's first group captures.
func (p *process) adminNumber(t testing.TB, page, pattern string) int {
	t.Helper()
	resp, err := http.Get("http://" + p.addresses["admin"] + page)
	require.NoError(t, err)
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	require.NoError(t, err)
	match := regexp.MustCompile(pattern).FindSubmatch(text)
	require.NotNil(t, match, "%s", text)
	n, err := strconv.Atoi(string(match[1]))
	require.NoError(t, err)
	return n
}

// A row is the lookup result for one key, in a form that is the same for gRPC, REST and the command line.
type row struct {
	Key    string
	Node   int32
	Addr   string
	Reason string
}

// client returns a gRPC client for the process.
func (p *process) client(t testing.TB) coordsvcv1.CoordinatorServiceClient {
	t.Helper()
	conn, err := grpc.NewClient(p.addresses["gRPC"], grpc.WithTransportCredentials(insecure.NewCredentials()))
	require.NoError(t, err)
	t.Cleanup(func() { conn.Close() })
	return coordsvcv1.NewCoordinatorServiceClient(conn)
}

// A question describes a lookup of keys of one type. The cluster and timeout fields are optional.
type question struct {
	cluster string
	keyType coordsvcv1.KeyType
	keys    []string
	timeout time.Duration
}

func (q question) request() *coordsvcv1.FindCoordinatorsRequest {
	req := &coordsvcv1.FindCoordinatorsRequest{Cluster: q.cluster, KeyType: q.keyType, Keys: q.keys}
	if q.timeout > 0 {
		req.Timeout = durationpb.New(q.timeout)
	}
	return req
}

func (q question) send(t testing.TB, client coordsvcv1.CoordinatorServiceClient) *coordsvcv1.FindCoordinatorsResponse {
	t.Helper()
	resp, err := client.FindCoordinators(context.Background(), q.request())
	require.NoError(t, err)
	return resp
}

// post sends the lookup to the process over REST.
func (q question) post(p *process) (*http.Response, error) {
	body, err := protojson.Marshal(q.request())
	if err != nil {
		return nil, err
	}
	return http.Post("http://"+p.addresses["REST"]+"/v1/coordinators:find", "application/json", bytes.NewReader(body))
}

// An asker runs lookups through one of coordsvc's interfaces: gRPC, REST or the command line.
type asker struct {
	name string
	ask  func(t testing.TB, q question) []row
}

// askers returns three ways to look up keys: over gRPC, over REST, and on the command line. The first two call the service
// p. The command connects directly to Kafka, using bootstrap and flags.
func askers(t testing.TB, p *process, bootstrap []string, flags ...string) []asker {
	t.Helper()
	client := p.client(t)
	return []asker{
		{"gRPC", func(t testing.TB, q question) []row {
			t.Helper()
			return rowsOf(t, q.send(t, client))
		}},
		{"REST", func(t testing.TB, q question) []row {
			t.Helper()
			resp, err := q.post(p)
			require.NoError(t, err)
			return rowsOf(t, decode(t, resp))
		}},
		{"command line", func(t testing.TB, q question) []row {
			t.Helper()
			return rowsOf(t, q.run(t, bootstrap, flags))
		}},
	}
}

// run does the lookup with "coordsvc lookup". It passes up to 100 keys as arguments, and longer lists on standard input.
func (q question) run(t testing.TB, bootstrap, flags []string) *coordsvcv1.FindCoordinatorsResponse {
	t.Helper()
	where := []string{"--kafka-brokers", strings.Join(bootstrap, ",")}
	if q.cluster != "" {
		where = []string{"--cluster", q.cluster}
	}
	args := append([]string{"lookup", where[0], where[1], "-t", strings.ToLower(q.keyType.String()), "-o", "json"}, flags...)
	if q.timeout > 0 {
		args = append(args, "--timeout", q.timeout.String())
	}

	cmd := command(append(append(slices.Clone(args), "--"), q.keys...)...)
	if len(q.keys) > 100 {
		cmd = command(append(args, "-")...)
		cmd.Stdin = strings.NewReader(strings.Join(q.keys, "\n") + "\n")
	}

	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if code := cmd.ProcessState.ExitCode(); code != 0 && code != 1 {
		t.Fatalf("coordsvc lookup: %v\n%s", err, stderr.String())
	}

	resp := new(coordsvcv1.FindCoordinatorsResponse)
	require.NoError(t, protojson.Unmarshal(out, resp), "%s", out)
	return resp
}

// getOne looks up the first key of q with GET /v1/coordinators/TYPE/KEY. It returns the HTTP status, the result and the
// body.
func getOne(t testing.TB, p *process, q question) (int, *coordsvcv1.CoordinatorResult, string) {
	t.Helper()
	where := "http://" + p.addresses["REST"] + "/v1/coordinators/" + q.keyType.String() + "/" + url.PathEscape(q.keys[0])
	if q.timeout > 0 {
		where += "?timeout=" + q.timeout.String()
	}
	resp, err := http.Get(where)
	require.NoError(t, err)
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	require.NoError(t, err)
	var got coordsvcv1.GetCoordinatorResponse
	if resp.StatusCode == http.StatusOK {
		require.NoError(t, protojson.Unmarshal(body, &got), "%s", body)
	}
	return resp.StatusCode, got.GetResult(), string(body)
}

func decode(t testing.TB, resp *http.Response) *coordsvcv1.FindCoordinatorsResponse {
	t.Helper()
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	require.NoError(t, err)
	require.Equal(t, http.StatusOK, resp.StatusCode, "%s", body)
	m := new(coordsvcv1.FindCoordinatorsResponse)
	require.NoError(t, protojson.Unmarshal(body, m))
	return m
}

func rowsOf(t testing.TB, resp *coordsvcv1.FindCoordinatorsResponse) []row {
	t.Helper()
	rows := make([]row, len(resp.GetResults()))
	failed := 0
	for i, r := range resp.GetResults() {
		rows[i] = row{Key: r.GetKey()}
		if e := r.GetError(); e != nil {
			rows[i].Reason = e.GetReason()
			failed++
			continue
		}
		c := r.GetCoordinator()
		rows[i].Node, rows[i].Addr = c.GetNodeId(), fmt.Sprintf("%s:%d", c.GetHost(), c.GetPort())
	}
	require.EqualValues(t, failed, resp.GetFailed())
	return rows
}
