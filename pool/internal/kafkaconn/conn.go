package kafkaconn

import (
	"context"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/coordsvc/coordsvc/kafkawire"
)

// Conn is one connection to a broker. Only one goroutine at a time may use it, but any goroutine may call Close and Abort.
// After an I/O or protocol error, Broken reports true and no more requests can be sent, because the stream may still hold
// a response to an earlier request.
type Conn struct {
	// Slow marks the next exchanges as ones that may take long even on a healthy broker, such as Metadata for
	// all topics. Their duration says nothing about the broker's health, so the Observer's methods Begin, End
	// and Took are not called. Their responses can also be large, so the size limit is usually higher (see
	// maxResponse). Set Slow only between exchanges.
	Slow bool

	raw      net.Conn // the socket
	nc       net.Conn // for reading and writing: the socket itself, or TLS over it
	addr     string
	cfg      *Config
	observer Observer
	versions *Versions
	session  Session

	tls    *handshake // nil without TLS
	ready  bool       // Connect has completed all its steps
	served bool       // the broker has responded to a request other than ApiVersions

	throttledUntil time.Time // when the broker's throttling ends; see [Conn.ThrottledUntil]

	timeout  time.Duration // the maximum wait for each response
	maxFrame int           // the maximum size of a response, in bytes

	lastID int32 // correlation id of the newest request
	in     frameReader
	out    []byte
	sizes  []int // a buffer that is reused for exchange.sizes
	broken error

	unanswered bool // the response to a request has not begun to arrive; see [Conn.Unanswered]

	// These fields describe the exchange in progress.
	ctx         context.Context
	waiting     bool          // the wait for the next response has begun, so c.since and c.deadline are valid
	since       time.Time     // when the wait for the next response began
	deadline    time.Time     // when the wait for the next response times out
	ctxDeadline bool          // c.deadline comes from c.ctx, not from c.timeout
	silence     time.Duration // how long the wait had lasted when the connection broke

	interrupt func() // c.expire, stored once so that exchanges don't allocate it
	closeOnce sync.Once
	aborted   atomic.Pointer[Error] // the reason that was given to [Conn.Abort], or nil
	abort     chan struct{}         // closed when c.aborted is set
	peeker    peeker
}

func newConn(raw net.Conn, d *Dialer) *Conn {
	c := &Conn{
		raw: raw, nc: raw, addr: d.addr, cfg: d.cfg, observer: d.observer, versions: &Versions{},
		timeout: d.cfg.DialTimeout, maxFrame: maxFrameUnproven, abort: make(chan struct{}),
	}
	c.in = frameReader{src: c, tlsAdvice: d.cfg.tlsAdvice(), addrSetting: d.addrSetting()}
	c.interrupt = c.expire
	c.peeker.init(raw)
	return c
}

// Close closes the connection without blocking. It skips TLS's close_notify alert, because sending that can take five
// seconds if the peer isn't reading. Any goroutine may call Close, and may do so more than once.
func (c *Conn) Close() { c.closeOnce.Do(func() { c.raw.Close() }) }

// Abort interrupts the exchange in progress. That exchange and all later ones fail with the given reason. Abort does not
// close the socket.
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

// Addr returns the broker's address, host:port, as it was given to [NewDialer].
func (c *Conn) Addr() string { return c.addr }

// Versions returns the results of ApiVersions.
func (c *Conn) Versions() *Versions { return c.versions }

// Session returns the connection's latest SASL session.
func (c *Conn) Session() Session { return c.session }

// Accepted reports whether we can assume that the broker will serve this connection. The usual evidence is a successful
// SASL login, or a response to a request. ApiVersions doesn't count, because a broker answers it even without a login.
func (c *Conn) Accepted() bool {
	// The pool tests connections with Metadata. A broker that doesn't offer Metadata can't be tested, so
	// assume that it works.
	return c.served || c.session.Mechanism != "" || c.versions.Common(kafkawire.APIKeyMetadata) < 0
}

// Broken reports whether the connection is no longer usable. The caller should then close it.
func (c *Conn) Broken() bool {
	return c.broken != nil || c.in.buffered() > 0 || c.aborted.Load() != nil
}

// Err returns the error that broke the connection, or nil.
func (c *Conn) Err() error { return c.broken }

// Break marks the connection as broken, for a problem that the caller has found, such as a response from the wrong
// cluster. It returns the given reason wrapped in an [Error].
func (c *Conn) Break(kind ErrorKind, op string, reason error) error {
	c.broken = &Error{Kind: kind, Addr: c.addr, Op: op, Err: reason}
	return c.broken
}

// Waited describes the connection's last wait for a response. The result "since" is when the wait began. If the broker was
// throttling us, the wait begins when the throttling ends. The result "silence" is how long the wait had lasted when a
// read or write failed, or 0 if nothing has failed.
func (c *Conn) Waited() (since time.Time, silence time.Duration) { return c.since, c.silence }

// maxThrottle caps the throttle time that a broker can ask for. Real throttle times are normally much shorter, because
// Kafka measures quotas over 11 seconds by default.
const maxThrottle = time.Minute

// ThrottledUntil returns the time at which the broker resumes reading requests, after a quota has throttled
// the client (KIP-219). The throttle time is capped at maxThrottle. The result is the zero time if the
// connection has never been throttled.
func (c *Conn) ThrottledUntil() time.Time { return c.throttledUntil }

// noteThrottle records the throttle time of a response, and reports it to the Observer.
func (c *Conn) noteThrottle(resp kafkawire.Response, v kafkawire.Version) {
	if millis := kafkawire.Throttle(resp, v); millis > 0 {
		d := min(time.Duration(millis)*time.Millisecond, maxThrottle)
		c.throttledUntil = time.Now().Add(d)
		c.observer.Throttled(d)
	}
}

// Redact removes the connection's password or token from a broker's message, because the broker might repeat it.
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

// BrokersOnly returns a Metadata request for the list of brokers, and a response to decode into. The request asks for no
// topics. Metadata v0 can't express that, so in v0 the request asks for all topics.
func BrokersOnly(v kafkawire.Version) (*kafkawire.MetadataRequest, *BrokerList) {
	return &kafkawire.MetadataRequest{AllTopics: v == 0}, new(BrokerList)
}

// A BrokerList is a Metadata response whose topics are not decoded. That saves memory, because a decoded topic is many
// times larger than it is on the wire.
type BrokerList struct{ kafkawire.MetadataResponse }

// Decode implements [kafkawire.Response].
func (r *BrokerList) Decode(src []byte, v kafkawire.Version) error { return r.DecodeBrokers(src, v) }

// call sends one request and reads its response.
func (c *Conn) call(ctx context.Context, req kafkawire.Request, resp kafkawire.Response, v kafkawire.Version) error {
	_, err := c.Exchange(ctx, []kafkawire.Request{req}, []kafkawire.Response{resp}, v, 1)
	return err
}

// readTestAfter is how long a connection must have been idle before [Conn.ClosedByBroker] tests it with a read, which
// blocks for a millisecond. The test is needed only if we can't peek at the socket, that is, check for data without
// consuming any.
const readTestAfter = time.Second

// ClosedByBroker reports whether the broker has closed a connection that has been idle for the given time, or has sent
// unexpected bytes on it. It normally peeks at the socket. If the transport doesn't support that, it tries a short read
// instead, but only if idle is at least readTestAfter. Before then, it assumes that the connection is fine.
func (c *Conn) ClosedByBroker(idle time.Duration) bool {
	if quiet, ok := c.peeker.quiet(); ok {
		return !quiet
	}
	if idle < readTestAfter {
		return false
	}
	// The deadline must be in the future, or the read would time out without noticing the end of the stream.
	if c.nc.SetReadDeadline(time.Now().Add(time.Millisecond)) != nil {
		return true
	}
	var b [1]byte
	_, err := c.nc.Read(b[:])
	return !isTimeout(err)
}
