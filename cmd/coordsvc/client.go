package main

import (
	"context"
	"log/slog"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/internal/app"
	"github.com/coordsvc/coordsvc/internal/config"
)

// A client answers the questions of all commands. Only connect knows its implementation.
// The errors of calls are gRPC statuses.
type client interface {
	finder
	ListBrokers(context.Context, *coordsvcv1.ListBrokersRequest) (*coordsvcv1.ListBrokersResponse, error)
	ListClusters(context.Context, *coordsvcv1.ListClustersRequest) (*coordsvcv1.ListClustersResponse, error)
	ListPartitions(context.Context, *coordsvcv1.ListPartitionsRequest) (*coordsvcv1.ListPartitionsResponse, error)
	ListKeys(context.Context, *coordsvcv1.ListKeysRequest) (*coordsvcv1.ListKeysResponse, error)
	OkToStop(context.Context, *coordsvcv1.OkToStopRequest) (*coordsvcv1.OkToStopResponse, error)
	IsWhole(context.Context, *coordsvcv1.IsWholeRequest) (*coordsvcv1.IsWholeResponse, error)
	Close()
}

// finder is the part of a client that looks up keys.
type finder interface {
	FindCoordinators(context.Context, *coordsvcv1.FindCoordinatorsRequest) (*coordsvcv1.FindCoordinatorsResponse, error)
}

// lookupSettings has the flags of the commands that connect to Kafka without the service.
type lookupSettings struct {
	settingsFlags

	Cluster string         `placeholder:"NAME" help:"Name of the Kafka cluster in the settings file. Default: the cluster of kafka.brokers, or the only one."`
	Timeout *time.Duration `placeholder:"TIME" help:"Timeout of the command. Default: lookup.default-timeout."`
}

func newLookupSettings() lookupSettings {
	flags := newSettingsFlags("kafka", "lookup", "log")
	flags.terminal = true
	return lookupSettings{settingsFlags: flags}
}

// ask reads the settings, and runs call with a client and the timeout for its requests.
func (c *lookupSettings) ask(inv *invocation, call func(context.Context, client, *durationpb.Duration) error) error {
	loaded, err := c.loadFitted(inv)
	if err != nil {
		return err
	}
	api, err := c.connect(inv, loaded)
	if err != nil {
		return err
	}
	defer api.Close()
	return inv.callFailure(call(inv.ctx, api, durationpb.New(loaded.Lookup.DefaultTimeout)))
}

// connect returns the client for the settings of one cluster. The caller must close it.
func (c *lookupSettings) connect(inv *invocation, loaded *config.Loaded) (client, error) {
	logger, err := c.logger(inv, loaded)
	if err != nil {
		return nil, err
	}
	return app.Connect(loaded, thisBuild().Build, logger)
}

// loadFitted reads the settings for the chosen cluster.
func (c *lookupSettings) loadFitted(inv *invocation) (*config.Loaded, error) {
	all, err := c.load(inv, requiredToServe...)
	if err != nil {
		return nil, err
	}
	printWarnings(inv, all)
	loaded, err := c.choose(all)
	if err != nil {
		return nil, err
	}
	return loaded, c.fit(loaded)
}

// choose returns the settings for --cluster.
func (c *lookupSettings) choose(all *config.Loaded) (*config.Loaded, error) {
	chosen, err := all.Select(c.Cluster)
	if chosen == nil {
		return nil, failf(exitUsage, "--cluster: %s", err)
	}
	for _, path := range []string{"kafka.brokers", "kafka.properties-file"} {
		if origin := all.Origin(path); chosen.Cluster != "" && origin.Source == config.SourceFlag {
			return nil, failf(exitUsage, "%s is not for the cluster %s of the settings file; give --kafka-brokers without --cluster", origin.Name, chosen.Cluster)
		}
	}
	return chosen, wrongSettings(err)
}

// fit adapts the timeouts to --timeout.
func (c *lookupSettings) fit(loaded *config.Loaded) error {
	if c.Timeout != nil {
		if *c.Timeout <= 0 {
			return failf(exitUsage, "--timeout is %s; it must be greater than zero", *c.Timeout)
		}
		loaded.Lookup.DefaultTimeout = *c.Timeout
	}
	app.FitTimeouts(loaded)
	return nil
}

// logger returns a logger that is silent without the flag --log-level. The output shows every
// error, and the level in a settings file is for the service.
func (c *lookupSettings) logger(inv *invocation, loaded *config.Loaded) (*slog.Logger, error) {
	if loaded.Origin("log.level").Source != config.SourceFlag {
		return slog.New(slog.DiscardHandler), nil
	}
	return app.NewLogger(inv.err, loaded.Log)
}
