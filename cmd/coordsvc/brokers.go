package main

import (
	"cmp"
	"fmt"
	"io"
	"net"
	"strconv"
	"text/tabwriter"
	"time"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/internal/app"
)

type brokersCmd struct {
	lookupSettings

	Output string `short:"o" enum:"table,json" default:"table" placeholder:"FORMAT" help:"Output format: table, or json as in GET /v1/brokers. Default: table."`
}

// Help returns the text that kong shows under the usage.
func (brokersCmd) Help() string {
	return `The command connects to each address in kafka.brokers and to each broker of the cluster. If a lookup fails, start here.

Examples:

    coordsvc brokers --kafka-brokers kafka-1.example:9092
    coordsvc brokers --kafka-brokers kafka-1.example:9092 -o json

Exit codes: 0 every broker is up; 1 some are not; 2 wrong usage; 3 no broker can be reached.`
}

// Run prints the brokers after it has tried each one, or after the timeout.
func (c *brokersCmd) Run(inv *invocation) error {
	loaded, err := c.loadFitted(inv)
	if err != nil {
		return err
	}
	app.ShortenRequests(loaded)
	api, err := c.connect(inv, loaded)
	if err != nil {
		return err
	}
	defer api.Close()
	brokers, err := api.ListBrokers(inv.ctx, new(coordsvcv1.ListBrokersRequest))
	if err != nil {
		return inv.callFailure(err)
	}
	if err := printBrokers(inv.out, c.Output, brokers); err != nil {
		return outputFailure(err)
	}
	up := 0
	for _, b := range brokers.GetBrokers() {
		if b.GetReachable() {
			up++
		}
	}
	return reachableFailure(up, len(brokers.GetBrokers()))
}

func addressText(b *coordsvcv1.Broker) string {
	return net.JoinHostPort(b.GetHost(), strconv.Itoa(int(b.GetPort())))
}

func printBrokers(w io.Writer, format string, list *coordsvcv1.ListBrokersResponse) error {
	if format == "json" {
		return printJSON(w, list)
	}
	table := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "NODE\tADDRESS\tSTATE\tFINDCOORDINATOR\tAPIVERSIONS\tRELEASE\tSASL\tOPEN\tLAST ERROR")
	for _, b := range list.GetBrokers() {
		fmt.Fprintf(table, "%s\t%s\t%s\t%s\t%s\t%s\t%s\t%d\t%s\n",
			nodeText(b), displayText(addressText(b)), stateTexts[b.GetState()],
			findCoordinatorText(b), rangeText(b.GetApiVersionsRange()), cmp.Or(b.GetRelease(), none), saslText(b), b.GetConnections().GetOpen(), lastErrorText(b.GetLastError()))
	}
	return table.Flush()
}

var stateTexts = map[coordsvcv1.BrokerState]string{
	coordsvcv1.BrokerState_BROKER_STATE_UNTRIED: "untried",
	coordsvcv1.BrokerState_BROKER_STATE_UP:      "up",
	coordsvcv1.BrokerState_BROKER_STATE_SUSPECT: "suspect",
	coordsvcv1.BrokerState_BROKER_STATE_DOWN:    "down",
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

func lastErrorText(e *coordsvcv1.BrokerError) string {
	if e == nil {
		return none
	}
	return fmt.Sprintf("%s: %s (%s)", displayText(e.GetReason()), displayText(e.GetMessage()), e.GetTime().AsTime().Local().Format(time.DateTime))
}
