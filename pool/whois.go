package pool

import (
	"context"
	"regexp"
	"slices"
	"strconv"
	"time"

	"github.com/coordsvc/coordsvc/kafkawire"
)

// This file finds out which broker responds on a connection. No response of Kafka names its sender. But a broker
// returns only its own settings, and names its id when it refuses those of another broker. That works from Kafka
// 0.11 on, with DESCRIBE_CONFIGS on the cluster. Lookups never need it.

// askAgainAfter is how long the pool does not ask brokers that cannot tell their id. Kafka logs each denial.
const askAgainAfter = 10 * time.Minute

// unexpectedID matches the refusals of Kafka and of Redpanda.
var unexpectedID = regexp.MustCompile(`^Unexpected broker id.*? expected (\d+)`)

// identify returns the id of the broker on the connection of a lease, or NoNode if the broker cannot tell. It asks
// once per connection. If the broker is the expected one, it sees no error.
func (c *Cluster) identify(ctx context.Context, l *Lease, expected int32) (int32, error) {
	b, cn := l.broker, l.conn
	if !cn.identified {
		node, err := c.askForID(ctx, l, expected)
		if err != nil {
			return kafkawire.NoNode, err
		}
		cn.identified, cn.leadsTo = true, node
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if b.identified != cn && !c.misleads(b) { // behind a load balancer, one wrong connection is enough
		b.identified = cn
		c.noteProblems()
	}
	return cn.leadsTo, nil
}

func (c *Cluster) askForID(ctx context.Context, l *Lease, expected int32) (int32, error) {
	v := l.conn.Versions().Common(kafkawire.APIKeyDescribeConfigs)
	if v < 0 || c.clock.now() < c.noIDsUntil.Load() {
		return kafkawire.NoNode, nil
	}
	req := &kafkawire.DescribeConfigsRequest{Resources: []kafkawire.ConfigResource{
		{Type: kafkawire.ConfigResourceBroker, Name: strconv.Itoa(int(expected)), Settings: []string{"broker.id", "node.id"}},
	}}
	var resp kafkawire.DescribeConfigsResponse
	if _, err := l.conn.Exchange(ctx, []kafkawire.Request{req}, []kafkawire.Response{&resp}, v, 1); err != nil {
		c.exchangeFailed(l.broker, l.conn, err)
		return kafkawire.NoNode, err
	}
	if len(resp.Resources) != 1 {
		return kafkawire.NoNode, nil
	}
	switch r := &resp.Resources[0]; r.ErrorCode {
	case kafkawire.ErrNone:
		// A proxy may return settings for any id.
		if slices.ContainsFunc(r.Settings, func(s kafkawire.ConfigSetting) bool { return s.Value == req.Resources[0].Name }) {
			return expected, nil
		}
	case kafkawire.ErrInvalidRequest:
		if match := unexpectedID.FindStringSubmatch(r.ErrorMessage); match != nil {
			if node, err := strconv.ParseInt(match[1], 10, 32); err == nil {
				return int32(node), nil
			}
		}
	default:
		c.stopAskingForIDs()
	}
	return kafkawire.NoNode, nil
}

func (c *Cluster) stopAskingForIDs() { c.noIDsUntil.Store(c.clock.now() + int64(askAgainAfter)) }

// leadsTo returns the broker that an open connection to the address of b leads to, or NoNode. c.mu is held.
func (c *Cluster) leadsTo(b *broker) int32 {
	if _, open := c.open[b.identified]; !open {
		return kafkawire.NoNode
	}
	return b.identified.leadsTo
}

// acquireIdentified is acquire and identify. Some servers close the connection at a request that they do not like, so
// after two lost connections it does without the id.
func (c *Cluster) acquireIdentified(ctx context.Context, want Want, expected int32) (*Lease, int32, error) {
	for attempt := 1; ; attempt++ {
		lease, err := c.acquire(ctx, want, c.cfg.MaxWaiters)
		if err != nil {
			return nil, kafkawire.NoNode, err
		}
		found, err := c.identify(ctx, lease, expected)
		if err == nil {
			return lease, found, nil
		}
		lease.Release()
		if kind := KindOf(err); kind != Unreachable && kind != InvalidAnswer || attempt > 2 {
			return nil, kafkawire.NoNode, err
		}
		if attempt == 2 {
			c.stopAskingForIDs()
		}
	}
}
