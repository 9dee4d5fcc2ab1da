package main

import (
	"cmp"
	"fmt"
	"io"
	"net"
	"slices"
	"strconv"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/internal/display"
)

func addressText(b *coordsvcv1.Broker) string {
	if b.GetHost() == "" {
		return none
	}
	return net.JoinHostPort(b.GetHost(), strconv.Itoa(int(b.GetPort())))
}

// printBrokers prints the table of brokers, followed by notes on their health and their last errors. It leaves
// resp.Problems to be printed separately.
func printBrokers(w io.Writer, resp *coordsvcv1.ListBrokersResponse) {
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
	fmt.Fprintln(table, "FINDCOORDINATOR\tAPIVERSIONS\tRELEASE\tSASL\tOPEN")
	for _, b := range resp.GetBrokers() {
		printf(table, "%s\t%s\t%s\t", nodeText(b), addressText(b), stateText(b, resp.GetBrokerHealth()))
		cell(health, brokerHealthText(b.GetNodeId(), resp.GetBrokerHealth()))
		cell(racks, b.GetRack())
		printf(table, "%s\t%s\t%s\t%s\t%d\n",
			findCoordinatorText(b), rangeText(b.GetApiVersionsRange()), cmp.Or(b.GetRelease(), none), saslText(b), b.GetConnections().GetOpen())
	}
	_ = table.Flush()

	if controller := display.ActiveController(resp); controller != "" {
		printf(w, "\n%s\n", controller)
	}
	printParagraph(w, healthLines(resp))
	printParagraph(w, errorLines(resp))
}

// healthLines returns lines that say why brokers are not up, and what to do. It skips the brokers that resp.Problems
// mentions, because those problems are printed separately.
func healthLines(resp *coordsvcv1.ListBrokersResponse) (lines []string) {
	subjects := map[string]string{"DOWN": "Broker %d is down", "SILENT": "Broker %d is silent", "NOT_CHECKED": "coordsvc could not check broker %d"}
	printed := once{}
	for _, b := range resp.GetBrokerHealth() {
		describes := func(p *coordsvcv1.AddressProblem) bool { return slices.Contains(p.GetBrokers(), b.GetNodeId()) }
		if slices.ContainsFunc(resp.GetProblems(), describes) {
			continue
		}

		subject := cmp.Or(subjects[b.GetState()], "Broker %d")
		if b.GetStarting() {
			subject = "Broker %d is starting or shutting down"
		}
		lines = append(lines, strings.TrimSpace(fmt.Sprintf(subject+": %s. %s", b.GetNodeId(), b.GetCause(), printed.first(b.GetAdvice()))))
	}

	if printed.first(resp.GetAdvice()) != "" {
		lines = append(lines, resp.GetAdvice())
	}
	return lines
}

// errorLines returns a line for the last error of each broker. It skips an error from before the broker came up, which
// would distract from the present outage.
func errorLines(resp *coordsvcv1.ListBrokersResponse) (lines []string) {
	for _, b := range resp.GetBrokers() {
		if b.GetLastError() == nil || cameUpAfterError(b) {
			continue
		}

		who := "broker " + nodeText(b)
		if b.GetNodeId() < 0 {
			who = addressText(b)
		}
		lines = append(lines, "Last error of "+who+": "+lastErrorText(b.GetLastError()))
	}

	return lines
}

// cameUpAfterError reports whether a broker has recovered since its last error. A broker can also be up and have a newer
// error, if its open connections work and new ones fail. If a broker is down or suspect, the error that caused this
// state is older than the state too, but only by a moment.
func cameUpAfterError(b *coordsvcv1.Broker) bool {
	last := b.GetLastError()
	isUp := b.GetState() == coordsvcv1.BrokerState_BROKER_STATE_UP
	// A bootstrap address that works again is untried while coordsvc doesn't need it. So is an address that waits for DNS.
	isUnused := b.GetState() == coordsvcv1.BrokerState_BROKER_STATE_UNTRIED && !last.GetDnsFailed()
	olderBy := b.GetStateSince().AsTime().Sub(last.GetTime().AsTime())

	if isUp || isUnused {
		return olderBy > 0
	}
	return olderBy > time.Minute && !last.GetDnsFailed()
}

// brokerHealthText returns the HEALTH cell of a broker. It returns "" for a negative node id, which marks an address
// that is not known to belong to a broker.
func brokerHealthText(node int32, notUp []*coordsvcv1.BrokerHealth) string {
	n := slices.IndexFunc(notUp, func(b *coordsvcv1.BrokerHealth) bool { return b.GetNodeId() == node })
	switch {
	case node < 0:
		return ""
	case n < 0:
		return "up"
	case notUp[n].GetStarting():
		return "starting or stopping"
	default:
		return strings.ToLower(strings.ReplaceAll(notUp[n].GetState(), "_", " "))
	}
}

var stateTexts = map[coordsvcv1.BrokerState]string{
	coordsvcv1.BrokerState_BROKER_STATE_UNTRIED: "untried",
	coordsvcv1.BrokerState_BROKER_STATE_UP:      "up",
	coordsvcv1.BrokerState_BROKER_STATE_SUSPECT: "suspect",
}

func stateText(b *coordsvcv1.Broker, notUp []*coordsvcv1.BrokerHealth) string {
	isNotChecked := func(h *coordsvcv1.BrokerHealth) bool {
		return h.GetNodeId() == b.GetNodeId() && h.GetState() == "NOT_CHECKED"
	}
	if b.GetHost() == "" && slices.ContainsFunc(notUp, isNotChecked) {
		return "no address"
	}
	if b.GetState() == coordsvcv1.BrokerState_BROKER_STATE_DOWN {
		return notConnectedText(b.GetLastError())
	}
	return stateTexts[b.GetState()]
}

// notConnectedText returns the STATE cell of a broker or a cluster that coordsvc can't connect to. After a failed
// handshake or DNS lookup, or if coordsvc ran out of file descriptors, the broker itself may be fine. So those cases
// have their own words instead of "down".
func notConnectedText(last *coordsvcv1.BrokerError) string {
	switch {
	case last.GetHandshakeFailed():
		return "unusable"
	case last.GetDnsFailed():
		return "unresolved"
	case last.GetOutOfFiles():
		return "untried"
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

func lastErrorText(e *coordsvcv1.BrokerError) string {
	if e == nil {
		return none
	}
	return fmt.Sprintf("%s: %s (%s)", e.GetReason(), e.GetMessage(), e.GetTime().AsTime().Local().Format(time.DateTime))
}
