package kafkaconn

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/coordsvc/coordsvc/internal/dns"
	"github.com/coordsvc/coordsvc/kafkawire"
)

// SASL says how connections authenticate.
type SASL struct {
	// Mechanism is one of [Mechanisms].
	Mechanism string
	// Username is for PLAIN and SCRAM.
	Username string
	// Credential returns the password, or the token for OAUTHBEARER. It is called for each authentication, with
	// DialTimeout.
	Credential func(context.Context) (string, error)
	// Extensions are sent with the token of OAUTHBEARER (KIP-342).
	Extensions map[string]string
	// Sign replaces Credential for AWS_MSK_IAM. It returns the signed message for a broker, whose host name is part of
	// the signature. Its errors should name the cause and the fix.
	Sign func(ctx context.Context, host string) (string, error)
	// Kerberos replaces Credential for GSSAPI. It begins an authentication at a broker, whose host name is part of its
	// principal. Its errors should name the cause and the fix.
	Kerberos func(ctx context.Context, host string) (*KerberosLogin, error)
	// Timeout limits each call of Credential, Sign and Kerberos. If it is shorter than DialTimeout, DialTimeout applies.
	Timeout time.Duration
}

// Validate returns an error if a connection could not authenticate in this way.
func (s *SASL) Validate() error {
	m := mechanismOf(s.Mechanism)
	if m == nil {
		return fmt.Errorf("SASL mechanism %q is not one of %s", s.Mechanism, strings.Join(Mechanisms(), ", "))
	}
	return m.validate(s)
}

// Session is a successful authentication (KIP-368).
type Session struct {
	Mechanism string // empty: the connection has not authenticated
	Begun     time.Time
	// Lifetime is how long the broker takes requests; 0 for no limit.
	Lifetime time.Duration
}

// conversation is one run of a mechanism.
type conversation interface {
	// next returns the response to the broker's challenge, which is nil at first. The result done means that there is
	// nothing more to send, and that the broker has proved what the mechanism demands.
	next(challenge []byte) (response []byte, done bool, err error)
}

const (
	// maxRounds is more than any mechanism needs.
	maxRounds = 5
	// maxToken is Kafka's own limit of a message in authentication
	// (sasl.server.max.receive.size), in bytes.
	maxToken = 512 << 10
)

// Authenticate runs the mechanism of the configuration, for the first time or again (KIP-368). No request may
// be in flight. After an error the connection is broken.
func (c *Conn) Authenticate(ctx context.Context) error {
	sasl := c.cfg.SASL
	m := mechanismOf(sasl.Mechanism)
	soon, cancel := dns.WithTimeout(ctx, max(c.cfg.DialTimeout, sasl.Timeout))
	defer cancel()
	conv, secret, err := m.begin(soon, c)
	if err != nil {
		return c.refused(err)
	}
	timeout := c.timeout
	c.timeout = c.cfg.DialTimeout
	defer func() { c.timeout = timeout }()

	c.in.secret = secret
	s := &saslExchange{c: c, ctx: ctx, secret: secret, mechanism: sasl.Mechanism, advice: m.advice}
	if err := s.handshake(); err != nil {
		return err
	}
	begun := time.Now() // taken early, so that our session timer never lags behind the broker's
	if err := s.converse(conv); err != nil {
		if g, ok := conv.(*gssapi); ok && KindOf(err) == SASLFailed {
			g.Refused()
		}
		return err
	}
	c.session = Session{Mechanism: sasl.Mechanism, Begun: begun, Lifetime: s.lifetime}
	return nil
}

// Credential returns the password or the token that a login would use now. [SASL.Credential] must be set.
func (cfg *Config) Credential(ctx context.Context) (string, error) {
	ctx, cancel := dns.WithTimeout(ctx, max(cfg.DialTimeout, cfg.SASL.Timeout))
	defer cancel()

	return cfg.SASL.credential(ctx)
}

// saslExchange is one authentication of a connection.
type saslExchange struct {
	c         *Conn
	ctx       context.Context
	mechanism string
	advice    string // for refused credentials
	secret    string
	bare      bool // after SaslHandshake v0, tokens have no Kafka headers
	lifetime  time.Duration
}

// handshake agrees on the mechanism. After SaslHandshake v1, the tokens travel in SaslAuthenticate (KIP-152, Kafka 1.0).
func (s *saslExchange) handshake() error {
	c := s.c
	v := c.versions.saslHandshake
	if v < 0 {
		return c.refused(Advise(errors.New("the broker doesn't support SaslHandshake"), "use a listener that supports it, or remove kafka.sasl.*"))
	}
	if c.versions.saslAuthenticate < 0 {
		v = 0
	}
	s.bare = v == 0
	var resp kafkawire.SaslHandshakeResponse
	if err := c.call(s.ctx, &kafkawire.SaslHandshakeRequest{Mechanism: s.mechanism}, &resp, v); err != nil {
		return err
	}
	switch resp.ErrorCode {
	case kafkawire.ErrNone:
		return nil
	case kafkawire.ErrUnsupportedSaslMechanism:
		return c.refused(Advise(fmt.Errorf("the listener does not offer the mechanism %s", s.mechanism),
			"set kafka.sasl.mechanism to one that it offers: "+s.offered(resp.Mechanisms)))
	case kafkawire.ErrIllegalSaslState:
		if c.session.Mechanism != "" {
			return c.refused(Advise(errors.New("the SASL session expired before coordsvc could renew it"),
				"if this repeats, check whether the coordsvc process is being paused, and look for sessions (connections.max.reauth.ms) or tokens that last only seconds"))
		}
		return c.refused(Advise(fmt.Errorf("the listener does not use SASL, or does not expect a SASL handshake at this point (%s)", resp.ErrorCode.Name()),
			"use its SASL port, or "+c.cfg.switchSASL()))
	default:
		return c.refused(&CodeError{resp.ErrorCode})
	}
}

// offered formats the broker's mechanisms for an error message, at most 20 of them.
func (s *saslExchange) offered(mechanisms []string) string {
	const shown = 20
	if len(mechanisms) == 0 {
		return "none"
	}
	list := make([]string, 0, shown)
	for _, m := range mechanisms[:min(len(mechanisms), shown)] {
		list = append(list, quotedUnlessPlain(redact(s.secret, m)))
	}
	return strings.Join(list, ", ")
}

func quotedUnlessPlain(s string) string {
	const longest = 40
	s = s[:min(len(s), longest)]
	for _, r := range s {
		if r != '-' && r != '_' && !isAlphanumeric(r) {
			return fmt.Sprintf("%q", s)
		}
	}
	return s
}

func (s *saslExchange) converse(conv conversation) error {
	var challenge []byte
	for range maxRounds {
		response, done, err := conv.next(challenge)
		if err != nil {
			return s.c.refused(fmt.Errorf("%s: %w", s.mechanism, err))
		}
		if done {
			return nil
		}
		if s.bare {
			challenge, err = s.sendBare(response, !getsNoAnswer(conv))
		} else {
			challenge, err = s.send(response)
		}
		if err != nil {
			return s.withStatus(conv, err)
		}
	}
	return s.c.refused(fmt.Errorf("%s: the broker keeps sending challenges", s.mechanism))
}

// maxLifetime caps the session lifetime, because brokers have sent values that overflow a Duration. No connection lives
// this long, so the cap has no other effect.
const maxLifetime = 30 * 24 * time.Hour

// lifetime converts a broker's session lifetime to a Duration. A zero or negative value gives 0, which means no limit.
func lifetime(millis int64) time.Duration {
	if millis >= maxLifetime.Milliseconds() {
		return maxLifetime
	}
	return time.Duration(max(0, millis)) * time.Millisecond
}

func (s *saslExchange) send(token []byte) ([]byte, error) {
	var resp kafkawire.SaslAuthenticateResponse
	if err := s.c.call(s.ctx, &kafkawire.SaslAuthenticateRequest{AuthBytes: token}, &resp, s.c.versions.saslAuthenticate); err != nil {
		return nil, err
	}
	switch resp.ErrorCode {
	case kafkawire.ErrNone:
		s.lifetime = lifetime(resp.SessionLifetimeMillis)
		return append([]byte{}, resp.AuthBytes...), nil // the frame is valid only until the next one
	case kafkawire.ErrSaslAuthenticationFailed:
		return nil, s.c.refused(Advise(fmt.Errorf("the broker rejected the credentials (%s)%s", s.mechanism, s.words(resp.ErrorMessage)), s.advice))
	default:
		return nil, s.c.refused(fmt.Errorf("%w%s", &CodeError{resp.ErrorCode}, s.words(resp.ErrorMessage)))
	}
}

// sendBare exchanges a token as Kafka 0.10 and 0.11 do: a size and the bytes. Such a broker rejects credentials by closing the
// connection.
func (s *saslExchange) sendBare(token []byte, answered bool) ([]byte, error) {
	answer, err := s.c.exchangeToken(s.ctx, token, answered)
	if KindOf(err) == Unreachable {
		text := fmt.Sprintf("the broker closed the connection instead of answering; without SaslAuthenticate, that is how a broker rejects credentials (%s)", s.mechanism)
		return nil, s.c.refused(Advise(&printableError{ErrLoginClosed, text}, s.advice))
	}
	return answer, err
}

// words formats the broker's message as a suffix for an error, with the secret removed.
func (s *saslExchange) words(message string) string {
	if message == "" {
		return ""
	}
	return fmt.Sprintf(": it says %q", Excerpt(redact(s.secret, message)))
}

// withStatus adds the broker's text about a refused token.
func (s *saslExchange) withStatus(conv conversation, err error) error {
	bearer, ok := conv.(*oauthBearer)
	if !ok || bearer.status == "" || KindOf(err) != SASLFailed {
		return err
	}
	return s.c.refused(Advise(fmt.Errorf("the broker rejected the token%s", s.words(bearer.status)), s.advice))
}

// refused breaks the connection after a failed authentication.
func (c *Conn) refused(err error) error {
	c.broken = &Error{Kind: SASLFailed, Addr: c.addr, Op: "SASL", Err: err}
	return c.broken
}

// exchangeToken sends a token without Kafka's headers. If the argument answered is true, it reads the broker's token in
// the same format.
func (c *Conn) exchangeToken(ctx context.Context, token []byte, answered bool) ([]byte, error) {
	if err := c.usable(ctx); err != nil {
		return nil, err
	}
	defer c.end(c.begin(ctx))
	const key, v = kafkawire.APIKeySaslAuthenticate, 0 // for errors
	c.out = append(binary.BigEndian.AppendUint32(c.out[:0], uint32(len(token))), token...)
	if err := c.write(); err != nil {
		return nil, c.lost(key, v, err)
	}
	if !answered {
		return nil, nil
	}
	response, err := c.in.sized(0, maxToken)
	if err != nil {
		return nil, c.lost(key, v, err)
	}
	c.observer.Responded(c.ready)
	return slices.Clone(response), nil
}
