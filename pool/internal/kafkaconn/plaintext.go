package kafkaconn

import (
	"fmt"

	"github.com/coordsvc/coordsvc/internal/dns"
)

// needsTLS reports whether the login may go only to this machine, because anyone on the network could read its secret.
func (cfg *Config) needsTLS() bool {
	return cfg.SASL != nil && cfg.TLS == nil && !cfg.SASL.AllowPlaintext && mechanismOf(cfg.SASL.Mechanism).sendsSecret
}

// CheckPlaintext returns an error if a login at the broker addr would send its secret over the network without TLS. It
// doesn't resolve names, so only "localhost" and loopback addresses count as this machine.
func (cfg *Config) CheckPlaintext(addr string) error {
	if !cfg.needsTLS() || dns.IsLoopbackAddr(cfg.DialAddr(addr)) {
		return nil
	}
	return fmt.Errorf("the %s login would reach %s unencrypted; %s", cfg.SASL.Mechanism, addr, cfg.Named(plaintextAdvice))
}

// checkPlaintext is [Config.CheckPlaintext] for an open connection, whose peer is known. It protects the logins at brokers
// that only Metadata names.
func (d *Dialer) checkPlaintext(c *Conn) error {
	peerIsLocal := dns.IsLoopbackAddr(c.raw.RemoteAddr().String())
	leadsElsewhere := d.cfg.Proxied && !dns.IsLoopbackAddr(d.target)
	if !d.cfg.needsTLS() || peerIsLocal && !leadsElsewhere {
		return nil
	}
	return c.failLogin(Advise(fmt.Errorf("the %s login would reach another machine unencrypted", d.cfg.SASL.Mechanism), plaintextAdvice))
}

const plaintextAdvice = "use a TLS listener with kafka.tls.enabled: true, or accept the risk with kafka.tls.enabled: false or the protocol SASL_PLAINTEXT"
