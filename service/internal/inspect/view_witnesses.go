package inspect

import (
	"context"
	"math/rand/v2"
	"slices"

	"github.com/coordsvc/coordsvc/service/internal/partitions"
)

// A roll call of all brokers is expensive: each broker lists all the others, so the bytes grow with the square of the
// cluster size. A verdict accepts that, because it needs the state of each broker anyway. Other calls ask only a few
// brokers, the witnesses, and ask the rest only if they see a sign of a fault.

// fewWitnesses is the number of brokers that a roll call asks if it doesn't ask them all. The brokers that
// viewPlan.concerned selects come on top of this number.
const fewWitnesses = 5

// witnesses returns the brokers for the first round of a roll call.
func (i *Inspector) witnesses(plan viewPlan, first firstResponse) partitions.Nodes {
	poolSeesFault := i.cluster.CutOff() != nil || i.cluster.Lost() != nil
	if plan.askAll || poolSeesFault || first.view != nil && first.view.showsFault() {
		return first.nodes
	}
	chosen := partitions.NodesOf(plan.concernedIn(first.view), []int32{first.node}).Where(first.nodes.Has)
	wanted := len(plan.concernedIn(first.view)) + fewWitnesses
	others := first.nodes.Without(chosen)
	rand.Shuffle(len(others), func(a, b int) { others[a], others[b] = others[b], others[a] })
	return partitions.NodesOf(chosen, others[:min(len(others), wanted-len(chosen))])
}

// laterWitnesses returns the brokers for the second round of a roll call, once the view and the quorum are known. If
// either shows a fault, it returns all brokers.
func laterWitnesses(plan viewPlan, view *View, quorum *Quorum) partitions.Nodes {
	quorumShowsFault := quorum != nil && (quorum.NotSeen.Failed || quorum.Lagging != nil || slices.ContainsFunc(quorum.behind, view.Brokers.Has))
	if quorumShowsFault || view.showsFault() {
		return view.Brokers
	}
	return plan.concernedIn(view)
}

// concernedIn returns the brokers that plan.concerned selects in the view, or nil if the view or that function is nil.
func (plan viewPlan) concernedIn(view *View) partitions.Nodes {
	if view == nil || plan.concerned == nil {
		return nil
	}
	return plan.concerned(view)
}

// showsFault reports whether the request for topic configs has failed, or a partition of the view is leaderless or
// under-replicated.
func (view *View) showsFault() bool {
	isUnhealthy := func(p partitions.Partition) bool { return p.Leader < 0 || len(p.InSync) < len(p.Replicas) }
	return view.configsFailure.Failed || slices.ContainsFunc(view.Topics, func(t Topic) bool { return slices.ContainsFunc(t.Partitions, isUnhealthy) })
}

// askRemainingBrokers asks the brokers that the roll call left out, and records their states. Call it after finding a
// fault, so that the result can name every broker that is down.
func (i *Inspector) askRemainingBrokers(ctx context.Context, view *View) {
	r := view.roll
	left := r.first.nodes.Where(func(node int32) bool {
		_, asked := r.replies[node]
		return !asked
	})
	// Use a separate roll call, because other requests are still reading r.sources.
	rest := &rollCall{first: r.first, minWait: r.minWait, replies: map[int32]rollReply{}}
	i.askForLists(ctx, rest, left)
	for node, reply := range rest.replies {
		i.noteResult(view, node, reply.err)
	}
}

// replicasOf returns a function for viewPlan.concerned that selects the replicas of the keys' partitions.
func replicasOf(keys []string) func(*View) partitions.Nodes {
	return func(view *View) (replicas partitions.Nodes) {
		for _, key := range keys {
			if p := view.Topics[0].Of(key); p != nil {
				replicas = insertAll(replicas, p.Replicas)
			}
		}
		return replicas
	}
}
