package app

import (
	"log/slog"
	"time"

	"github.com/coordsvc/coordsvc/internal/config"
	"github.com/coordsvc/coordsvc/service"
)

// Direct answers the RPCs for one Kafka cluster in this process, without ports and access checks.
// Unlike a service, it has just started. So ListBrokers and ListClusters try the brokers first.
type Direct struct {
	*service.Clusters // has one cluster without a name, so that messages get no prefix

	instance *instance
	loaded   *config.Loaded
	build    Build
	network  Network
	base     *slog.Logger // without the name of the cluster
	memory   int64        // limits.max-calls-memory
}

// Connect starts to connect to the cluster. The caller must call Close.
func Connect(loaded *config.Loaded, build Build, network Network, logger *slog.Logger) (*Direct, error) {
	i, err := newInstance(loaded, build, network, nil, logger)
	if err != nil {
		return nil, err
	}
	setMemoryLimit()
	memory := serverConfig(&loaded.Settings).Memory()
	service.LimitResponses(memory, i.CoordinatorService)
	i.start()
	clusters := service.NewClusters(1)
	clusters.Add("", i.CoordinatorService)
	return &Direct{Clusters: clusters, instance: i, loaded: loaded, build: build, network: network, base: logger, memory: memory}, nil
}

// Close closes all connections.
func (d *Direct) Close() {
	const briefly = 100 * time.Millisecond // the command has its answer, which must not age while a broker hangs
	d.instance.close(briefly)
}

// WaitsForZooKeeper reports whether a request of this command holds a thread of a broker until ZooKeeper returns.
func (d *Direct) WaitsForZooKeeper() bool { return d.instance.cluster.WaitsForZooKeeper() }

// dialsWithinTimeout is the number of steps of a connection that may time out within the
// timeout of the command. A broker of Kafka 0.9.0 answers only the third request. One more step
// leaves time to report a broker that answers none.
const dialsWithinTimeout = 4

// FitTimeouts adapts the other timeouts to lookup.default-timeout, for Connect. A command has one
// caller and no service to protect, so its timeout may exceed lookup.max-timeout.
func FitTimeouts(loaded *config.Loaded) {
	timeout := loaded.Lookup.DefaultTimeout
	loaded.Lookup.MaxTimeout = max(loaded.Lookup.MaxTimeout, timeout)
	loaded.Pool.AcquireTimeout = max(loaded.Pool.AcquireTimeout, timeout)
	if loaded.Origin("kafka.dial-timeout").Source == config.SourceDefault {
		loaded.Kafka.DialTimeout = min(loaded.Kafka.DialTimeout, timeout/dialsWithinTimeout)
	}
}

// ShortenRequests leaves ListBrokers the time for another broker if one does not answer Metadata.
func ShortenRequests(loaded *config.Loaded) {
	if loaded.Origin("kafka.request-timeout").Source == config.SourceDefault {
		loaded.Kafka.RequestTimeout = min(loaded.Kafka.RequestTimeout, loaded.Lookup.DefaultTimeout/2)
	}
}
