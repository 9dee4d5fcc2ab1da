package app

import (
	"context"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/internal/server"
)

// These constants estimate how many bytes a CLI command needs to print a list of keys. The command keeps all pages and
// their formatted text in memory. TestCostOfListingHalfAMillionGroupsStaysWithinTheMemoryLimit measures the real cost.
const (
	memoryPerPrintedKey  = 300
	memoryPerPrintedByte = 3 // per byte of a key's name
)

// ListKeys implements the ListKeys RPC. It also estimates how much memory is needed to print the whole list, by
// extrapolating from the current page. It fails if the estimate exceeds limits.max-calls-memory.
func (d *Direct) ListKeys(ctx context.Context, req *coordsvcv1.ListKeysRequest) (*coordsvcv1.ListKeysResponse, error) {
	page, err := d.Clusters.ListKeys(ctx, req)
	var ofPage int64
	for _, key := range page.GetKeys() {
		ofPage += memoryPerPrintedKey + memoryPerPrintedByte*int64(len(key.GetKey()))
	}
	if need := ofPage * int64(page.GetTotalSize()) / int64(max(1, len(page.GetKeys()))); need > d.memory {
		return nil, status.Errorf(codes.ResourceExhausted, "the list of %d keys needs about %d MiB of memory, and the limit is %d MiB (setting %s); "+
			"list fewer keys with --broker, --partition or --contains, or give coordsvc more memory", page.GetTotalSize(), need>>20+1, d.memory>>20, server.LimitMemory)
	}
	return page, err
}
