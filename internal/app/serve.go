package app

import (
	"context"
	"log/slog"
	"os"

	"github.com/coordsvc/coordsvc/internal/config"
)

// Serve runs the service until ctx ends, and then shuts it down. Calls in flight get shutdown.drain-timeout to finish.
// Serve changes the garbage collector's settings for the whole process.
func Serve(ctx context.Context, loaded *config.Loaded, build Build, network Network, logger *slog.Logger) error {
	for _, cluster := range loaded.Clusters() {
		attributes := []any{"version", build.Version, "brokers", cluster.Kafka.Brokers}
		if cluster.Cluster != "" {
			attributes = append(attributes, "cluster", cluster.Cluster)
		}
		logger.Info("starting", attributes...)
	}

	if limit := setMemoryLimit(os.DirFS("/")); limit > 0 {
		logger.Info("keeping the heap below 90% of the container's memory limit; set GOMEMLIMIT to change this", "bytes", limit)
	}

	open, err := openOn(loaded, build, network, logger)
	if err != nil {
		return err
	}
	defer open.Close()
	defer keepHeapRoom()()

	for _, i := range open.instances {
		go i.logWhenReached(ctx)
	}
	defer context.AfterFunc(ctx, func() { logger.Info("received a shutdown signal; a second signal stops immediately") })()
	return open.Run(ctx)
}
