package server

import (
	"context"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/health"
	healthv1 "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/keepalive"
	"google.golang.org/grpc/reflection"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/internal/apicodec"
	"github.com/coordsvc/coordsvc/internal/server/connlimit"
)

func newGRPCServer(cfg Config, svc coordsvcv1.CoordinatorServiceServer, h *health.Server, calls chain, access *access, conns *connlimit.Limiter) *grpc.Server {
	g := grpc.NewServer(append(grpcLimits(cfg),
		grpc.Creds(access.grpcCredentials()),
		grpc.StatsHandler(conns.StatsHandler(isAPIMethod)),
		grpc.InTapHandle(conns.Pacer.Tap),
		grpc.NumStreamWorkers(streamWorkers),
		grpc.ForceServerCodecV2(apicodec.Protobuf{}),
		grpc.UnaryInterceptor(calls.unary()),
		grpc.ChainStreamInterceptor(calls.streams()...),
	)...)
	g.RegisterService(readAfterAuth(&coordsvcv1.CoordinatorService_ServiceDesc), svc)
	g.RegisterService(readAfterAuth(&healthv1.Health_ServiceDesc), h)
	if cfg.Reflection {
		reflection.Register(g)
	}
	return g
}

// grpcLimits returns the limits that grpc-go enforces. The limit on message size applies only to health and reflection
// streams, because the server reads unary requests itself (grpc_receive.go).
//
// Automatic sizing of the flow control windows is off, because it would let a client send up to 16 MiB per stream before
// the server reads anything. Long messages are still fast: once the server starts to read a message, grpc-go lets the
// client send the whole message.
//
// Connections have a maximum age, so that clients behind a load balancer reconnect and also reach new coordsvc instances.
// At that age, calls in flight get a grace period slightly longer than MaxTimeout, which normally lets unary calls finish.
func grpcLimits(cfg Config) []grpc.ServerOption {
	options := []grpc.ServerOption{
		grpc.MaxRecvMsgSize(maxOtherMessageBytes),
		grpc.StaticStreamWindowSize(streamWindow),
		grpc.StaticConnWindowSize(connWindow),
		grpc.MaxHeaderListSize(maxHeaderBytes),
		grpc.MaxConcurrentStreams(maxConcurrentStreams),
		grpc.ConnectionTimeout(cfg.headerTimeout),
		grpc.KeepaliveEnforcementPolicy(keepalive.EnforcementPolicy{
			MinTime:             minKeepaliveInterval,
			PermitWithoutStream: true,
		}),
		grpc.KeepaliveParams(keepalive.ServerParameters{
			MaxConnectionAge:      cfg.MaxConnectionAge,
			MaxConnectionAgeGrace: cfg.MaxTimeout + ageGraceSlack,
			Time:                  pingAfter,
			Timeout:               pingTimeout,
		}),
	}
	if cfg.TLS.Enabled {
		options = append(options, grpc.ReadBufferSize(tlsReadBuffer))
	}
	return options
}

// healthServices are the names that a health check may ask for. The empty name stands for the whole server.
var healthServices = []string{"", coordsvcv1.CoordinatorService_ServiceDesc.ServiceName}

func newHealth() *health.Server {
	h := health.NewServer()
	for _, name := range healthServices {
		h.SetServingStatus(name, healthv1.HealthCheckResponse_NOT_SERVING)
	}
	return h
}

// readinessInterval is how often the gRPC health status is updated from the server's readiness. That status may lag behind
// /readyz by this much.
const readinessInterval = 100 * time.Millisecond

// followReadiness polls the readiness function and updates the gRPC health status to match, until ctx is done.
func followReadiness(ctx context.Context, h *health.Server, ready func() bool) {
	ticker := time.NewTicker(readinessInterval)
	defer ticker.Stop()
	for was := false; ; {
		if now := ready(); now != was {
			serving := healthv1.HealthCheckResponse_NOT_SERVING
			if now {
				serving = healthv1.HealthCheckResponse_SERVING
			}
			for _, name := range healthServices {
				h.SetServingStatus(name, serving)
			}
			was = now
		}
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return
		}
	}
}
