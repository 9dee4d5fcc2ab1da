package pool

import (
	"fmt"
	"slices"
	"time"
)

// lostAfter is how long a new connection may go without a response, in addition to the time of two normal dials.
const lostAfter = 2 * time.Second

// A LostBroker is a broker that the pool has reached before, and cannot reach now.
type LostBroker struct {
	Host string
	Port int32
	// Cause says what failed, without the address.
	Cause string
}

// Lost returns the brokers that have stopped responding while another broker still responds. A failed login does not
// count, because the broker may work for other clients. Lost sends no request.
func (c *Cluster) Lost() (lost []LostBroker) {
	c.mu.Lock()
	defer c.mu.Unlock()
	now := c.clock.now()
	for _, b := range c.brokers {
		if cause := c.whyLost(b, now); cause != "" {
			lost = append(lost, LostBroker{Host: b.host, Port: b.port, Cause: cause})
		}
	}
	responds := func(b *broker) bool { return b.open() > 0 && !b.health.unhealthy(now) }
	if lost == nil || !slices.ContainsFunc(c.brokers, responds) {
		return nil
	}
	return lost
}

// whyLost returns "" unless the broker is lost. Only a new connection shows that, because a firewall may have
// forgotten the old ones.
func (c *Cluster) whyLost(b *broker, now int64) string {
	since := b.activity.unansweredDial()
	if since == 0 || !b.health.accepted || !b.health.unhealthy(now) {
		return ""
	}
	if e := b.lastError; e != nil && c.clock.at(e.Time) >= since {
		if e.Kind == Unreachable || e.Kind == Timeout {
			return e.Cause
		}
		return ""
	}
	if time.Duration(now-since) > lostAfter+2*time.Duration(c.dialTook.Load()) {
		return fmt.Sprintf("it has not responded for more than %s", lostAfter)
	}
	return ""
}
