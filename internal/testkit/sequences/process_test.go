package sequences

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/pool"
	"github.com/coordsvc/coordsvc/service"
	"github.com/coordsvc/coordsvc/service/rpc"
)

// A process is one instance of coordsvc. [world.mu] guards the fields below pace.
type process struct {
	name     string
	world    *world
	pool     *pool.Cluster
	finder   *service.Finder
	service  *rpc.CoordinatorService
	clusters *rpc.Clusters
	pace     pace

	links   []*link
	offsets []response
	lookups []response
}

// A pace is how much time a process has, and how much it needs. The zero value means quick logins and the default timeout.
type pace struct {
	timeout time.Duration
	logins  map[int32]time.Duration // by node id; how long the first request after ApiVersions takes on a connection
}

// startProcess starts coordsvc. The logger may be nil.
func startProcess(w *world, name string, logger *slog.Logger, pace pace) *process {
	p := &process{name: name, world: w, pace: pace}
	cfg := pool.DefaultConfig()
	cfg.Bootstrap = w.route.Bootstrap
	cfg.BootstrapOnly = w.route.NoDiscovery
	cfg.AddressMap = w.route.AddressMap(w.size)
	cfg.Dial = p.dial
	cfg.Logger = logger
	if w.usesSASL {
		credential := func(context.Context) (string, error) { return password, nil }
		cfg.SASL = &pool.SASL{Mechanism: pool.MechanismPlain, Username: username, Credential: credential, AllowPlaintext: true}
	}

	var err error
	p.pool, err = pool.NewCluster(cfg)
	require.NoError(w.t, err)
	p.pool.Start()
	p.finder = service.NewFinder(p.pool, service.FinderConfig{})
	p.service = rpc.NewCoordinatorService(p.finder, p.pool, rpc.Config{})
	p.clusters = rpc.NewClusters(0)
	p.clusters.Add("", p.service)
	return p
}

func (p *process) stop() {
	assert.NoError(p.world.t, p.finder.Close(context.Background()))
	assert.NoError(p.world.t, p.pool.Close(context.Background()))
}

// A call is the outcome of one FindCoordinators call.
type call struct {
	process      *process
	began, ended time.Time
	wasReady     bool // before the call
	isReady      bool // after the call

	reason  service.Reason // why the call or one of its keys failed; empty if all keys have a coordinator
	message string
	warning string
	results []*coordsvcv1.CoordinatorResult
}

func (c call) hasFailed() bool { return c.reason != "" }

func (c call) hasSucceeded() bool { return !c.hasFailed() }

func (c call) failure() string { return fmt.Sprintf("%s: %s", c.reason, c.message) }

// probe looks up a few keys that the load doesn't use.
func (p *process) probe() call { return p.call([]string{"probe-1", "probe-2", "probe-3"}) }

// call looks up the keys with the process's timeout.
func (p *process) call(keys []string) call {
	req := &coordsvcv1.FindCoordinatorsRequest{Keys: keys}
	if p.pace.timeout > 0 {
		req.Timeout = durationpb.New(p.pace.timeout)
	}

	c := call{process: p, began: time.Now(), wasReady: p.clusters.AnyReady()}
	resp, err := p.service.FindCoordinators(context.Background(), req)
	c.ended = time.Now()
	c.isReady = p.clusters.AnyReady()
	if err != nil {
		c.reason = reasonOf(err)
		c.message = status.Convert(err).Message()
		return c
	}

	assert.Len(p.world.t, resp.GetResults(), len(keys))
	c.warning = resp.GetWarning()
	for _, result := range resp.GetResults() {
		if e := result.GetError(); e != nil {
			c.reason = service.Reason(e.GetReason())
			c.message = e.GetMessage()
		} else {
			c.results = append(c.results, result)
		}
	}
	return c
}

func reasonOf(err error) service.Reason {
	for _, detail := range status.Convert(err).Details() {
		if info, ok := detail.(*errdetails.ErrorInfo); ok {
			return service.Reason(info.GetReason())
		}
	}
	return service.ReasonInternal
}

// sourceOf returns the last response that could have given the result, or nil. A repeated lookup may well name the same
// coordinator. The caller holds [world.mu].
func (c call) sourceOf(result *coordsvcv1.CoordinatorResult) *response {
	key := result.GetKey()
	for _, r := range slices.Backward(c.process.lookups) {
		isForCall := !r.at.Before(c.began) && !r.at.After(c.ended) && slices.Contains(r.keys, key)
		if isForCall && r.link.machine.cluster.host(r.view.coordinator(key)) == result.GetCoordinator().GetHost() {
			return &r
		}
	}
	return nil
}

// isOld reports whether the response named a broker that was no longer the key's coordinator.
func (r *response) isOld(key string) bool { return r.view.coordinator(key) != r.truth.coordinator(key) }
