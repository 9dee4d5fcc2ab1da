package drill

import (
	"net"
	"slices"
	"strings"

	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
)

// A caller is one of the drill's two ways to query coordsvc: a REST request to the service, or a coordsvc command.
type caller int

const (
	service caller = iota
	terminal
)

// bootstrap returns all brokers, in the random order that was drawn for this run.
func (r *run) bootstrap() (list []*kafkatest.Broker) {
	for _, role := range r.order {
		list = append(list, r.broker(role))
	}
	return list
}

// listenerOf returns the address of the broker's listener that coordsvc uses.
func (r *run) listenerOf(b *kafkatest.Broker) string {
	if r.secure {
		return b.AddrOf(loginListener)
	}
	return b.Addr()
}

// proxied returns the brokers that coordsvc reaches through a proxy. The drill uses proxies only where it needs them,
// because they make a crash unrealistic: a dead broker's proxy still accepts connections.
func (r *run) proxied() []*kafkatest.Broker {
	if r.onlyTroublesCoordsvc() || r.has(dropConnections) || r.secure || r.isTransient() {
		return r.Brokers()
	}
	for _, f := range r.faults {
		if f.kind == slowBroker {
			return []*kafkatest.Broker{r.broker(f.broker)}
		}
	}
	return nil
}

// startProxies starts two proxies in front of Kafka, if the run needs them: one for "coordsvc serve", and one for the other
// coordsvc commands. Some faults disrupt only the next few responses. With a shared proxy, one of the two could use up
// those disruptions, and the other would go untested. Call closeProxies afterward.
func (r *run) startProxies() error {
	r.proxies = map[caller]*proxy{}
	if r.proxied() == nil {
		return nil
	}
	for _, by := range []caller{service, terminal} {
		p := &proxy{listeners: map[string]net.Listener{}, waitsForBroker: r.isTransient()}
		if r.secure {
			p.tls = r.login.server
		}
		r.proxies[by] = p
		for _, b := range r.proxied() {
			if err := p.listen(r.listenerOf(b)); err != nil {
				return err
			}
		}
	}
	return nil
}

func (r *run) closeProxies() {
	for _, p := range r.proxies {
		p.close()
	}
}

// connectionFlags returns the flags with which coordsvc reaches Kafka. For the brokers in [run.proxied], the flags route
// coordsvc's traffic through the drill, which can then disturb it.
func (r *run) connectionFlags(by caller, bootstrap ...*kafkatest.Broker) []string {
	var addresses, relays []string
	for _, b := range bootstrap {
		addresses = append(addresses, r.listenerOf(b))
	}
	flags := []string{"--kafka-brokers", strings.Join(addresses, ",")}
	if r.secure {
		flags = append(flags, r.login.flags...)
	}
	if r.heldCalls {
		flags = append(flags, "--kafka-request-timeout", longTimeout.String())
	}
	if r.proxies[by] == nil {
		return flags
	}
	for _, b := range r.proxied() {
		target := r.listenerOf(b)

		// Traffic flows from coordsvc through a TCP relay in r.network, then through the Kafka proxy r.proxies[by], to the
		// broker. TLS runs between coordsvc and the proxy, so a slow relay also delays the TLS handshake.
		relays = append(relays, target+"="+r.network.via(route{traffic: fromCoordsvc, to: b.ID}, r.proxies[by].via(target)))
	}
	return append(flags, "--kafka-address-map", strings.Join(relays, ","))
}

// terminalBootstrap returns the bootstrap broker for the CLI commands that the drill runs. It prefers a broker that can't
// reach the controllers or ZooKeeper, or is stalled, because its stale Metadata is most likely to mislead a command.
func (r *run) terminalBootstrap() *kafkatest.Broker {
	if ids := r.cutOff(); len(ids) > 0 {
		return r.Broker(ids[0])
	}
	for id := range r.stalled {
		return r.Broker(id)
	}
	return r.upToDateBroker()
}

// terminalFlags returns the connection and timeout flags for the CLI commands that the drill runs. The flags name only one
// bootstrap broker.
func (r *run) terminalFlags() []string {
	return slices.Concat(r.connectionFlags(terminal, r.terminalBootstrap()), []string{"--timeout", r.timeout(terminal)})
}

// timeout returns the timeout to pass to coordsvc with a call or a command.
func (r *run) timeout(by caller) string {
	switch {
	case r.usesLongTimeout:
		return "30s"
	case by == service && r.has(dropConnections):
		return "10s" // coordsvc must replace its connections first
	case by == terminal && r.has(slowLink):
		return "15s" // a command must connect and log in first
	case r.kafkaIsHealthy(), r.has(stallMetadata), by == terminal && r.has(suspendHandlers):
		return "5s" // the default
	default:
		return "4s"
	}
}
