package app

import (
	"context"
	"log/slog"
	"time"

	"github.com/coordsvc/coordsvc/internal/config"
	"github.com/coordsvc/coordsvc/internal/server"
	"github.com/coordsvc/coordsvc/internal/telemetry"
	"github.com/coordsvc/coordsvc/service"
)

// monitoring holds the metrics and traces of a running service. CLI commands have neither, and use a nil *monitoring.
type monitoring struct {
	metrics *telemetry.Metrics
	tracing *telemetry.Tracing // nil if tracing is off
}

// newMonitoring sets up metrics and tracing. From then on, the caller must use the returned logger, which adds trace ids
// to log lines if tracing is on. If byCluster is true, the metrics of each Kafka cluster get the label "cluster".
func newMonitoring(settings *config.Loaded, build Build, byCluster bool, logger *slog.Logger) (*monitoring, *slog.Logger, error) {
	telemetry.LogIgnoredVariables(logger)

	o := &monitoring{metrics: telemetry.NewMetrics(build, byCluster)}
	if settings.Tracing.Endpoint == "" {
		return o, logger, nil
	}
	logger = slog.New(telemetry.LogTraces(logger.Handler()))
	tracing, err := telemetry.NewTracing(telemetry.TracingConfig{
		Endpoint:    settings.Tracing.Endpoint,
		SampleRatio: settings.Tracing.SampleRatio,
		Version:     build.Version,
		Logger:      logger,

		AllowPlaintext: settings.AllowsPlainToken(),
	})
	if err != nil {
		return nil, nil, &SettingsError{err}
	}
	o.tracing = tracing
	return o, logger, nil
}

// watchFinder sets up cfg so that the cluster's Finder, which looks up coordinators, reports metrics and traces. It
// returns the metrics of the cluster, or nil if o is nil.
func (o *monitoring) watchFinder(cfg *service.FinderConfig, cluster string) *telemetry.ClusterMetrics {
	if o == nil {
		return nil
	}
	metrics := o.metrics.Cluster(cluster)
	cfg.Observer = metrics
	if o.tracing != nil { // assigning a nil *Tracing would make the interface cfg.Tracer non-nil
		cfg.Tracer = o.tracing
	}
	return metrics
}

// certificates returns the TLS certificates that coordsvc presents to its clients and to the brokers.
func (s *Service) certificates() []telemetry.Certificate {
	var list []telemetry.Certificate
	if c, ok := s.Certificate(); ok {
		list = append(list, telemetry.Certificate{Name: "server", NotAfter: c.NotAfter})
	}
	for _, i := range s.instances {
		if i.secure == nil {
			continue
		}
		for _, c := range i.secure().Certificates {
			list = append(list, telemetry.Certificate{Name: "kafka", Cluster: i.name, NotAfter: c.Leaf.NotAfter})
		}
	}
	return list
}

// addToServer adds the metrics, the traces, and the settings for /configz to the server's config.
func (o *monitoring) addToServer(cfg *server.Config, loaded *config.Loaded) {
	cfg.Metrics, cfg.Tracing = o.metrics, o.tracing
	cfg.OnLimit = o.metrics.LimitMet
	cfg.Settings = SettingsJSON(loaded.Entries())
	cfg.Pprof = loaded.Admin.Pprof
}

// flushTimeout limits the time to send the remaining trace spans at shutdown.
const flushTimeout = 3 * time.Second

// close sends the remaining spans. Call it after all calls and lookups have ended.
func (o *monitoring) close(logger *slog.Logger) {
	if o.tracing == nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), flushTimeout)
	defer cancel()
	if err := o.tracing.Close(ctx); err != nil {
		logger.Warn("stopping: the last traces were not delivered; the collector must accept OTLP over HTTP, usually on port 4318", "error", err)
	}
}
