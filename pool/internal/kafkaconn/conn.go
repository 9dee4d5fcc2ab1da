package kafkaconn

import (
	"context"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/coordsvc/coordsvc/kafkawire"
)

// Conn is one connection to a broker. One goroutine at a time may use it, except for Close and Abort. After an
// error of the connection, Broken reports true: the stream may hold a response that no caller waits for,
// so the connection can only be closed.
type Conn struct {
	// Slow allows large responses, and hides their latency from the Observer. Set it between exchanges.
	Slow bool

	raw      net.Conn // the socket
	nc       net.Conn // for reading and writing: the socket itself, or TLS over it
	addr     string
	cfg      *Config
	observer Observer
	versions *Versions
	session  Session

	tls    *handshake // nil without TLS
	ready  bool       // Connect has returned it
	served bool       // the broker has responded to more than ApiVersions

	throttledUntil time.Time // see [Conn.ThrottledUntil]

	timeout  time.Duration // the maximum wait for each response
	maxFrame int           // the maximum size of a response, in bytes

	lastID int32 // correlation id of the newest request
	in     frameReader
	out    []byte
	sizes  []int // a buffer that is reused for exchange.sizes
	broken error

	unanswered bool // see [Conn.Unanswered]

	// These fields describe the exchange in progress.
	ctx      context.Context
	waiting  bool          // the wait for the next response has begun, so c.since and c.deadline are valid
	since    time.Time     // when the wait for the next response began
	deadline time.Time     // when the wait for the next response times out
	byCtx    bool          // c.deadline comes from c.ctx, not from c.timeout
	silence  time.Duration // how long the wait had lasted when the connection broke

	interrupt func() // c.expire, stored once so that exchanges don't allocate it
	closeOnce sync.Once
	aborted   atomic.Pointer[Error] // see [Conn.Abort]
	abort     chan struct{}         // closed when c.aborted is set
	peeker    peeker
}

func newConn(raw net.Conn, d *Dialer) *Conn {
	c := &Conn{
		raw: raw, nc: raw, addr: d.addr, cfg: d.cfg, observer: d.observer, versions: &Versions{},
		timeout: d.cfg.DialTimeout, maxFrame: maxFrameUnproven, abort: make(chan struct{}),
	}
	c.in = frameReader{src: c, switchTLS: d.cfg.switchTLS(), source: d.source()}
	c.interrupt = c.expire
	c.peeker.init(raw)
	return c
}

// Close never blocks: it closes the socket without TLS's closing message, which may take five seconds if
// the peer does not read. Any goroutine may call it, also several times.
func (c *Conn) Close() { c.closeOnce.Do(func() { c.raw.Close() }) }

// Abort interrupts the exchange in progress, and makes it and later exchanges fail with reason. It does not close the socket.
func (c *Conn) Abort(kind ErrorKind, reason error) {
	if c.aborted.CompareAndSwap(nil, &Error{Kind: kind, Err: reason}) {
		close(c.abort)
		c.expire()
	}
}

// Aborted returns a channel that Abort closes.
func (c *Conn) Aborted() <-chan struct{} { return c.abort }

// expire interrupts the reads and writes in progress. It ignores the error, which occurs only on a closed connection.
func (c *Conn) expire() { _ = c.nc.SetDeadline(time.Unix(1, 0)) }

// Addr returns the address that was dialed, host:port.
func (c *Conn) Addr() string { return c.addr }

// Versions returns the results of ApiVersions.
func (c *Conn) Versions() *Versions { return c.versions }

// Session returns the last authentication.
func (c *Conn) Session() Session { return c.session }

// Accepted reports whether the broker has authenticated us, or responded to more than ApiVersions. It is also true if
// the broker does not offer Metadata, because then the pool has no request to test it with.
func (c *Conn) Accepted() bool {
	return c.served || c.session.Mechanism != "" || c.versions.metadata < 0
}

// Broken reports whether the connection can only be closed.
func (c *Conn) Broken() bool {
	return c.broken != nil || c.in.buffered() > 0 || c.aborted.Load() != nil
}

// Err returns the error that broke the connection, or nil.
func (c *Conn) Err() error { return c.broken }

// Break makes the connection unusable for a reason that only the caller knows, and returns it as an [Error].
func (c *Conn) Break(kind ErrorKind, op string, reason error) error {
	c.broken = &Error{Kind: kind, Addr: c.addr, Op: op, Err: reason}
	return c.broken
}

// Waited returns when the latest wait for a response began. If the connection broke during that wait, silence is how
// long the wait had lasted.
func (c *Conn) Waited() (since time.Time, silence time.Duration) { return c.since, c.silence }

// maxThrottle caps the throttle time that a broker can ask for. Kafka asks for at most its quota window, which is 11
// seconds by default.
const maxThrottle = time.Minute

// ThrottledUntil returns until when the broker reads no requests, because a quota throttles the client (KIP-219). It
// returns the zero time if the connection has never been throttled.
func (c *Conn) ThrottledUntil() time.Time { return c.throttledUntil }

// noteThrottle reads the throttle time of a response.
func (c *Conn) noteThrottle(resp kafkawire.Response, v kafkawire.Version) {
	if r, ok := resp.(kafkawire.ThrottledResponse); ok {
		if millis := r.Throttle(v); millis > 0 {
			d := min(time.Duration(millis)*time.Millisecond, maxThrottle)
			c.throttledUntil = time.Now().Add(d)
			c.observer.Throttled(d)
		}
	}
}

// Redact removes the secret that the connection authenticated with from a broker's text: a broker that
// received a password could repeat it.
func (c *Conn) Redact(message string) string { return redact(c.in.secret, message) }

// Brokers asks for the brokers of the cluster.
func (c *Conn) Brokers(ctx context.Context) (*kafkawire.MetadataResponse, error) {
	v, err := c.Version(kafkawire.APIKeyMetadata)
	if err != nil {
		return nil, err
	}
	req, resp := BrokersOnly(v)
	if err := c.call(ctx, req, resp, v); err != nil {
		return nil, err
	}
	return &resp.MetadataResponse, nil
}

// BrokersOnly returns the smallest Metadata request of a version, and the response to fill. v0 always lists all topics.
func BrokersOnly(v kafkawire.Version) (*kafkawire.MetadataRequest, *BrokerList) {
	return &kafkawire.MetadataRequest{AllTopics: v == 0}, new(BrokerList)
}

// A BrokerList is a Metadata response that skips its topics, which would take many times their bytes in memory.
type BrokerList struct{ kafkawire.MetadataResponse }

// Decode implements [kafkawire.Response].
func (r *BrokerList) Decode(src []byte, v kafkawire.Version) error { return r.DecodeBrokers(src, v) }

// call exchanges one request.
func (c *Conn) call(ctx context.Context, req kafkawire.Request, resp kafkawire.Response, v kafkawire.Version) error {
	_, err := c.Exchange(ctx, []kafkawire.Request{req}, []kafkawire.Response{resp}, v, 1)
	return err
}

// blindAfter is how long a connection must have been idle before Stale tests it with a real read. That is needed only
// for transports that don't support peeking.
const blindAfter = time.Second

// Stale reports whether the broker has closed the connection, or sent bytes that were not asked for, while
// it was idle.
func (c *Conn) Stale(idle time.Duration) bool {
	if quiet, ok := c.peeker.quiet(); ok {
		return !quiet
	}
	if idle < blindAfter {
		return false
	}
	// With a deadline in the past, a read would not report the end of the stream.
	if c.nc.SetReadDeadline(time.Now().Add(time.Millisecond)) != nil {
		return true
	}
	var b [1]byte
	_, err := c.nc.Read(b[:])
	return !isTimeout(err)
}
