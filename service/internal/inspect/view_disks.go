package inspect

import (
	"context"
	"slices"

	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/pool"
	"github.com/coordsvc/coordsvc/service/internal/partitions"
)

// This file keeps a restart from looking like a failed disk. With ZooKeeper, Metadata lists a broker together with its
// offline replicas while it shuts down, and again for a moment when it starts. So if a broker has no in-sync replica at
// all, its disk counts as failed only if its own Metadata confirms the offline replicas.

// confirmDisks removes the brokers that seem to be restarting from OnFailedDisk in the view's partitions.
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

// findRestarting checks the brokers that seem to have a failed disk and have no working replica. It adds each to
// view.lostDisks if the broker confirms the failure, and to view.restarting otherwise. It asks no broker twice.
func (i *Inspector) findRestarting(ctx context.Context, view *View, hosts Hosts) {
	suspects := hosts.FailedDisks.Without(slices.Concat(hosts.Working, view.restarting, view.lostDisks))
	if suspects == nil || i.learned().kraft.Load() {
		return
	}

	ctx, cancel := halfOf(ctx)
	defer cancel()

	responded := view.roll.responded()
	confirmed := each(suspects, func(node int32) bool {
		// Ignoring an error is safe: the replicas still count as offline, so the verdict can't become more optimistic.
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
