package server

import (
	"context"
	"fmt"
	"math"
	"net"
	"net/http"
	"strconv"
	"time"

	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/keepalive"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/protoadapt"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
)

// The settings of the limits that a call can exceed. Config.OnLimit gets one of them.
const (
	LimitCallsInFlight = "limits.max-calls-in-flight"
	LimitMemory        = "limits.max-calls-memory"
	LimitMessageBytes  = "limits.max-message-bytes"
	LimitKeys          = "lookup.max-keys"
	LimitWaitingKeys   = "limits.max-waiting-keys" // the service's
)

// Limits that nobody needs to set.
const (
	// maxHeaderBytes bounds the headers of a request on both ports. The longest
	// key, 32,767 bytes, is 98,301 bytes in a path when each is percent-encoded.
	maxHeaderBytes = 128 << 10

	// maxConcurrentStreams is per connection. A thousand callers that share one
	// connection do not wait for one another; more wait in their client, which is no error.
	maxConcurrentStreams = 1000

	// maxOtherMessageBytes limits a message to the streams of gRPC health and reflection,
	// maxCheckBytes one to health's unary call. Both contain only names.
	maxOtherMessageBytes = 64 << 10
	maxCheckBytes        = 4 << 10

	// streamWindow is the number of bytes that a client may send on a stream before we read
	// them, connWindow on all streams of a connection. At a round trip of 10 ms, the latter allows 400 MB/s.
	streamWindow = 64 << 10
	connWindow   = 4 << 20

	// streamWorkers is the number of goroutines that handle one gRPC call after the other,
	// because their stacks have the right size already. Further calls get new goroutines.
	streamWorkers = 64

	// readHeaderTimeout and readBodyTimeout end connections that send too slowly. While more
	// than half of limits.max-calls-in-flight is in use, a body has only busyBodyTimeout.
	readHeaderTimeout = 5 * time.Second
	readBodyTimeout   = 20 * time.Second
	busyBodyTimeout   = 2 * time.Second

	// writeSlack is the time to write the largest response after the call.
	writeSlack = 20 * time.Second

	adminIdleTimeout = 2 * time.Minute

	// minKeepaliveInterval is the shortest interval between a client's pings. grpc-go closes
	// the connection of a faster client (too_many_pings). Its default of five minutes hits ordinary clients.
	minKeepaliveInterval = 10 * time.Second

	// We ping a gRPC client that was silent for pingAfter, and close the connection if it does
	// not respond within pingTimeout. grpc-go also closes it if the client reads nothing for pingTimeout.
	pingAfter   = time.Minute
	pingTimeout = 20 * time.Second

	// ageGraceSlack is the time that a call of MaxTimeout may take in addition, on a
	// connection that has reached its age.
	ageGraceSlack = 5 * time.Second
)

// grpcLimits returns the limits that grpc-go enforces. Its limit for messages is for
// health and reflection only, because grpcRequest reads the other requests.
//
// Windows are static. Dynamic windows let a client send up to 16 MiB per stream before
// we read it. Longer messages are not slower, because reading opens the window.
//
// Connections have a maximum age, so that clients behind a load balancer find new
// instances. The grace period is longer than any call, so no call is lost.
func grpcLimits(cfg Config) []grpc.ServerOption {
	return []grpc.ServerOption{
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
}

// limiter enforces the limits of calls, for both protocols.
type limiter struct {
	inFlight        *inFlight
	memory          *memory
	streams         *openStreams
	health          *limiter // for calls of gRPC health, which need no authentication; nil in itself
	onLimit         func(setting string)
	maxMessageBytes int
	maxKeys         int
	maxTimeout      time.Duration
	maxBodyTimeout  time.Duration
}

// newLimiter needs a cfg with a value for MaxMemory.
func newLimiter(cfg Config) *limiter {
	l := &limiter{
		inFlight: newInFlight(cfg.MaxCallsInFlight), memory: &memory{quota{max: cfg.MaxMemory}}, streams: newOpenStreams(streamsPerConnection),
		onLimit: cfg.OnLimit, maxMessageBytes: cfg.MaxMessageBytes, maxKeys: cfg.MaxKeys, maxTimeout: cfg.MaxTimeout, maxBodyTimeout: cfg.bodyTimeout,
	}
	l.health = &limiter{
		inFlight: l.inFlight, memory: &memory{quota{max: math.MaxInt64}}, streams: newOpenStreams(checksPerConnection),
		maxMessageBytes: maxCheckBytes, maxBodyTimeout: min(busyBodyTimeout, cfg.bodyTimeout),
	}
	if l.onLimit == nil {
		l.onLimit = func(string) {}
	}
	return l
}

// permit admits one call. It must be released when the call no longer needs memory.
type permit struct {
	limits *limiter
	memory reservation
	// leaveShare ends the use of a share (shares.go). It is nil if the call has none.
	leaveShare func()
}

func (l *limiter) admit() (*permit, error) {
	if err := l.inFlight.enter(); err != nil {
		return nil, err
	}
	return &permit{limits: l, memory: reservation{of: l.memory}}, nil
}

func (p *permit) release() {
	p.endShare()
	p.memory.release()
	p.limits.inFlight.leave()
}

func (p *permit) endShare() {
	if p.leaveShare != nil {
		p.leaveShare()
		p.leaveShare = nil
	}
}

// unreadRequest is a request of which only the headers have been read.
type unreadRequest interface {
	// read reads the rest. It reserves memory before it reads or decodes.
	read(ctx context.Context, l *limiter, memory *reservation) error
}

// admission takes a permit for the call and only then reads its request, so that a
// refused call costs no more than its headers. Streams are not part of the API. We
// limit them per connection.
func admission(l *limiter) step {
	return step{
		unaryStep: func(ctx context.Context, req any, info *grpc.UnaryServerInfo, handler grpc.UnaryHandler) (any, error) {
			if isOpen(info.FullMethod) {
				if err := l.health.readCheck(ctx); err != nil {
					return nil, err
				}
				return handler(ctx, req)
			}
			var permit *permit
			var err error
			if call := restCallOf(ctx); call != nil {
				permit, err = call.admit(l)
			} else if permit, err = l.admit(); err == nil {
				defer permit.release()
			}
			if err != nil {
				return nil, l.count(err)
			}
			permit.endShare() // of the previous call of a page
			permit.memory.manyKeys = info.FullMethod == coordsvcv1.CoordinatorService_FindCoordinators_FullMethodName
			recordOf(ctx).permit = permit
			if unread := recordOf(ctx).unread; unread != nil {
				if err := unread.read(ctx, l, &permit.memory); err != nil {
					return nil, l.count(err)
				}
			}
			resp, err := handler(ctx, req)
			if call := restCallOf(ctx); call != nil && status.Code(err) == codes.ResourceExhausted {
				call.leaveEarly()
			}
			return resp, l.count(err)
		},
		streamStep: func(srv any, ss grpc.ServerStream, _ *grpc.StreamServerInfo, handler grpc.StreamHandler) error {
			leave, err := l.streams.enter(ss.Context())
			if err != nil {
				return err
			}
			defer leave()
			return handler(srv, ss)
		},
	}
}

// readCheck reads the request of a health check, which anybody may send.
func (l *limiter) readCheck(ctx context.Context) error {
	leave, err := l.streams.enter(ctx)
	if err != nil {
		return err
	}
	defer leave()
	memory := reservation{of: l.memory}
	defer memory.release()
	if unread := recordOf(ctx).unread; unread != nil {
		return unread.read(ctx, l, &memory)
	}
	return nil
}

// count returns err. If a limit caused it, count reports the setting to Config.OnLimit.
func (l *limiter) count(err error) error {
	if err == nil {
		return nil
	}
	if setting := errorInfoOf(status.Convert(err)).GetMetadata()["setting"]; setting != "" {
		l.onLimit(setting)
	}
	return err
}

// tooLarge refuses a message. Its size is -1 if we know only that it exceeds the limit.
func (l *limiter) tooLarge(size int64) error {
	if l.health == nil { // no setting has this limit
		return refuse(codes.ResourceExhausted, "REQUEST_TOO_LARGE", "the request exceeds the limit of %d bytes", l.maxMessageBytes)
	}
	given := ""
	if size >= 0 {
		given = fmt.Sprintf(" of %d bytes", size)
	}
	return limitError(codes.ResourceExhausted, "REQUEST_TOO_LARGE", LimitMessageBytes, int64(l.maxMessageBytes), fmt.Sprintf(
		"the request%s exceeds the limit of %d bytes (setting %s); send fewer keys per call", given, l.maxMessageBytes, LimitMessageBytes))
}

// bodyTimeout returns how long a request may take to arrive.
func (l *limiter) bodyTimeout() time.Duration {
	if 2*l.inFlight.count() > l.inFlight.max {
		return min(busyBodyTimeout, l.maxBodyTimeout)
	}
	return l.maxBodyTimeout
}

func tooSlow(timeout time.Duration) *status.Status {
	return newStatus(codes.DeadlineExceeded, "REQUEST_TOO_SLOW", fmt.Sprintf("the request did not arrive completely within %v", timeout))
}

// keys reserves the memory of n keys, or refuses them if they are too many.
func (l *limiter) keys(n int, memory *reservation) error {
	if n > l.maxKeys {
		return l.tooManyKeys(strconv.Itoa(n))
	}
	return memory.take(memoryPerKey * int64(n))
}

// tooManyKeys returns the same error as the service, which has the same limit.
func (l *limiter) tooManyKeys(given string) error {
	description := fmt.Sprintf("%s keys exceed the limit of %d per call (%s); split the call", given, l.maxKeys, LimitKeys)
	return limitError(codes.InvalidArgument, "INVALID_ARGUMENT", LimitKeys, int64(l.maxKeys), "keys: "+description,
		&errdetails.BadRequest{FieldViolations: []*errdetails.BadRequest_FieldViolation{{Field: "keys", Description: description}}})
}

// overloaded refuses a call because of a limit for all calls together. Each cause has a row in docs/errors.md.
func overloaded(cause, setting string, limit int64, message string) error {
	info := limitInfo("OVERLOADED", true, setting, limit)
	info.Metadata["cause"] = cause
	return detailedError(codes.ResourceExhausted, message, info, &errdetails.RetryInfo{RetryDelay: durationpb.New(time.Second)})
}

// limitError refuses a request that itself exceeds a limit, so that a retry cannot help.
func limitError(code codes.Code, reason, setting string, limit int64, message string, details ...protoadapt.MessageV1) error {
	return detailedError(code, message, append([]protoadapt.MessageV1{limitInfo(reason, false, setting, limit)}, details...)...)
}

func limitInfo(reason string, retriable bool, setting string, limit int64) *errdetails.ErrorInfo {
	return &errdetails.ErrorInfo{Reason: reason, Domain: errorDomain, Metadata: map[string]string{
		"retriable": strconv.FormatBool(retriable), "setting": setting, "limit": strconv.FormatInt(limit, 10),
	}}
}

func detailedError(code codes.Code, message string, details ...protoadapt.MessageV1) error {
	s, err := status.New(code, message).WithDetails(details...)
	if err != nil {
		panic("server: " + err.Error()) // only for a detail that cannot be encoded
	}
	return s.Err()
}

type connectedKey struct{}

// connected records when a REST connection was opened.
func connected(ctx context.Context, _ net.Conn) context.Context {
	return context.WithValue(ctx, connectedKey{}, time.Now())
}

// isOld reports whether the connection of r has reached its age. ServeHTTP then asks
// the client to close it after the response.
func isOld(r *http.Request, maxAge time.Duration) bool {
	since, ok := r.Context().Value(connectedKey{}).(time.Time)
	return ok && time.Since(since) > maxAge
}
