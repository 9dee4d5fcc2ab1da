package server

import (
	"context"
	"slices"

	"google.golang.org/grpc"
)

// A step is a gRPC interceptor, with one function for unary calls and one for streams. A function is nil if the step
// doesn't apply to that kind of call. All RPCs of the API are unary, and only gRPC health and reflection use streams.
type step struct {
	unaryStep  grpc.UnaryServerInterceptor
	streamStep grpc.StreamServerInterceptor
}

// A chain lists the steps that every call passes through, outermost first.
type chain []step

// unary returns the chain as one interceptor. It links the steps once, and not for each call, so they take what differs
// between calls from the call's record.
func (c chain) unary() grpc.UnaryServerInterceptor {
	run := func(ctx context.Context, req any) (any, error) { return recordOf(ctx).handler(ctx, req) }
	for _, s := range slices.Backward(c) {
		if s.unaryStep != nil {
			next := run
			run = func(ctx context.Context, req any) (any, error) {
				return s.unaryStep(ctx, req, recordOf(ctx).info, next)
			}
		}
	}

	return func(ctx context.Context, req any, info *grpc.UnaryServerInfo, handler grpc.UnaryHandler) (any, error) {
		ctx = withRecord(ctx)
		record := recordOf(ctx)
		record.info, record.handler = info, handler
		return run(ctx, req)
	}
}

// streams returns the chain's stream interceptors, outermost first.
func (c chain) streams() []grpc.StreamServerInterceptor {
	var list []grpc.StreamServerInterceptor
	for _, s := range c {
		if s.streamStep != nil {
			list = append(list, s.streamStep)
		}
	}
	return list
}
