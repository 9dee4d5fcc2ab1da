package drill

import (
	"crypto/tls"
	"encoding/binary"
	"io"
	"math"
	"net"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	// responseDelay is how long [proxy.disrupt] delays a response. It is longer than the default timeout of a call.
	responseDelay = 6 * time.Second
	// cutAfter is how long the proxy withholds a response before it cuts the connection, to imitate a load
	// balancer's timeout.
	cutAfter = 500 * time.Millisecond
)

// A proxy sits between coordsvc and the brokers. It terminates TLS, and can drop or delay the responses of one API, or
// close the connection instead of forwarding them.
type proxy struct {
	tls *tls.Config // nil for plaintext
	// waitsForBroker makes the proxy hide that a broker is down. Instead of closing a new connection from coordsvc, the
	// proxy keeps dialing the broker until the broker is back, or changeTimeout has passed.
	waitsForBroker bool
	hold           hold

	mu        sync.Mutex
	listeners map[string]net.Listener // by target
	how       kind
	api       kmsg.Key
	delay     time.Duration
	left      int // how many more responses to disrupt
	disrupted int
}

// via returns the proxy's local address for target. Connections to that address are forwarded to target.
func (p *proxy) via(target string) string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.listeners[target].Addr().String()
}

// listen opens a local port that forwards to target. The caller must call close.
func (p *proxy) listen(target string) error {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return err
	}
	if p.tls != nil {
		listener = tls.NewListener(listener, p.tls)
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.listeners[target] = listener
	go func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			go p.serve(client, target)
		}
	}()
	return nil
}

func (p *proxy) close() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, listener := range p.listeners {
		listener.Close()
	}
}

// disrupt makes the proxy drop or delay the next responses of an API, or close the connection instead. The parameter how
// selects the fault, and count is the number of responses.
func (p *proxy) disrupt(how kind, api kmsg.Key, count int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.how = how
	p.api = api
	p.delay = responseDelay
	p.left = count
}

// delayAll delays every response of an API until heal is called.
func (p *proxy) delayAll(api kmsg.Key, delay time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.how = delayResponse
	p.api = api
	p.delay = delay
	p.left = math.MaxInt
}

// heal stops disrupting responses, and returns how many responses the proxy has dropped, delayed or cut off.
func (p *proxy) heal() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.left = 0
	return p.disrupted
}

// nextDisruption reports whether and how the proxy must disrupt the next response of an API, and counts the disruption.
func (p *proxy) nextDisruption(api kmsg.Key) (how kind, delay time.Duration, disrupted bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.left == 0 || api != p.api {
		return 0, 0, false
	}
	p.left--
	p.disrupted++
	return p.how, p.delay, true
}

func (p *proxy) dial(target string) (server net.Conn, err error) {
	if !p.waitsForBroker {
		return net.Dial("tcp", target)
	}

	err = eventually(changeTimeout, func() error {
		server, err = net.Dial("tcp", target)
		return err
	})
	return server, err
}

func (p *proxy) serve(client net.Conn, target string) {
	defer client.Close()
	server, err := p.dial(target)
	if err != nil {
		return
	}
	defer server.Close()

	var apis sync.Map // the API key of each pending request, by correlation id
	go func() {
		defer server.Close()
		for {
			request, err := readFrame(client)
			if err != nil {
				return
			}
			apis.Store(string(request[8:12]), kmsg.Key(binary.BigEndian.Uint16(request[4:])))
			server.Write(request) // if this fails, reading the response fails too
		}
	}()

	for {
		response, err := readFrame(server)
		if err != nil {
			return
		}
		api, _ := apis.LoadAndDelete(string(response[4:8]))
		p.hold.pass(target, api.(kmsg.Key))
		switch how, delay, disrupted := p.nextDisruption(api.(kmsg.Key)); {
		case !disrupted:
		case how == loseResponse:
			continue
		case how == cutConnection:
			time.Sleep(cutAfter)
			return
		case how == delayResponse:
			time.Sleep(delay)
		}
		client.Write(response)
	}
}

// readFrame returns a request or a response, with its size in the first four bytes.
func readFrame(from io.Reader) ([]byte, error) {
	size := make([]byte, 4)
	if _, err := io.ReadFull(from, size); err != nil {
		return nil, err
	}
	body := make([]byte, binary.BigEndian.Uint32(size))
	_, err := io.ReadFull(from, body)
	return append(size, body...), err
}
