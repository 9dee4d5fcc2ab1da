package console

import (
	"context"
	"slices"
	"time"

	"google.golang.org/grpc/status"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/internal/text/english"
)

// An overview has the brokers and the groups of a cluster, for the start page.
type overview struct {
	Brokers []brokerTile
	// Rebalancing is a heading, and Groups are the first of these groups.
	Rebalancing string
	Groups      []keyRow
	NotSeen     []notice
	Links       []link
}

type brokerTile struct {
	Node   int32
	State  mark
	Groups link // no text if the number is not known
}

// Nobody has asked for the overview, so it must be cheap.
const (
	overviewTimeout = 2 * time.Second
	// maxListedTwice is the number of groups up to which the brokers list them again, for their states.
	maxListedTwice   = 20_000
	shownRebalancing = 8
)

var rebalancingStates = []string{"PreparingRebalance", "CompletingRebalance", "Assigning", "Reconciling"}

// overview sends nothing to Kafka if the verdict has used up the time of the page.
func (p *page) overview(ctx context.Context, whole *coordsvcv1.IsWholeResponse) *overview {
	ctx, cancel := context.WithTimeout(ctx, overviewTimeout)
	defer cancel()
	o := &overview{Links: []link{{"Which brokers may stop?", p.Link("brokers")}, {"All groups", p.Link("keys")}}}
	counts, gaps := p.countGroups(ctx)
	o.Brokers = p.brokerTiles(counts, whole)

	var rebalancing *coordsvcv1.ListKeysResponse
	if counts != nil && ctx.Err() == nil && partitions(counts.GetPartitions()).keys() <= maxListedTwice {
		req := &coordsvcv1.ListKeysRequest{Cluster: p.Cluster.GetName(), States: rebalancingStates, PageSize: shownRebalancing}
		rebalancing, _ = p.api.ListKeys(ctx, req) // after an error, the page has the link instead
	}
	if rebalancing != nil {
		o.addRebalancing(p, rebalancing)
		gaps = append(gaps, rebalancing.GetGaps()...)
	}
	if rebalancing == nil || rebalancing.GetNextPageToken() != "" {
		params := p.query()
		params["states"] = rebalancingStates
		o.Links = slices.Insert(o.Links, 0, link{"All groups that are rebalancing", p.link("keys", params)})
	}
	inVerdict := func(gap *coordsvcv1.Gap) bool {
		return slices.ContainsFunc(whole.GetGaps(), func(other *coordsvcv1.Gap) bool { return other.GetCause() == gap.GetCause() })
	}
	o.NotSeen = p.notSeen(slices.DeleteFunc(gaps, inVerdict))
	return o
}

// countGroups returns nil and a gap if it fails. With a key type, the service computes no verdicts.
func (p *page) countGroups(ctx context.Context) (*coordsvcv1.ListPartitionsResponse, []*coordsvcv1.Gap) {
	const fact = "the groups of each broker"
	if ctx.Err() != nil {
		return nil, []*coordsvcv1.Gap{{Fact: fact, Cause: "Kafka was too slow, so no time was left"}}
	}
	resp, err := p.api.ListPartitions(ctx, &coordsvcv1.ListPartitionsRequest{Cluster: p.Cluster.GetName(), KeyType: groups.Type})
	if err != nil {
		return nil, []*coordsvcv1.Gap{{Fact: fact, Cause: status.Convert(err).Message()}}
	}
	return resp, resp.GetGaps()
}

// brokerTiles takes nil for counts.
func (p *page) brokerTiles(counts *coordsvcv1.ListPartitionsResponse, whole *coordsvcv1.IsWholeResponse) (tiles []brokerTile) {
	all := partitions(counts.GetPartitions())
	var missing []int32
	for _, b := range whole.GetBrokerHealth() {
		missing = append(missing, b.GetNodeId())
	}
	for _, reason := range whole.GetReasons() {
		if reasonStates[reason.GetName()] == stateDown { // the question may name a broker that has no replicas
			missing = append(missing, reason.GetBrokers()...)
		}
	}
	for _, node := range p.nodes(missing...) {
		tile := brokerTile{Node: node, State: p.tileState(node, whole)}
		led := all.ledBy(node)
		if n := led.keys(); n > 0 {
			tile.Groups = link{atLeast(n, led.notCounted()) + english.Form(n, " group", " groups"), p.Link("keys", "nodeIds", node)}
		} else if all != nil && !led.notCounted() && tile.State == stateUp {
			tile.Groups.Text = "No groups"
		}
		tiles = append(tiles, tile)
	}
	return tiles
}

// reasonStates has the state of the brokers that a reason names.
var reasonStates = map[string]mark{
	"BROKER_DOWN": stateDown,
	"DISK_FAILED": {bad, "Disk failed"},
	"NOT_SERVED":  {bad, "Not serving"},
	"LOADING":     {warn, "Loading"},
}

func (p *page) tileState(node int32, whole *coordsvcv1.IsWholeResponse) mark {
	switch health := healthOf(whole.GetBrokerHealth(), node); {
	case slices.Contains(whole.GetIgnored().GetBrokers(), node):
		return mark{up, "Ignored"}
	case health != nil:
		return brokerStates[health.GetState()]
	case p.broker(node).GetState() == coordsvcv1.BrokerState_BROKER_STATE_DOWN: // it has no replica that coordsvc can see
		return stateDown
	}
	for _, reason := range whole.GetReasons() {
		if state, ok := reasonStates[reason.GetName()]; ok && slices.Contains(reason.GetBrokers(), node) {
			return state
		}
	}
	return stateUp
}

func (o *overview) addRebalancing(p *page, list *coordsvcv1.ListKeysResponse) {
	n := int(list.GetTotalSize())
	complete := len(list.GetGaps()) == 0 && !list.GetIncomplete()
	counted := groups.count(n) + english.Form(n, " is", " are") + " rebalancing"
	switch {
	case n == 0 && complete:
		o.Rebalancing = "No group is rebalancing"
	case n == 0:
		o.Rebalancing = "coordsvc sees no group that is rebalancing"
	case complete:
		o.Rebalancing = counted
	default:
		o.Rebalancing = "At least " + counted
	}
	for _, key := range list.GetKeys() {
		o.Groups = append(o.Groups, newKeyRow(p, groups, key))
	}
}
