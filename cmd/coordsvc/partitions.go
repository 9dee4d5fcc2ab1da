package main

import (
	"context"
	"fmt"
	"io"
	"strconv"
	"strings"
	"text/tabwriter"

	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
)

type partitionsCmd struct {
	lookupSettings

	Type   keyType `short:"t" optional:"" choices:"group,transaction,share" placeholder:"TYPE" help:"List only partitions behind keys of this type: group, transaction or share. Default: all."`
	Output string  `short:"o" enum:"table,json" default:"table" placeholder:"FORMAT" help:"table, or json as GET /v1/partitions returns it. Default: table."`
}

// Help returns the text that kong shows under the usage.
func (partitionsCmd) Help() string {
	return `Kafka stores every key in one partition of an internal topic, and the leader of this partition coordinates the key. The command never creates an internal topic.

Examples:

    coordsvc partitions --kafka-brokers kafka-1.example:9092
    coordsvc partitions --kafka-brokers kafka-1.example:9092 -t group -o json

Exit codes: 0 every partition has a leader; 1 some have none; 2 wrong usage; 3 the cluster cannot be reached.`
}

// Run lists the partitions.
func (c *partitionsCmd) Run(inv *invocation) error {
	var resp *coordsvcv1.ListPartitionsResponse
	err := c.ask(inv, func(ctx context.Context, api client, timeout *durationpb.Duration) (err error) {
		resp, err = api.ListPartitions(ctx, &coordsvcv1.ListPartitionsRequest{KeyType: c.Type.api, Timeout: timeout})
		return err
	})
	if err != nil {
		return err
	}
	if c.Output == "json" {
		err = printJSON(inv.out, resp)
	} else {
		err = printPartitions(inv.out, resp.GetPartitions())
		printNotSeen(inv.err, resp.GetNotSeen())
	}
	if err != nil {
		return outputFailure(err)
	}
	for _, p := range resp.GetPartitions() {
		if p.Leader == nil {
			return &failure{code: exitFailed} // the table shows which
		}
	}
	return nil
}

func printPartitions(w io.Writer, list []*coordsvcv1.KeyPartition) error {
	if len(list) == 0 {
		_, err := fmt.Fprintln(w, "No internal topic is visible. Kafka creates one when a client looks up the first key of its type.")
		return err
	}
	table := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "PARTITION\tLEADER\tREPLICAS\tIN SYNC\tDOWN\tKEYS\tIF THE LEADER STOPS")
	for _, p := range list {
		fmt.Fprintf(table, "%s-%d\t%s\t%s\t%s\t%s\t%d\t%s\n", p.GetTopic(), p.GetPartition(), leaderText(p),
			nodesText(p.GetReplicas()), nodesText(p.GetInSync()), nodesText(p.GetOffline()), p.GetKeys(), fateText(p))
	}
	return table.Flush()
}

func leaderText(p *coordsvcv1.KeyPartition) string {
	if p.Leader == nil {
		return "none"
	}
	return strconv.Itoa(int(p.GetLeader()))
}

func nodesText(nodes []int32) string {
	if len(nodes) == 0 {
		return none
	}
	texts := make([]string, len(nodes))
	for i, n := range nodes {
		texts[i] = strconv.Itoa(int(n))
	}
	return strings.Join(texts, " ")
}

func fateText(p *coordsvcv1.KeyPartition) string {
	switch p.GetFate() {
	case coordsvcv1.Fate_MOVES:
		return fmt.Sprintf("broker %d takes over", p.GetNextLeader())
	case coordsvcv1.Fate_COMMITS_FAIL:
		return "commits fail"
	case coordsvcv1.Fate_NO_COORDINATOR:
		return "no coordinator"
	default:
		return none
	}
}
