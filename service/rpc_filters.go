package service

import "context"

type (
	keyFilterKey     struct{}
	callerIDKey      struct{}
	clusterFilterKey struct{}
)

// WithKeyFilter returns a context for a caller who may see only some keys of the type in its request.
// No response names another key, unless the request does.
func WithKeyFilter(ctx context.Context, maySee func(key string) bool) context.Context {
	return context.WithValue(ctx, keyFilterKey{}, maySee)
}

// keyFilter returns nil if the caller may see every key.
func keyFilter(ctx context.Context) func(key string) bool {
	maySee, _ := ctx.Value(keyFilterKey{}).(func(string) bool)
	return maySee
}

// WithCallerID returns a context whose calls may reuse the suggestions for earlier calls with the same id.
// Callers with different key filters need different ids. Without an id, each call with a key filter
// lists all keys again for its suggestions.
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
