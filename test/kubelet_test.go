//go:build linux

package test

import (
	"cmp"
	"context"
	"io"
	"net"
	"os"
	"os/exec"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/goccy/go-yaml"
	"github.com/stretchr/testify/require"
)

const (
	probePage = "../docs/startup-probe.md"
	// These two addresses appear in the script in docs/startup-probe.md. They have a slash before the port, because the
	// script connects through bash's /dev/tcp/host/port.
	coordsvcOnPage = "coordsvc.kafka-tools.svc/8080"
	brokerOnPage   = "127.0.0.1/9092"
	// probeScriptTimeout is how long the script in docs/startup-probe.md waits for the cluster to become healthy.
	probeScriptTimeout = 600 * time.Second
	// probeEventTimeout is how long a test waits for the probe to pass or to see an expected text. Keep it shorter than
	// probeScriptTimeout. Otherwise a test could pass just because the script gave up waiting for a healthy cluster.
	probeEventTimeout = 3 * time.Minute
)

var yamlBlock = regexp.MustCompile("(?s)```yaml\n(.*?)```")

// A startupProbe holds the script from docs/startup-probe.md, and the settings that tell a kubelet how to run it.
type startupProbe struct {
	initialDelay, timeout, period time.Duration
	failureThreshold              int
	script                        string
}

// probeFromPage reads the probe from docs/startup-probe.md, and points it at the given coordsvc service and broker. Both
// addresses have the form host:port.
func probeFromPage(t *testing.T, coordsvc, broker string) startupProbe {
	t.Helper()
	requirePrograms(t, "bash", "timeout", "grep")
	page, err := os.ReadFile(probePage)
	require.NoError(t, err)
	block := yamlBlock.FindSubmatch(page)
	require.NotNil(t, block, "the page has no YAML")

	var container struct {
		Probe struct {
			InitialDelay     int `yaml:"initialDelaySeconds"`
			Timeout          int `yaml:"timeoutSeconds"`
			Period           int `yaml:"periodSeconds"`
			FailureThreshold int `yaml:"failureThreshold"`
			Exec             struct{ Command []string }
		} `yaml:"startupProbe"`
	}
	require.NoError(t, yaml.UnmarshalWithOptions(block[1], &container, yaml.Strict()))
	spec := container.Probe
	require.Len(t, spec.Exec.Command, 3)
	require.Equal(t, []string{"bash", "-c"}, spec.Exec.Command[:2])

	return startupProbe{ // fields that the YAML omits get Kubernetes' defaults
		initialDelay:     time.Duration(spec.InitialDelay) * time.Second,
		timeout:          time.Duration(cmp.Or(spec.Timeout, 1)) * time.Second,
		period:           time.Duration(cmp.Or(spec.Period, 10)) * time.Second,
		failureThreshold: cmp.Or(spec.FailureThreshold, 3),
		script:           withAddresses(t, spec.Exec.Command[2], coordsvc, broker),
	}
}

func withAddresses(t *testing.T, script, coordsvc, broker string) string {
	t.Helper()
	script = replaceInScript(t, script, brokerOnPage, devTCP(broker))
	return replaceInScript(t, script, coordsvcOnPage, devTCP(coordsvc))
}

func devTCP(addr string) string { return strings.Replace(addr, ":", "/", 1) }

// replaceInScript replaces a text, such as an example address, in a script from the documentation. It fails the test if
// the text is missing. Without that check, an edit to the documentation could leave an example address in the script, and
// the test would connect to it.
func replaceInScript(t *testing.T, script, text, replacement string) string {
	t.Helper()
	require.Contains(t, script, text)
	return strings.ReplaceAll(script, text, replacement)
}

// withoutPauses returns a probe that starts at once and repeats its checks quickly.
func (p startupProbe) withoutPauses(t *testing.T) startupProbe {
	t.Helper()
	p.initialDelay = 0
	p.period = 0
	p.script = replaceInScript(t, p.script, "sleep 3", "sleep 0.05")
	return p
}

// withTimer returns a copy of the probe whose script gives up waiting for a healthy cluster after the given duration. The
// kubelet's timeout for the probe is shortened by the same amount as the script's.
func (p startupProbe) withTimer(t *testing.T, timer time.Duration) startupProbe {
	t.Helper()
	asCommand := func(d time.Duration) string { return "timeout " + strconv.FormatFloat(d.Seconds(), 'f', -1, 64) + " " }
	p.script = replaceInScript(t, p.script, asCommand(probeScriptTimeout), asCommand(timer))
	p.timeout -= probeScriptTimeout - timer
	return p
}

// A probeRun is a simulated kubelet that runs the startup probe of one container.
type probeRun struct {
	t      *testing.T
	output transcript
	ended  chan struct{}
	// Read the next two fields only after the channel "ended" is closed.
	passed   bool
	failures int
}

// start runs the probe in the background, and returns at once. The probe repeats until it passes, it reaches its failure
// threshold, or the test ends.
func (p startupProbe) start(t *testing.T) *probeRun {
	run := &probeRun{t: t, ended: make(chan struct{})}
	t.Cleanup(func() { <-run.ended })
	go func() {
		defer close(run.ended)
		for pause := p.initialDelay; run.failures < p.failureThreshold; pause = p.period {
			select {
			case <-t.Context().Done():
				return
			case <-time.After(pause):
			}
			if p.attempt(t.Context(), &run.output) == nil {
				run.passed = true
				return
			}
			run.failures++
		}
	}()
	return run
}

// attempt runs the script once. Like a container runtime, it also waits for the script's children to close their output.
func (p startupProbe) attempt(ctx context.Context, output io.Writer) error {
	ctx, cancel := context.WithTimeout(ctx, p.timeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, "bash", "-c", p.script)
	cmd.Stdout = output
	cmd.Stderr = output
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	cmd.Cancel = func() error { return killSession(cmd.Process.Pid) }
	err := cmd.Run()
	return cmp.Or(ctx.Err(), err)
}

// killSession kills a script with all its children. Killing its process group is not enough, because the timeout
// command starts another group.
func killSession(leader int) error {
	_ = syscall.Kill(-leader, syscall.SIGKILL) // first, so that the script starts no more children
	entries, err := os.ReadDir("/proc")
	for _, entry := range entries {
		pid, _ := strconv.Atoi(entry.Name())
		session, _, _ := syscall.RawSyscall(syscall.SYS_GETSID, uintptr(pid), 0, 0)
		if pid > 0 && int(session) == leader {
			_ = syscall.Kill(pid, syscall.SIGKILL)
			_ = syscall.Kill(-pid, syscall.SIGKILL)
		}
	}
	return err
}

// requirePasses waits for the startup probe to end, and fails the test unless the probe passed.
func (r *probeRun) requirePasses() {
	r.t.Helper()
	select {
	case <-r.ended:
		require.True(r.t, r.passed, "the kubelet would kill the broker\n%s", &r.output)
	case <-time.After(probeEventTimeout):
		r.t.Fatalf("the probe did not pass\n%s", &r.output)
	}
}

// requireWaitsFor waits until the text has appeared in the log the given number of times, counting from now. It fails the
// test if the probe ends first, or if the wait takes longer than probeEventTimeout.
func (r *probeRun) requireWaitsFor(log *transcript, text string, times int) {
	r.t.Helper()
	want := log.count(text) + times
	giveUp := time.After(probeEventTimeout)
	for log.count(text) < want {
		select {
		case <-r.ended:
			r.t.Fatalf("the probe ended, but it should have waited because of %s\n%s", text, log)
		case <-giveUp:
			r.t.Fatalf("the probe did not see %s\n%s", text, log)
		case <-time.After(10 * time.Millisecond):
		}
	}
}

// A transcript collects text that one goroutine writes while another reads it.
type transcript struct {
	mu   sync.Mutex
	text []byte
}

func (l *transcript) Write(text []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.text = append(l.text, text...)
	return len(text), nil
}

func (l *transcript) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return string(l.text)
}

func (l *transcript) count(text string) int { return strings.Count(l.String(), text) }

// recordResponses starts a TCP proxy in front of the service's REST port, and returns the proxy's address. The proxy adds
// each response to the transcript before it passes the response on.
func recordResponses(t *testing.T, service *process) (addr string, responses *transcript) {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	t.Cleanup(func() { listener.Close() })

	responses = new(transcript)
	forward := func(caller net.Conn) {
		defer caller.Close()
		server, err := net.Dial("tcp", service.addresses["REST"])
		if err != nil {
			return
		}
		defer server.Close()
		go io.Copy(server, caller)
		response, _ := io.ReadAll(server)
		responses.Write(response)
		caller.Write(response)
	}

	go func() {
		for {
			caller, err := listener.Accept()
			if err != nil {
				return
			}
			go forward(caller)
		}
	}()
	return listener.Addr().String(), responses
}
