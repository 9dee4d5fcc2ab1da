package main

import (
	"fmt"
	"os"
	"time"

	"golang.org/x/sys/unix"
)

// A preciseTimer fires within about 50 µs of the requested time. [time.Sleep] can be a millisecond late in an idle
// program, because the runtime's poller waits in whole milliseconds.
type preciseTimer struct {
	fd   int
	file *os.File // wraps fd, so that reads use the runtime's poller
}

func newPreciseTimer() (*preciseTimer, error) {
	fd, err := unix.TimerfdCreate(unix.CLOCK_MONOTONIC, unix.TFD_NONBLOCK|unix.TFD_CLOEXEC)
	if err != nil {
		return nil, fmt.Errorf("timerfd: %w", err)
	}
	return &preciseTimer{fd, os.NewFile(uintptr(fd), "timerfd")}, nil
}

func (p *preciseTimer) close() { p.file.Close() }

func (p *preciseTimer) sleepUntil(t time.Time) error {
	left := time.Until(t)
	if left <= 0 {
		return nil
	}
	if err := unix.TimerfdSettime(p.fd, 0, &unix.ItimerSpec{Value: unix.NsecToTimespec(int64(left))}, nil); err != nil {
		return fmt.Errorf("timerfd: %w", err)
	}
	var expirations [8]byte // how many times the timer has fired
	_, err := p.file.Read(expirations[:])
	return err
}
