//go:build !linux

package kafkatest

import (
	"errors"
	"net"
	"os"
	"syscall"
)

// Tests with real Kafka are meant for Linux, where CI runs. Brokers start on other systems too, with these limits: they
// outlive a killed test binary, their ports are not reserved, concurrent test runs may download the same jars twice,
// and Windows cannot pause a broker.
const (
	signalStop     = syscall.SIGTERM
	signalPause    = syscall.Signal(17) // SIGSTOP on macOS and the BSDs
	signalContinue = syscall.Signal(19) // SIGCONT on macOS and the BSDs
)

func childAttr() *syscall.SysProcAttr { return nil }

func reservePort() (port int, release func(), err error) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return 0, nil, err
	}
	defer l.Close()
	return l.Addr().(*net.TCPAddr).Port, func() {}, nil
}

func lockFile(path string) (unlock func(), err error) {
	f, err := os.OpenFile(path, os.O_CREATE|os.O_RDWR, 0o644)
	if err != nil {
		return nil, err
	}
	return func() { f.Close() }, nil
}

func awaitPaused(int) error { return nil }

func makePipe(string) error { return errors.New("blocking a broker on a named pipe needs Linux") }
