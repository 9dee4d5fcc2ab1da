package inspect

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/coordsvc/coordsvc/pool"
	"github.com/coordsvc/coordsvc/service/internal/partitions"
)

// A verdict reads the ISRs first, and then waits for the brokers, so its facts age while a call is slow. This file has
// the second look, which such a call takes before it gives a good answer. It sends only requests that a broker answers
// from memory or forwards to the controller, so it can't block a broker's thread.

// A call is slow after slowTrips round trips, but not before slowAtEarliest and not after slowAtLatest. A verdict on a
// healthy cluster takes about half as many round trips. docs/adr/0013 states these numbers.
const (
	slowTrips      = 30
	slowAtEarliest = time.Second
	slowAtLatest   = 5 * time.Second
)

// HaveAged reports whether the facts may be too old for a good answer.
func (f *Facts) HaveAged() bool {
	if slices.ContainsFunc(f.Brokers, f.cameLate) {
		return true
	}

	// The quickest broker shows the speed of the link. The others may be slow for reasons of their own.
	var roundTrip time.Duration
	for _, reply := range f.roll.replies {
		if reply.err != nil { // the broker may have left an ISR meanwhile, however slow the link is
			return time.Since(f.askedAt) >= slowAtEarliest
		}

		if roundTrip == 0 || reply.request < roundTrip {
			roundTrip = reply.request
		}
	}

	return time.Since(f.askedAt) >= min(max(slowAtEarliest, slowTrips*roundTrip), slowAtLatest)
}

// cameLate reports whether a broker responded only after the roll call, or long after the others. It may have just
// restarted and left its ISRs, or it may know that the source of the facts is cut off.
func (f *Facts) cameLate(node int32) bool {
	const (
		minDelay  = 150 * time.Millisecond // Kafka takes about twice as long from fencing a broker to letting it serve again
		dialTrips = 12                     // the broker may be the only one that needs a new connection and a login
	)

	reply := f.roll.replies[node]
	if reply.err != nil {
		return f.Evidence.Broker(node).Responds()
	}

	return reply.ask > max(minDelay, 3*f.pace().ask, dialTrips*f.pace().request)
}

// LookAgain reads the brokers, the quorum and the ISRs once more, and updates f with whatever has become worse. If it
// can't finish, it sets f.NotConfirmed. It reports whether f has changed, so that the caller must judge it again.
func (i *Inspector) LookAgain(ctx context.Context, f *Facts) (changed bool) {
	quorum := f.Quorum
	var wait sync.WaitGroup
	if quorum.NotSeen == (Cause{}) { // otherwise the answer doesn't rest on the quorum
		wait.Go(func() { quorum = i.sharedQuorum(ctx, f.roll, time.Now()) })
	}
	roll := i.repeatRoll(ctx, f.View)
	wait.Wait()

	changed = i.updateQuorum(f, quorum)
	changed = f.updateBrokers(roll) || changed

	// The ISRs come last, so that they are newer than the response of a broker that has only just returned.
	roll.dropBehind(quorum)
	changed = i.updatePartitions(ctx, f, roll.quickestFirst()) || changed

	return changed || f.NotConfirmed != nil
}

// repeatRoll calls the roll of the brokers that have responded so far. A broker that was too slow for the first roll call
// gets only a moment, and is left out if it is late again, because that is no change.
func (i *Inspector) repeatRoll(ctx context.Context, view *View) *rollCall {
	roll := &rollCall{first: firstResponse{nodes: view.Brokers}, minWait: minSilence, replies: map[int32]rollReply{}}
	nodes := view.Brokers.Where(func(node int32) bool { return view.Evidence.Broker(node).Responds() })
	wasLate := func(node int32) bool { return len(view.sources()) > 0 && view.roll.replies[node].isLate() }

	briefly, cancel := context.WithTimeout(ctx, i.rollWait(ctx, roll))
	defer cancel()
	replies := each(nodes, func(node int32) rollReply {
		if wasLate(node) {
			return i.askForList(briefly, node)
		}
		return i.askForList(ctx, node)
	})

	for n, node := range nodes {
		if !wasLate(node) || !replies[n].isLate() {
			roll.replies[node] = replies[n]
		}
	}
	roll.chooseSources()
	return roll
}

// updateQuorum replaces the quorum of f, and reports whether the new one differs. A failed request replaces nothing, and
// raises no alarm, because the second look may have had very little time.
func (i *Inspector) updateQuorum(f *Facts, now *Quorum) (changed bool) {
	before := f.Quorum
	if now.NotSeen != before.NotSeen {
		cause := now.NotSeen
		cause.late = cause.late || now.Silent
		f.cannotConfirm(GapQuorum, "whether the controller quorum still works", cause)
		return false
	}

	i.addQuorum(f.View, now)
	sameVoters := now.Leader == before.Leader && slices.Equal(now.Voters, before.Voters) && slices.Equal(now.Lagging, before.Lagging)
	return !sameVoters || !slices.Equal(now.current, before.current)
}

// updateBrokers takes back the good state of each broker that has had a setback, and reports whether there is one.
func (f *Facts) updateBrokers(roll *rollCall) (changed bool) {
	listed := roll.listedByAll(f.Brokers)
	for _, node := range f.Brokers {
		reply := roll.replies[node]
		o := partitions.Observation{Node: node}
		switch {
		case f.Evidence.Broker(node).State != partitions.BrokerUp:
			continue
		case !listed.Has(node), errors.Is(reply.err, pool.ErrUnknownBroker):
			o.Setback = partitions.NoLongerListed
		case f.Evidence.Behind.Has(node):
			o.Setback = partitions.FellBehind
		case reply.err != nil:
			o.Setback = partitions.StoppedAnswering
			o.Cause = reason(reply.err)
			o.Advice = failed(reply.err).Advice()
		default:
			continue
		}

		f.Evidence.Set(node, o.Broker())
		for _, topic := range f.topics() {
			topic.Responses.set(topic.ledWith(node, partitions.Serves), partitions.NotReached)
		}
		changed = true
	}
	return changed
}

// cannotConfirm records why the second look is incomplete. The first cause counts, because it may have used up the time.
func (f *Facts) cannotConfirm(kind GapKind, fact string, cause Cause) {
	if f.NotConfirmed == nil {
		f.NotConfirmed = &Gap{Kind: kind, Fact: fact, Cause: cause, InSummary: true}
	}
}
