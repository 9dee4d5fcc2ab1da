package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"strconv"
	"text/tabwriter"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
)

type keysCmd struct {
	lookupSettings

	Type      keyType `short:"t" default:"group" choices:"group,transaction" placeholder:"TYPE" help:"What to list: group or transaction. Default: group."`
	Broker    []int32 `short:"b" placeholder:"NODE" help:"List only keys that this broker coordinates. Repeat the flag for more brokers."`
	Partition []int32 `short:"p" placeholder:"NUMBER" help:"List only keys in this partition of the internal topic. Repeat the flag for more partitions."`
	Output    string  `short:"o" enum:"table,json" default:"table" placeholder:"FORMAT" help:"table, or json as GET /v1/keys returns it. Default: table."`
}

// Help is shown by kong under the usage.
func (keysCmd) Help() string {
	return `Examples:

    coordsvc keys --kafka-brokers kafka-1.example:9092
    coordsvc keys --kafka-brokers kafka-1.example:9092 --broker 2
    coordsvc keys --kafka-brokers kafka-1.example:9092 -t transaction -o json

Exit codes: 0 listed; 1 the cluster has no key of this type yet; 2 wrong usage, such as a broker that does not run; 3 the cluster cannot be reached.`
}

// Run lists all keys.
func (c *keysCmd) Run(inv *invocation) error {
	var all *coordsvcv1.ListKeysResponse
	err := c.ask(inv, func(ctx context.Context, api client, timeout *durationpb.Duration) (err error) {
		all, err = allKeys(ctx, api.ListKeys, &coordsvcv1.ListKeysRequest{
			KeyType: c.Type.api, NodeIds: c.Broker, Partitions: c.Partition, Timeout: timeout, PageSize: keysPerPage,
		})
		return err
	})
	if err != nil {
		return err
	}
	if c.Output == "json" {
		err = printJSON(inv.out, all)
	} else {
		err = printKeys(inv.out, all.GetKeys())
		printNotSeen(inv.err, all.GetNotSeen())
	}
	if err != nil {
		return outputFailure(err)
	}
	return nil
}

// keysPerPage is the largest page, because the service asks Kafka again for each page.
const keysPerPage = 10_000

// allKeys joins the pages.
func allKeys(ctx context.Context, list func(context.Context, *coordsvcv1.ListKeysRequest) (*coordsvcv1.ListKeysResponse, error), req *coordsvcv1.ListKeysRequest) (*coordsvcv1.ListKeysResponse, error) {
	all := new(coordsvcv1.ListKeysResponse)
	for {
		page, err := list(ctx, req)
		if err != nil {
			return nil, err
		}
		all.Keys = append(all.Keys, page.GetKeys()...)
		for _, what := range page.GetNotSeen() {
			if !slices.Contains(all.NotSeen, what) {
				all.NotSeen = append(all.NotSeen, what)
			}
		}
		for _, gap := range page.GetGaps() {
			if !slices.ContainsFunc(all.Gaps, func(known *coordsvcv1.Gap) bool { return proto.Equal(known, gap) }) {
				all.Gaps = append(all.Gaps, gap)
			}
		}
		if req.PageToken = page.GetNextPageToken(); req.GetPageToken() == "" {
			break
		}
	}
	slices.SortFunc(all.Keys, func(a, b *coordsvcv1.CoordinatedKey) int { return cmp.Compare(a.GetKey(), b.GetKey()) })
	all.TotalSize = uint32(len(all.GetKeys()))
	return all, nil
}

func printKeys(w io.Writer, keys []*coordsvcv1.CoordinatedKey) error {
	table := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "KEY\tBROKER\tPARTITION\tSTATE\tTYPE")
	for _, key := range keys {
		partition := none
		if key.GetPartition() >= 0 {
			partition = strconv.Itoa(int(key.GetPartition()))
		}
		fmt.Fprintf(table, "%s\t%d\t%s\t%s\t%s\n", displayKey(key.GetKey()), key.GetNodeId(), partition,
			displayText(cmp.Or(key.GetState(), none)), displayText(cmp.Or(key.GetType(), none)))
	}
	return table.Flush()
}
