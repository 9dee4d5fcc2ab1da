package inspect

import (
	"context"
	"time"

	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/pool"
	"github.com/coordsvc/coordsvc/service/internal/partitions"
)

// BrokerStates finds out the state of each broker, such as up or down. The returned view has the states in
// [View.Evidence], and no topics. To stay quick in an outage, BrokerStates relies on the connections that are already
// open, but it makes a brief attempt to reach the brokers that Metadata omits (see [Inspector.VisitMissing]).
func (i *Inspector) BrokerStates(ctx context.Context, roster *Roster) (*View, error) {
	connections := map[int32]pool.BrokerState{}
	unreachable := map[int32]error{}
	for _, b := range i.cluster.Brokers() {
		connections[b.NodeID] = b.State
		if b.State == pool.BrokerDown {
			unreachable[b.NodeID] = b.LastError.Err()
		}
	}
	for _, problem := range i.cluster.AddressProblems() {
		for _, node := range problem.Nodes {
			unreachable[node] = &problem
		}
	}

	isSuspect := func(node int32) bool { return connections[node] == pool.BrokerSuspect }
	view, err := i.currentView(ctx, viewPlan{
		quorum:          quorumIfQuick,
		skipOffsets:     true,
		rollWait:        quickQuorum,
		mayAsk:          func(node int32) bool { return connections[node] == pool.BrokerUp || isSuspect(node) },
		relevantBrokers: func(view *View) partitions.Nodes { return view.Brokers.Where(isSuspect) },
		readView: func(ctx context.Context, roll *rollCall, _ time.Time) (*View, error) {
			return askAny(ctx, i.cluster, roll.sources, i.readBrokersOnly)
		},
		addFacts: func(context.Context, *View) error { return nil },
	})
	if err != nil {
		return nil, err
	}

	for _, node := range view.Brokers {
		if err := unreachable[node]; err != nil {
			view.Evidence.Set(node, i.observe(view, node, err).Broker())
		}
	}
	i.addMissing(view, roster.Hosts())
	i.VisitMissing(ctx, view)
	if view.Quorum != nil {
		i.requireQuorum(view)
	}
	return view, nil
}

// readBrokersOnly reads a view that has brokers but no topics. A broker older than Kafka 0.10 can't return Metadata
// without topics. If the lease is for such a broker, readBrokersOnly sends no request, and lists the brokers that the pool
// has discovered.
func (i *Inspector) readBrokersOnly(ctx context.Context, lease *pool.Lease) (*View, error) {
	if speaks(lease, kafkawire.APIKeyMetadata, 1) {
		m, err := readMetadata(ctx, lease, new(kafkawire.MetadataRequest))
		if err != nil {
			return nil, err
		}
		return newView(m, nil), nil
	}
	m := new(metadata)
	m.ControllerID = kafkawire.NoNode
	for _, b := range i.cluster.Brokers() {
		if b.NodeID != kafkawire.NoNode {
			m.running = append(m.running, b.NodeID)
		}
	}
	return newView(m, nil), nil
}

// StatesGaps returns the gaps that say what coordsvc could not check, because [Inspector.BrokerStates] has failed with
// the given error.
func StatesGaps(err error) []Gap {
	why := failed(err)
	return []Gap{{Kind: GapBroker, Fact: "the health of the brokers", Cause: why}, controllerGap(why)}
}

// ControllerGaps returns a gap if the time ran out before coordsvc could read the active controller. It returns nil for
// a cause that another call would run into again, such as a missing ACL, and if the quorum is known to be down.
func (view *View) ControllerGaps() []Gap {
	unfinished := view.unfinishedQuorumCheck()
	if unfinished == nil {
		return nil
	}
	return []Gap{controllerGap(unfinished.Cause)}
}

func controllerGap(why Cause) Gap {
	return Gap{Kind: GapQuorum, Fact: "which node is the active controller", Cause: why}
}
