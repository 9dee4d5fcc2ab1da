package inspect

import (
	"context"
	"errors"
	"net"
	"slices"

	"github.com/coordsvc/coordsvc/internal/text/english"
	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/pool"
	"github.com/coordsvc/coordsvc/service/internal/partitions"
	"github.com/coordsvc/coordsvc/service/internal/reads"
)

// An AddressProblem describes an address that does not lead to the expected broker or cluster.
type AddressProblem = pool.AddressProblem //nolint:errname // callers get it as data

// confirmCluster checks that all bootstrap addresses lead to the same cluster, and records any mismatch in the View. A
// single Metadata response can't reveal such a mismatch.
func (i *Inspector) confirmCluster(ctx context.Context, view *View) {
	i.cluster.CheckBootstrap(ctx)
	if view.Mixed = i.cluster.ClusterProblem(); view.Mixed != nil {
		view.Gaps = append(view.Gaps, Gap{Kind: GapCluster, Fact: "which cluster you mean", Cause: Cause{Text: view.Mixed.Error()}})
	}
}

// MayBeDown reports whether the addresses in p may be correct after all, and their brokers simply down. The pool suspects
// a wrong address if it can't reach a broker that Kafka keeps listing. But while the controller quorum is down, Kafka
// keeps listing dead brokers too.
func (view *View) MayBeDown(p *AddressProblem) bool {
	othersWereReached := len(p.Nodes) < len(view.Brokers)
	return p.Kind == pool.AdvertisedUnreachable && othersWereReached && view.Quorum.NotSeen.Failed
}

// askNodeOrAddress is like askNode, unless the node's address is wrong (see [AddressProblem]). In that case, it asks the
// broker at that address, or any broker if the address is unreachable. Use it only if any broker's response will do.
func askNodeOrAddress[T any](ctx context.Context, cluster *pool.Cluster, view *View, node int32, ask request[T]) (T, error) {
	value, err := askNode(ctx, cluster, node, ask)
	p, isAddressProblem := errors.AsType[*AddressProblem](err)
	if !isAddressProblem {
		return value, err
	}

	// Ask whichever broker is at the node's advertised address. If that address is unreachable, ask any broker.
	var want pool.Want
	for _, a := range view.addresses {
		if a.NodeID == node && p.Kind != pool.AdvertisedUnreachable {
			want.Addr = net.JoinHostPort(a.Host, decimal(a.Port))
		}
	}
	return askAt(ctx, cluster, want, ask)
}

// Unidentified returns a [Gap] if coordsvc lacks DESCRIBE_CONFIGS on CLUSTER, and so could not verify that the addresses
// of the given nodes lead to the right brokers. The Gap lists the unverified nodes. In all other cases, the result is nil.
func (i *Inspector) Unidentified(ctx context.Context, nodes ...int32) []Gap {
	if !i.cluster.IDsDenied() {
		return nil
	}
	nodes = partitions.NodesOf(nodes).Where(func(node int32) bool { return !i.cluster.Identified(node) })
	if nodes == nil {
		return nil
	}
	if i.mayDescribeConfigs(ctx) { // coordsvc has the ACL, so asking the user to grant it would not help
		return nil
	}
	fact := "which broker responds at the " + english.Form(len(nodes), "address", "addresses") + " of " + english.Brokers(nodes)
	return []Gap{{Kind: GapBroker, Fact: fact, Cause: missing(ACL{Operation: "DESCRIBE_CONFIGS", ResourceType: "CLUSTER"}), Brokers: nodes}}
}

var errNotIdentified = errors.New("coordsvc could not check which broker responds at its address, because the request for its id failed")

// distrustUnidentified discards "not the coordinator" answers from addresses that the pool has not verified by asking the
// broker there for its id. A wrong advertised address leads to another broker, which gives exactly that answer. Trusting
// it would make healthy partitions look broken.
//
// It acts only while the pool has paused this verification after a failed request (see [pool.Cluster.IDsPaused]). During
// the pause, the pool can use a wrong address without noticing.
func (i *Inspector) distrustUnidentified(view *View) {
	if !i.cluster.IDsPaused() {
		return
	}

	identified := view.Brokers.Where(i.cluster.Identified)
	for _, node := range view.Brokers.Without(identified) {
		// If the pool has verified some addresses, any unverified address is suspicious. If it has verified none, as happens
		// on some Kafka-compatible systems, a node's address is suspicious only if the broker at that address answered "not
		// the coordinator" for a partition that the node leads.
		inDoubt := identified != nil
		for _, topic := range view.topics() {
			// This node's address may lead to the wrong broker, which would reject requests for the node's partitions. Such
			// rejections say nothing about the partitions, so discard them.
			refused := topic.partitionsWithResponse(node, partitions.Refuses)
			topic.Responses.set(refused, partitions.NotReached)
			inDoubt = inDoubt || refused != nil
		}

		if inDoubt && view.Evidence.Broker(node).Responds() {
			i.noteResult(view, node, errNotIdentified)
		}
	}
}

// someKeyIDs returns a few key names, spread evenly over the list.
func someKeyIDs(list []Key) (ids []string) {
	const size = 7
	for n := 0; n < len(list); n += (len(list) + size - 1) / size {
		ids = append(ids, list[n].ID)
	}
	return ids
}

// ownedBy reports whether a list of keys seems to come from the given broker. It samples a few keys, and returns true if
// the broker leads the partition of at least one. It also returns true for an empty list.
func (t *Topic) ownedBy(node int32, list []Key) bool {
	return len(list) == 0 || slices.ContainsFunc(someKeyIDs(list), func(id string) bool { p := t.Of(id); return p != nil && p.Leader == node })
}

// canCheckAddress reports whether [Inspector.findAddressProblem] can tell us anything new about a broker's address. It
// returns false if that check can't work, or if the pool has already verified the address.
func (i *Inspector) canCheckAddress(view *View, topic *Topic, node int32) bool {
	// The address check computes each key's partition by Kafka's rule. Other servers may use another rule, so
	// exclude Redpanda and any server that serves keys without listing their internal topic (see [Unlisted]),
	// which Kafka never does.
	assignsLikeKafka := (topic.State == Present || topic.State == Hidden) && !view.Redpanda

	// To check an address, [Inspector.findAddressProblem] needs the broker's list of groups or transactions. Kafka has no
	// request that lists share keys, so the share state topic can't be used for the check.
	return assignsLikeKafka && Listable(topic.KeyType) && !i.cluster.Identified(node)
}

// findAddressProblem checks whether the node's address leads to the wrong broker. list holds the keys that the broker at
// that address has listed. A broker lists only the keys that it coordinates, so looking up a few of them reveals which
// broker it is (see [pool.Lease.Identify]). The result is nil if the address is right or the check is inconclusive.
func (i *Inspector) findAddressProblem(ctx context.Context, t kafkawire.KeyType, node int32, list []Key) (p *AddressProblem) {
	_, err := askNode(ctx, i.cluster, node, func(ctx context.Context, lease *pool.Lease) (any, error) {
		return nil, lease.Identify(ctx, t, someKeyIDs(list))
	})
	errors.As(err, &p)
	return p
}

// checkList checks that a list of keys came from the intended broker, keys.Node. If that broker's address turns out to
// lead to another broker, checkList discards the list, and records the cause in keys.Incomplete.
func (i *Inspector) checkList(ctx context.Context, view *View, topic *Topic, keys *Keys) {
	// A wrong address can have two outcomes. Suppose that broker 2's address leads to broker 1. The list may then look
	// complete, but hold broker 1's keys. Or it may be incomplete, because broker 1 refuses to serve broker 2's partitions
	// (Incomplete.unserved). So check the address in both cases.
	mayBeMisrouted := keys.Incomplete == Cause{} || keys.Incomplete.unserved
	if !mayBeMisrouted || topic.ownedBy(keys.Node, keys.List) || !i.canCheckAddress(view, topic, keys.Node) {
		return
	}
	if p := i.findAddressProblem(ctx, topic.KeyType, keys.Node, keys.List); p != nil {
		keys.List, keys.Incomplete = nil, Cause{Text: p.Error()}
		topic.Responses.set(topic.partitionsWithResponse(keys.Node, partitions.Refuses), partitions.NotReached)
	} else {
		keys.addressGaps = i.Unidentified(ctx, keys.Node)
	}
}

// checkRefusals handles keys that their coordinator seems to have refused. If the coordinator's address leads to another
// broker, the refusal came from that broker, and the coordinator may be healthy. Each key's finding then becomes
// Unreachable.
func (i *Inspector) checkRefusals(ctx context.Context, view *View, node int32, refused []*Explanation) {
	topic := &view.Topics[0]
	if len(refused) == 0 || !i.canCheckAddress(view, topic, node) {
		return
	}
	ctx, cancel := context.WithTimeout(reads.WithoutLinger(ctx), searchTimeout)
	defer cancel()
	var p *AddressProblem
	l, err := i.list(ctx, topic.KeyType, node, view.began)
	if !errors.As(err, &p) && err == nil && !l.loading {
		p = i.findAddressProblem(ctx, topic.KeyType, node, l.keys)
	}
	gaps := i.Unidentified(ctx, node)
	for _, e := range refused {
		if p != nil {
			e.Finding, e.Coordinator = Unreachable, i.noteResult(view, node, p)
			e.response = partitions.NotReached
		} else if gaps != nil {
			e.AddressNotSeen = &gaps[0]
		}
	}
}

// dropDuplicateLists prevents keys from being listed twice. If the advertised addresses of brokers 1 and 2 both lead to
// broker 1, we get the same list twice. dropDuplicateLists then empties one copy and marks it as incomplete. It only
// compares the lists, so it needs no permission to describe the keys.
func (t *Topic) dropDuplicateLists(all []Keys) {
	for n := range all {
		list := all[n].List
		if len(list) == 0 || all[n].Incomplete != (Cause{}) {
			continue
		}

		// If two brokers seem to have returned the same keys, keep the list of the one that leads the first key's partition,
		// because the keys are probably its own. Discard the copy.
		leader := kafkawire.NoNode
		if p := t.Of(list[0].ID); p != nil {
			leader = p.Leader
		}
		same := func(k Keys) bool {
			return k.Node != all[n].Node && slices.EqualFunc(k.List, list, func(a, b Key) bool { return a.ID == b.ID })
		}
		if other := slices.IndexFunc(all, same); other >= 0 && leader != all[n].Node {
			all[n].List = nil
			all[n].Incomplete = Cause{Text: "it returned the same list as broker " + decimal(all[other].Node) + "; check that advertised.listeners lead to the right brokers"}
		}
	}
}
