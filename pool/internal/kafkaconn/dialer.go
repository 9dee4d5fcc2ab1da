package kafkaconn

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/coordsvc/coordsvc/internal/dns"
	"github.com/coordsvc/coordsvc/internal/openfiles"
	"github.com/coordsvc/coordsvc/kafkawire"
)

// Config says how connections are made and used. The Dialers of a cluster share one. Package pool
// describes the fields for its users; all must be set, except for TLS, SASL, Protocol, LookupHost, Proxied, DialAddr and SettingNames.
type Config struct {
	ClientID        string
	SoftwareName    string
	SoftwareVersion string
	DialTimeout     time.Duration // for each step of Connect
	RequestTimeout  time.Duration // for each response on a ready connection
	MaxAPIVersions  kafkawire.Version
	TLS             func() *tls.Config
	SASL            *SASL
	Protocol        string
	Dial            func(ctx context.Context, network, addr string) (net.Conn, error)
	LookupHost      func(ctx context.Context, host string) ([]string, error)
	Proxied         bool                     // Dial comes from ThroughProxy
	DialAddr        func(addr string) string // where to dial for an address
	MaxListBytes    int
	SettingNames    func(text string) string

	// Check, if set, can reject a connection just before it becomes ready. Connect then returns its error.
	Check func(context.Context, *Conn) error

	scram scramClients
}

// An Observer learns what happens on the connections to one address. Its methods are called by the
// goroutines that use the connections, and must not block.
type Observer interface {
	// Begin and End mark the start and the end of an exchange, during which a response is due.
	Begin()
	End()
	// Sent counts requests.
	Sent(key kafkawire.APIKey, v kafkawire.Version, requests int)
	// Responded notes a response. ready is false while the connection is being made.
	Responded(ready bool)
	// Throttled notes that the broker reads no request from the connection for a while, because of a quota.
	Throttled(time.Duration)
	// Took notes the latency of the first response of an exchange on a ready connection.
	Took(latency time.Duration)
}

// Dialer makes connections to one address, and remembers what helps the next connection. It is safe for
// concurrent use.
type Dialer struct {
	// Advertised says that the address comes from Metadata, and not from the settings. Set it before Connect.
	Advertised bool

	cfg      *Config
	addr     string // host:port
	target   string // where to dial: addr, unless the address map changes it
	observer Observer
	learned  learned
	spokeTLS atomic.Bool // a TLS handshake has succeeded
	silent   atomic.Bool // see Silent
	failing  atomic.Bool // the last Connect failed

	trustedUntil atomic.Pointer[time.Time] // see DoubtsCertificate
	credential   atomic.Value              // see LastCredential

	preferred atomic.Pointer[string] // which of the host's resolved addresses the next connection tries first
	took      atomic.Int64           // nanoseconds from the dial to the end of the last successful negotiation
}

// NewDialer returns a Dialer for an address, host:port.
func NewDialer(cfg *Config, addr string, observer Observer) *Dialer {
	d := &Dialer{cfg: cfg, addr: addr, target: addr, observer: observer}
	if cfg.DialAddr != nil {
		d.target = cfg.DialAddr(addr)
	}
	return d
}

// Connect makes a connection ready. Each step has DialTimeout, not counting the time that it waits for DNS:
//
//  1. open:         resolve the name, dial its addresses, then TLS
//  2. negotiate:    ApiVersions, on several connections if it gets no response
//  3. authenticate: SaslHandshake, then SaslAuthenticate as often as the mechanism needs
//  4. Config.Check
//  5. ready:        the limits of a connection in use
//
// The caller must close the connection. Canceling ctx does not affect it after Connect has returned.
func (d *Dialer) Connect(ctx context.Context) (*Conn, error) {
	c, err := d.connect(ctx)
	if d.mayRepeatCheck(err) {
		c, err = d.connect(ctx)
	}

	if ctx.Err() == nil { // a canceled dial says nothing about the broker
		d.failing.Store(err != nil)
	}
	if shortage := openfiles.Shortage(err); shortage != nil { // in any step, since DNS and the login need files too
		err = &Error{Kind: Unreachable, Addr: d.addr, Op: opDial, Err: Advise(shortage, openfiles.Advice)}
	}
	if err != nil {
		return nil, d.cfg.NamedError(err)
	}
	return c, nil
}

func (d *Dialer) connect(ctx context.Context) (*Conn, error) {
	defer d.silent.Store(false)

	addresses, err := d.resolve(ctx)
	if err != nil {
		return nil, err
	}

	c, index, err := d.negotiateFirst(ctx, addresses)
	if err != nil {
		return nil, err
	}
	if err := d.finish(ctx, c); err != nil {
		c.Close()
		sorted := slices.Sorted(slices.Values(addresses)) // in this order, every address gets its turn
		d.preferred.Store(&sorted[(slices.Index(sorted, addresses[index])+1)%len(sorted)])
		return nil, err
	}
	d.preferred.Store(&addresses[index])
	c.timeout, c.maxFrame, c.ready = d.cfg.RequestTimeout, maxFrame, true
	return c, nil
}

// finish takes the steps after the negotiation.
func (d *Dialer) finish(ctx context.Context, c *Conn) error {
	if d.cfg.SASL != nil {
		err := c.Authenticate(ctx)
		if d.cfg.SASL.Credential != nil {
			d.credential.Store(c.in.secret)
		}
		if err != nil {
			return err
		}
	}
	if d.cfg.Check != nil {
		if err := d.cfg.Check(ctx, c); err != nil {
			return err
		}
	}
	if n := c.in.buffered(); n > 0 { // leftover bytes would be taken for the next response
		return &Error{Kind: InvalidAnswer, Addr: d.addr, Op: "connect",
			Err: fmt.Errorf("the broker sent %d unexpected bytes after its responses", n)}
	}
	return nil
}

// opDial is the Op of an [Error] if the server did not accept the connection.
const opDial = "dial"

// openOnce dials, and does the TLS handshake.
func (n *negotiation) openOnce(ctx context.Context) (*Conn, error) {
	d := n.d
	withTimeout := context.WithTimeout
	if d.cfg.Proxied { // Dial has yet to resolve the name of the proxy
		withTimeout = dns.WithTimeout
	}

	dialCtx, cancel := withTimeout(ctx, d.cfg.DialTimeout)
	defer cancel()

	nc, err := d.cfg.Dial(dialCtx, "tcp", n.address)
	if err != nil {
		if n.oneOfSeveral { // allFailed adds the address
			err = ioCause(n.address, err)
		}
		return nil, d.dialError(ctx, err)
	}

	d.silent.Store(true)
	c := newConn(nc, d)
	if err := d.secure(ctx, c); err != nil {
		c.Close()
		return nil, err
	}
	return c, nil
}

// dialError returns the error for a name that was not resolved, or for a connection that did not open.
func (d *Dialer) dialError(ctx context.Context, err error) error {
	if errors.Is(ctx.Err(), context.Canceled) {
		return &Error{Kind: Closed, Addr: d.addr, Op: opDial, Err: errClosed}
	}

	return &Error{Kind: Unreachable, Addr: d.addr, Op: opDial, Err: d.explainDial(err)}
}

// source returns the setting that the address comes from, for advice.
func (d *Dialer) source() string {
	if d.Advertised {
		return "the broker's advertised.listeners"
	}
	return "kafka.brokers"
}

// orCorrectAddress extends advice with how to fix a wrong address, unless the address has worked before. It never
// suggests changing advertised.listeners, because that affects all clients, and the address may work for them.
func (d *Dialer) orCorrectAddress(advice string) string {
	switch {
	case d.preferred.Load() != nil:
		return advice
	case d.Advertised:
		return advice + ", or set kafka.address-map if its address in advertised.listeners works only for other clients"
	default:
		return advice + ", or correct kafka.brokers"
	}
}

// Kafka enforces its connection limits before it reads a byte, so also before TLS. It closes a connection that exceeds
// a limit of the client's address. At a limit of the broker or the listener, it lets the connection wait.
const (
	limitThatCloses = "a broker connection limit (max.connections.per.ip, or the quota connection_creation_rate)"
	limitThatDelays = "a broker connection limit (max.connections or max.connection.creation.rate)"
	// restartOrLimit explains why an address that has worked closes a new connection.
	restartOrLimit = " (likely causes: a restart, or " + limitThatCloses + ")"
)

// orLimit formats a connection limit as the first item in a list of likely causes. With TLS it returns "", because a
// connection that has completed the handshake has already passed the limits.
func (d *Dialer) orLimit(limit string) string {
	if d.cfg.TLS != nil {
		return ""
	}
	return limit + ", "
}

// explainDial adds an explanation and advice to the dial errors that it recognizes.
func (d *Dialer) explainDial(err error) error {
	cause := ioCause(d.addr, err)
	var lookup *net.DNSError
	switch {
	case Advised(err): // Config.Dial has already added advice
		return err
	case dns.Failed(err):
		return Advise(err, dns.Advice)
	case d.target != d.addr:
		return Advise(fmt.Errorf("cannot connect to %s, its target in kafka.address-map (%w)", d.target, ioCause(d.target, err)), "start the tunnel, or correct the entry")
	case errors.Is(err, syscall.ECONNREFUSED):
		return Advise(fmt.Errorf("%w (%w)", ErrNotListening, cause), d.orCorrectAddress("start Kafka"))
	case errors.As(err, &lookup) && lookup.IsNotFound:
		return Advise(fmt.Errorf("this host name does not exist (%w)", cause), d.orCorrectAddress("correct DNS"))
	default:
		return cause
	}
}

// ErrNotListening says that the address of a broker itself refuses connections.
var ErrNotListening = errors.New("nothing is listening")

var errClosed = errors.New("the pool was closed")

// Panicked returns the error of a dial during which a function of the configuration panicked.
func Panicked(addr string, value any) error {
	return &Error{Kind: Unreachable, Addr: addr, Op: "connect", Err: fmt.Errorf("panic: %v", value)}
}

// Silent reports whether a dial is in progress whose server has accepted the connection, but has not responded yet.
func (d *Dialer) Silent() bool { return d.silent.Load() }

// NoResponseYet returns the error for a dial for which Silent reports true.
func (d *Dialer) NoResponseYet() error {
	return d.cfg.NamedError(&Error{Kind: Unreachable, Addr: d.addr, Err: Advise(errors.New("the server accepts the connection, but has not responded yet"),
		"if this persists, check the port in "+d.source()+" and kafka.tls.*, and look for "+limitThatDelays)})
}

// SpokeRecently reports whether the address has responded to ApiVersions in the last ten minutes.
func (d *Dialer) SpokeRecently() bool { return d.learned.spokeRecently() }

// Forget makes the next connection negotiate from the beginning.
func (d *Dialer) Forget() { d.learned.forget() }

// LastCredential returns the password or the token of the last login, or "" if that login had none.
func (d *Dialer) LastCredential() string {
	credential, _ := d.credential.Load().(string)
	return credential
}
