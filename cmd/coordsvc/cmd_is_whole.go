package main

import (
	"context"

	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
)

type isWholeCmd struct {
	Output string `short:"o" enum:"table,json" default:"table" placeholder:"FORMAT" help:"table (the default), or json as in REST."`

	Nodes []string `arg:"" optional:"" name:"broker" help:"Node ids or hosts that must be up, even if they have no replicas."`

	gateFlags
	clientFlags
}

// Help returns the text that kong shows under the usage.
func (isWholeCmd) Help() string {
	return `Examples:

    coordsvc is-whole
    coordsvc is-whole 1 2 3 --wait 10m \
      --kafka-brokers kafka-1:9092,kafka-2:9092

A cluster is healthy if every broker that has replicas is up, all replicas are in sync, and all KRaft voters have caught up. Run it with --wait at the end of a rolling restart, to make sure that the last broker is back.

Exit codes: 0 healthy; 1 not healthy, or coordsvc cannot tell; 2 wrong usage; 3 the cluster or the service cannot be reached.`
}

// Run checks whether the cluster is healthy. With --wait, it repeats the check until the cluster has been healthy for
// the duration of --stable-for.
func (c *isWholeCmd) Run(inv *invocation) error {
	g, err := c.newGate(inv.err)
	if err != nil {
		return err
	}
	req := &coordsvcv1.IsWholeRequest{
		Strict: &c.Strict, IgnoreTopics: c.IgnoreTopic, IgnoreBrokers: c.IgnoreBroker, IgnoreQuorum: c.IgnoreQuorum, IgnorePartitionCount: c.IgnorePartitionCount,
	}
	if req.NodeIds, req.Hosts, err = splitNodes(c.Nodes); err != nil {
		return err
	}
	printBrokerHints(inv.err, req.GetNodeIds())
	answer, err := g.run(inv, &c.clientFlags, func(ctx context.Context, api client, timeout *durationpb.Duration) (gateAnswer, error) {
		req.Timeout = timeout
		return api.IsWhole(ctx, req)
	})
	if err != nil {
		return err
	}
	return finishGate(inv, c.Output, answer, nil)
}
