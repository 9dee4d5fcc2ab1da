package inspect

import (
	"cmp"
	"context"
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/pool"
	"github.com/coordsvc/coordsvc/service/internal/partitions"
)

// A broker that is cut off from the controllers goes on answering from old Metadata, in which it still leads and is in
// sync. Nothing in its own response shows this. But the other brokers stop listing it, and the quorum sees it lag.

// A rollCall has what the brokers said when coordsvc asked them for the list of brokers.
type rollCall struct {
	first   firstResponse
	replies map[int32]rollReply // of the brokers that were asked
	mayAsk  func(int32) bool    // see viewPlan.mayAsk
	minWait time.Duration       // for a broker's reply, on a fast link
	pace    pace
	// sources are the brokers that are up to date: they have responded, and all other brokers list them. The order is
	// random, except that the broker of the first response comes last, because it may still be busy.
	sources []int32
	// view is the view from the first response. It is nil unless that response came from a source.
	view *View
}

// A rollReply is the list of brokers that one broker returned, or the error.
type rollReply struct {
	listed []int32
	addr   string
	err    error
	// The field ask is the total time until the reply. The field request leaves out the wait for a connection.
	ask, request time.Duration
}

// isLate reports whether the roll call ended before the broker could reply.
func (r rollReply) isLate() bool { return timedOut(r.err) || lackedConnection(r.err) }

// A firstResponse names the brokers for a roll call.
type firstResponse struct {
	nodes partitions.Nodes
	view  *View // nil if the broker would have to list all topics
	// node and addr identify the broker that responded. node may be NoNode.
	node int32
	addr string
	took time.Duration
}

// askFirst gets the list of brokers from any broker. It also requests the internal topics of the key types, which saves
// a request later if that broker turns out to be up to date.
func (i *Inspector) askFirst(ctx context.Context, types []kafkawire.KeyType) (firstResponse, error) {
	began := time.Now()
	first, err := askAny(ctx, i.cluster, nil, func(ctx context.Context, lease *pool.Lease) (first firstResponse, err error) {
		// Record KRaft now, so that lookups can skip CheckCreation. Otherwise a lookup could wait behind this call twice:
		// once for that check, and once for its keys.
		if !lease.UsesZooKeeper() {
			i.learned().kraft.Store(true)
		}
		first.node = lease.Node()
		first.addr = lease.Addr()
		if !speaks(lease, kafkawire.APIKeyMetadata, namesTopics) {
			first.nodes, err = listBrokers(ctx, lease)
		} else if first.view, err = readView(ctx, lease, types); err == nil {
			first.nodes = first.view.Brokers
		}
		return first, err
	})
	first.took = time.Since(began)
	return first, err
}

// callRoll asks the witnesses for their broker lists. If a witness fails or disagrees with the first response, it asks
// all brokers.
func (i *Inspector) callRoll(ctx context.Context, plan viewPlan, first firstResponse) *rollCall {
	r := &rollCall{first: first, mayAsk: plan.mayAsk, minWait: cmp.Or(plan.rollWait, minSilence), replies: map[int32]rollReply{}}
	i.widenRoll(ctx, r, i.witnesses(plan, first))
	return r
}

// widenRoll is like callRoll, but adds to a roll call. It asks no broker twice.
func (i *Inspector) widenRoll(ctx context.Context, r *rollCall, witnesses partitions.Nodes) {
	i.askForLists(ctx, r, witnesses)
	if !r.isUnanimous() {
		i.askForLists(ctx, r, r.first.nodes)
	}
}

// askForLists asks the nodes that r has no reply from for their broker lists, and waits only briefly for silent ones.
// Before Kafka 0.10 it only connects to them, because each response would include all topics.
func (i *Inspector) askForLists(ctx context.Context, r *rollCall, nodes partitions.Nodes) {
	nodes = nodes.Where(func(node int32) bool {
		_, asked := r.replies[node]
		isAllowed := r.mayAsk == nil || r.mayAsk(node)
		return !asked && isAllowed && r.first.nodes.Has(node)
	})
	if nodes == nil && len(r.replies) > 0 {
		return
	}

	brief, cancel := context.WithTimeout(ctx, i.rollWait(ctx, r))
	defer cancel()

	ask := func(node int32) rollReply {
		reply := i.askForList(brief, node)
		if reply.isLate() && i.awaitName(ctx, node) {
			again, cancel := context.WithTimeout(ctx, i.rollWait(ctx, r))
			defer cancel()

			return i.askForList(again, node)
		}

		return reply
	}
	for n, reply := range each(nodes, ask) {
		r.replies[nodes[n]] = reply
	}
	r.pace = paceOf(slices.Collect(maps.Values(r.replies)), i.cluster.DialTime())
	r.chooseSources()
}

// awaitName reports whether the dial to a broker was waiting for DNS, and no longer is. It waits for at most half of
// the call's remaining time. Without it, no timeout would help against a slow name, because the roll call is brief.
func (i *Inspector) awaitName(ctx context.Context, node int32) bool {
	const poll = 100 * time.Millisecond

	isResolving := func() bool {
		contact := i.cluster.Contact(node)
		return contact.DNSError != nil && contact.DialError == nil
	}
	deadline, ok := ctx.Deadline()
	if !ok || !isResolving() {
		return false
	}

	ctx, cancel := context.WithTimeout(ctx, time.Until(deadline)/2)
	defer cancel()

	for pause(ctx, poll) == nil {
		if !isResolving() {
			return true
		}
	}

	return false
}

// rollWait returns how long a roll call waits for a silent broker.
func (i *Inspector) rollWait(ctx context.Context, r *rollCall) time.Duration {
	const slowFactor = 3 // the CLI has yet to dial the other brokers, and each may be as slow as the first
	wait := max(r.minWait, slowFactor*r.first.took, slowFactor*i.cluster.DialTime())
	if deadline, ok := ctx.Deadline(); ok {
		wait = min(wait, time.Until(deadline)/slowFactor)
	}
	return wait
}

// isUnanimous reports whether every broker that was asked returned the same broker list as the first response.
func (r *rollCall) isUnanimous() bool {
	for _, reply := range r.replies {
		if reply.err != nil || !slices.Equal(reply.listed, r.first.nodes) {
			return false
		}
	}
	return true
}

// chooseSources sets r.sources to the brokers that responded and are in every reply's list. It sets r.view if the first
// response came from one of them.
func (r *rollCall) chooseSources() {
	sources := r.listedByAll(r.responded())
	r.view = nil
	for _, node := range sources {
		if reply := r.replies[node]; reply.addr == r.first.addr && slices.Equal(reply.listed, r.first.nodes) {
			r.view = r.first.view
		}
	}
	rand.Shuffle(len(sources), func(a, b int) { sources[a], sources[b] = sources[b], sources[a] })
	r.sources = rotate(sources, slices.Index(sources, r.first.node)+1)
}

// listedByAll returns those of the nodes that are in every reply's list.
func (r *rollCall) listedByAll(nodes partitions.Nodes) partitions.Nodes {
	for _, reply := range r.replies {
		if !slices.Equal(reply.listed, r.first.nodes) {
			nodes = nodes.Where(func(node int32) bool { return selects(reply.listed, node) })
		}
	}
	return nodes
}

// quickestFirst returns the sources in the order of their replies. A broker that has just woken up from a pause comes
// last, which matters because its metadata is still old.
func (r *rollCall) quickestFirst() []int32 {
	return slices.SortedFunc(slices.Values(r.sources), func(a, b int32) int { return cmp.Compare(r.replies[a].ask, r.replies[b].ask) })
}

func (i *Inspector) askForList(ctx context.Context, node int32) rollReply {
	began := time.Now()
	reply, err := askNode(ctx, i.cluster, node, func(ctx context.Context, lease *pool.Lease) (rollReply, error) {
		sent := time.Now()
		listed, err := listBrokers(ctx, lease)
		return rollReply{listed: listed, addr: lease.Addr(), request: time.Since(sent)}, err
	})
	reply.err = err
	reply.ask = time.Since(began)
	return reply
}

// paceOf returns the median times of the brokers that responded, so that one slow broker does not raise the timeouts for
// all others.
func paceOf(replies []rollReply, dial time.Duration) pace {
	var asks, requests []time.Duration
	for _, reply := range replies {
		if reply.err == nil {
			asks = append(asks, reply.ask)
			requests = append(requests, reply.request)
		}
	}
	if asks == nil {
		return pace{dial: dial}
	}
	slices.Sort(asks)
	slices.Sort(requests)
	middle := (len(asks) - 1) / 2
	return pace{dial: dial, ask: asks[middle], request: requests[middle]}
}

// responded returns the brokers that have responded.
func (r *rollCall) responded() partitions.Nodes {
	return partitions.NodesOf(slices.Collect(maps.Keys(r.replies))).Where(func(node int32) bool { return r.replies[node].err == nil })
}

// listBrokers returns the sorted ids of the brokers in Metadata. Before Kafka 0.10 it sends nothing and returns nil.
func listBrokers(ctx context.Context, lease *pool.Lease) (nodes []int32, err error) {
	if !speaks(lease, kafkawire.APIKeyMetadata, 1) {
		return nil, nil
	}
	var resp kafkawire.MetadataResponse
	if err := lease.Do(ctx, new(kafkawire.MetadataRequest), &resp); err != nil {
		return nil, err
	}
	if len(resp.Brokers) == 0 {
		return nil, errStarting
	}
	for _, b := range resp.Brokers {
		nodes = append(nodes, b.NodeID)
	}
	return partitions.NodesOf(nodes), nil
}

// dropBehind removes the brokers that lag the quorum from the sources. q may be nil.
func (r *rollCall) dropBehind(q *Quorum) {
	if q != nil {
		r.sources = slices.DeleteFunc(slices.Clone(r.sources), q.behind.Has)
	}
}

// isSource reports whether the broker at an address is one of the sources.
func (r *rollCall) isSource(addr string) bool {
	return slices.ContainsFunc(r.sources, func(node int32) bool { return r.replies[node].addr == addr })
}

// rotate returns the nodes, beginning with the one at index n.
func rotate(nodes []int32, n int) []int32 {
	n = min(max(n, 0), len(nodes))
	return slices.Concat(nodes[n:], nodes[:n])
}

// addRollCall sets the state of each broker from its reply to the roll call. Call addQuorum first.
func (i *Inspector) addRollCall(view *View) {
	r := view.roll
	for node, reply := range r.replies {
		view.Evidence.Set(node, i.observe(view, node, reply.err).Broker())
	}
	i.addMissing(view, view.internalHosts())
	if len(r.sources) == 0 && r.responded() != nil {
		view.Gaps = append(view.Gaps, Gap{Kind: GapMetadata, Fact: "current Metadata", Cause: Cause{
			Text: "all brokers that respond are lagging behind the controllers or are missing from another broker's Metadata", Failed: true,
		}})
	}
}

// sources returns the brokers that further requests about the view may go to. Nil means any broker.
func (view *View) sources() []int32 {
	if view.roll == nil {
		return nil
	}
	return view.roll.sources
}

// quickerThan returns the brokers, without those that were slower than d in the roll call, unless that leaves no source.
func (view *View) quickerThan(d time.Duration) partitions.Nodes {
	isQuick := func(node int32) bool {
		reply := view.roll.replies[node]
		return !reply.isLate() && reply.request < d
	}
	if !slices.ContainsFunc(view.sources(), isQuick) {
		return view.Brokers
	}

	return view.Brokers.Where(isQuick)
}

// pace returns the typical response times from the roll call, or zero if the view had no roll call.
func (view *View) pace() pace { return cmp.Or(view.roll, new(rollCall)).pace }

// Doubted reports whether the view may be stale, or may describe another cluster.
func (view *View) Doubted() bool { return view.Mixed != nil || view.gap(GapMetadata) != nil }
