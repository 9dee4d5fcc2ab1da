package inspect

import (
	"context"
	"slices"

	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/pool"
)

// An AddressProblem is an address that does not lead to the broker that it stands for.
type AddressProblem = pool.AddressProblem //nolint:errname // callers get it as data

// Mixed returns the problem of a bootstrap list that mixes clusters, or nil. It never waits.
func (i *Inspector) Mixed() *AddressProblem {
	all := i.cluster.AddressProblems()
	if n := slices.IndexFunc(all, func(p AddressProblem) bool { return p.Kind == pool.MixedClusters }); n >= 0 {
		return &all[n]
	}
	return nil
}

// confirm checks what one response cannot show: that the bootstrap list has one cluster, and that the
// missing topics have no keys.
func (i *Inspector) confirm(ctx context.Context, view *View) {
	i.confirmMissing(ctx, view)
	i.cluster.CheckBootstrap(ctx)
	if view.Mixed = i.Mixed(); view.Mixed != nil {
		view.Gaps = append(view.Gaps, Gap{Kind: GapCluster, Fact: "which cluster is meant", Cause: Cause{Text: view.Mixed.Error()}})
	}
}

// dropCopies marks the list of a broker that equals the list of another one. Its address then leads to
// that broker, which the pool cannot find out if ACLs hide the settings of brokers.
func (t *Topic) dropCopies(all []Keys) {
	for n := range all {
		list := all[n].List
		if len(list) == 0 || all[n].Incomplete != (Cause{}) {
			continue
		}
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
