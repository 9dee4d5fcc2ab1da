package main

import (
	"context"
	"io"
	"slices"
	"time"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/internal/app"
	"github.com/coordsvc/coordsvc/internal/poll"
)

type brokersCmd struct {
	Output string `short:"o" enum:"table,json,name" default:"table" placeholder:"FORMAT" help:"table (the default), json as in REST, or name: one node id per line."`

	clientFlags
}

// Help returns the text that kong shows under the usage.
func (brokersCmd) Help() string {
	return `Examples:

    coordsvc brokers
    coordsvc brokers --kafka-brokers kafka-1.example:9092 -o json

If a lookup fails, start here. The command connects to each address in kafka.brokers and to each broker of the cluster. With --server, it shows the connections of the service. STATE describes coordsvc's connection to the broker. It is "unusable" if the TLS handshake, the login or the version negotiation fails, and "unresolved" if DNS doesn't answer, although the broker may work for other clients. If a broker is not up, HEALTH says what is wrong, as is-whole does. A line below the table names the active controller, which should restart last, if coordsvc may read the controller quorum.

Exit codes: 0 every broker is up; 1 some are not, an address is wrong, or a disk has failed; 2 wrong usage; 3 the cluster or the service cannot be reached.`
}

// Run prints the brokers, once coordsvc has tried to connect to each of them or the timeout has passed.
func (c *brokersCmd) Run(inv *invocation) error {
	loaded, err := c.loadCurrentTarget(inv)
	if err != nil {
		return err
	}

	app.ShortenRequests(loaded.Loaded)
	api, err := loaded.connect(inv)
	if err != nil {
		return err
	}
	defer api.Close()

	brokers, err := listBrokers(inv.ctx, api, loaded.Lookup.DefaultTimeout)
	if err != nil {
		return inv.failureOf(err)
	}

	names := func() []string { return nodeIDs(brokers) }
	if err := inv.printList(c.Output, brokers, names, func(w io.Writer) { printBrokers(w, brokers) }); err != nil {
		return err
	}
	if c.Output != "json" {
		printProblems(inv.err, "", brokers.GetProblems())
		printGaps(inv.err, brokers.GetGaps())
	}

	up := 0
	for _, b := range brokers.GetBrokers() {
		if b.GetReachable() {
			up++
		}
	}

	fails := func(b *coordsvcv1.BrokerHealth) bool { return b.GetState() != "NOT_CHECKED" }
	isFine := len(brokers.GetProblems()) == 0 && !mayLackBrokers(brokers) && !slices.ContainsFunc(brokers.GetBrokerHealth(), fails)
	if err := reachableFailure(up, len(brokers.GetBrokers())); err != nil || isFine {
		return err
	}
	return &failure{code: exitFailed} // the brokers are reachable, but there is a problem or the list may be incomplete
}

// listBrokers calls ListBrokers, and repeats the call while the list may be incomplete (see mayLackBrokers). The first
// responses can be incomplete, because finding out which brokers are down takes seconds on a large cluster. listBrokers
// returns the last response when the timeout is up.
func listBrokers(ctx context.Context, api client, timeout time.Duration) (*coordsvcv1.ListBrokersResponse, error) {
	const pause = 250 * time.Millisecond
	ask := func() (*coordsvcv1.ListBrokersResponse, error) {
		return api.ListBrokers(ctx, new(coordsvcv1.ListBrokersRequest))
	}
	isComplete := func(list *coordsvcv1.ListBrokersResponse) bool { return !mayLackBrokers(list) }
	lastPause := time.Now().Add(timeout - pause) // so that no call begins after the timeout
	return poll.Until(ctx, lastPause, pause, ask, isComplete)
}

// mayLackBrokers reports whether the list of brokers may be incomplete, because the response has a gap (something that
// coordsvc could not check). A missing ACL and an unknown active controller don't count: the command prints these gaps,
// but neither retries nor fails.
func mayLackBrokers(list *coordsvcv1.ListBrokersResponse) bool {
	return slices.ContainsFunc(list.GetGaps(), func(gap *coordsvcv1.Gap) bool {
		return gap.GetMissingAcl() == nil && gap.GetKind() != "QUORUM"
	})
}

// nodeIDs returns the brokers' node ids without duplicates. It skips addresses whose node id is unknown.
func nodeIDs(list *coordsvcv1.ListBrokersResponse) (ids []string) {
	for _, b := range list.GetBrokers() {
		if b.GetNodeId() >= 0 {
			ids = append(ids, nodeText(b))
		}
	}
	return slices.Compact(ids)
}
