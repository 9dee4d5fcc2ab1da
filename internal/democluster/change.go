package democluster

import (
	"context"
	"net"
	"slices"
	"strconv"

	"github.com/coordsvc/coordsvc/kafkawire"
)

// A State has the fields of a Layout that can change while a cluster runs.
type State struct {
	Down, Crashed []int32
	Lagging       map[int32][]int32
}

// Report changes what the brokers report, but leaves their ports alone, so that a test can play the network itself.
func (c *Cluster) Report(change func(*Layout)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	change(&c.layout)
	c.elect()
}

// elect derives the leaders and the list of brokers from the layout. The caller holds c.mu.
func (c *Cluster) elect() {
	c.topics = c.layout.topics()
	c.placeKeys()

	c.running = nil
	for _, p := range c.ports {
		if !slices.Contains(c.layout.Down, p.broker.NodeID) {
			c.running = append(c.running, p.broker)
		}
	}
}

// A port is the TCP port of a broker that ran at the start.
type port struct {
	broker kafkawire.MetadataBroker
	close  context.CancelFunc // closes the listener and its connections; nil while they are closed
}

// Change stops and starts brokers, and elects leaders. A broker returns at its old TCP address. Brokers
// that were down at the start stay down. Do not call Change during Close.
func (c *Cluster) Change(state State) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.layout.Down, c.layout.Crashed, c.layout.Lagging = state.Down, state.Crashed, state.Lagging
	c.elect()
	for _, p := range c.ports {
		down := slices.Contains(state.Down, p.broker.NodeID)
		switch stopped := down || slices.Contains(state.Crashed, p.broker.NodeID); {
		case stopped && p.close != nil:
			p.close()
			p.close = nil
		case !stopped && p.close == nil:
			listener, err := c.layout.Reopen("tcp", net.JoinHostPort(p.broker.Host, strconv.Itoa(int(p.broker.Port))))
			if err != nil {
				return err
			}
			c.open(p, listener)
		}
	}
	return nil
}

func (c *Cluster) open(p *port, listener net.Listener) {
	ctx, cancel := context.WithCancel(c.ctx)
	closeLater := context.AfterFunc(ctx, func() { listener.Close() })
	p.close = func() {
		closeLater()
		listener.Close() // now, so that the next Change can use the address
		cancel()
	}
	c.work.Go(func() { c.accept(ctx, p.broker.NodeID, listener) })
}
