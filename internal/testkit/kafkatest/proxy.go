package kafkatest

import (
	"encoding/binary"
	"io"
	"net"
	"sync"
	"testing"

	"github.com/coordsvc/coordsvc/kafkawire"
)

// Proxy forwards requests to a real broker and counts them. It doesn't rewrite advertised addresses, so turn off broker
// discovery or the client will bypass the proxy.
type Proxy struct {
	target     string
	listener   net.Listener
	accepting  sync.WaitGroup
	forwarding sync.WaitGroup

	mu       sync.Mutex
	open     map[net.Conn]struct{}
	requests map[kafkawire.APIKey]int
}

// NewProxy starts a proxy for the broker at target. It stops at the end of the test.
func NewProxy(t testing.TB, target string) *Proxy {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatalf("proxy for %s: %v", target, err)
	}
	p := &Proxy{target: target, listener: listener, open: map[net.Conn]struct{}{}, requests: map[kafkawire.APIKey]int{}}
	p.accepting.Go(p.accept)
	t.Cleanup(p.stop)
	return p
}

// Addr returns the proxy's address, which clients use instead of the broker's.
func (p *Proxy) Addr() string { return p.listener.Addr().String() }

// Requests returns how many requests for an API the proxy has forwarded since the last call to [Proxy.Forget].
func (p *Proxy) Requests(key kafkawire.APIKey) int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.requests[key]
}

// Forget resets the request counts.
func (p *Proxy) Forget() {
	p.mu.Lock()
	defer p.mu.Unlock()
	clear(p.requests)
}

func (p *Proxy) accept() {
	for {
		client, err := p.listener.Accept()
		if err != nil {
			return
		}
		broker, err := net.Dial("tcp", p.target)
		if err != nil {
			client.Close()
			continue
		}
		p.mu.Lock()
		p.open[client], p.open[broker] = struct{}{}, struct{}{}
		p.mu.Unlock()
		p.forwarding.Go(func() { p.forward(broker, client, p.count); p.close(client, broker) })
		p.forwarding.Go(func() { p.forward(client, broker, nil); p.close(client, broker) })
	}
}

// forward copies frames from one connection to the other. The optional callback receives each frame before the frame is
// sent on.
func (p *Proxy) forward(to, from net.Conn, see func(frame []byte)) {
	var frame []byte
	for {
		frame = append(frame[:0], 0, 0, 0, 0)
		if _, err := io.ReadFull(from, frame); err != nil {
			return
		}
		frame = append(frame, make([]byte, binary.BigEndian.Uint32(frame))...)
		if _, err := io.ReadFull(from, frame[4:]); err != nil {
			return
		}
		if see != nil {
			see(frame)
		}
		if _, err := to.Write(frame); err != nil {
			return
		}
	}
}

func (p *Proxy) count(frame []byte) {
	if len(frame) < 6 {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.requests[kafkawire.APIKey(binary.BigEndian.Uint16(frame[4:]))]++
}

func (p *Proxy) close(conns ...net.Conn) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, c := range conns {
		c.Close()
		delete(p.open, c)
	}
}

func (p *Proxy) stop() {
	p.listener.Close()
	p.accepting.Wait() // or Cut could miss a connection that is just being set up
	p.Cut()
	p.forwarding.Wait()
}

// Cut closes all connections. The proxy still accepts new ones.
func (p *Proxy) Cut() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for c := range p.open {
		c.Close()
	}
}
