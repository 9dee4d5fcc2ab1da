package main

import (
	"os/signal"
	"syscall"

	"github.com/coordsvc/coordsvc/internal/app"
	"github.com/coordsvc/coordsvc/internal/config"
)

// requiredToServe lists the settings that serve needs and that have no default.
var requiredToServe = []string{"kafka.brokers"}

type serveCmd struct {
	settingsFlags
	plainTokenFlag
}

// Help returns the text that kong shows under the usage.
func (serveCmd) Help() string {
	return `The service starts even if Kafka is down, and answers calls as soon as it reaches a broker. SIGTERM and Ctrl-C let the calls in flight finish; a second signal stops the service immediately.

Without authentication, only this machine can call the API, unless you give --http-address and --grpc-address a host such as 0.0.0.0, or publish a port of the container image.

Examples:

    coordsvc serve --kafka-brokers kafka-1.example:9092,kafka-2.example:9092
    coordsvc serve --config coordsvc.yaml --log-format json
    COORDSVC_KAFKA_BROKERS=kafka-1.example:9092 coordsvc serve --http-address 127.0.0.1:0`
}

// Run runs the service until a signal stops it.
func (c *serveCmd) Run(inv *invocation) error {
	loaded, err := c.load(inv, &targetFlags{plainTokenFlag: c.plainTokenFlag}, requiredToServe...)
	if err != nil {
		return err
	}

	// If the process that reads the log exits, the next log line raises SIGPIPE, which would kill the service.
	signal.Ignore(syscall.SIGPIPE)

	log := inv.serviceLog(loaded.Log)
	defer log.End()

	return app.Serve(inv.ctx, loaded, thisBuild().Build, inv.network, log.Logger)
}

// serviceLog returns the log for a command that runs the service, and redirects inv.err to that log.
func (inv *invocation) serviceLog(settings config.Log) *app.ServiceLog {
	log := app.NewServiceLog(inv.ctx, inv.err, settings)

	// Printing the command's final error could block forever if nothing reads standard error. Send the error through the
	// log, which drops lines instead of blocking.
	inv.err = log
	return log
}
