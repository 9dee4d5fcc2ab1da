package server

import (
	"context"
	"slices"

	"google.golang.org/grpc"
)

// A step is an interceptor, in a version for unary calls and a version for streams. Either is nil if the step has
// nothing to do there. All RPCs of the API are unary, and only gRPC health and reflection use streams.
type step struct {
	unaryStep  grpc.UnaryServerInterceptor
	streamStep grpc.StreamServerInterceptor
}

// A chain lists the steps that every call passes through, outermost first.
type chain []step

// unary returns the chain as one interceptor.
func (c chain) unary() grpc.UnaryServerInterceptor {
	return func(ctx context.Context, req any, info *grpc.UnaryServerInfo, handler grpc.UnaryHandler) (any, error) {
		for _, s := range slices.Backward(c) {
			if s.unaryStep != nil {
				next := handler
				handler = func(ctx context.Context, req any) (any, error) { return s.unaryStep(ctx, req, info, next) }
			}
		}
		return handler(ctx, req)
	}
}

// streams returns the interceptors of streams, outermost first.
func (c chain) streams() []grpc.StreamServerInterceptor {
	var list []grpc.StreamServerInterceptor
	for _, s := range c {
		if s.streamStep != nil {
			list = append(list, s.streamStep)
		}
	}
	return list
}
