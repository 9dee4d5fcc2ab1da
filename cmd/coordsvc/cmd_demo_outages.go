package main

import (
	"context"
	"fmt"
	"io"
	"time"

	"github.com/coordsvc/coordsvc/internal/democluster"
)

// An outageStep is a state of the demo's cluster, and how long it lasts.
type outageStep struct {
	says  string
	lasts time.Duration
	state democluster.State
}

// lastInSync makes broker 2 the only in-sync replica of __consumer_offsets-43, by letting brokers 1 and 3 lag. That
// partition stores the group billing-daily, which therefore has no coordinator while broker 2 is down.
var lastInSync = map[int32][]int32{43: {1, 3}}

// outageSteps is the cycle that --outages repeats. The last step, in which the cluster is healthy, is longer than the
// default of --stable-for, so that "is-whole --wait" and "ok-to-stop --wait" can succeed.
var outageSteps = []outageStep{
	{"Broker 2 has crashed. The others have not noticed yet.", 4 * time.Second, democluster.State{Crashed: []int32{2}, Lagging: lastInSync}},
	{"Broker 2 is down, and will return by itself in 45 seconds. The group orders has moved, and billing-daily has no coordinator.", 45 * time.Second, democluster.State{Down: []int32{2}, Lagging: lastInSync}},
	{"Broker 2 is back. Replicas are catching up.", 6 * time.Second, democluster.State{Lagging: lastInSync}},
	{"The cluster is healthy.", 65 * time.Second, democluster.State{}},
}

// firstOutage is the delay before the first crash. It leaves time to read the demo's instructions, and to open another
// terminal.
const firstOutage = 20 * time.Second

// playOutages repeats outageSteps until ctx ends. The last argument is time.After, except in tests.
func playOutages(ctx context.Context, out io.Writer, cluster *democluster.Cluster, after func(time.Duration) <-chan time.Time) error {
	for i, pause := 0, firstOutage; ; i++ {
		select {
		case <-after(pause):
		case <-ctx.Done():
			return nil
		}
		step := outageSteps[i%len(outageSteps)]
		if err := cluster.Change(step.state); err != nil {
			return failf(exitFailed, "a broker of the built-in cluster failed to restart: %s", err)
		}
		fmt.Fprintf(out, "%s  %s\n", time.Now().Format(time.TimeOnly), step.says)
		pause = step.lasts
	}
}
