package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"github.com/coordsvc/coordsvc/internal/app"
	"github.com/coordsvc/coordsvc/internal/config"
	"github.com/coordsvc/coordsvc/internal/democluster"
	"github.com/coordsvc/coordsvc/internal/text/shell"
)

type demoCmd struct {
	Outages bool `help:"Crash and restart broker 2 every two minutes, so that you can try watch, explain and ok-to-stop during an outage."`

	settingsFlags
}

// Help returns the text that kong shows under the usage.
func (demoCmd) Help() string {
	return `The Kafka cluster is simulated inside this process. Only this machine can reach the service, unless you give --http-address or --grpc-address a host such as 0.0.0.0, set --admin-address, or publish a port of the container image. If a default port is in use, the demo uses a free port and prints it. The log level defaults to warn.

The demo also takes --config and the flags of "coordsvc serve --help", except those for Kafka, TLS, authentication and tracing.

Examples:

    coordsvc demo
    coordsvc demo --outages
    coordsvc demo --http-address 127.0.0.1:18080 --log-level info`
}

// demoKeys are group ids that are easy to type. The demo's example commands use the first two.
var demoKeys = []string{"orders", "payments", "shipping", "invoices", "search-index"}

// Run starts the simulated cluster and the service, prints their addresses and some commands to try, and waits for
// Ctrl-C.
func (c *demoCmd) Run(inv *invocation) error {
	loaded, err := c.load(inv, new(targetFlags))
	if err != nil {
		return err
	}
	moved := demoSettings(loaded, isAddressInUse)
	cluster, err := democluster.Start(democluster.Layout{
		Brokers: 3, Groups: append(democluster.Names(115), demoKeys...), TransactionalIDs: democluster.Names(30),
		Topics: []democluster.Topic{democluster.Orders},
	})
	if err != nil {
		return failf(exitFailed, "the built-in cluster failed to start: %s", err)
	}
	defer cluster.Close()
	loaded.Kafka.Brokers = cluster.Addrs()

	log := inv.serviceLog(loaded.Log)
	defer log.End()

	open, err := app.Open(loaded, thisBuild().Build, app.Network{}, log.Logger)
	if err != nil {
		return err
	}
	defer open.Close()

	ctx, cancel := context.WithCancel(inv.ctx)
	defer cancel()
	stopped := make(chan error, 1)
	go func() {
		defer cancel()
		stopped <- open.Run(ctx)
	}()
	c.greet(inv, loaded, open, moved)
	if c.Outages {
		err = playOutages(ctx, inv.out, cluster, time.After)
	}
	if err != nil {
		cancel()
	}
	return errors.Join(err, <-stopped)
}

// demoSettings changes some defaults to suit the demo, and keeps any value that the user has set. It returns a message for
// each listener that had to move to a free port because its default port is in use.
func demoSettings(loaded *config.Loaded, isInUse func(address string) bool) []string {
	var moved []string
	given := func(path string) bool { return loaded.Origin(path).Source != config.SourceDefault }
	// Log only warnings and errors, so that the demo's example commands stay visible.
	if !given("log.level") {
		loaded.Log.Level = "warn"
	}
	// Let the demo stop without a delay after Ctrl-C.
	if !given("shutdown.drain-delay") {
		loaded.Shutdown.DrainDelay = 0
	}

	host := "127.0.0.1"
	if loaded.InImage() {
		host = "" // a published port doesn't reach the container's loopback address
	}
	for _, listener := range []struct {
		path, name string
		address    *string
	}{
		{"grpc.address", "gRPC", &loaded.GRPC.Address},
		{"http.address", "REST", &loaded.HTTP.Address},
		{"admin.address", "admin", &loaded.Admin.Address},
	} {
		if given(listener.path) {
			continue
		}
		_, port, _ := net.SplitHostPort(*listener.address)
		usual := net.JoinHostPort(host, port)
		*listener.address = usual
		if isInUse(usual) {
			*listener.address = net.JoinHostPort(host, "0")
			moved = append(moved, listener.name+" does not use its default port, because "+usual+" is in use")
		}
	}

	return moved
}

func isAddressInUse(address string) bool {
	listener, err := net.Listen("tcp", address)
	if err != nil {
		return true
	}
	_ = listener.Close()
	return false
}

// greet prints the addresses of the demo's brokers and listeners, followed by example commands to try.
func (c *demoCmd) greet(inv *invocation, loaded *config.Loaded, open *app.Service, moved []string) {
	out := inv.out
	fmt.Fprintf(out, "A simulated Kafka cluster with three brokers is running at %s.\ncoordsvc serves gRPC at %s, REST at %s, health at %s.\n",
		strings.Join(loaded.Kafka.Brokers, ", "), open.GRPCAddr(), open.HTTPAddr(), open.AdminAddr())
	for _, line := range moved {
		fmt.Fprintln(out, line+".")
	}

	if loaded.HTTP.Console {
		fmt.Fprintf(out, "Open the console in a browser: http://%s/console\n", dialable(open.HTTPAddr()))
	}
	if loaded.HTTP.Docs {
		fmt.Fprintf(out, "Read and try the API in a browser: http://%s/docs\n", dialable(open.HTTPAddr()))
	}

	fmt.Fprintf(out, "\nTo ask the demo, paste these lines into another terminal:\n\n  %s\n", exportLine(dialable(open.HTTPAddr())))
	fmt.Fprint(out, "  coordsvc explain billing-daily\n  coordsvc is-whole\n  coordsvc ok-to-stop 2\n")

	if c.Outages {
		fmt.Fprintf(out, "\nBroker 2 will crash in %.0f seconds.", firstOutage.Seconds())
	} else {
		fmt.Fprint(out, "\nOr look up a coordinator:\n\n")
		for _, line := range demoLines(ownCommand(inv.program), grpcurlCommand(), open, loaded) {
			fmt.Fprintln(out, "  "+line)
		}
	}

	fmt.Fprint(out, "\nPress Ctrl-C to stop the demo.\n")
}

// exportLine returns a shell command that sets COORDSVC_SERVER to the demo's REST address. If this binary is named
// coordsvc but is not the one on PATH, as with "go run", the command also adds the binary's directory to PATH.
func exportLine(rest string) string {
	line := "export COORDSVC_SERVER=" + shell.Quote("http://"+rest)
	own, err := os.Executable()
	if err != nil || filepath.Base(own) != "coordsvc" {
		return line
	}
	found, _ := exec.LookPath("coordsvc")
	if found, err = filepath.EvalSymlinks(found); err == nil && found == own {
		return line
	}
	return line + " PATH=" + shell.Quote(filepath.Dir(own)) + `:"$PATH"`
}

// demoLines returns example commands for the user to copy. Each one works unchanged in a POSIX shell.
func demoLines(own, grpcurl string, open *app.Service, loaded *config.Loaded) []string {
	rest := dialable(open.HTTPAddr())
	lines := []string{
		fmt.Sprintf("curl 'http://%s/v1/coordinators/GROUP/orders'", rest),
		fmt.Sprintf("%s lookup --kafka-brokers %s orders payments", own, loaded.Kafka.Brokers[0]),
	}
	if loaded.GRPC.Reflection { // grpcurl needs server reflection
		lines = append(lines, fmt.Sprintf(`%s -plaintext -emit-defaults -d '{"keys":["orders","payments"]}' %s coordsvc.v1.CoordinatorService/FindCoordinators`,
			grpcurl, shell.Quote(dialable(open.GRPCAddr()))))
	}
	return lines
}

// grpcurlCommand returns the shell command that starts grpcurl. If grpcurl is not installed but Go is, the command
// starts it through "go tool" or "go run".
func grpcurlCommand() string {
	if _, err := exec.LookPath("grpcurl"); err == nil {
		return "grpcurl"
	}
	if _, err := exec.LookPath("go"); err != nil {
		return "grpcurl"
	}
	if _, err := os.Stat("tools/grpcurl/go.mod"); err == nil { // the working directory is a checkout of coordsvc
		return "go -C tools/grpcurl tool grpcurl"
	}
	return "go run github.com/fullstorydev/grpcurl/cmd/grpcurl@latest"
}

// dialable returns an address at which this machine can reach the listener, such as 127.0.0.1:8080 for 0.0.0.0:8080.
func dialable(listening net.Addr) string {
	// A listener on [::] accepts IPv4 too, and Docker may publish the port only for IPv4.
	address, err := localAddress(strings.TrimPrefix(listening.String(), "[::]"))
	if err != nil {
		return listening.String()
	}
	return address
}

// goRun matches the path of a binary that "go run" has built. The binary is in a temporary directory (b001/exe) on the
// first run, and in the build cache (<hash>-d) on later runs.
var goRun = regexp.MustCompile(`/(b001/exe|[0-9a-f]{64}-d)/[^/]+$`)

// ownCommand returns the shell command that starts this program, for use in the example commands.
func ownCommand(program string) string {
	if goRun.MatchString(filepath.ToSlash(program)) {
		return "go run ./cmd/coordsvc"
	}
	return shell.Quote(program)
}
