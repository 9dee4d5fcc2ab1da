package test

import (
	"bufio"
	"errors"
	"os"
	"os/exec"
	"os/signal"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// TestSecondSignal: the first one drains, the second one does not wait for that, also where SIGINT
// was ignored at the start, as shells have it for what a script runs in the background.
func TestSecondSignal(t *testing.T) {
	for name, end := range map[string]syscall.Signal{"SIGTERM": syscall.SIGTERM, "ignored SIGINT": syscall.SIGINT} {
		t.Run(name, func(t *testing.T) { testSecondSignal(t, end) })
	}
}

func testSecondSignal(t *testing.T, end syscall.Signal) {
	if end == syscall.SIGINT {
		signal.Ignore(end) // what is started from now on inherits it
		defer signal.Reset(end)
	}
	cmd := command("serve", "--kafka-brokers", "127.0.0.1:1", "--shutdown-drain-delay", "5m",
		"--grpc-address", "127.0.0.1:0", "--http-address", "127.0.0.1:0", "--admin-address", "127.0.0.1:0")
	stderr, err := cmd.StderrPipe()
	require.NoError(t, err)
	require.NoError(t, cmd.Start())
	hung := time.AfterFunc(30*time.Second, func() { _ = cmd.Process.Kill() })
	defer hung.Stop()

	for lines := bufio.NewScanner(stderr); lines.Scan(); {
		switch text := lines.Text(); {
		case strings.Contains(text, "protocol=admin"):
			require.NoError(t, cmd.Process.Signal(end))
		case strings.Contains(text, "the readiness check now fails"):
			go func() { // one that comes while the first is still being handled counts for nothing
				for cmd.Process.Signal(end) == nil {
					time.Sleep(200 * time.Millisecond)
				}
			}()
		}
	}
	var exit *exec.ExitError
	require.True(t, errors.As(cmd.Wait(), &exit))
	if end == syscall.SIGINT {
		require.Equal(t, 128+int(end), exit.ExitCode(), "it ended otherwise")
		return
	}
	require.Equal(t, end, exit.Sys().(syscall.WaitStatus).Signal(), "it ended otherwise")
}

// TestTerminalCloses: serve drains as for SIGTERM, unless nohup keeps it running.
func TestTerminalCloses(t *testing.T) {
	caught := make(chan os.Signal, 1)
	signal.Notify(caught, syscall.SIGHUP) // the tests may run under nohup themselves
	p := serve(t, []string{"127.0.0.1:1"})
	require.NoError(t, p.cmd.Process.Signal(syscall.SIGHUP))
	select {
	case err := <-p.exited:
		require.NoError(t, err, p.logged())
		p.exited <- err
	case <-time.After(20 * time.Second):
		t.Fatal("serve goes on after SIGHUP")
	}

	signal.Ignore(syscall.SIGHUP) // what it starts from now on inherits
	defer signal.Reset(syscall.SIGHUP)
	p = serve(t, []string{"127.0.0.1:1"})
	require.NoError(t, p.cmd.Process.Signal(syscall.SIGHUP))
	select {
	case err := <-p.exited:
		p.exited <- err
		t.Fatal("serve ended although nohup keeps SIGHUP from it")
	case <-time.After(time.Second):
	}
}
