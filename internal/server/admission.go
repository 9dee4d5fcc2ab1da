package server

import (
	"context"
	"fmt"
	"math"
	"strconv"
	"time"

	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/internal/server/connlimit"
)

// These are the names of the settings whose limits a call can exceed. Config.OnLimit is called with one of them.
const (
	LimitCallsInFlight = "limits.max-calls-in-flight"
	LimitMemory        = "limits.max-calls-memory"
	LimitMessageBytes  = "limits.max-message-bytes"
	LimitKeys          = "lookup.max-keys"
	LimitWaitingKeys   = "limits.max-waiting-keys" // enforced by the service
)

// limiter enforces the limits on the number, memory and size of gRPC and REST calls.
type limiter struct {
	inFlight        *inFlight
	memory          *memory
	streams         *openStreams
	health          *limiter // a separate limiter for gRPC health checks; its own health field is nil
	onLimit         func(setting string)
	maxMessageBytes int
	maxKeys         int
	maxTimeout      time.Duration
	maxBodyTimeout  time.Duration
}

// newLimiter returns the limiter for cfg. cfg.MaxMemory must already be set to the result of cfg.Memory.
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

// A permit holds the resources of an admitted call: one place under the limit on calls in flight, and the memory reserved
// for the call. The permit must be released when the call no longer needs that memory.
type permit struct {
	limits *limiter
	memory reservation
	// onReleaseShare stops counting this call against the shares of its cluster and of its kind of call. A
	// share is the part of the server's limits that one cluster or one kind of call may use (admission_shares.go). The
	// field is nil if no share counts the call.
	onReleaseShare func()
}

func (l *limiter) admit() (*permit, error) {
	if err := l.inFlight.enter(); err != nil {
		return nil, err
	}
	return &permit{limits: l, memory: reservation{of: l.memory}}, nil
}

func (p *permit) release() {
	p.releaseShare()
	p.memory.release()
	p.limits.inFlight.leave()
}

func (p *permit) releaseShare() {
	if p.onReleaseShare != nil {
		p.onReleaseShare()
		p.onReleaseShare = nil
	}
}

// unreadRequest is a request of which only the headers have been read.
type unreadRequest interface {
	// read reads and decodes the rest of the request. It reserves the necessary memory before it reads.
	read(ctx context.Context, l *limiter, memory *reservation) error
}

// admission returns the interceptor that enforces the limit on calls in flight. It first takes a permit, which counts the
// call against that limit, and only then reads the request. So if the limit is reached, a call is refused after only its
// headers have been read. Health checks and streams need no permit, and are limited per connection instead.
func admission(l *limiter) step {
	return step{
		unaryStep: func(ctx context.Context, req any, info *grpc.UnaryServerInfo, handler grpc.UnaryHandler) (any, error) {
			if isHealthMethod(info.FullMethod) {
				if err := l.health.readCheck(ctx); err != nil {
					return nil, err
				}
				return handler(ctx, req)
			}

			record := recordOf(ctx)
			var permit *permit
			var err error
			if record.rest != nil {
				permit, err = record.rest.admit(l)
			} else if permit, err = l.admit(); err == nil {
				defer permit.release()
			}
			if err != nil {
				return nil, l.reportLimit(err)
			}

			// A console page uses one [permit] for several calls in a row, such as IsWhole and then ListKeys. Any previous call
			// has finished by now, so stop counting it against its cluster's limits.
			permit.releaseShare()
			permit.memory.manyKeys = info.FullMethod == coordsvcv1.CoordinatorService_FindCoordinators_FullMethodName
			record.permit = permit
			if record.unread != nil {
				if err := record.unread.read(ctx, l, &permit.memory); err != nil {
					return nil, l.reportLimit(err)
				}
			}

			resp, err := handler(ctx, req)
			if record.rest != nil && status.Code(err) == codes.ResourceExhausted {
				record.rest.releasePermitEarly()
			}
			return resp, l.reportLimit(err)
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

// readCheck reads the request of a gRPC health check. Each read takes memory, and anybody can send health checks without
// credentials. So readCheck limits how many of these requests the server reads from one connection at the same time.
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

// reportLimit calls Config.OnLimit if err says that a limit was exceeded, that is, if its ErrorInfo has a "setting" entry.
// It returns err unchanged.
func (l *limiter) reportLimit(err error) error {
	if err == nil {
		return nil
	}
	if setting := errorInfoOf(status.Convert(err)).GetMetadata()["setting"]; setting != "" {
		l.onLimit(setting)
	}
	return err
}

// tooLarge returns the error for a message that is too large. The size is -1 if we know only that it exceeds the limit.
func (l *limiter) tooLarge(size int64) error {
	if l.health == nil { // l is the limiter for health checks, whose limit is not a setting
		return refuse(codes.ResourceExhausted, "REQUEST_TOO_LARGE", "the request exceeds the limit of %d bytes", l.maxMessageBytes)
	}
	given := ""
	if size >= 0 {
		given = fmt.Sprintf(" of %d bytes", size)
	}
	return limitError(codes.ResourceExhausted, "REQUEST_TOO_LARGE", LimitMessageBytes, int64(l.maxMessageBytes), fmt.Sprintf(
		"the request%s exceeds the limit of %d bytes (setting %s); send fewer keys per call", given, l.maxMessageBytes, LimitMessageBytes))
}

// bodyTimeout returns how long a client may take to send a request's body or gRPC message. The time is shorter while more
// than half of the allowed calls are in flight, so that slow senders make room for others.
func (l *limiter) bodyTimeout() time.Duration {
	if 2*l.inFlight.count() > l.inFlight.max {
		return min(busyBodyTimeout, l.maxBodyTimeout)
	}
	return l.maxBodyTimeout
}

// bodyTimedOut returns the error for a request that has not arrived within the timeout. It blames the client unless the
// server has paused its connection for a noticeable part of that time. pausedBefore is [connlimit.Paused] at the start.
func (l *limiter) bodyTimedOut(ctx context.Context, timeout, pausedBefore time.Duration) error {
	if connlimit.Paused(ctx)-pausedBefore > timeout/10 {
		return overloaded("CALL_RATE", LimitCallsInFlight, int64(l.inFlight.max),
			"so many calls are arriving that this instance could not read the request in time; retry in a second; if this persists, add instances")
	}
	return newStatus(codes.DeadlineExceeded, "REQUEST_TOO_SLOW", fmt.Sprintf("the request did not arrive completely within %v", timeout)).Err()
}

// reserveKeys reserves the memory for n keys. It returns an error if the call has too many keys, or if not
// enough memory is left.
func (l *limiter) reserveKeys(n int, memory *reservation) error {
	if n > l.maxKeys {
		return l.tooManyKeys(strconv.Itoa(n))
	}
	return memory.take(memoryPerKey * int64(n))
}

// tooManyKeys returns the error for a call with more than maxKeys keys. The service checks the same limit, and uses the
// same wording. keyCount is the number of keys as text, such as "12000" or "more than 10000".
func (l *limiter) tooManyKeys(keyCount string) error {
	description := fmt.Sprintf("%s keys exceed the limit of %d per call (%s); split the call", keyCount, l.maxKeys, LimitKeys)
	return limitError(codes.InvalidArgument, "INVALID_ARGUMENT", LimitKeys, int64(l.maxKeys), "keys: "+description,
		&errdetails.BadRequest{FieldViolations: []*errdetails.BadRequest_FieldViolation{{Field: "keys", Description: description}}})
}
