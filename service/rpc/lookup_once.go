package rpc

import (
	"cmp"
	"context"

	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/pool"
	"github.com/coordsvc/coordsvc/service"
	"github.com/coordsvc/coordsvc/service/internal/inspect"
)

// findOnce implements [inspect.LookUp].
func (s *CoordinatorService) findOnce(ctx context.Context, lease *pool.Lease, t kafkawire.KeyType, keys []string) ([]inspect.Found, error) {
	results, err := s.finder.FindOn(ctx, lease, t, keys)
	if err != nil {
		return nil, err
	}
	brokers := s.cluster.Known()
	found := make([]inspect.Found, len(results))
	for i := range results {
		found[i] = foundOf(&results[i], brokers)
	}
	return found, nil
}

// findCurrent is like findOnce, but fails if the broker has outdated metadata, so that the inspection asks another broker.
func (s *CoordinatorService) findCurrent(ctx context.Context, lease *pool.Lease, t kafkawire.KeyType, keys []string) ([]inspect.Found, error) {
	before := service.OutdatedFailure(lease)
	found, err := s.findOnce(ctx, lease, t, keys)
	if outdated := cmp.Or(before, service.OutdatedFailure(lease)); outdated != nil && err == nil {
		return nil, outdated
	}
	return found, err
}

func foundOf(r *service.Result, brokers int) inspect.Found {
	found := inspect.Found{Version: r.APIVersion, Addr: r.AnsweredBy}
	if r.Err == nil {
		found.NodeID, found.Host, found.Port = r.Coordinator.NodeID, r.Coordinator.Host, r.Coordinator.Port
		return found
	}
	found.NodeID, found.ErrorCode, found.Err = kafkawire.NoNode, r.Err.Code, r.Err
	found.Doubtful = r.Err.IsDoubtful(brokers)
	return found
}
