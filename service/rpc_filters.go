package service

import "context"

type (
	keyFilterKey     struct{}
	callerIDKey      struct{}
	clusterFilterKey struct{}
)

// WithKeyFilter returns a context for a caller who may see only some keys of the key type that it asks about. A
// response then mentions a key that maySee rejects only if the request itself names that key.
func WithKeyFilter(ctx context.Context, maySee func(key string) bool) context.Context {
	return context.WithValue(ctx, keyFilterKey{}, maySee)
}

// keyFilter returns nil if the caller may see every key.
func keyFilter(ctx context.Context) func(key string) bool {
	maySee, _ := ctx.Value(keyFilterKey{}).(func(string) bool)
	return maySee
}

// WithCallerID returns a context that identifies the caller. For a key that doesn't exist, explain suggests a similar
// name, and calls with the same id may reuse each other's suggestions. Callers with different key filters therefore
// need different ids. Without an id, each call that has a key filter lists all keys again to make its suggestions.
func WithCallerID(ctx context.Context, id string) context.Context {
	return context.WithValue(ctx, callerIDKey{}, id)
}

func callerID(ctx context.Context) string {
	id, _ := ctx.Value(callerIDKey{}).(string)
	return id
}

// WithClusterFilter returns a context for a caller who may see only some clusters. [Clusters] answers
// as if the others did not exist.
func WithClusterFilter(ctx context.Context, maySee func(cluster string) bool) context.Context {
	return context.WithValue(ctx, clusterFilterKey{}, maySee)
}

// clusterFilter returns nil if the caller may see every cluster.
func clusterFilter(ctx context.Context) func(cluster string) bool {
	maySee, _ := ctx.Value(clusterFilterKey{}).(func(string) bool)
	return maySee
}
