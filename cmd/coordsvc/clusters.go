package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"sync"
	"text/tabwriter"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/internal/config"
	"github.com/coordsvc/coordsvc/service"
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

// try connects to all clusters at the same time.
func (c *clustersCmd) try(inv *invocation, chosen []*config.Loaded) (*coordsvcv1.ListClustersResponse, error) {
	clusters := service.NewClusters(len(chosen))
	var trying sync.WaitGroup
	defer trying.Wait()
	ctx, cancel := context.WithCancel(inv.ctx)
	defer cancel()
	for _, loaded := range chosen {
		if err := c.fit(loaded); err != nil {
			return nil, err
		}
		err := wrongSettings(loaded.Check())
		var instance *instance
		var closeInstance func()
		if err == nil {
			instance, closeInstance, err = c.connect(inv, loaded)
		}
		if err != nil { // show the others
			inv.fail(err)
			continue
		}
		defer closeInstance()
		clusters.Add(loaded.Cluster, instance.CoordinatorService)
		trying.Go(func() {
			ctx, cancel := context.WithTimeout(ctx, loaded.Lookup.DefaultTimeout)
			defer cancel()
			_, _ = instance.tryBrokers(ctx, inv, loaded.Kafka.DiscoverBrokers) // the list shows the errors
		})
	}
	trying.Wait()
	if inv.ctx.Err() != nil {
		return nil, errInterrupted
	}
	return clusters.ListClusters(inv.ctx, nil)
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
