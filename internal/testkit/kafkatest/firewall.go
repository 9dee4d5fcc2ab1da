package kafkatest

import (
	"net"
	"sync"
	"sync/atomic"
	"time"
)

// A Firewall simulates a stateful firewall that forgets connections. A forgotten connection stays open, but its traffic
// is dropped in both directions.
type Firewall struct {
	// Dropped is set once the firewall has dropped any data.
	Dropped atomic.Bool

	mu    sync.Mutex
	conns []*firewallConn
}

// Pass returns a wrapper of the connection, whose traffic the firewall can drop. It returns an error unchanged, so you
// can write f.Pass(listener.Accept()).
func (f *Firewall) Pass(conn net.Conn, err error) (net.Conn, error) {
	if err != nil {
		return nil, err
	}

	c := &firewallConn{Conn: conn, firewall: f}
	c.usedAt.Store(time.Now().UnixNano())

	f.mu.Lock()
	defer f.mu.Unlock()

	f.conns = append(f.conns, c)
	return c, nil
}

// Forget starts dropping the traffic of all connections that are open now.
func (f *Firewall) Forget() { f.ForgetIdle(time.Now()) }

// ForgetIdle starts dropping the traffic of the connections that have been idle since the given time.
func (f *Firewall) ForgetIdle(since time.Time) {
	f.mu.Lock()
	defer f.mu.Unlock()

	for _, c := range f.conns {
		if c.usedAt.Load() <= since.UnixNano() {
			c.forgotten.Store(true)
		}
	}
}

type firewallConn struct {
	net.Conn

	firewall  *Firewall
	usedAt    atomic.Int64
	forgotten atomic.Bool
}

func (c *firewallConn) Write(p []byte) (int, error) {
	if c.drops() {
		return len(p), nil
	}

	return c.Conn.Write(p)
}

func (c *firewallConn) Read(p []byte) (int, error) {
	for {
		if n, err := c.Conn.Read(p); err != nil || !c.drops() {
			return n, err
		}
	}
}

func (c *firewallConn) drops() bool {
	if c.forgotten.Load() {
		c.firewall.Dropped.Store(true)
		return true
	}

	c.usedAt.Store(time.Now().UnixNano())
	return false
}
