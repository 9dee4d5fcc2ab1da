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

// findRestarting tells a restart from a failed disk. With ZooKeeper, both can leave a broker in Metadata's broker list
// with all its replicas offline. findRestarting adds each such broker to view.restarting or view.lostDisks.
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
		// Suppose that broker 2 has a failed disk, but doesn't respond. Without its confirmation, we wrongly
		// assume that it is restarting. The cluster still doesn't look healthy, because the replicas of a
		// restarting broker count as offline too.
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

// readOffline returns the brokers that have an offline replica of any topic. With ZooKeeper, Metadata can
// keep calling a replica offline after its broker has come back. So readOffline ignores a replica that is in
// the ISR of a partition with a leader.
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
