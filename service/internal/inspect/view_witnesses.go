package inspect

import (
	"context"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/coordsvc/coordsvc/service/internal/partitions"
)

// Asking all brokers for their broker lists is expensive: each broker lists all the others, so the traffic grows with the
// square of the cluster size. Calls such as ok-to-stop do it anyway, because they need the state of each broker. Most
// other calls ask only a few brokers, called witnesses, and ask the rest only if they see a sign of a fault.

// fewWitnesses is the size of the sample of brokers that coordsvc asks for their broker lists. In addition to the
// sample, it asks the brokers that matter to the call, such as those with a replica of a key's partition (see
// viewPlan.relevantBrokers).
const fewWitnesses = 5

// witnesses chooses which brokers to ask first for their broker lists. If plan.askAll is set or there is a sign of a
// fault, it chooses all listed brokers. Otherwise it chooses a small sample, plus the brokers that matter to the call
// according to the first Metadata response. [laterWitnesses] may add more brokers afterward.
func (i *Inspector) witnesses(plan viewPlan, first firstResponse) partitions.Nodes {
	poolSeesFault := i.cluster.Outdated() != nil || i.cluster.Lost() != nil
	if plan.askAll || poolSeesFault || first.view != nil && first.view.showsFault() {
		return first.nodes
	}
	chosen := partitions.NodesOf(plan.relevantBrokersIn(first.view), []int32{first.node}).Where(first.nodes.Has)
	wanted := len(plan.relevantBrokersIn(first.view)) + fewWitnesses
	others := first.nodes.Without(chosen)
	rand.Shuffle(len(others), func(a, b int) { others[a], others[b] = others[b], others[a] })
	return partitions.NodesOf(chosen, others[:min(len(others), wanted-len(chosen))])
}

// laterWitnesses chooses more brokers to check for stale metadata, after the call has read the view and the state of the
// controller quorum. If there is a sign of a fault, such as a lagging voter, it chooses every broker in the view.
// Otherwise it chooses the brokers that matter to the call, such as the replicas of a key's partition.
func laterWitnesses(plan viewPlan, view *View, quorum *Quorum) partitions.Nodes {
	quorumShowsFault := quorum != nil && (quorum.NotSeen.Failed || quorum.Lagging != nil || slices.ContainsFunc(quorum.behind, view.Brokers.Has))
	if quorumShowsFault || view.showsFault() {
		return view.Brokers
	}
	return plan.relevantBrokersIn(view)
}

// relevantBrokersIn returns the brokers that matter to the call, such as those with a replica of a key's partition.
// coordsvc includes them when it checks brokers for stale metadata.
func (plan viewPlan) relevantBrokersIn(view *View) partitions.Nodes {
	if view == nil || plan.relevantBrokers == nil {
		return nil
	}
	return plan.relevantBrokers(view)
}

// showsFault reports whether the view has a sign of a fault: a partition is leaderless or under-replicated, or coordsvc
// failed to read the topic configs.
func (view *View) showsFault() bool {
	isUnhealthy := func(p partitions.Partition) bool { return p.Leader < 0 || len(p.InSync) < len(p.Replicas) }
	return view.configsFailure.Failed || slices.ContainsFunc(view.Topics, func(t Topic) bool { return slices.ContainsFunc(t.Partitions, isUnhealthy) })
}

// notAsked returns those of the given brokers that neither currentView nor askBrokers has asked.
func (view *View) notAsked(nodes partitions.Nodes) partitions.Nodes {
	return nodes.Without(view.askedLater).Where(func(node int32) bool {
		_, asked := view.roll.replies[node]
		return !asked
	})
}

// askBrokers checks more brokers after currentView, and records their states.
func (i *Inspector) askBrokers(ctx context.Context, view *View, nodes partitions.Nodes) {
	// A slow broker still works, so wait longer than the roll call. [Inspector.rollWait] keeps enough time for other steps.
	const patience = 10 * time.Second

	view.askedLater = partitions.NodesOf(view.askedLater, nodes)

	// Use a separate rollCall, because askForLists would overwrite r.sources, which other goroutines may still be reading.
	rest := &rollCall{first: view.roll.first, minWait: patience, replies: map[int32]rollReply{}}
	i.askForLists(ctx, rest, nodes)
	for node, reply := range rest.replies {
		i.noteResult(view, node, reply.err)
	}
}

// replicasOf returns a function that lists the brokers with a replica of any of the keys' partitions. Assign it to
// viewPlan.relevantBrokers to make currentView check those brokers.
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
