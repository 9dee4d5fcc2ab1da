package drill

import (
	"slices"
	"strings"

	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
)

// A caller is one of the two ways to run coordsvc.
type caller int

const (
	service caller = iota
	terminal
)

// bootstrap returns all brokers in the order of the state.
func (r *run) bootstrap() (list []*kafkatest.Broker) {
	for _, role := range r.order {
		list = append(list, r.broker(role))
	}
	return list
}

// connectionFlags tell coordsvc how to reach Kafka.
func (r *run) connectionFlags(by caller, bootstrap ...*kafkatest.Broker) []string {
	var addresses, relays []string
	for _, b := range bootstrap {
		addresses = append(addresses, b.Addr())
	}
	flags := []string{"--kafka-brokers", strings.Join(addresses, ",")}
	if by == terminal || !r.has(forget) { // a relay accepts connections for a dead broker
		return flags
	}
	for _, b := range r.Brokers() {
		relays = append(relays, b.Addr()+"="+r.network.via(route{traffic: fromCoordsvc, to: b.ID}, b.Addr()))
	}
	return append(flags, "--kafka-address-map", strings.Join(relays, ","))
}

// terminalBootstrap returns a broker that is cut off, if there is one, because it misleads a command most.
func (r *run) terminalBootstrap() *kafkatest.Broker {
	if ids := r.cutOff(); len(ids) > 0 {
		return r.Broker(ids[0])
	}
	return r.informed()
}

// terminalFlags name one bootstrap broker.
func (r *run) terminalFlags() []string {
	return slices.Concat(r.connectionFlags(terminal, r.terminalBootstrap()), []string{"--timeout", r.timeout(terminal)})
}

// timeout is the timeout of a question.
func (r *run) timeout(by caller) string {
	if by == service && r.has(forget) {
		return "10s" // coordsvc must replace its connections first
	}
	return "4s"
}
