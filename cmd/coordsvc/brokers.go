package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net"
	"slices"
	"strconv"
	"text/tabwriter"
	"time"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/internal/config"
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
	timeout := loaded.Lookup.DefaultTimeout
	ctx, cancel := context.WithTimeout(inv.ctx, timeout)
	defer cancel()
	if loaded.Origin("kafka.request-timeout").Source == config.SourceDefault {
		// Leave time for another broker if one does not answer Metadata.
		loaded.Kafka.RequestTimeout = min(loaded.Kafka.RequestTimeout, timeout/2)
	}
	brokers, err := c.tryBrokers(ctx, inv, loaded)
	if err != nil {
		return err
	}
	// The pool stops at the first address that returns the brokers of the cluster. The other
	// addresses may be wrong, so try them too.
	given := *loaded
	given.Kafka.DiscoverBrokers = false
	given.Kafka.Brokers = untriedAddresses(brokers)
	if len(given.Kafka.Brokers) > 0 && ctx.Err() == nil {
		others, err := c.tryBrokers(ctx, inv, &given)
		if err != nil {
			return err
		}
		brokers.Brokers = append(slices.DeleteFunc(brokers.GetBrokers(), isUntriedAddress), others.GetBrokers()...)
		slices.SortFunc(brokers.GetBrokers(), func(a, b *coordsvcv1.Broker) int {
			return cmp.Or(cmp.Compare(a.GetNodeId(), b.GetNodeId()), cmp.Compare(a.GetHost(), b.GetHost()), cmp.Compare(a.GetPort(), b.GetPort()))
		})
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

// reachableFailure returns the exit code of a list of which only some can be reached.
func reachableFailure(reachable, all int) error {
	switch reachable {
	case all:
		return nil
	case 0:
		return &failure{code: exitUnreachable}
	default:
		return &failure{code: exitFailed}
	}
}

// brokerPoll is the interval between checks in tryBrokers.
const brokerPoll = 20 * time.Millisecond

// tryBrokers connects to the cluster and returns its brokers.
func (c *brokersCmd) tryBrokers(ctx context.Context, inv *invocation, loaded *config.Loaded) (*coordsvcv1.ListBrokersResponse, error) {
	instance, closeInstance, err := c.connect(inv, loaded)
	if err != nil {
		return nil, err
	}
	defer closeInstance()
	return instance.tryBrokers(ctx, inv, loaded.Kafka.DiscoverBrokers)
}

// tryBrokers returns the brokers after the pool has tried each one, or when ctx ends.
func (i *instance) tryBrokers(ctx context.Context, inv *invocation, discover bool) (*coordsvcv1.ListBrokersResponse, error) {
	for {
		list, err := i.ListBrokers(inv.ctx, &coordsvcv1.ListBrokersRequest{})
		if err != nil {
			return nil, lookupFailure(err)
		}
		if !waiting(list.GetBrokers(), discover) {
			return list, nil
		}
		select {
		case <-ctx.Done():
			if inv.ctx.Err() != nil {
				return nil, errInterrupted
			}
			return list, nil
		case <-time.After(brokerPoll):
		}
	}
}

// waiting reports whether the pool has yet to try a broker, or to get the brokers of the cluster.
func waiting(brokers []*coordsvcv1.Broker, discover bool) bool {
	untried := slices.ContainsFunc(brokers, isUntried)
	if !discover {
		return untried
	}
	if slices.ContainsFunc(brokers, isNamed) {
		return slices.ContainsFunc(brokers, func(b *coordsvcv1.Broker) bool { return isUntried(b) && isNamed(b) })
	}
	return untried || slices.ContainsFunc(brokers, (*coordsvcv1.Broker).GetReachable)
}

func isNamed(b *coordsvcv1.Broker) bool { return b.GetNodeId() >= 0 }

func isUntried(b *coordsvcv1.Broker) bool {
	return b.GetState() == coordsvcv1.BrokerState_BROKER_STATE_UNTRIED
}

// isUntriedAddress reports whether b is an untried address from kafka.brokers.
func isUntriedAddress(b *coordsvcv1.Broker) bool { return isUntried(b) && !isNamed(b) }

func untriedAddresses(list *coordsvcv1.ListBrokersResponse) []string {
	var addresses []string
	for _, b := range list.GetBrokers() {
		if isUntriedAddress(b) {
			addresses = append(addresses, addressText(b))
		}
	}
	return addresses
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
	if !isNamed(b) {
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
