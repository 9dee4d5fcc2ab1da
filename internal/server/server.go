package server

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"sync/atomic"
	"syscall"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/health"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/internal/auth"
	"github.com/coordsvc/coordsvc/internal/calllimit"
	"github.com/coordsvc/coordsvc/internal/config"
	"github.com/coordsvc/coordsvc/internal/files/reload"
	"github.com/coordsvc/coordsvc/internal/server/connlimit"
	"github.com/coordsvc/coordsvc/internal/telemetry"
)

// Config configures a Server. Start from DefaultConfig.
type Config struct {
	// GRPCAddress, HTTPAddress and AdminAddress are the addresses to listen on, as host:port. Port 0 selects a free port.
	// Server.GRPCAddr, HTTPAddr and AdminAddr return the actual addresses.
	GRPCAddress, HTTPAddress, AdminAddress string

	// OnlyLocalNames makes the REST port refuse a request unless its Host header has localhost or an IP address.
	OnlyLocalNames bool

	// Listen is the function that opens the gRPC, REST and admin ports. Nil means net.Listen.
	Listen func(network, address string) (net.Listener, error)

	// MaxTimeout limits the deadline of a unary call. The server shortens a deadline that is further away. If the client
	// sets no deadline and the request has no timeout, the service's default timeout applies.
	MaxTimeout time.Duration

	// MaxMessageBytes limits the size of a request, which is a gRPC message or a REST body. The default of 8 MiB is enough
	// for 10,000 keys of 800 bytes.
	MaxMessageBytes int

	// MaxKeys limits the number of keys in a call. The service checks the same limit later, but checking in the server
	// avoids decoding all the keys first.
	MaxKeys int

	// MaxMemory limits the estimated memory of all calls in flight, in bytes (see admission_memory.go). 0 means half of the Go
	// runtime's memory limit, or 1 GiB if the runtime has no limit. If necessary, that default is raised to fit one lookup
	// of the maximum size (not counting explanations).
	MaxMemory int64

	// MaxCallsInFlight limits the number of concurrent calls, gRPC and REST together. Further calls
	// immediately get OVERLOADED.
	MaxCallsInFlight int

	// MaxConnectionAge is how long a client may use a connection. We then ask the client to reconnect. For REST over
	// HTTP/2, it applies only if the client's certificate is no longer accepted (see [restHandler.endsConnection]).
	MaxConnectionAge time.Duration

	// OnLimit is called when a call exceeds a configurable limit. It gets the name of that limit's setting, such as
	// LimitMemory. It may be nil.
	OnLimit func(setting string)

	// HTTPIdleTimeout is how long an idle REST connection stays open. It should be longer than the idle timeout of any
	// load balancer in front of coordsvc. Otherwise the load balancer may reuse a connection that is being closed, and
	// return 502.
	HTTPIdleTimeout time.Duration

	// TLS and Auth apply to gRPC and REST.
	TLS  TLS
	Auth auth.Config

	// Clusters gives access to the Kafka clusters by name. Nil means that there is only one cluster, which has no name.
	Clusters Clusters

	// ReloadInterval is how often the files named in TLS and Auth are checked for changes.
	ReloadInterval time.Duration

	// Reflection turns on gRPC reflection for authenticated callers. Docs turns on the API documentation on the REST port.
	// Reading the documentation needs no token.
	Reflection, Docs bool

	// Console turns on the web pages for operators on the REST port.
	Console bool
	// DefaultTimeout should equal the service's default timeout, which applies to calls that have neither a timeout nor a
	// deadline. The server uses it to limit how long such a call waits in a queue, and as the timeout of console pages on
	// which the user has set none.
	DefaultTimeout time.Duration

	// Metrics, Tracing and Settings may be nil. Settings is the JSON that the admin port shows at /configz, so it must not
	// contain secrets. Pprof serves Go's profiles on the admin port.
	Metrics  *telemetry.Metrics
	Tracing  *telemetry.Tracing
	Settings json.RawMessage
	Pprof    bool

	// DrainDelay is how long a stopping server keeps accepting calls after it starts to report "not ready". That gives
	// load balancers time to send calls elsewhere.
	DrainDelay time.Duration

	// DrainTimeout is how long the calls in flight may take to finish after DrainDelay, before they are canceled.
	DrainTimeout time.Duration

	headerTimeout, bodyTimeout time.Duration // only tests change these from readHeaderTimeout and readBodyTimeout

	maxConnections int // only tests set this; 0 derives the limit from the process's own limits

	after func(time.Duration) <-chan time.Time // lets tests control the wait for DrainDelay; nil means time.After
}

// Clusters describes the Kafka clusters that a service serves.
type Clusters interface {
	// Choose returns the name of the cluster that a request is for. It chooses among the clusters that the caller may
	// see. The requested name may be empty. The error is a gRPC status.
	Choose(ctx context.Context, requested string) (name string, err error)
	// Ready reports whether the cluster can answer calls.
	Ready(name string) bool
	// Several reports whether there is more than one cluster.
	Several() bool
}

// DefaultConfig returns the default settings.
func DefaultConfig() Config {
	return Config{
		GRPCAddress:      "localhost:9090",
		HTTPAddress:      "localhost:8080",
		AdminAddress:     ":8081",
		MaxTimeout:       calllimit.MaxTimeout,
		MaxMessageBytes:  8 << 20,
		MaxKeys:          calllimit.MaxKeys,
		MaxCallsInFlight: 2000,
		MaxConnectionAge: 5 * time.Minute,
		HTTPIdleTimeout:  65 * time.Minute,
		ReloadInterval:   reload.Interval,
		Reflection:       true,
		Docs:             true,
		Console:          true,
		DefaultTimeout:   calllimit.DefaultTimeout,
		DrainDelay:       5 * time.Second,
		DrainTimeout:     35 * time.Second, // longer than MaxTimeout, so that calls in flight can normally finish
		headerTimeout:    readHeaderTimeout,
		bodyTimeout:      readBodyTimeout,
	}
}

// validate checks that the memory limit admits the largest call. Package config has checked the range of each setting.
func (c Config) validate() error {
	if c.MaxMemory != 0 && c.MaxMemory < minMemory(c.largestCall()) {
		return &config.Error{Setting: LimitMemory, Reason: fmt.Sprintf("%d bytes is less than the %d needed for a call of %d bytes "+
			"(limits.max-message-bytes) with %d keys (lookup.max-keys), so this call would always fail", c.MaxMemory, minMemory(c.largestCall()), c.MaxMessageBytes, c.MaxKeys)}
	}
	return nil
}

// Server serves the CoordinatorService API over gRPC and REST, for one or more Kafka clusters.
type Server struct {
	cfg    Config
	logger *slog.Logger
	ready  func() bool

	access   *access
	conns    *connlimit.Limiter
	inFlight *inFlight
	memory   *memory
	drain    drain
	health   *health.Server
	newGRPC  func() *grpc.Server // only Run calls this, because creating the gRPC server starts goroutines
	grpc     *grpc.Server
	rest     *http.Server
	admin    *http.Server

	grpcListeners, restListeners, adminListeners []net.Listener // see listenAt
}

// drain holds the signals for the two stages of a shutdown. First, the server reports that it is not ready, but keeps
// serving. After DrainDelay, it ends the gRPC health and reflection streams.
type drain struct {
	// stopping is set when a shutdown begins, and makes the readiness check fail.
	stopping atomic.Bool
	// streams is the context that ends the health and reflection streams. Calling endStreams cancels it.
	streams    context.Context
	endStreams context.CancelFunc
}

// New returns a server for svc, without opening its ports. The ready callback reports whether svc can answer calls. It is
// called often, so it must not block.
func New(cfg Config, svc coordsvcv1.CoordinatorServiceServer, ready func() bool, logger *slog.Logger) (*Server, error) {
	if err := cfg.validate(); err != nil {
		return nil, err
	}
	if logger == nil {
		logger = slog.New(slog.DiscardHandler)
	}
	access, err := newAccess(cfg, logger)
	if err != nil {
		return nil, err
	}
	cfg.MaxMemory = cfg.Memory()
	limits := newLimiter(cfg)
	s := &Server{cfg: cfg, logger: logger, ready: ready, access: access, inFlight: limits.inFlight, memory: limits.memory, health: newHealth()}
	limit, fleetLimit := connlimit.Limits(cfg.TLS.Enabled)
	s.conns = connlimit.New(cmp.Or(cfg.maxConnections, limit), cmp.Or(cfg.maxConnections, fleetLimit), logger)
	s.conns.Pacer.MaxCalls = cfg.MaxCallsInFlight
	s.drain.streams, s.drain.endStreams = context.WithCancel(context.Background())

	// Every call passes these steps, outermost first.
	calls := chain{
		recovery(logger),       // first, so that a panic in any other step becomes an error
		pacing(&s.conns.Pacer), // before the steps in which refused calls can pile up
		requestID(),            // before the steps that log or report the id
		metrics(cfg.Metrics),   // this step and the next two must see the calls that later steps refuse
		tracing(cfg.Tracing),
		logging(logger),
		statuses(logger),                      // inside logging, so that the log has the same status as the response
		deadline(cfg.MaxTimeout),              // before the first step that may wait
		authenticate(access),                  // before admission, so that unauthenticated calls don't count as in flight
		admission(limits),                     // counts the call as in flight, and reads the request
		policy(access, cfg.Clusters),          // after admission, because it needs the request
		sharing(newShareLimiter(cfg, limits)), // after policy, which chooses the call's Kafka cluster; may wait
		endOnDrain(s.drain.streams),           // for streams only
	}
	rest, err := newRESTHandler(cfg, &inProcess{service: svc, interceptors: calls.unary()}, access, &s.drain.stopping, logger)
	if err != nil {
		return nil, err
	}
	s.newGRPC = func() *grpc.Server { return newGRPCServer(cfg, svc, s.health, calls, access, s.conns) }
	s.rest = &http.Server{
		Handler:           rest,
		ConnState:         s.conns.ConnState,
		ConnContext:       s.conns.ConnContext,
		ReadHeaderTimeout: cfg.headerTimeout,
		// net/http starts both ReadTimeout and WriteTimeout when the request arrives, and they keep running while the handler
		// works. So both include cfg.MaxTimeout, the longest time that an API call may take.
		ReadTimeout:                  readBodyTimeout + cfg.MaxTimeout,
		WriteTimeout:                 readBodyTimeout + cfg.MaxTimeout + writeSlack,
		IdleTimeout:                  cfg.HTTPIdleTimeout,
		TLSConfig:                    access.restTLS(),
		HTTP2:                        &http.HTTP2Config{MaxReadFrameSize: maxFrameBytes, MaxConcurrentStreams: maxConcurrentStreams},
		MaxHeaderBytes:               4 * maxHeaderBytes, // above our own limit, which checkHead enforces with a clearer error
		DisableGeneralOptionsHandler: true,               // restHandler answers OPTIONS *
		ErrorLog:                     errorLog(logger, access.handshakes),
	}
	// Over HTTP/2, WriteTimeout ends a call by sending a frame, which is impossible if the client has stopped reading.
	s.rest.HTTP2.WriteByteTimeout = s.rest.WriteTimeout
	s.admin = &http.Server{
		Handler:           newAdmin(ready, cfg.Clusters, &s.drain.stopping, adminPages(cfg)),
		ConnState:         s.conns.ConnState,
		ReadHeaderTimeout: cfg.headerTimeout,
		ReadTimeout:       cfg.headerTimeout,
		WriteTimeout:      writeSlack,
		IdleTimeout:       adminIdleTimeout,
		ErrorLog:          errorLog(logger, nil),
	}
	if cfg.Metrics != nil {
		cfg.Metrics.Ready(func() bool { return ready() && !s.drain.stopping.Load() })
	}
	return s, nil
}

// Listen opens the gRPC, REST and admin ports. If any of them fails, it leaves none open.
func (s *Server) Listen() error {
	listen := s.cfg.Listen
	if listen == nil {
		listen = net.Listen
	}
	ports := []struct {
		name, setting, address string
		kind                   connlimit.Port
		listeners              *[]net.Listener
	}{
		{"gRPC", "grpc.address", s.cfg.GRPCAddress, connlimit.GRPCPort, &s.grpcListeners},
		{"REST", "http.address", s.cfg.HTTPAddress, connlimit.RESTPort, &s.restListeners},
		{"admin", "admin.address", s.cfg.AdminAddress, connlimit.AdminPort, &s.adminListeners},
	}

	for i, p := range ports {
		listeners, err := listenAt(listen, p.address)
		if err != nil {
			for _, opened := range ports[:i] {
				for _, l := range *opened.listeners {
					_ = l.Close()
				}
				*opened.listeners = nil
			}
			hint := ""
			if errors.Is(err, syscall.EADDRINUSE) {
				hint = "; stop the program that uses this port, or choose another address"
			}
			return fmt.Errorf("cannot listen for %s on %q (setting %s): %w%s", p.name, p.address, p.setting, err, hint)
		}
		for _, l := range listeners {
			*p.listeners = append(*p.listeners, s.conns.Listener(l, p.kind))
		}
	}

	for _, p := range ports {
		for _, l := range *p.listeners {
			s.logger.Info("listening", "protocol", p.name, "address", l.Addr().String())
		}
	}
	s.logger.Info("limits for all calls in flight", "calls", s.cfg.MaxCallsInFlight, "memory_bytes", s.cfg.MaxMemory)
	_, limit, fleetLimit := s.conns.Counts()
	s.logger.Info("limit for the connections of all ports", "connections", limit, "fleet_limit", fleetLimit)
	s.warnInsecure()
	return nil
}

// GRPCAddr returns the address of the gRPC port, or nil before Listen.
func (s *Server) GRPCAddr() net.Addr { return addr(s.grpcListeners) }

// HTTPAddr returns the address of the REST port, or nil before Listen.
func (s *Server) HTTPAddr() net.Addr { return addr(s.restListeners) }

// AdminAddr returns the address of the admin port, or nil before Listen.
func (s *Server) AdminAddr() net.Addr { return addr(s.adminListeners) }

func addr(listeners []net.Listener) net.Addr {
	if listeners == nil {
		return nil
	}
	return listeners[0].Addr()
}
