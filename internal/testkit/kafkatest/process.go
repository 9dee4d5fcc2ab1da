package kafkatest

import (
	"fmt"
	"io"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"time"
)

// process is a child process: a JVM or the KDC.
type process struct {
	name    string // "broker 1 of Kafka 4.4.0"
	log     string // the file that receives its output
	process *os.Process
	begin   int64 // the offset in the log where this run's output starts
	started time.Time
	exited  chan struct{}
	err     error // the result of Wait; valid once the exited channel is closed
}

// startProcess starts a program and appends its output to a log file.
func startProcess(name, log, dir string, argv []string) (*process, error) {
	out, err := os.OpenFile(log, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		return nil, fmt.Errorf("start %s: %w", name, err)
	}
	begin, err := out.Seek(0, io.SeekEnd)
	if err != nil {
		out.Close()
		return nil, fmt.Errorf("start %s: %w", name, err)
	}
	cmd := exec.Command(argv[0], argv[1:]...)
	cmd.Dir, cmd.Stdout, cmd.Stderr, cmd.SysProcAttr = dir, out, out, childAttr()
	p := &process{name: name, log: log, begin: begin, started: time.Now(), exited: make(chan struct{})}
	started := make(chan error)
	go func() {
		// The kernel kills the child when this thread exits (see childAttr), so keep the thread until the child has
		// exited.
		runtime.LockOSThread()
		defer runtime.UnlockOSThread()
		defer out.Close()
		if err := cmd.Start(); err != nil {
			started <- fmt.Errorf("start %s: %w", name, err)
			return
		}
		p.process = cmd.Process
		started <- nil
		p.err = cmd.Wait()
		close(p.exited)
	}()
	if err := <-started; err != nil {
		return nil, err
	}
	return p, nil
}

// said returns nil if the process has written the given text to its log.
func (p *process) said(text string) error {
	log, err := os.ReadFile(p.log)
	if err != nil {
		return err
	}
	if !strings.Contains(string(log[p.begin:]), text) {
		return fmt.Errorf("it has not printed %q yet", text)
	}
	return nil
}

func (p *process) running() bool {
	select {
	case <-p.exited:
		return false
	default:
		return true
	}
}

// kill kills the process, even if it is paused, and waits for it to exit.
func (p *process) kill() {
	p.process.Kill()
	<-p.exited
}

// stop resumes the process in case it is paused, and sends SIGTERM (signalStop is not SIGSTOP). If the process is still
// running after the grace period, stop kills it and returns an error.
func (p *process) stop(grace time.Duration) error {
	p.process.Signal(signalContinue)
	p.process.Signal(signalStop)
	select {
	case <-p.exited:
		return nil
	case <-time.After(grace):
		p.kill()
		return fmt.Errorf("%s did not stop within %v and was killed", p.name, grace)
	}
}

func (p *process) signal(s os.Signal) error {
	if err := p.process.Signal(s); err != nil {
		return fmt.Errorf("%v to %s: %w", s, p.name, err)
	}
	return nil
}

// failure returns the error for a process that failed or exited unexpectedly.
func (p *process) failure() error {
	return fmt.Errorf("%s ended (%w); from %s:\n%s", p.name, p.err, p.log, p.logExcerpt())
}

// logExcerpt returns the first few errors in the process's log, followed by the log's last lines.
func (p *process) logExcerpt() string {
	const troubles, end = 8, 10
	log, err := os.ReadFile(p.log)
	if err != nil {
		return err.Error()
	}
	lines := strings.Split(strings.TrimSpace(string(log[p.begin:])), "\n")
	rest := max(0, len(lines)-end)
	var told []string
	for _, line := range lines[:rest] {
		if len(told) < troubles && isTrouble(line) {
			told = append(told, line)
		}
	}
	return strings.Join(append(told, lines[rest:]...), "\n")
}

func isTrouble(line string) bool {
	for _, word := range []string{" ERROR ", " FATAL ", "Exception", "Caused by"} {
		if strings.Contains(line, word) {
			return true
		}
	}
	return false
}
