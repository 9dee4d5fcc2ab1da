package democluster

import (
	"context"
	"net"
	"slices"
	"strconv"

	"github.com/coordsvc/coordsvc/kafkawire"
)

// A State holds the fields of a Layout that Change can set while the cluster is running.
type State struct {
	Down, Crashed []int32
	Lagging       map[int32][]int32
}

// Report calls the given function to edit the layout, so that the brokers' responses describe the new layout. Unlike
// [Cluster.Change], it doesn't open or close any port, so that a test can simulate network failures itself. Metadata and
// DescribeConfigs still use the values that a topic's Hidden, MinInSync and Unclean fields had when the cluster started.
func (c *Cluster) Report(change func(*Layout)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	change(&c.layout)
	c.applyLayout()
}

// applyLayout recomputes the partition leaders, the coordinators and the broker list from the layout. The caller holds
// c.mu.
func (c *Cluster) applyLayout() {
	c.updateStale()
	c.topics = c.layout.topics()
	c.placeKeys()

	c.listed = nil
	for _, p := range c.ports {
		if !slices.Contains(c.layout.Down, p.broker.NodeID) {
			c.listed = append(c.listed, p.broker)
		}
	}
}

// A port is the TCP port of a broker. Brokers that were down when the cluster started have none.
type port struct {
	broker kafkawire.MetadataBroker
	close  context.CancelFunc // closes the listener and its connections; nil while they are closed
}

// Change stops and starts brokers to match the given state, and elects new leaders. A restarted broker listens at its old
// address. Brokers that were down when the cluster started cannot be started. Do not call Change during Close.
func (c *Cluster) Change(state State) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.layout.Down, c.layout.Crashed, c.layout.Lagging = state.Down, state.Crashed, state.Lagging
	c.applyLayout()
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
		listener.Close() // close it right away, so that the next Change can reuse the address
		cancel()
	}
	c.work.Go(func() { c.accept(ctx, p.broker.NodeID, listener) })
}
