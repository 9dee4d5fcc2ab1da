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

// shares divides the limits, so that nobody starves lookups. The lookups of one cluster leave memory for other
// clusters. Inspections (lists, verdicts, explanations, and any new RPC) get a part of the places and of
// the memory, and wait for their turn (turns.go).
//
//	calls                                of MaxCallsInFlight    of MaxMemory
//	all inspections, running or waiting  a quarter
//	running verdicts and explanations                           a quarter
//	lists                                half of that quarter   an eighth, while they run
//	waiting inspections                                         an eighth
//	lists that are kept for later pages                         a quarter
//
// With several clusters, each cluster gets half of the shares in the first two rows.
type shares struct {
	limits         *limiter
	several        bool // clusters
	defaultTimeout time.Duration
	clusters       sync.Map // name to *clusterShare

	places  quota // of all inspections
	waiting quota // memory of inspections that wait
	kept    quota // memory of lists that the service keeps

	// The memory of the inspections that run, in all clusters.
	runningLists, runningOthers quota
}

// clusterShare is what one cluster uses. Lists have their own queue, because a broker that hangs delays all of them,
// and people open them at that moment. Verdicts and explanations must still get through.
type clusterShare struct {
	lookups    atomic.Int64 // memory
	places     quota        // of inspections
	listPlaces quota        // the part of places that lists may have

	lists, others *queue
}

func newShares(cfg Config, limits *limiter) *shares {
	return &shares{
		limits:         limits,
		several:        cfg.Clusters != nil && cfg.Clusters.Several(),
		defaultTimeout: cfg.DefaultTimeout,
		places:         quota{max: max(1, int64(cfg.MaxCallsInFlight)/4)},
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
	places := max(1, s.places.max/parts)
	share, _ := s.clusters.LoadOrStore(cluster, &clusterShare{
		places:     quota{max: places},
		listPlaces: quota{max: max(1, places/2)},
		lists:      newQueue(s.limits.memory.max/8, &s.runningLists),
		others:     newQueue(s.limits.memory.max/4/parts, &s.runningOthers),
	})
	return share.(*clusterShare)
}

// sharing admits a call to its share. The permit keeps the share until the response is written.
func sharing(s *shares) step {
	reserve := service.Reserve(s.keep)
	return step{
		unaryStep: func(ctx context.Context, req any, _ *grpc.UnaryServerInfo, handler grpc.UnaryHandler) (any, error) {
			record := recordOf(ctx)
			switch req.(type) {
			case *coordsvcv1.ListBrokersRequest, *coordsvcv1.ListClustersRequest: // operators need them most if a cluster stalls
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
			if call.waited { // the time counts for the timeout
				var cancel context.CancelFunc
				ctx, cancel = context.WithDeadline(ctx, ends)
				defer cancel()
			}
			return handler(service.WithReserve(ctx, reserve), req)
		},
	}
}

// admitLookup refuses a lookup if its cluster already has more memory than remains for the others.
// service.Clusters divides the places in the same way.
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

// timeoutOf returns the time that a call has, as the service finds it.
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

// keep implements service.Reserve.
func (s *shares) keep(bytes int64) (release func()) {
	if !s.kept.take(bytes) {
		return nil
	}
	memory := &reservation{of: s.limits.memory}
	if memory.take(bytes) != nil {
		s.kept.give(bytes)
		return nil
	}
	return func() {
		memory.release()
		s.kept.give(bytes)
	}
}
