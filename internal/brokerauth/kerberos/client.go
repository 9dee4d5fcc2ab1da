package kerberos

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"net"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/coordsvc/coordsvc/internal/brokerauth/outage"
	"github.com/coordsvc/coordsvc/internal/config"
	"github.com/coordsvc/coordsvc/internal/dns"
	"github.com/coordsvc/coordsvc/internal/files/reload"
	"github.com/coordsvc/coordsvc/internal/lograte"
	"github.com/coordsvc/coordsvc/pool"
)

// A Client logs in to the brokers of one cluster. It is safe for concurrent use.
type Client struct {
	settings config.KafkaKerberos
	logger   *slog.Logger
	logRate  lograte.Limiter
	keytab   *reload.Value[keys]  // nil if no keytab is configured
	conf     atomic.Pointer[conf] // the last krb5.conf that could be read
	tickets  tickets
	backoff  outage.Backoff
	dns      resolver
	// resolving tracks the time spent waiting for DNS, which doesn't count toward the timeout of [Client.Begin]. There is
	// one Watch for the whole Client, because several calls can be waiting for the same login and its DNS queries.
	resolving dns.Watch
}

// New returns a Client, after reading krb5.conf and the keytab. It doesn't contact a KDC, and the ticket cache need not
// exist yet, because kinit may run later.
func New(settings config.KafkaKerberos, logger *slog.Logger) (*Client, error) {
	c := &Client{settings: settings, logger: logger, dns: systemResolver{net.DefaultResolver}, tickets: tickets{logger: logger, slots: map[slotID]*ticket{}}}
	conf, err := readConf(settings.ConfigFile)
	if err != nil {
		return nil, err
	}
	c.conf.Store(conf)

	file := reload.File{Setting: keytabSetting, Path: settings.KeytabFile}
	if file.Path == "" && settings.UseDefaultKeytab {
		file = reload.File{Setting: "kafka.sasl.kerberos.use-default-keytab", Path: conf.defaultKeytab()}
	}
	if file.Path == "" {
		if _, err := cachePath(settings.TicketCacheFile, conf); err != nil {
			return nil, &config.Error{Setting: cacheSetting, Reason: err.Error()}
		}
		return c, nil
	}

	c.keytab, err = reload.Load([]reload.File{file}, func(contents [][]byte) (*keys, error) {
		k, err := readKeytab(contents[0], c.configuredPrincipal())
		if err != nil {
			return nil, &reload.Error{File: file, Err: err}
		}
		return k, nil
	})
	return c, err
}

func (c *Client) configuredPrincipal() principal {
	return parsePrincipal(c.settings.Principal, c.conf.Load().defaultRealm())
}

// credentials holds either a ticket-granting ticket from the ticket cache, or the keys from the keytab.
type credentials struct {
	owner principal
	tgt   *ticket
	keys  *keys
}

// credentials returns the current credentials from the files. If both a ticket cache and a keytab are configured, it
// prefers the cache, as Java does.
func (c *Client) credentials() (credentials, error) {
	if c.keytab == nil || c.settings.UseTicketCache || c.settings.TicketCacheFile != "" {
		tgt, err := c.cachedTicket()
		if err == nil {
			return credentials{owner: tgt.owner, tgt: tgt}, nil
		}
		if c.keytab == nil {
			return credentials{}, err
		}
	}
	reload.Refresh(c.keytab, c.logger)
	k := c.keytab.Get()
	return credentials{owner: k.owner, keys: k}, nil
}

func (c *Client) cachedTicket() (*ticket, error) {
	path, err := cachePath(c.settings.TicketCacheFile, c.conf.Load())
	if err != nil {
		return nil, err
	}
	return readCache(path, c.configuredPrincipal())
}

// Begin gets a ticket for the broker at host, and uses the ticket to start a GSSAPI authentication. This method is meant
// for the Kerberos field of [pool.SASL].
func (c *Client) Begin(ctx context.Context, host string) (*pool.KerberosLogin, error) {
	current, err := c.credentials()
	if err != nil {
		return nil, err
	}

	stop := c.resolving.ShareWith(ctx)
	defer stop()

	host = cmp.Or(c.settings.DomainName, host)
	id := slotID{current.owner, host}
	t, err := c.tickets.get(ctx, id, func() (*ticket, error) { return c.fetchUnlessPaused(current, host) })
	if err != nil && ctx.Err() != nil {
		err = c.noResponseError(current.owner, host)
	}
	if isOutage(err) {
		return nil, &pool.LoginOutageError{Service: "the KDC", Err: err}
	}
	if err != nil {
		return nil, err
	}

	token, err := t.firstToken()
	return &pool.KerberosLogin{Principal: t.owner.String(), Token: token, Answer: t.lastToken, Refused: func() { c.tickets.forget(id, t) }}, err
}

// noResponseError returns the error for a caller whose context ended while it waited for a ticket. The error names the
// KDCs of the client's realm and the broker's realm, because we don't know which of them is slow.
func (c *Client) noResponseError(owner principal, host string) error {
	conf := c.conf.Load()
	realms := slices.Compact([]string{owner.realm, conf.realmsOf(host, owner.realm)[0]})
	var addrs []string
	for _, realm := range realms {
		addrs = append(addrs, conf.kdcs(realm)...)
	}
	return &kdcError{code: noResponse, realm: strings.Join(realms, " or "), addrs: slices.Compact(addrs)}
}

// fetchUnlessPaused is like fetch, but backs off after a KDC outage. During that pause, it returns the last error
// without asking a KDC.
func (c *Client) fetchUnlessPaused(current credentials, host string) (*ticket, error) {
	if err := c.backoff.Err(); err != nil {
		return nil, err
	}
	t, err := c.fetch(current, host)
	if isOutage(err) {
		return nil, c.backoff.Fail(err, 0)
	}
	c.backoff.Reset()
	return t, err
}

// fetch gets a ticket for a broker, after logging in if necessary. The broker's principal may have several possible host
// names and realms, so fetch tries one combination after another. It moves on if the KDC doesn't know the principal, or if
// the realm has no KDC or no cross-realm trust. Any other error, such as a KDC outage, ends the search.
func (c *Client) fetch(current credentials, host string) (*ticket, error) {
	conf := c.currentConf()
	q := &queries{resolver: c.dns, watch: &c.resolving}

	tgt := current.tgt
	if tgt == nil {
		var err error
		tgt, err = c.tickets.get(context.Background(), slotID{owner: current.owner}, func() (*ticket, error) { return conf.logIn(current.keys, q) })
		if err != nil {
			return nil, err
		}
	}

	var unknown error // the error for the first principal that was tried
	for name := range conf.namesOf(host, q) {
		for _, realm := range conf.realmsOf(name, tgt.owner.realm) {
			server := principal{c.settings.ServiceName + "/" + name, realm}
			t, err := conf.ticketInRealm(server, tgt, q)
			switch {
			case errors.Is(err, errUnknownServer), errors.Is(err, errNoTrust), hasCode(err, noKDC):
				unknown = cmp.Or(unknown, err)
				continue
			case err != nil && !isOutage(err): // the KDC may no longer accept tgt, so log in again next time
				c.tickets.forget(slotID{owner: current.owner}, tgt)
			}
			return t, err
		}
	}
	return nil, unknown
}

func (c *Client) currentConf() *conf {
	conf, err := readConf(c.settings.ConfigFile)
	if err != nil {
		c.logRate.Warn(c.logger, "krb5.conf cannot be used, so coordsvc keeps using the last valid version", "error", err)
		return c.conf.Load()
	}
	c.conf.Store(conf)
	return conf
}
