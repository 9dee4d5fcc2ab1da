package kafkaconn

import "github.com/coordsvc/coordsvc/internal/plaintext"

// CheckPlaintext returns an error if a login would send its secret to another machine without TLS. peer is the address
// that the connection goes to.
func (cfg *Config) CheckPlaintext(peer string) error {
	if cfg.SASL == nil || !mechanismOf(cfg.SASL.Mechanism).sendsSecret {
		return nil
	}
	route := plaintext.Route{Addr: peer, Encrypted: cfg.TLS != nil}
	if err := route.Check("the "+cfg.SASL.Mechanism+" login", cfg.SASL.AllowPlaintext); err != nil {
		return Advise(err, cfg.Named(plaintextAdvice))
	}
	return nil
}

// checkPlaintext is [Config.CheckPlaintext] for an open connection. It protects the logins at brokers that only Metadata
// names.
func (d *Dialer) checkPlaintext(c *Conn) error {
	err := d.cfg.CheckPlaintext(c.raw.RemoteAddr().String())
	if err == nil && d.cfg.Proxied { // the peer is only the proxy
		err = d.cfg.CheckPlaintext(d.target)
	}
	if err != nil {
		return c.failLogin(err)
	}
	return nil
}

const plaintextAdvice = "use a TLS listener with kafka.tls.enabled: true, or accept the risk with kafka.tls.enabled: false or the protocol SASL_PLAINTEXT"
