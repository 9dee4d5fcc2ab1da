package server

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/service"
)

// shares divides the limits, so that nobody starves lookups. The lookups of one cluster leave memory for other
// clusters. Inspections (lists, verdicts, explanations, and any new RPC) get a part of the places and of
// the memory, and wait for their turn.
type shares struct {
	limits         *limiter
	several        bool // clusters
	defaultTimeout time.Duration
	clusters       sync.Map // name to *clusterShare

	places  quota        // of all inspections
	waiting quota        // memory of inspections that wait
	kept    quota        // memory of lists that the service keeps
	running atomic.Int64 // memory of inspections that run
}

// clusterShare is what one cluster uses.
type clusterShare struct {
	lookups atomic.Int64        // memory
	places  quota               // of inspections
	turns   *semaphore.Weighted // memory of inspections that run
	size    int64               // of turns
}

// maxRunning is the number of inspections that run at a time in one cluster.
const maxRunning = 16

func newShares(cfg Config, limits *limiter) *shares {
	s := &shares{limits: limits, several: cfg.Clusters != nil && cfg.Clusters.Several(), defaultTimeout: cfg.DefaultTimeout}
	s.places.max, s.waiting.max, s.kept.max = max(1, int64(cfg.MaxCallsInFlight)/4), cfg.MaxMemory/8, cfg.MaxMemory/4
	return s
}

func (s *shares) of(cluster string) *clusterShare {
	share, ok := s.clusters.Load(cluster)
	if !ok {
		parts := int64(1)
		if s.several {
			parts = 2
		}
		c := &clusterShare{size: s.limits.memory.max / 4 / parts}
		c.turns, c.places.max = semaphore.NewWeighted(c.size), max(1, s.places.max/parts)
		share, _ = s.clusters.LoadOrStore(cluster, c)
	}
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
			waited, err := s.admitInspection(ctx, record.permit, s.of(record.cluster), req, timeout/2)
			if err != nil {
				return nil, err
			}
			if waited { // the time counts for the timeout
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
		return memory.full("the calls to this cluster use their share of the memory of all calls")
	}
	return nil
}

// admitInspection waits at most for patience until the call may run, and reserves its memory.
func (s *shares) admitInspection(ctx context.Context, p *permit, c *clusterShare, req any, patience time.Duration) (waited bool, err error) {
	var undo []func()
	p.leaveShare = func() {
		for _, f := range undo {
			f()
		}
	}
	defer func() {
		if err != nil {
			p.endShare()
		}
	}()
	for _, places := range []*quota{&c.places, &s.places} {
		if !places.take(1) {
			return false, s.noPlace()
		}
		undo = append(undo, func() { places.give(1) })
	}

	if find, ok := req.(*coordsvcv1.FindCoordinatorsRequest); ok { // memoryOf counts the keys, and a call that waits has no rows yet
		p.memory.shrink(max(0, p.memory.taken-memoryPerKey*int64(len(find.GetKeys()))))
	}
	memory, request := s.limits.memory, p.memory.taken
	need := request + memoryOf(req)
	if need > memory.limitFor(need) {
		return false, limitError(codes.ResourceExhausted, "REQUEST_TOO_LARGE", false, LimitMemory, memory.max, fmt.Sprintf(
			"the call needs %d bytes, more than three quarters of the %d for all calls (setting %s); send fewer keys per call, or add memory", need, memory.max, LimitMemory))
	}
	weight := min(max(need, c.size/maxRunning), c.size) // a larger call runs alone
	if waited = !c.turns.TryAcquire(weight); waited {
		if err := s.wait(ctx, c, weight, request, patience); err != nil {
			return true, err
		}
	}
	undo = append(undo, func() { c.turns.Release(weight) }, func() { s.running.Add(-need) })
	if running := s.running.Add(need); running > need && running > memory.max/2 { // in several clusters
		return waited, s.noMemory()
	}
	if err := p.memory.take(need - request); err != nil {
		return waited, err
	}
	undo = slices.Insert(undo, 0, func() { p.memory.shrink(request) }) // before the next call gets its turn
	return waited, nil
}

// wait waits for the turn of a call whose request has this memory.
func (s *shares) wait(ctx context.Context, c *clusterShare, weight, request int64, patience time.Duration) error {
	if !s.waiting.take(request) {
		return s.noMemory()
	}
	defer s.waiting.give(request)
	soon, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	switch {
	case c.turns.Acquire(soon, weight) == nil:
		return nil
	case ctx.Err() != nil:
		return ctx.Err()
	default:
		return s.noMemory()
	}
}

func (s *shares) noPlace() error {
	most := s.limits.inFlight.max
	return overloaded(LimitCallsInFlight, int64(most), fmt.Sprintf("lists, verdicts and explanations use their share of the %d calls in flight (setting %s), "+
		"and the rest is for lookups; retry in a second; if this persists, call less often, or add instances if Kafka responds quickly", most, LimitCallsInFlight))
}

func (s *shares) noMemory() error {
	return s.limits.memory.full("lists, verdicts and explanations use their share of the memory of all calls")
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

// A quota is an amount that calls take and give back.
type quota struct {
	max  int64
	used atomic.Int64
}

// take reports whether n fits.
func (q *quota) take(n int64) bool {
	for {
		used := q.used.Load()
		if used+n > q.max {
			return false
		}
		if q.used.CompareAndSwap(used, used+n) {
			return true
		}
	}
}

func (q *quota) give(n int64) { q.used.Add(-n) }
