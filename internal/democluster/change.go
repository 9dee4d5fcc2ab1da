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
	c.topics, c.running = c.layout.topics(), nil
	c.placeKeys()
	for _, p := range c.ports {
		down := slices.Contains(state.Down, p.broker.NodeID)
		if !down {
			c.running = append(c.running, p.broker)
		}
		switch stopped := down || slices.Contains(state.Crashed, p.broker.NodeID); {
		case stopped && p.close != nil:
			p.close()
			p.close = nil
		case !stopped && p.close == nil:
			listener, err := net.Listen("tcp", net.JoinHostPort(p.broker.Host, strconv.Itoa(int(p.broker.Port))))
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
