package inspect

import (
	"context"
	"time"

	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/service/internal/partitions"
)

// A viewPlan lets a caller of currentView customize its steps. Only the fields types and complete are required.
type viewPlan struct {
	types []kafkawire.KeyType
	// afterFirst runs after the first Metadata response, and afterRoll runs after the roll call. Callers use them to save
	// round trips, by starting requests that don't need the finished view.
	afterFirst func(firstResponse)
	afterRoll  func(*rollCall)
	// The function read is called instead of bareView when the view from the first response is missing or can't be trusted.
	read func(ctx context.Context, roll *rollCall, began time.Time) (*View, error)
	// The function complete adds more facts to the view, while the request for the quorum is in flight.
	complete func(context.Context, *View) error
	quorum   quorumUse
	// askAll makes the roll call ask every broker. Otherwise it asks only the witnesses: a few random brokers, plus the
	// brokers that the function concerned returns.
	askAll    bool
	concerned func(*View) partitions.Nodes
	// rollWait is the minimum time that the roll call waits for a silent broker. Zero means minSilence.
	rollWait time.Duration
	// mayAsk reports whether the roll call may ask a broker. Nil allows all brokers.
	mayAsk func(node int32) bool
}

// A quorumUse says whether currentView asks for the state of the controller quorum, and how long it waits for it.
type quorumUse int

const (
	quorumIfAllowed quorumUse = iota // ask unless Kafka would deny it, and wait long enough to notice an outage
	quorumIfQuick                    // ask unless Kafka would deny it, but wait only a few round trips
	quorumAlways                     // ask even if Kafka will deny it, because a verdict must name the permission
)

// currentView builds the view that an inspection starts from. It avoids taking facts from a broker that is cut off or
// lags behind the controller quorum, in these steps:
//
//  1. It asks any broker for the list of brokers.
//  2. A roll call shows which brokers respond and list each other. These are the sources. view_witnesses.go chooses
//     the brokers to ask.
//  3. It reads the view from one source, and the state of the quorum from another, in parallel.
//  4. If the quorum shows that a source is behind, it drops that source and reads the view again.
func (i *Inspector) currentView(ctx context.Context, plan viewPlan) (*View, error) {
	began := time.Now()
	first, err := i.askFirst(ctx, plan.types)
	if err != nil {
		return nil, err
	}
	if plan.afterFirst != nil {
		plan.afterFirst(first)
	}

	roll := i.runRollCall(ctx, plan, first)
	if plan.afterRoll != nil {
		plan.afterRoll(roll)
	}

	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	quorums := make(chan *Quorum, 1)
	go func() { quorums <- i.quorumFor(ctx, plan.quorum, first, roll, began) }()

	view, err := i.readPlanned(ctx, plan, roll, began)
	if err != nil {
		return nil, err
	}

	quorum := <-quorums
	trusted := partitions.NodesOf(roll.sources)
	i.extendRollCall(ctx, roll, laterWitnesses(plan, view, quorum))
	roll.dropBehind(quorum)
	if trusted.Without(roll.sources) != nil && len(roll.sources) > 0 {
		roll.view = nil
		if view, err = i.readPlanned(ctx, plan, roll, time.Now()); err != nil {
			return nil, err
		}
	}

	i.addQuorum(view, quorum)
	i.addRollCall(view)
	i.confirmDisks(ctx, view)
	return view, nil
}

// readPlanned reads a view from a source, or reuses the view of the first response, and passes it to plan.complete. The
// view comes from a request that was sent after the time began.
func (i *Inspector) readPlanned(ctx context.Context, plan viewPlan, roll *rollCall, began time.Time) (view *View, err error) {
	switch {
	case roll.view != nil:
		view = roll.view
	case plan.read != nil:
		view, err = plan.read(ctx, roll, began)
	default:
		view, err = i.bareView(ctx, roll.sources, plan.types)
	}
	if err != nil {
		return nil, err
	}
	view.roll = roll
	view.began = began
	return view, plan.complete(ctx, view)
}

// View reads the internal topics of the given key types, their configs and the quorum.
func (i *Inspector) View(ctx context.Context, types ...kafkawire.KeyType) (*View, error) {
	return i.viewWithMoves(ctx, viewPlan{types: types, complete: i.completeView, askAll: true})
}

func (i *Inspector) viewWithMoves(ctx context.Context, plan viewPlan) (*View, error) {
	view, err := i.currentView(ctx, plan)
	if err == nil {
		i.addMoves(ctx, view)
	}
	return view, err
}

// completeView adds the topic configs to a view. While it waits for them, it checks that the bootstrap addresses lead to
// one cluster, and that the missing internal topics really are missing.
func (i *Inspector) completeView(ctx context.Context, view *View) error {
	i.allowProbes(view)

	return i.addSettings(ctx, view, func() {
		i.confirmMissing(ctx, view)
		i.confirmCluster(ctx, view)
	})
}

// completeForVerdict is like completeView, but doesn't check the missing internal topics. [Inspector.Complete] does that
// later, in parallel with its other requests, which saves round trips.
func (i *Inspector) completeForVerdict(ctx context.Context, view *View) error {
	i.allowProbes(view)

	return i.addSettings(ctx, view, func() { i.confirmCluster(ctx, view) })
}

// allowProbes lets probes send all of their made-up keys at once if the view shows that ACLs don't restrict coordsvc.
// Otherwise a probe tries a single key first, because Kafka logs every key that it denies.
func (i *Inspector) allowProbes(view *View) {
	if view.unrestricted {
		known := i.learned()
		for t := range len(known.mayProbe) {
			known.mayProbe[t].Store(true)
		}
	}
}
