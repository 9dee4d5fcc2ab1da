package app

import (
	"bytes"
	"context"
	"log/slog"
	"time"

	"github.com/coordsvc/coordsvc/internal/config"
	"github.com/coordsvc/coordsvc/internal/server"
	"github.com/coordsvc/coordsvc/internal/telemetry"
	"github.com/coordsvc/coordsvc/service"
)

// observation has the metrics and traces of a running service. It is nil in commands without
// ports.
type observation struct {
	metrics *telemetry.Metrics
	tracing *telemetry.Tracing // nil: off
}

// observe creates the metrics and traces. The caller must use the returned logger afterwards. If
// byCluster is true, the metrics name the Kafka cluster.
func observe(settings *config.Settings, build Build, byCluster bool, logger *slog.Logger) (*observation, *slog.Logger, error) {
	telemetry.LogIgnoredVariables(logger)

	o := &observation{metrics: telemetry.NewMetrics(build, byCluster)}
	if settings.Tracing.Endpoint == "" {
		return o, logger, nil
	}
	logger = slog.New(telemetry.LogTraces(logger.Handler()))
	tracing, err := telemetry.NewTracing(telemetry.TracingConfig{
		Endpoint:    settings.Tracing.Endpoint,
		SampleRatio: settings.Tracing.SampleRatio,
		Version:     build.Version,
		Logger:      logger,
	})
	if err != nil {
		return nil, nil, &SettingsError{err}
	}
	o.tracing = tracing
	return o, logger, nil
}

// watchFinder connects the Finder of a cluster to the metrics and traces. It returns the metrics
// of the cluster.
func (o *observation) watchFinder(cfg *service.FinderConfig, cluster string) *telemetry.ClusterMetrics {
	if o == nil {
		return nil
	}
	metrics := o.metrics.Cluster(cluster)
	cfg.Observer = metrics
	if o.tracing != nil { // an interface with a nil *Tracing is not nil
		cfg.Tracer = o.tracing
	}
	return metrics
}

// certificates returns the certificates for clients and for brokers.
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

// show adds the metrics, the traces and the settings to the server.
func (o *observation) show(cfg *server.Config, loaded *config.Loaded) error {
	var settings bytes.Buffer
	if err := WriteSettings(&settings, loaded.Entries()); err != nil {
		return err
	}
	cfg.Metrics, cfg.Tracing = o.metrics, o.tracing
	cfg.OnLimit = o.metrics.LimitMet
	cfg.Settings = settings.Bytes()
	cfg.Pprof = loaded.Admin.Pprof
	return nil
}

// flushTimeout limits the time to send the last spans.
const flushTimeout = 3 * time.Second

// close sends the last spans. Call it after the end of all calls and lookups.
func (o *observation) close(logger *slog.Logger) {
	if o.tracing == nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), flushTimeout)
	defer cancel()
	if err := o.tracing.Close(ctx); err != nil {
		logger.Warn("stopping: the last traces were not delivered; the collector must accept OTLP over HTTP, usually on port 4318", "error", err)
	}
}
