package main

import (
	"context"
	"fmt"
	"io"
	"text/tabwriter"

	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
)

type explainCmd struct {
	lookupSettings

	Type   keyType `short:"t" default:"group" choices:"group,transaction,share" placeholder:"TYPE" help:"What the keys name: group, transaction or share. Default: group."`
	Output string  `short:"o" enum:"table,json" default:"table" placeholder:"FORMAT" help:"table, or json as REST returns it. Default: table."`

	Keys []string `arg:"" name:"key" help:"The keys. - reads more from standard input, one a line."`
}

// Help is shown by kong under the usage.
func (explainCmd) Help() string {
	return `The command checks the key's partition and asks the coordinator whether it serves the key. It never creates an internal topic.

Examples:

    coordsvc explain --kafka-brokers kafka-1.example:9092 orders
    coordsvc explain --kafka-brokers kafka-1.example:9092 -t transaction -o json billing-tx-1

Exit codes: 0 a coordinator serves every key; 1 something is wrong with a key; 2 wrong usage; 3 the cluster cannot be reached.`
}

// Run explains the keys.
func (c *explainCmd) Run(inv *invocation) error {
	keys, err := inv.inputKeys(c.Type, c.Keys)
	if err != nil {
		return err
	}
	printHints(inv.err, keys)
	var resp *coordsvcv1.FindCoordinatorsResponse
	err = c.ask(inv, func(ctx context.Context, api client, timeout *durationpb.Duration) (err error) {
		resp, err = api.FindCoordinators(ctx, &coordsvcv1.FindCoordinatorsRequest{KeyType: c.Type.api, Keys: texts(keys), Timeout: timeout, Explain: true})
		return err
	})
	if err != nil {
		return err
	}
	if c.Output == "json" {
		err = printJSON(inv.out, resp)
	} else {
		err = printExplanations(inv.out, resp.GetResults())
	}
	if err != nil {
		return outputFailure(err)
	}
	for _, result := range resp.GetResults() {
		if result.GetExplanation().GetFinding() != "SERVING" {
			return &failure{code: exitFailed} // the output says what is wrong
		}
	}
	return nil
}

func printExplanations(w io.Writer, results []*coordsvcv1.CoordinatorResult) error {
	for i, result := range results {
		if i > 0 {
			fmt.Fprintln(w)
		}
		e := result.GetExplanation()
		fmt.Fprintln(w, displayText(e.GetMessage()))
		if e.GetAdvice() != "" {
			fmt.Fprintln(w, displayText(e.GetAdvice()))
		}
		if e.GetCommand() != "" {
			fmt.Fprintln(w, "\n    "+displayText(e.GetCommand()))
		}
		p := e.GetPartition()
		if p == nil {
			continue
		}
		table := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
		fmt.Fprintln(table, "\nPARTITION\tLEADER\tREPLICAS\tIN SYNC\tDOWN")
		fmt.Fprintf(table, "%s-%d\t%s\t%s\t%s\t%s\n", p.GetTopic(), p.GetPartition(), leaderText(p),
			nodesText(p.GetReplicas()), nodesText(p.GetInSync()), nodesText(p.GetOffline()))
		if err := table.Flush(); err != nil {
			return err
		}
	}
	return nil
}
