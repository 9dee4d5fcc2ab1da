// Command coordsvc finds the Kafka broker that coordinates a consumer group, a transactional id
// or a share partition. It works as a service and at the terminal.
//
// Each command has its own cmd_*.go. The files cli*.go declare the commands and parse the command line, input*.go read
// the keys, client*.go ask Kafka or a service, and print*.go shape the output. gate*.go has what ok-to-stop and is-whole
// share, and exit.go has the exit codes.
package main

import (
	"context"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/coordsvc/coordsvc/internal/app"
)

// sameSignal is the time in which a second signal belongs to the first. timeout(1) and closing
// terminals send two.
const sameSignal = 500 * time.Millisecond

func main() {
	ends := []os.Signal{os.Interrupt, syscall.SIGTERM}
	if !signal.Ignored(syscall.SIGHUP) { // nohup ignores it
		ends = append(ends, syscall.SIGHUP)
	}
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, ends...)
	ctx, cancel := context.WithCancel(context.Background())
	go func() {
		<-signals
		cancel()
		<-time.After(sameSignal)
		select {
		case <-signals:
		default:
		}
		end(<-signals)
	}()
	os.Exit(run(ctx, os.Args, streams{os.Stdin, os.Stdout, os.Stderr}, os.Environ(), app.Network{}))
}

// end ends the process by the signal itself, so that the parent process sees the signal. If the
// signal was ignored at the start, as SIGINT is for background jobs of scripts, end exits instead.
func end(by os.Signal) {
	signal.Reset(by)
	if self, err := os.FindProcess(os.Getpid()); err == nil {
		_ = self.Signal(by)
		<-time.After(100 * time.Millisecond) // the signal arrives asynchronously
	}
	os.Exit(exitInterrupted)
}
