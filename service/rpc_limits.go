package service

import (
	"cmp"
	"context"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
)

// This file has what a server must know to admit a call.

// entryLimits has the maximum length of each repeated field of a request, except keys (Limits.MaxKeys).
var entryLimits = map[string]int{
	"node_ids": maxEntries, "hosts": maxEntries, "racks": maxEntries, "ignore_topics": maxEntries, "ignore_brokers": maxEntries,
	"states": maxEntries, "partitions": maxPartitions,
}

// maxPartitions is far above the number of partitions of an internal topic.
const maxPartitions = 10_000

// MaxEntries returns the maximum length of a repeated field of a request, by its name in the .proto. The
// field keys has no fixed limit.
func MaxEntries(field string) (limit int, fixed bool) {
	limit, fixed = entryLimits[field]
	return limit, fixed
}

// IsLookup reports whether a request only looks up keys, without explanations.
func IsLookup(req any) bool {
	switch r := req.(type) {
	case *coordsvcv1.FindCoordinatorsRequest:
		return !r.GetExplain()
	case *coordsvcv1.GetCoordinatorRequest:
		return !r.GetExplain()
	default:
		return false
	}
}

// IsList reports whether a request only lists or counts, so that no decision waits for it.
func IsList(req any) bool {
	switch req.(type) {
	case *coordsvcv1.ListKeysRequest, *coordsvcv1.ListPartitionsRequest:
		return true
	default:
		return false
	}
}

// Limits of the pages of ListKeys.
const (
	defaultPageSize = 1_000
	maxPageSize     = 10_000
	// maxPageBytes ends a page of long names early.
	maxPageBytes = 1 << 20
)

// PageSize returns the maximum number of keys in the response.
func PageSize(req *coordsvcv1.ListKeysRequest) int {
	return int(min(max(cmp.Or(req.GetPageSize(), defaultPageSize), 1), maxPageSize))
}

// A Reserve reserves memory that outlasts a call. It returns nil if the memory is not free.
type Reserve func(bytes int64) (release func())

type reserveKey struct{}

// WithReserve returns a context whose calls keep a list for its later pages only if reserve has room for it.
// Without one, the service keeps up to 16 lists of any size.
func WithReserve(ctx context.Context, reserve Reserve) context.Context {
	return context.WithValue(ctx, reserveKey{}, reserve)
}

func reserveOf(ctx context.Context) Reserve {
	if reserve, ok := ctx.Value(reserveKey{}).(Reserve); ok {
		return reserve
	}
	return func(int64) func() { return func() {} }
}
