package server

import (
	"context"
	"slices"

	"google.golang.org/grpc"
)

// step is an interceptor. unaryStep or streamStep is nil if the step has nothing to do.
// The API is unary, health and reflection have streams.
type step struct {
	unaryStep  grpc.UnaryServerInterceptor
	streamStep grpc.StreamServerInterceptor
}

// chain has the steps that every call passes, outermost first.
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
