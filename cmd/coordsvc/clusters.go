package main

import (
	"cmp"
	"fmt"
	"io"
	"sync"
	"text/tabwriter"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/internal/config"
)

type clustersCmd struct {
	lookupSettings

	Names  bool   `help:"Print only the names, and do not connect. Shell completion uses it."`
	Output string `short:"o" enum:"table,json" default:"table" placeholder:"FORMAT" help:"Output format: table, or json as in GET /v1/clusters. Default: table."`
}

// Help returns the text that kong shows under the usage.
func (clustersCmd) Help() string {
	return `Clusters have names if the settings file has the section clusters. Other commands take such a name with --cluster.

Examples:

    coordsvc clusters
    coordsvc clusters --config coordsvc.yaml --names

Exit codes: 0 every cluster can be reached; 1 some cannot; 2 wrong usage; 3 none can be reached.`
}

// Run prints the clusters after it has tried the brokers of each one, or after the timeout.
func (c *clustersCmd) Run(inv *invocation) error {
	all, err := c.load(inv, requiredToServe...)
	if err != nil {
		return err
	}
	chosen := all.Clusters()
	if c.Names {
		for _, cluster := range chosen {
			if cluster.Cluster != "" {
				fmt.Fprintln(inv.out, cluster.Cluster)
			}
		}
		return nil
	}
	if c.Cluster != "" {
		one, err := c.choose(all)
		if err != nil {
			return err
		}
		chosen = []*config.Loaded{one}
	}
	printWarnings(inv, all)
	list, err := c.try(inv, chosen)
	if err != nil {
		return err
	}
	if err := printClusters(inv.out, c.Output, list); err != nil {
		return outputFailure(err)
	}
	reachable := 0
	for _, cluster := range list.GetClusters() {
		if cluster.GetReachable() {
			reachable++
		}
	}
	return reachableFailure(reachable, len(chosen))
}

// try asks all clusters at the same time. It prints the errors of single clusters, and returns the others.
func (c *clustersCmd) try(inv *invocation, chosen []*config.Loaded) (*coordsvcv1.ListClustersResponse, error) {
	for _, loaded := range chosen {
		if err := c.fit(loaded); err != nil {
			return nil, err
		}
	}
	lists, errs := make([]*coordsvcv1.ListClustersResponse, len(chosen)), make([]error, len(chosen))
	var trying sync.WaitGroup
	for i, loaded := range chosen {
		var api client
		if errs[i] = wrongSettings(loaded.Check()); errs[i] == nil {
			api, errs[i] = c.connect(inv, loaded)
		}
		if errs[i] == nil {
			trying.Go(func() {
				defer api.Close()
				lists[i], errs[i] = api.ListClusters(inv.ctx, new(coordsvcv1.ListClustersRequest))
			})
		}
	}
	trying.Wait()
	if inv.ctx.Err() != nil {
		return nil, errInterrupted
	}
	all := new(coordsvcv1.ListClustersResponse)
	for i, list := range lists {
		if errs[i] != nil {
			inv.fail(inv.callFailure(errs[i]))
		}
		all.Clusters = append(all.Clusters, list.GetClusters()...)
	}
	return all, nil
}

func printClusters(w io.Writer, format string, list *coordsvcv1.ListClustersResponse) error {
	if format == "json" {
		return printJSON(w, list)
	}
	table := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "CLUSTER\tSTATE\tID\tLAST ERROR")
	for _, cluster := range list.GetClusters() {
		state := "down"
		if cluster.GetReachable() {
			state = "up"
		}
		fmt.Fprintf(table, "%s\t%s\t%s\t%s\n", cmp.Or(cluster.GetName(), none), state, displayText(cmp.Or(cluster.GetClusterId(), none)), lastErrorText(cluster.GetLastError()))
	}
	return table.Flush()
}
