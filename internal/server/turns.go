package server

import (
	"context"
	"fmt"
	"time"

	"golang.org/x/sync/semaphore"
	"google.golang.org/grpc/codes"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/service"
)

// maxRunning is the number of calls of one queue that run at a time.
const maxRunning = 16

// A queue gives inspections of one cluster their turns.
type queue struct {
	turns   *semaphore.Weighted // memory of the calls that run
	size    int64               // of turns
	running *quota              // shared with the other clusters
}

func newQueue(size int64, running *quota) *queue {
	return &queue{turns: semaphore.NewWeighted(size), size: size, running: running}
}

// An inspection records what one call holds of the shares. It must be released, also if admit fails.
type inspection struct {
	shares *shares
	memory *reservation // of the call's permit
	waited bool

	places  []*quota
	queue   *queue
	weight  int64 // of its turn; 0 without one
	request int64 // the part of memory that the call keeps after its turn
	running int64 // its part of queue.running
}

// admit waits at most for timeout until the call may run, and reserves its memory.
func (i *inspection) admit(ctx context.Context, c *clusterShare, req any, timeout time.Duration) error {
	i.queue = c.others
	places := []*quota{&c.places, &i.shares.places}
	if service.IsList(req) {
		i.queue = c.lists
		places = append(places, &c.listPlaces)
	}
	if err := i.takePlaces(places); err != nil {
		return err
	}
	if find, ok := req.(*coordsvcv1.FindCoordinatorsRequest); ok { // memoryOf counts the keys, and a call that waits has no rows yet
		i.memory.shrink(max(0, i.memory.taken-memoryPerKey*int64(len(find.GetKeys()))))
	}
	i.request = i.memory.taken
	need := i.request + memoryOf(req)
	if all := i.memory.of; need > all.limitFor(need) {
		return limitError(codes.ResourceExhausted, "REQUEST_TOO_LARGE", LimitMemory, all.max, fmt.Sprintf(
			"the call needs %d bytes, more than three quarters of the %d for all calls (setting %s); add memory%s", need, all.max, LimitMemory, i.memory.orFewerKeys()))
	}
	if err := i.takeTurn(ctx, need, timeout); err != nil {
		return err
	}
	return i.takeMemory(need)
}

func (i *inspection) takePlaces(places []*quota) error {
	for _, of := range places {
		if !of.take(1) {
			most := i.shares.limits.inFlight.max
			return overloaded("INSPECTION_CALLS", LimitCallsInFlight, int64(most), fmt.Sprintf(
				"lists, checks and explanations have used up their share of the %d calls in flight (setting %s), "+
					"and the rest is reserved for lookups; retry in a second; if this persists, call less often, or add instances if Kafka responds quickly", most, LimitCallsInFlight))
		}
		i.places = append(i.places, of)
	}
	return nil
}

func (i *inspection) takeTurn(ctx context.Context, need int64, timeout time.Duration) error {
	q := i.queue
	weight := min(max(need, q.size/maxRunning), q.size) // a larger call runs alone
	i.waited = !q.turns.TryAcquire(weight)
	if i.waited {
		if err := i.wait(ctx, weight, timeout); err != nil {
			return err
		}
	}
	i.weight = weight
	return nil
}

func (i *inspection) wait(ctx context.Context, weight int64, timeout time.Duration) error {
	if !i.shares.waiting.take(i.request) {
		return i.memory.full("INSPECTION_QUEUE", "queued lists, checks and explanations have used up their share of the memory for calls")
	}
	defer i.shares.waiting.give(i.request)
	soon, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	switch {
	case i.queue.turns.Acquire(soon, weight) == nil:
		return nil
	case ctx.Err() != nil:
		return ctx.Err()
	default:
		return i.memory.full("INSPECTION_TURN", "the call waited for half of its timeout, because similar calls have used up their share of the memory for calls")
	}
}

func (i *inspection) takeMemory(need int64) error {
	running := i.queue.running
	part := min(need, running.max) // a larger call runs alone
	if !running.take(part) {
		return i.memory.full("INSPECTION_MEMORY", "similar calls to other clusters have used up their share of the memory for calls")
	}
	i.running = part
	return i.memory.take(need - i.request)
}

// release returns the turn after all memory. The next call starts as soon as it has the turn, and it would be refused
// if it still saw the memory of this one.
func (i *inspection) release() {
	if i.weight > 0 {
		i.memory.shrink(i.request)
		i.queue.running.give(i.running)
		i.queue.turns.Release(i.weight)
	}
	for _, of := range i.places {
		of.give(1)
	}
}
