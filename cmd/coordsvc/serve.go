package main

import (
	"context"
	"errors"
	"log/slog"
	"sync"

	"github.com/coordsvc/coordsvc/internal/auth"
	"github.com/coordsvc/coordsvc/internal/config"
	"github.com/coordsvc/coordsvc/internal/memlimit"
	"github.com/coordsvc/coordsvc/internal/reload"
	"github.com/coordsvc/coordsvc/internal/server"
	"github.com/coordsvc/coordsvc/service"
)

// requiredToServe lists the settings that serve needs and that have no default.
var requiredToServe = []string{"kafka.brokers"}

type serveCmd struct {
	settingsFlags
}

// Help returns the text that kong shows under the usage.
func (serveCmd) Help() string {
	return `The service starts even if Kafka is down, and answers calls as soon as it reaches a broker. SIGTERM and Ctrl-C let the calls in flight finish; a second signal stops the service immediately.

Examples:

    coordsvc serve --kafka-brokers kafka-1.example:9092,kafka-2.example:9092
    coordsvc serve --config coordsvc.yaml --log-format json
    COORDSVC_KAFKA_BROKERS=kafka-1.example:9092 coordsvc serve --http-address 127.0.0.1:0`
}

// Run serves until the signal to stop.
func (c *serveCmd) Run(inv *invocation) error {
	loaded, err := c.load(inv, requiredToServe...)
	if err != nil {
		return err
	}
	logger, end, err := newServiceLogger(inv.ctx, inv.err, loaded.Log)
	if err != nil {
		return err
	}
	defer end()
	for _, cluster := range loaded.Clusters() {
		attributes := []any{"version", thisBuild().version, "brokers", cluster.Kafka.Brokers}
		if cluster.Cluster != "" {
			attributes = append(attributes, "cluster", cluster.Cluster)
		}
		logger.Info("starting", attributes...)
	}
	if limit := memlimit.Set(); limit > 0 {
		logger.Info("keeping the heap below nine tenths of the container's memory; set GOMEMLIMIT to change this", "bytes", limit)
	}
	open, err := openService(loaded, logger)
	if err != nil {
		return err
	}
	defer open.close()
	defer keepHeapRoom()()
	for _, i := range open.instances {
		go i.logWhenReached(inv.ctx)
	}
	defer context.AfterFunc(inv.ctx, func() { logger.Info("received the signal to stop; a second signal stops immediately") })()
	return open.Run(inv.ctx)
}

// builtService has all parts of the service. It answers calls after Listen and Run.
type builtService struct {
	*server.Server

	instances []*instance // one for each Kafka cluster
	clusters  *service.Clusters
	seen      *observation
	logger    *slog.Logger
}

// buildService builds the service, without a connection or a port. It fails for all settings
// that serve cannot use, so coordsvc config calls it too.
func buildService(loaded *config.Loaded, logger *slog.Logger) (*builtService, error) {
	all := loaded.Clusters()
	seen, logger, err := observe(&loaded.Settings, all[len(all)-1].Cluster != "", logger)
	if err != nil {
		return nil, err
	}
	built := &builtService{clusters: service.NewClusters(loaded.Limits.MaxCallsInFlight), seen: seen, logger: logger}
	cfg := serverConfig(&loaded.Settings)
	cfg.Clusters = built.clusters
	for _, cluster := range all {
		i, err := newInstance(cluster, seen, logger)
		if err != nil {
			built.close()
			return nil, err
		}
		built.instances = append(built.instances, i)
		built.clusters.Add(i.name, i.CoordinatorService)
		cfg.Auth.Clusters = append(cfg.Auth.Clusters, i.name)
	}
	if err = seen.show(&cfg, loaded); err == nil {
		built.Server, err = server.New(cfg, built.clusters, built.clusters.AnyReady, logger)
	}
	if err != nil {
		built.close()
		return nil, named(err, loaded)
	}
	seen.metrics.Certificates(built.certificates)
	return built, nil
}

// openService builds the service, opens its ports and connects to Kafka.
func openService(loaded *config.Loaded, logger *slog.Logger) (*builtService, error) {
	for _, warning := range loaded.Warnings {
		logger.Warn(warning)
	}
	built, err := buildService(loaded, logger)
	if err != nil {
		return nil, err
	}
	if err := built.Listen(); err != nil {
		built.close()
		return nil, err
	}
	for _, i := range built.instances {
		i.start()
	}
	return built, nil
}

func (s *builtService) close() {
	var closing sync.WaitGroup
	for _, i := range s.instances {
		closing.Go(i.close)
	}
	closing.Wait()
	s.seen.close(s.logger)
}

// serverConfig returns the server's part of the settings.
func serverConfig(settings *config.Settings) server.Config {
	cfg := server.DefaultConfig()
	cfg.GRPCAddress = settings.GRPC.Address
	cfg.HTTPAddress = settings.HTTP.Address
	cfg.AdminAddress = settings.Admin.Address
	cfg.MaxTimeout = settings.Lookup.MaxTimeout
	cfg.MaxCallsInFlight = settings.Limits.MaxCallsInFlight
	cfg.MaxKeys = settings.Lookup.MaxKeys
	cfg.MaxMemory = int64(settings.Limits.MaxCallsMemory)
	cfg.MaxMessageBytes = int(settings.Limits.MaxMessageBytes)
	cfg.MaxConnectionAge = settings.Limits.MaxConnectionAge
	cfg.TLS = server.TLS{
		Enabled:      settings.TLS.Enabled,
		CertFile:     settings.TLS.CertFile,
		KeyFile:      settings.TLS.KeyFile,
		ClientCAFile: settings.TLS.ClientCAFile,
	}
	cfg.Auth = auth.Config{
		AllowedSubjects: settings.Auth.AllowedSubjects,
		TokenFile:       settings.Auth.TokenFile,
		OIDC: auth.OIDC{
			Issuer:    settings.Auth.OIDC.Issuer,
			Audiences: settings.Auth.OIDC.Audience,
			CAFile:    settings.Auth.OIDC.CAFile,
			ClockSkew: settings.Auth.OIDC.ClockSkew,
		},
		PolicyFile: settings.Auth.PolicyFile,
	}
	cfg.Reflection = settings.GRPC.Reflection
	cfg.Docs = settings.HTTP.Docs
	cfg.Console = settings.HTTP.Console
	cfg.DefaultTimeout = settings.Lookup.DefaultTimeout
	cfg.HTTPIdleTimeout = settings.HTTP.IdleTimeout
	cfg.DrainDelay = settings.Shutdown.DrainDelay
	cfg.DrainTimeout = settings.Shutdown.DrainTimeout
	return cfg
}

// named adds the origin of the setting to an error about a setting.
func named(err error, loaded *config.Loaded) error {
	var file *reload.Error
	var setting *auth.SettingError
	var mistake *config.Error
	switch {
	case errors.As(err, &file):
		err = loaded.Describe(file.Setting, file.Path+": "+file.Err.Error())
	case errors.As(err, &setting):
		err = loaded.Describe(setting.Setting, setting.Err.Error())
	case errors.As(err, &mistake):
		err = loaded.Describe(mistake.Setting, mistake.Reason)
	default:
		return err
	}
	return failf(exitUsage, "%s", err)
}
