package kafkatest

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"time"
)

const (
	signalStop     = syscall.SIGTERM
	signalPause    = syscall.SIGSTOP
	signalContinue = syscall.SIGCONT
)

// childAttr puts a child in its own process group, so that Ctrl-C in a terminal doesn't reach it and the parent decides
// the shutdown order. It also makes the kernel kill the child when the thread that started it exits, so no broker
// outlives the test binary, even after a panic, a timeout or kill -9.
func childAttr() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
}

// reservePort reserves a free port on 127.0.0.1 by binding a socket that never listens. The broker can still listen on
// that port, because both sockets use SO_REUSEADDR. While the broker is down, connections are refused and the kernel
// doesn't assign the port to another program.
func reservePort() (port int, release func(), err error) {
	fd, err := syscall.Socket(syscall.AF_INET, syscall.SOCK_STREAM|syscall.SOCK_CLOEXEC, 0)
	if err != nil {
		return 0, nil, fmt.Errorf("reserve a port: %w", os.NewSyscallError("socket", err))
	}
	if err := bindLoopback(fd); err != nil {
		syscall.Close(fd)
		return 0, nil, fmt.Errorf("reserve a port: %w", err)
	}
	name, err := syscall.Getsockname(fd)
	if err != nil {
		syscall.Close(fd)
		return 0, nil, fmt.Errorf("reserve a port: %w", os.NewSyscallError("getsockname", err))
	}
	return name.(*syscall.SockaddrInet4).Port, func() { syscall.Close(fd) }, nil
}

func bindLoopback(fd int) error {
	if err := syscall.SetsockoptInt(fd, syscall.SOL_SOCKET, syscall.SO_REUSEADDR, 1); err != nil {
		return os.NewSyscallError("setsockopt", err)
	}
	return os.NewSyscallError("bind", syscall.Bind(fd, &syscall.SockaddrInet4{Addr: [4]byte{127, 0, 0, 1}}))
}

// lockFile waits for an exclusive lock on a file, and holds it until unlock is called.
func lockFile(path string) (unlock func(), err error) {
	f, err := os.OpenFile(path, os.O_CREATE|os.O_RDWR, 0o644)
	if err != nil {
		return nil, err
	}
	if err := syscall.Flock(int(f.Fd()), syscall.LOCK_EX); err != nil {
		f.Close()
		return nil, os.NewSyscallError("flock", err)
	}
	return func() { f.Close() }, nil
}

// awaitPaused waits until SIGSTOP has stopped every thread of a process. A thread on another core keeps running for a
// moment after the signal, and could still answer a request.
func awaitPaused(pid int) error {
	const patience = 10 * time.Second
	for end := time.Now().Add(patience); ; time.Sleep(time.Millisecond) {
		stats, err := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/stat", pid))
		if err != nil {
			return err
		}
		paused := len(stats) > 0
		for _, path := range stats {
			stat, err := os.ReadFile(path)
			if err != nil {
				continue // the thread has ended
			}
			// The thread's state follows the command name, which is in parentheses. See proc(5).
			state := bytes.TrimSpace(stat[bytes.LastIndexByte(stat, ')')+1:])
			paused = paused && len(state) > 0 && state[0] == 'T'
		}
		if paused {
			return nil
		}
		if time.Now().After(end) {
			return fmt.Errorf("process %d still runs %v after it was to pause", pid, patience)
		}
	}
}

// makePipe creates a named pipe.
func makePipe(path string) error { return os.NewSyscallError("mkfifo", syscall.Mkfifo(path, 0o644)) }
