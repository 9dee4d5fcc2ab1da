package server

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/internal/waits"
	"github.com/coordsvc/coordsvc/service"
)

// shares divides the limits on calls in flight and on memory, so that other calls can't starve plain lookups, and one
// cluster can't starve the others. An inspection is any call other than a plain lookup, ListBrokers or ListClusters.
// Inspections may have to wait in a queue (turns.go). A list is a ListKeys or ListPartitions call.
//
//	what is limited                          in all clusters together       in one cluster
//	inspections, running or waiting          1/4 of MaxCallsInFlight        the same (*)
//	lists among those inspections                                           half of the row above
//	memory of running lists                  1/4 of MaxMemory               1/8 of MaxMemory
//	memory of other running inspections      1/2 of MaxMemory               1/4 of MaxMemory (*)
//	memory of waiting inspections            1/8 of MaxMemory
//	memory of lists kept for later pages     1/4 of MaxMemory
//
// (*) Half of that if there are several clusters. For the memory of lookups, see admitLookup.
type shares struct {
	limits         *limiter
	several        bool // there is more than one cluster
	defaultTimeout time.Duration
	clusters       sync.Map // name to *clusterShare

	slots   quota // the number of inspections in all clusters, running or waiting
	waiting quota // the memory of the inspections that are waiting for their turn
	kept    quota // the memory of the lists that the service keeps for later pages

	// These quotas limit the memory of the running lists, and of all other running inspections, across all clusters.
	runningLists, runningOthers quota
}

// A clusterShare tracks how much of the limits the calls to one cluster are using. Lists have their own queue, so that
// they can't hold up OkToStop, IsWhole and explanations. That matters when a broker hangs, because every list is then
// slow, and people ask for more lists than usual.
type clusterShare struct {
	lookups   atomic.Int64 // the memory of the lookups in flight, in bytes
	slots     quota        // the number of inspections, running or waiting
	listSlots quota        // how many of those inspections are lists

	lists, others *queue
}

func newShares(cfg Config, limits *limiter) *shares {
	return &shares{
		limits:         limits,
		several:        cfg.Clusters != nil && cfg.Clusters.Several(),
		defaultTimeout: cfg.DefaultTimeout,
		slots:          quota{max: max(1, int64(cfg.MaxCallsInFlight)/4)},
		waiting:        quota{max: cfg.MaxMemory / 8},
		kept:           quota{max: cfg.MaxMemory / 4},
		runningLists:   quota{max: cfg.MaxMemory / 4},
		runningOthers:  quota{max: cfg.MaxMemory / 2},
	}
}

func (s *shares) of(cluster string) *clusterShare {
	if share, ok := s.clusters.Load(cluster); ok {
		return share.(*clusterShare)
	}
	parts := int64(1)
	if s.several {
		parts = 2
	}
	slots := max(1, s.slots.max/parts)
	share, _ := s.clusters.LoadOrStore(cluster, &clusterShare{
		slots:     quota{max: slots},
		listSlots: quota{max: max(1, slots/2)},
		lists:     newQueue(s.limits.memory.max/8, &s.runningLists),
		others:    newQueue(s.limits.memory.max/4/parts, &s.runningOthers),
	})
	return share.(*clusterShare)
}

// sharing returns the step that applies the limits described at [shares]. It refuses a call that exceeds them, and makes
// a list, check or explanation wait in its queue. The call counts against these limits until its permit is released.
func sharing(s *shares) step {
	reserve := service.Reserve(s.reserveKeptList)
	return step{
		unaryStep: func(ctx context.Context, req any, _ *grpc.UnaryServerInfo, handler grpc.UnaryHandler) (any, error) {
			record := recordOf(ctx)
			switch req.(type) {
			case *coordsvcv1.ListBrokersRequest, *coordsvcv1.ListClustersRequest: // exempt: operators need them most in an outage
				return handler(ctx, req)
			}
			if record.permit == nil {
				return handler(ctx, req)
			}

			if service.IsLookup(req) {
				if err := s.admitLookup(record.permit, record.cluster); err != nil {
					return nil, err
				}
				return handler(ctx, req)
			}

			timeout := s.timeoutOf(ctx, req)
			ends := time.Now().Add(timeout)
			call := &inspection{shares: s, memory: &record.permit.memory}
			record.permit.leaveShare = call.release
			record.waits = new(waits.Record)
			ctx = waits.With(ctx, record.waits)

			admitted := waits.Begin(ctx, waits.Wait{Cause: waits.Turn})
			err := call.admit(ctx, s.of(record.cluster), req, timeout/2)
			admitted()
			if err != nil {
				record.permit.endShare()
				return nil, err
			}

			if call.waited { // the wait for a turn counts against the call's timeout
				var cancel context.CancelFunc
				ctx, cancel = context.WithDeadline(ctx, ends)
				defer cancel()
			}
			return handler(service.WithReserve(ctx, reserve), req)
		},
	}
}

// admitLookup keeps one cluster from using up the memory of the others. With several clusters, it refuses a lookup if the
// other lookups for the same cluster already hold more memory than remains free. service.Clusters applies the same rule
// to the number of calls in flight.
func (s *shares) admitLookup(p *permit, cluster string) error {
	if !s.several {
		return nil
	}
	c, memory, need := s.of(cluster), s.limits.memory, p.memory.taken
	others := c.lookups.Add(need) - need
	p.leaveShare = func() { c.lookups.Add(-need) }
	if others > max(0, memory.limitFor(need)-memory.used.Load()) {
		p.endShare()
		return p.memory.full("CLUSTER_MEMORY", "the calls to this cluster have used up their share of the memory for calls")
	}
	return nil
}

// timeoutOf returns the timeout of a call, computed in the same way as in the service.
func (s *shares) timeoutOf(ctx context.Context, req any) time.Duration {
	timeout, most := s.defaultTimeout, s.limits.maxTimeout
	if ends, ok := ctx.Deadline(); ok {
		timeout, most = most, time.Until(ends)
	}
	if r, ok := req.(interface{ GetTimeout() *durationpb.Duration }); ok && r.GetTimeout().AsDuration() > 0 {
		timeout = r.GetTimeout().AsDuration()
	}
	return min(timeout, most)
}

// reserveKeptList implements service.Reserve. It reserves memory for a list that the service caches to serve the list's
// later pages. It returns a function that frees the memory, or nil if not enough is available.
func (s *shares) reserveKeptList(bytes int64) (release func()) {
	if !s.kept.take(bytes) {
		return nil
	}
	memory := &reservation{of: s.limits.memory}
	if memory.take(bytes) != nil {
		s.kept.release(bytes)
		return nil
	}
	return func() {
		memory.release()
		s.kept.release(bytes)
	}
}
