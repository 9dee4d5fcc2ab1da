package app

import (
	"context"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/internal/server"
	"github.com/coordsvc/coordsvc/service"
)

// This file makes the calls of a command obey the limit of memory, as those of a service do.

// FindCoordinators implements the RPC of that name.
func (d *Direct) FindCoordinators(ctx context.Context, req *coordsvcv1.FindCoordinatorsRequest) (*coordsvcv1.FindCoordinatorsResponse, error) {
	return service.Call(ctx, d.CoordinatorService, req, (*service.CoordinatorService).FindCoordinators)
}

// ListPartitions implements the RPC of that name.
func (d *Direct) ListPartitions(ctx context.Context, req *coordsvcv1.ListPartitionsRequest) (*coordsvcv1.ListPartitionsResponse, error) {
	return service.Call(ctx, d.CoordinatorService, req, (*service.CoordinatorService).ListPartitions)
}

// OkToStop implements the RPC of that name.
func (d *Direct) OkToStop(ctx context.Context, req *coordsvcv1.OkToStopRequest) (*coordsvcv1.OkToStopResponse, error) {
	return service.Call(ctx, d.CoordinatorService, req, (*service.CoordinatorService).OkToStop)
}

// IsWhole implements the RPC of that name.
func (d *Direct) IsWhole(ctx context.Context, req *coordsvcv1.IsWholeRequest) (*coordsvcv1.IsWholeResponse, error) {
	return service.Call(ctx, d.CoordinatorService, req, (*service.CoordinatorService).IsWhole)
}

// A command keeps all pages of a list, and their text. TestCostOfHalfAMillionGroups measures it.
const (
	memoryPerPrintedKey  = 300
	memoryPerPrintedByte = 3 // of a name
)

// ListKeys implements the RPC of that name. It refuses a list that the command has no memory to print.
func (d *Direct) ListKeys(ctx context.Context, req *coordsvcv1.ListKeysRequest) (*coordsvcv1.ListKeysResponse, error) {
	page, err := service.Call(ctx, d.CoordinatorService, req, (*service.CoordinatorService).ListKeys)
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
