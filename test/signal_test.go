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

// On the first signal, "coordsvc serve" starts to drain, and on a second signal it exits at once. This must also work if
// the process started with SIGINT ignored, which is how a shell script starts its background commands.
func TestServeCommandExitsImmediatelyOnASecondSignal(t *testing.T) {
	for name, end := range map[string]syscall.Signal{"SIGTERM": syscall.SIGTERM, "ignored SIGINT": syscall.SIGINT} {
		t.Run(name, func(t *testing.T) { testSecondSignal(t, end) })
	}
}

func testSecondSignal(t *testing.T, end syscall.Signal) {
	if end == syscall.SIGINT {
		signal.Ignore(end) // child processes inherit the ignored signal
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
			go func() { // keep signaling, because serve ignores a signal that comes right after the first
				for cmd.Process.Signal(end) == nil {
					time.Sleep(200 * time.Millisecond)
				}
			}()
		}
	}
	var exit *exec.ExitError
	require.True(t, errors.As(cmd.Wait(), &exit))
	if end == syscall.SIGINT {
		require.Equal(t, 128+int(end), exit.ExitCode(), "serve must end because of the second signal")
		return
	}
	require.Equal(t, end, exit.Sys().(syscall.WaitStatus).Signal(), "serve must end because of the second signal")
}

// When its terminal closes, "coordsvc serve" gets SIGHUP and shuts down gracefully. Under nohup, which ignores SIGHUP, it
// keeps running.
func TestServeStopsOnSIGHUPExceptUnderNohup(t *testing.T) {
	caught := make(chan os.Signal, 1)
	signal.Notify(caught, syscall.SIGHUP) // if the tests run under nohup, serve must not inherit an ignored SIGHUP
	p := serve(t, []string{"127.0.0.1:1"})
	require.NoError(t, p.cmd.Process.Signal(syscall.SIGHUP))
	select {
	case err := <-p.exited:
		require.NoError(t, err, p.logged())
		p.exited <- err
	case <-time.After(20 * time.Second):
		t.Fatal("serve is still running after SIGHUP")
	}

	signal.Ignore(syscall.SIGHUP) // child processes inherit the ignored signal, as under nohup
	defer signal.Reset(syscall.SIGHUP)
	p = serve(t, []string{"127.0.0.1:1"})
	require.NoError(t, p.cmd.Process.Signal(syscall.SIGHUP))
	select {
	case err := <-p.exited:
		p.exited <- err
		t.Fatal("serve ended although it was started with SIGHUP ignored")
	case <-time.After(time.Second):
	}
}

// The service must keep running if its log collector exits. By default, a Go program dies of SIGPIPE when it writes to a
// standard output or standard error that has no reader left. This test closes the log pipe, and then stops the service,
// which logs its shutdown. A clean exit shows that the service survived that write.
func TestServeShutsDownCleanlyEvenIfItsLogPipeIsClosed(t *testing.T) {
	t.Parallel()
	cmd := command("serve", "--kafka-brokers", "127.0.0.1:1", "--shutdown-drain-delay", "0s",
		"--grpc-address", "127.0.0.1:0", "--http-address", "127.0.0.1:0", "--admin-address", "127.0.0.1:0")
	stderr, err := cmd.StderrPipe()
	require.NoError(t, err)
	require.NoError(t, cmd.Start())
	hung := time.AfterFunc(30*time.Second, func() { _ = cmd.Process.Kill() })
	defer hung.Stop()

	lines := bufio.NewScanner(stderr)
	for !strings.Contains(lines.Text(), "protocol=admin") {
		require.True(t, lines.Scan(), "serve ended before it was listening")
	}
	require.NoError(t, stderr.Close())

	require.NoError(t, cmd.Process.Signal(syscall.SIGTERM))
	require.NoError(t, cmd.Wait())
}

// A command that prints results must die of SIGPIPE when its reader has exited, as other Unix tools do when piped to "head
// -1". This doesn't apply to coordsvc serve.
func TestCommandIsKilledBySIGPIPEWhenStdoutIsABrokenPipe(t *testing.T) {
	reader, writer, err := os.Pipe()
	require.NoError(t, err)
	defer writer.Close()
	require.NoError(t, reader.Close())

	cmd := command("version")
	cmd.Stdout = writer

	require.EqualError(t, cmd.Run(), "signal: broken pipe")
}
