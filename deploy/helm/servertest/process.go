//go:build linux

package servertest

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"time"
)

// fewCollections makes a Go program collect garbage less often, so that it uses less CPU time but more memory.
const fewCollections = "GOGC=400"

// process is one running program of a control plane.
type process struct {
	name   string
	log    string // the path of the file with the program's output
	cmd    *exec.Cmd
	exited chan struct{}
}

// startProcess runs a program, whose output goes to NAME.log in dir.
func startProcess(dir, program string, args ...string) (*process, error) {
	name := filepath.Base(program)
	p := &process{name: name, log: filepath.Join(dir, name+".log"), cmd: exec.Command(program, args...), exited: make(chan struct{})}
	out, err := os.Create(p.log)
	if err != nil {
		return nil, fmt.Errorf("start %s: %w", name, err)
	}

	p.cmd.Dir, p.cmd.Stdout, p.cmd.Stderr = dir, out, out
	p.cmd.Env = append(os.Environ(), fewCollections)
	// The child gets its own process group, so that Ctrl-C in a terminal doesn't reach it, and we can stop the programs
	// in order. Pdeathsig makes the kernel kill the child when the thread that started it ends, so the child never
	// outlives the test.
	p.cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}

	started := make(chan error)
	go func() {
		runtime.LockOSThread() // because of Pdeathsig, this thread must live as long as the child
		defer runtime.UnlockOSThread()
		defer out.Close()
		err := p.cmd.Start()
		started <- err
		if err == nil {
			p.cmd.Wait()
			close(p.exited)
		}
	}()
	if err := <-started; err != nil {
		return nil, fmt.Errorf("start %s: %w", name, err)
	}
	return p, nil
}

// stop sends the program SIGTERM, and kills it if it is still running after the grace period.
func (p *process) stop(grace time.Duration) {
	p.cmd.Process.Signal(syscall.SIGTERM)
	select {
	case <-p.exited:
	case <-time.After(grace):
		p.cmd.Process.Kill()
		<-p.exited
	}
}

// ended returns nil while the program is running. After that, it returns an error with the exit status and the end of
// the log.
func (p *process) ended() error {
	select {
	case <-p.exited:
		return fmt.Errorf("%s ended, %v; the end of %s:\n%s", p.name, p.cmd.ProcessState, p.log, lastLines(p.log, 10))
	default:
		return nil
	}
}

func lastLines(file string, n int) string {
	text, err := os.ReadFile(file)
	if err != nil {
		return err.Error()
	}
	lines := strings.Split(strings.TrimSpace(string(text)), "\n")
	return strings.Join(lines[max(0, len(lines)-n):], "\n")
}

// reservePort reserves a free port of 127.0.0.1, by binding a socket that never listens. Thanks to SO_REUSEADDR, a Go
// program can still listen on that port, and gets all its connections.
func reservePort() (port int, release func(), err error) {
	fd, err := syscall.Socket(syscall.AF_INET, syscall.SOCK_STREAM|syscall.SOCK_CLOEXEC, 0)
	if err != nil {
		return 0, nil, os.NewSyscallError("socket", err)
	}
	release = func() { syscall.Close(fd) }
	port, err = bindLoopback(fd)
	if err != nil {
		release()
		return 0, nil, err
	}
	return port, release, nil
}

func bindLoopback(fd int) (port int, err error) {
	if err := syscall.SetsockoptInt(fd, syscall.SOL_SOCKET, syscall.SO_REUSEADDR, 1); err != nil {
		return 0, os.NewSyscallError("setsockopt", err)
	}
	if err := syscall.Bind(fd, &syscall.SockaddrInet4{Addr: [4]byte{127, 0, 0, 1}}); err != nil {
		return 0, os.NewSyscallError("bind", err)
	}
	name, err := syscall.Getsockname(fd)
	if err != nil {
		return 0, os.NewSyscallError("getsockname", err)
	}
	return name.(*syscall.SockaddrInet4).Port, nil
}
