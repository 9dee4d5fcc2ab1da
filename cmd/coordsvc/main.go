// Command coordsvc finds the Kafka broker that coordinates a consumer group, a transactional id or a share partition. It
// is both a service and a command-line tool.
//
// Each command has its own cmd_*.go. The files cli*.go declare the commands and parse the command line, input*.go read
// the keys, client*.go connect to Kafka or to a service, and print*.go format the output. gate*.go holds the code that
// ok-to-stop and is-whole share, and exit.go defines the exit codes.
//
// The comments use these terms:
//
//   - A client command is a command that asks about a Kafka cluster, such as lookup, explain or brokers.
//   - The target of a client command is where it sends its calls: to a running coordsvc service (--server), or to a
//     service inside this process, which connects to Kafka directly.
//   - A gate is the check that ok-to-stop or is-whole runs, and that --wait repeats until it passes.
//   - A gap is an entry in a response that names something that coordsvc could not check, and says why.
package main

import (
	"context"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/coordsvc/coordsvc/internal/app"
)

// repeatedSignalWindow is how long main ignores further signals after the first one. After that time, another signal kills
// the process at once. The window is needed because timeout(1) and a closing terminal each send two signals in a row,
// which must count as one.
const repeatedSignalWindow = 500 * time.Millisecond

func main() {
	ends := []os.Signal{os.Interrupt, syscall.SIGTERM}
	if !signal.Ignored(syscall.SIGHUP) { // under nohup, SIGHUP must stay ignored
		ends = append(ends, syscall.SIGHUP)
	}
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, ends...)
	ctx, cancel := context.WithCancel(context.Background())
	go func() {
		<-signals
		cancel()
		<-time.After(repeatedSignalWindow)
		select {
		case <-signals:
		default:
		}
		exitBySignal(<-signals)
	}()
	os.Exit(run(ctx, os.Args, streams{os.Stdin, os.Stdout, os.Stderr}, os.Environ(), app.Network{}))
}

// exitBySignal kills the process with the given signal, so that the parent process can see which signal ended it. If the
// process was started with that signal ignored, as SIGINT is for a script's background jobs, exitBySignal exits with
// exitInterrupted instead.
func exitBySignal(by os.Signal) {
	signal.Reset(by)
	if self, err := os.FindProcess(os.Getpid()); err == nil {
		_ = self.Signal(by)
		<-time.After(100 * time.Millisecond) // the signal arrives asynchronously
	}
	os.Exit(exitInterrupted)
}
