package inspect

import (
	"context"
	"slices"

	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/pool"
	"github.com/coordsvc/coordsvc/service/internal/partitions"
)

// This file keeps a restart from looking like a failed disk. Offline replicas on a listed broker normally mean a failed
// disk. But with ZooKeeper, Metadata also shows them while the broker shuts down, and for a moment when it starts. So if a
// broker has no working replica at all, its disk counts as failed only if its own Metadata shows the offline replicas too.

// confirmDisks removes false reports of failed disks from the view's partitions. It takes the brokers that seem to be
// merely restarting out of each partition's OnFailedDisk.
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

// findRestarting tells failed disks from restarts, which look alike with ZooKeeper. It checks the brokers that have
// offline replicas and no working one. If a broker's own Metadata shows its offline replicas, the broker is added to
// view.lostDisks, and otherwise to view.restarting. It skips the brokers that are already in either list.
func (i *Inspector) findRestarting(ctx context.Context, view *View, hosts Hosts) {
	suspects := hosts.FailedDisks.Without(slices.Concat(hosts.Working, view.restarting, view.lostDisks))
	if suspects == nil || i.learned().kraft.Load() {
		return
	}

	ctx, cancel := halfOf(ctx)
	defer cancel()

	responded := view.roll.responded()
	confirmed := each(suspects, func(node int32) bool {
		// Ignoring an error is safe: the broker's replicas still count as offline, so the cluster can't look healthier
		// than it is.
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

// readOffline returns the brokers that have an offline replica of any topic.
func readOffline(ctx context.Context, lease *pool.Lease) (partitions.Nodes, error) {
	m := &members{all: map[int32]kafkawire.MetadataBroker{}}
	err := lease.Do(ctx, &kafkawire.MetadataRequest{AllTopics: true}, &eachTopic{visit: m.add})

	return m.offline, err
}

// keepsRunning reports whether a broker is listed, and doesn't seem to be starting or shutting down. Only then does an
// offline replica mean a failed disk.
func (view *View) keepsRunning(node int32) bool {
	return view.Brokers.Has(node) && !view.restarting.Has(node)
}
