package console

import (
	"slices"
	"strings"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/internal/text/shell"
)

var errUnreachable = status.Error(codes.Unavailable, "no broker has responded recently")

// isUnreachable reports whether the cluster is known to be unreachable. It is true if p.brokers has been loaded and all of
// them are down. It is also true if p.Cluster showed a failure when this HTTP request began, and p.brokers lists no broker
// that may still respond. The failure alone isn't enough, because coordsvc may still be connecting to other addresses.
func (p *page) isUnreachable() bool {
	hasFailed := !p.Cluster.GetReachable() && p.Cluster.GetLastError() != nil && !slices.ContainsFunc(p.brokers.GetBrokers(), mayRespond)
	return hasFailed || p.brokers != nil && allDown(p.brokers)
}

func mayRespond(b *coordsvcv1.Broker) bool {
	return b.GetState() == coordsvcv1.BrokerState_BROKER_STATE_UP || b.GetState() == coordsvcv1.BrokerState_BROKER_STATE_UNTRIED
}

func allDown(list *coordsvcv1.ListBrokersResponse) bool {
	return !slices.ContainsFunc(list.GetBrokers(), func(b *coordsvcv1.Broker) bool { return b.GetState() != coordsvcv1.BrokerState_BROKER_STATE_DOWN })
}

// emptyFormAnswer returns the placeholder that a page shows as its [answer] before the user has filled in the form. It
// fails if the cluster is unreachable.
func (p *page) emptyFormAnswer(headline, text string) (*answer, error) {
	if p.isUnreachable() {
		return nil, errUnreachable
	}
	return &answer{
		Headline: plainHeadline(headline), Cause: text, isEmptyForm: true,
		LinksLabel: "You can also", Links: []link{{"see which brokers are safe to stop", p.Link("brokers")}, {"list all groups", p.Link("keys")}},
	}, nil
}

// An addressList says what is wrong with each broker address of a cluster.
type addressList struct {
	Rows []addressRow
	Try  fix
}

type addressRow struct {
	Address, Check, Tried string
	Error                 mark
}

// addAddresses adds a list of the broker addresses to the page's result, each with its last error. It is used when a call
// got no response from Kafka. If no broker is reachable, it also replaces the headline and the cause.
func (p *page) addAddresses(a *answer) *answer {
	now, err := p.listBrokers(p.r.Context())
	if err != nil {
		now = p.brokers
	}

	if allDown(now) || !p.Cluster.GetReachable() {
		a.status, a.Headline = status.Convert(errUnreachable), plainHeadline("No broker"+p.In()+" is responding")
		a.Cause = "coordsvc has not reached any broker since it started."
		if last := p.Cluster.GetLastResponse(); last != nil {
			a.Cause = "coordsvc last reached a broker at " + formatTime(last.AsTime()) + "."
		}
		a.Cause += " It keeps trying to connect."
	}

	a.Notices, a.Addresses = append(a.Notices, addressProblems(now)...), new(addressList)
	var addrs []string
	for _, b := range now.GetBrokers() {
		if b.GetHost() == "" {
			continue
		}
		a.Addresses.Rows = append(a.Addresses.Rows, newAddressRow(b))
		addrs = append(addrs, address(b))
	}

	a.Addresses.Try = fix{
		Title:   "Try it from your machine",
		Text:    "Add --command-config if the brokers need TLS or a login. If the command works, the problem is between coordsvc and Kafka.",
		Command: shell.Line("coordsvc", "brokers", "--kafka-brokers", strings.Join(addrs[:min(len(addrs), maxNamedBrokers)], ",")),
	}
	a.Copies = p.copies("brokers", "/v1/brokers", &coordsvcv1.ListBrokersRequest{Cluster: p.Cluster.GetName()}, now)
	a.LinksLabel, a.Controls = "Other clusters are reachable:", p.otherClusters("")
	return a
}

func newAddressRow(b *coordsvcv1.Broker) addressRow {
	row := addressRow{Address: address(b), Error: mark{warn, "No error yet"}, Check: "Check the broker's load, and any firewalls and network policies."}
	if e := b.GetLastError(); e != nil && !b.GetReachable() {
		row.Error, row.Check = mark{bad, sentence(e.GetCause())}, sentence(e.GetAdvice())
		row.Tried = formatDuration(time.Since(e.GetTime().AsTime())) + " ago"
	}
	return row
}
