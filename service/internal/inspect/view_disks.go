package inspect

import (
	"context"
	"slices"

	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/pool"
	"github.com/coordsvc/coordsvc/service/internal/partitions"
)

// This file finds out whether a broker has a failed disk or is only restarting. With ZooKeeper, the two can look the same:
// Metadata lists the broker, but all its replicas are offline. So coordsvc asks that broker directly, and blames the disk
// only if the broker reports one of its own replicas as offline.

// confirmDisks removes false reports of failed disks from the view. If a broker seems to be merely restarting, it is
// removed from each partition's OnFailedDisk list.
func (i *Inspector) confirmDisks(ctx context.Context, view *View) {
	i.findRestarting(ctx, view, view.internalHosts())
	if view.restarting == nil {
		return
	}

	for _, topic := range view.topics() {
		topic.Partitions = slices.Clone(topic.Partitions) // other calls may share them
		for n := range topic.Partitions {
			p := &topic.Partitions[n]
			p.OnFailedDisk = partitions.NodesOf(p.OnFailedDisk).Where(view.keepsRunning)
		}
	}
}

// findRestarting looks at each listed broker that, according to hosts, has an offline replica and isn't in the ISR of any
// partition with a leader. With ZooKeeper, such a broker may be restarting, or may have a failed disk. findRestarting
// decides which, and adds the broker to view.restarting or view.lostDisks. It does nothing in a KRaft cluster.
func (i *Inspector) findRestarting(ctx context.Context, view *View, hosts Hosts) {
	suspects := hosts.FailedDisks.Without(slices.Concat(hosts.Working, view.restarting, view.lostDisks))
	if suspects == nil || i.learned().kraft.Load() {
		return
	}

	ctx, cancel := halfOf(ctx)
	defer cancel()

	responded := view.roll.responded()

	// Blame the disk only if the broker's own Metadata agrees that one of its replicas is offline.
	confirmed := each(suspects, func(node int32) bool {
		// A broker that doesn't respond can't confirm a failed disk, so it is treated as restarting even if its disk has
		// failed. That mistake can't make the cluster look healthy, because the replicas count as offline in either case.
		return responded.Has(node) && orZero(askNode(ctx, i.cluster, node, readOffline)).Has(node)
	})

	for n, node := range suspects {
		if confirmed[n] {
			view.lostDisks = view.lostDisks.With(node)
		} else {
			view.restarting = view.restarting.With(node)
		}
	}
}

// readOffline returns the brokers that have an offline replica of any topic. With ZooKeeper, Metadata can keep calling a
// replica offline after its broker has come back. A replica in the ISR of a partition with a leader is evidently working,
// so readOffline doesn't count it as offline.
func readOffline(ctx context.Context, lease *pool.Lease) (partitions.Nodes, error) {
	m := &members{all: map[int32]kafkawire.MetadataBroker{}}
	err := lease.Do(ctx, &kafkawire.MetadataRequest{AllTopics: true}, &eachTopic{visit: m.add})

	return m.offline, err
}

// keepsRunning reports whether a broker is listed in Metadata and doesn't seem to be starting or shutting down. An offline
// replica is evidence of a failed disk only on such a broker.
func (view *View) keepsRunning(node int32) bool {
	return view.Brokers.Has(node) && !view.restarting.Has(node)
}
