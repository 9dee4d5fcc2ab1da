package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net"
	"slices"
	"strconv"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/internal/app"
)

type brokersCmd struct {
	Output string `short:"o" enum:"table,json,name" default:"table" placeholder:"FORMAT" help:"table (the default), json as in REST, or name: one node id per line."`

	lookupSettings
}

// Help returns the text that kong shows under the usage.
func (brokersCmd) Help() string {
	return `Examples:

    coordsvc brokers
    coordsvc brokers --kafka-brokers kafka-1.example:9092 -o json

If a lookup fails, start here. The command connects to each address in kafka.brokers and to each broker of the cluster. With --server, it shows the connections of the service. STATE describes coordsvc's connection to the broker. It is "unusable" if the TLS handshake, the login or the version negotiation fails, and "unresolved" if DNS doesn't answer, although the broker may work for other clients. If a broker is not up, HEALTH says what is wrong, as is-whole does.

Exit codes: 0 every broker is up; 1 some are not, an address is wrong, or a disk has failed; 2 wrong usage; 3 the cluster or the service cannot be reached.`
}

// Run prints the brokers after it has tried each one, or after the timeout.
func (c *brokersCmd) Run(inv *invocation) error {
	loaded, err := c.loadFitted(inv)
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
		return inv.callFailure(err)
	}
	names := func() []string { return nodeIDs(brokers) }
	if err := inv.printList(c.Output, brokers, names, func(w io.Writer) error { return printBrokers(w, brokers) }); err != nil {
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
	return &failure{code: exitFailed} // coordsvc cannot say that every broker is up
}

// listBrokers asks again while coordsvc reads which brokers are down, which takes seconds on a large cluster.
func listBrokers(ctx context.Context, api client, timeout time.Duration) (*coordsvcv1.ListBrokersResponse, error) {
	const pause = 250 * time.Millisecond
	for end := time.Now().Add(timeout); ; {
		list, err := api.ListBrokers(ctx, new(coordsvcv1.ListBrokersRequest))
		if err != nil || !mayLackBrokers(list) || time.Until(end) < pause {
			return list, err
		}
		select {
		case <-time.After(pause):
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

// mayLackBrokers reports whether a request failed. A fact that ACLs hide is only a note.
func mayLackBrokers(list *coordsvcv1.ListBrokersResponse) bool {
	return slices.ContainsFunc(list.GetGaps(), func(gap *coordsvcv1.Gap) bool { return gap.GetMissingAcl() == nil })
}

// nodeIDs returns each known node id once.
func nodeIDs(list *coordsvcv1.ListBrokersResponse) (ids []string) {
	for _, b := range list.GetBrokers() {
		if b.GetNodeId() >= 0 {
			ids = append(ids, nodeText(b))
		}
	}
	return slices.Compact(ids)
}

func addressText(b *coordsvcv1.Broker) string {
	if b.GetHost() == "" {
		return none
	}
	return net.JoinHostPort(b.GetHost(), strconv.Itoa(int(b.GetPort())))
}

// printBrokers has the column HEALTH only if a broker is not up, and RACK only if the cluster uses racks.
func printBrokers(w io.Writer, resp *coordsvcv1.ListBrokersResponse) error {
	racks := slices.ContainsFunc(resp.GetBrokers(), func(b *coordsvcv1.Broker) bool { return b.GetRack() != "" })
	health := len(resp.GetBrokerHealth()) > 0
	table := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	cell := func(shown bool, text string) {
		if shown {
			printf(table, "%s\t", cmp.Or(text, none))
		}
	}
	fmt.Fprint(table, "NODE\tADDRESS\tSTATE\t")
	cell(health, "HEALTH")
	cell(racks, "RACK")
	fmt.Fprintln(table, "FINDCOORDINATOR\tAPIVERSIONS\tRELEASE\tSASL\tOPEN\tLAST ERROR")
	for _, b := range resp.GetBrokers() {
		printf(table, "%s\t%s\t%s\t", nodeText(b), addressText(b), stateText(b))
		cell(health, brokerHealthText(b.GetNodeId(), resp.GetBrokerHealth()))
		cell(racks, b.GetRack())
		printf(table, "%s\t%s\t%s\t%s\t%d\t%s\n",
			findCoordinatorText(b), rangeText(b.GetApiVersionsRange()), cmp.Or(b.GetRelease(), none), saslText(b), b.GetConnections().GetOpen(), brokerErrorText(b))
	}
	return table.Flush()
}

// brokerHealthText returns "" for an address that is not known to be a broker.
func brokerHealthText(node int32, notUp []*coordsvcv1.BrokerHealth) string {
	n := slices.IndexFunc(notUp, func(b *coordsvcv1.BrokerHealth) bool { return b.GetNodeId() == node })
	switch {
	case node < 0:
		return ""
	case n < 0:
		return "up"
	case notUp[n].GetStarting():
		return "starting"
	default:
		return strings.ToLower(strings.ReplaceAll(notUp[n].GetState(), "_", " "))
	}
}

var stateTexts = map[coordsvcv1.BrokerState]string{
	coordsvcv1.BrokerState_BROKER_STATE_UNTRIED: "untried",
	coordsvcv1.BrokerState_BROKER_STATE_UP:      "up",
	coordsvcv1.BrokerState_BROKER_STATE_SUSPECT: "suspect",
}

func stateText(b *coordsvcv1.Broker) string {
	if b.GetState() == coordsvcv1.BrokerState_BROKER_STATE_DOWN {
		return notConnectedText(b.GetLastError())
	}
	return stateTexts[b.GetState()]
}

// notConnectedText doesn't call a broker or a cluster "down" if only DNS or coordsvc's handshake with it fails.
func notConnectedText(last *coordsvcv1.BrokerError) string {
	switch {
	case last.GetHandshakeFailed():
		return "unusable"
	case last.GetDnsFailed():
		return "unresolved"
	default:
		return "down"
	}
}

// none is the text of an empty cell.
const none = "-"

func nodeText(b *coordsvcv1.Broker) string {
	if b.GetNodeId() < 0 {
		return none
	}
	return strconv.Itoa(int(b.GetNodeId()))
}

func findCoordinatorText(b *coordsvcv1.Broker) string {
	if b.FindCoordinatorVersion == nil {
		return none
	}
	return fmt.Sprintf("v%d of %s", b.GetFindCoordinatorVersion(), rangeText(b.GetFindCoordinatorRange()))
}

func rangeText(r *coordsvcv1.VersionRange) string {
	if r == nil {
		return none
	}
	return fmt.Sprintf("%d-%d", r.GetMin(), r.GetMax())
}

func saslText(b *coordsvcv1.Broker) string {
	switch {
	case b.GetSaslMechanism() == "":
		return none
	case b.GetReauthenticatesIn() == nil:
		return b.GetSaslMechanism()
	default:
		return fmt.Sprintf("%s, again in %v", b.GetSaslMechanism(), b.GetReauthenticatesIn().AsDuration().Round(time.Second))
	}
}

// brokerErrorText omits the advice if the broker has come up since the error, because nothing is left to fix.
func brokerErrorText(b *coordsvcv1.Broker) string {
	e := b.GetLastError()
	isUp := b.GetState() == coordsvcv1.BrokerState_BROKER_STATE_UP
	hasRecovered := isUp && e.GetTime().AsTime().Before(b.GetStateSince().AsTime())
	if hasRecovered && e.GetCause() != "" { // an older service sends no cause
		return errorText(e, e.GetCause())
	}
	return lastErrorText(e)
}

func lastErrorText(e *coordsvcv1.BrokerError) string {
	if e == nil {
		return none
	}
	return errorText(e, e.GetMessage())
}

func errorText(e *coordsvcv1.BrokerError, text string) string {
	return fmt.Sprintf("%s: %s (%s)", e.GetReason(), text, e.GetTime().AsTime().Local().Format(time.DateTime))
}
