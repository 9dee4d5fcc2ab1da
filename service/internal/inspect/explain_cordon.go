package inspect

import (
	"cmp"
	"context"
	"path"
	"slices"
	"strings"

	"github.com/coordsvc/coordsvc/pool"
	"github.com/coordsvc/coordsvc/service/internal/partitions"
)

// CordonSetting is the name of the broker config that lists the log directories in which Kafka places no new replicas.
// Kafka 4.3 added this config.
const CordonSetting = "cordoned.log.dirs"

// cordoned returns the running brokers that can't get a new replica, because all their log directories are cordoned. It
// stops asking once it has found the given number of brokers that can take a replica, so the result may be incomplete. If a
// broker's configs can't be read, the broker is assumed to accept replicas.
func (i *Inspector) cordoned(ctx context.Context, view *View, enough int) (closed partitions.Nodes) {
	ctx, cancel := halfOf(ctx)
	defer cancel()
	open := 0
	for some := range slices.Chunk(view.Brokers, enough) {
		results := each(some, func(node int32) bool { return orZero(askNode(ctx, i.cluster, node, readCordon)) })
		for n, isClosed := range results {
			if isClosed {
				closed = append(closed, some[n])
			} else {
				open++
			}
		}
		if open >= enough {
			break
		}
	}
	return closed
}

// readCordon reports whether all log directories of the broker are cordoned.
func readCordon(ctx context.Context, lease *pool.Lease) (bool, error) {
	settings, err := brokerConfigs(ctx, lease, CordonSetting, "log.dirs", "log.dir")
	values := map[string]string{}
	for _, s := range settings {
		values[s.Name] = s.Value
	}
	cordoned := directories(values[CordonSetting])
	all := directories(cmp.Or(values["log.dirs"], values["log.dir"]))
	hasOpen := slices.ContainsFunc(all, func(dir string) bool { return !slices.Contains(cordoned, dir) })
	return slices.Contains(cordoned, "*") || all != nil && !hasOpen, err
}

// directories splits a comma-separated list of paths, such as log.dirs, and normalizes each path as Kafka does.
func directories(list string) (dirs []string) {
	for dir := range strings.SplitSeq(list, ",") {
		if dir = strings.TrimSpace(dir); dir != "" {
			dirs = append(dirs, path.Clean(dir))
		}
	}
	return dirs
}
