package main

import (
	"bufio"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// unprivilegedChroot returns attributes that run a process chrooted into the given directory, as the unprivileged user
// 65532. Only the superuser can start such a process.
func unprivilegedChroot(t *testing.T, root string) *syscall.SysProcAttr {
	t.Helper()
	require.Zero(t, os.Geteuid(), "chroot and changing the user need root privileges: run the test with sudo")
	return &syscall.SysProcAttr{
		Chroot:     root,
		Credential: &syscall.Credential{Uid: 65532, Gid: 65532, NoSetGroups: false},
		Setpgid:    true,
	}
}

// runInChroot runs a command as an unprivileged user, chrooted into the given directory. It returns the exit code and
// output.
func runInChroot(t *testing.T, root string, env []string, args ...string) (code int, out string) {
	t.Helper()
	cmd := exec.Command(args[0], args[1:]...)
	cmd.Dir, cmd.Env, cmd.SysProcAttr = "/", env, unprivilegedChroot(t, root)
	text, err := cmd.CombinedOutput()
	if cmd.ProcessState == nil {
		require.NoError(t, err)
	}
	return cmd.ProcessState.ExitCode(), string(text)
}

// A process is an unprivileged, chrooted command that runs in the background. It is killed when the test ends.
type process struct {
	cmd   *exec.Cmd
	lines chan string // from standard output and standard error
	ended chan error
}

func start(t *testing.T, root string, env []string, args ...string) *process {
	t.Helper()
	r, w, err := os.Pipe()
	require.NoError(t, err)
	cmd := exec.Command(args[0], args[1:]...)
	cmd.Dir, cmd.Env, cmd.SysProcAttr = "/", env, unprivilegedChroot(t, root)
	cmd.Stdout, cmd.Stderr = w, w
	require.NoError(t, cmd.Start())
	require.NoError(t, w.Close())
	s := &process{cmd, make(chan string, 1000), make(chan error, 1)}
	go func() {
		for scanner := bufio.NewScanner(r); scanner.Scan(); {
			s.lines <- scanner.Text()
		}
		close(s.lines)
		s.ended <- cmd.Wait()
	}()
	t.Cleanup(func() { _ = cmd.Process.Kill() })
	return s
}

// waitForLine waits for an output line that matches the regular expression, and returns the first capture group.
func (s *process) waitForLine(t *testing.T, expression string) string {
	t.Helper()
	pattern, seen := regexp.MustCompile(expression), []string{}
	deadline := time.After(30 * time.Second)
	for {
		select {
		case line, ok := <-s.lines:
			if !ok {
				require.FailNow(t, "the program ended", "no line matches %s:\n%s", expression, strings.Join(seen, "\n"))
			}
			if found := pattern.FindStringSubmatch(line); found != nil {
				return found[1]
			}
			seen = append(seen, line)
		case <-deadline:
			require.FailNow(t, "timeout", "no line matches %s:\n%s", expression, strings.Join(seen, "\n"))
		}
	}
}

// stop sends SIGTERM, as a supervisor would, and checks that the program exits with code 0.
func (s *process) stop(t *testing.T) {
	t.Helper()
	require.NoError(t, s.cmd.Process.Signal(syscall.SIGTERM))
	select {
	case err := <-s.ended:
		require.NoError(t, err, "a normal stop has exit code 0")
	case <-time.After(20 * time.Second):
		require.FailNow(t, "the program did not end")
	}
}

// crash sends SIGQUIT, which ends a Go program in the same way as a panic, and checks the exit status.
func (s *process) crash(t *testing.T, status string) {
	t.Helper()
	require.NoError(t, s.cmd.Process.Signal(syscall.SIGQUIT))
	for range s.lines { // drain the output, because the stack traces don't fit into the channel
	}
	require.ErrorContains(t, <-s.ended, status)
}

// startDemo runs "coordsvc demo", and returns the comma-separated addresses of its simulated brokers.
func startDemo(t *testing.T, root, program string) string {
	t.Helper()
	demo := start(t, root, nil, program, "demo", "--grpc-address", "127.0.0.1:0", "--http-address", "127.0.0.1:0", "--admin-address", "127.0.0.1:0")
	return strings.ReplaceAll(demo.waitForLine(t, `^A simulated Kafka cluster with three brokers is running at (.*)\.$`), " ", "")
}

// freePorts returns environment variables that make coordsvc listen on free ports, and the address of the REST port. The
// ports are on 127.0.0.2, because other tests may take any port of 127.0.0.1 at any time.
func freePorts(t *testing.T) (env []string, rest string) {
	t.Helper()
	addresses := []string{}
	for range 3 {
		listener, err := net.Listen("tcp", "127.0.0.2:0")
		require.NoError(t, err)
		defer listener.Close()
		addresses = append(addresses, listener.Addr().String())
	}
	return []string{
		"COORDSVC_HTTP_ADDRESS=" + addresses[0],
		"COORDSVC_GRPC_ADDRESS=" + addresses[1],
		"COORDSVC_ADMIN_ADDRESS=" + addresses[2],
		"COORDSVC_SHUTDOWN_DRAIN_DELAY=0s",
	}, addresses[0]
}

// waitUntilReady waits until "coordsvc healthcheck --ready" succeeds in the chroot.
func waitUntilReady(t *testing.T, root string, env []string, program string) {
	t.Helper()
	var out string
	require.Eventually(t, func() bool {
		var code int
		code, out = runInChroot(t, root, env, program, "healthcheck", "--ready")
		return code == 0
	}, 30*time.Second, 200*time.Millisecond, "the service is not ready")
	require.NotEmpty(t, out)
}

// cloneCheckout clones src's commit into a directory whose name differs from src's, and changes into that directory.
func cloneCheckout(t *testing.T, src *checkout) *checkout {
	t.Helper()
	changed, err := output(src.dir, "git", "status", "--porcelain")
	require.NoError(t, err)
	require.Empty(t, changed, "commit your changes first, because a release comes from a commit")
	dir := filepath.Join(t.TempDir(), "a-folder-with-another-name")
	_, err = output("", "git", "clone", "-q", src.dir, dir)
	require.NoError(t, err)
	t.Chdir(dir)
	other, err := openCheckout()
	require.NoError(t, err)
	require.Equal(t, src.commit, other.commit)
	return other
}

// tool returns the path of a command. If the command is missing, the test fails and says which Debian package to install.
func tool(t *testing.T, name, debian string) string {
	t.Helper()
	path, err := exec.LookPath(name)
	require.NoError(t, err, "the test needs %s; install Debian's package %s", name, debian)
	return path
}

// shell runs a command and returns its standard output and standard error.
func shell(t *testing.T, args ...string) string {
	t.Helper()
	out, err := exec.Command(args[0], args[1:]...).CombinedOutput()
	require.NoError(t, err, "%s:\n%s", strings.Join(args, " "), out)
	return string(out)
}

func readAll(t *testing.T, r io.Reader) []byte {
	t.Helper()
	data, err := io.ReadAll(r)
	require.NoError(t, err)
	return data
}
