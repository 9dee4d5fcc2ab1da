package kerberos

import (
	"maps"
	"slices"
	"time"

	"github.com/jcmturner/gokrb5/v8/client"
	krbconfig "github.com/jcmturner/gokrb5/v8/config"
	"github.com/jcmturner/gokrb5/v8/iana/nametype"
	"github.com/jcmturner/gokrb5/v8/keytab"
	"github.com/jcmturner/gokrb5/v8/messages"
	"github.com/jcmturner/gokrb5/v8/types"
)

// logIn gets a ticket-granting ticket.
func (c *conf) logIn(k *keys) (*ticket, error) {
	realm := k.owner.realm
	return c.askKDCs(realm, func(settings *krbconfig.Config) (*ticket, error) {
		settings.LibDefaults.DefaultTktEnctypeIDs = k.types()
		library := newLibraryClient(k.owner, k.table, settings)
		defer library.Destroy()
		asked := time.Now()
		request, err := messages.NewASReqForTGT(realm, settings, library.Credentials.CName())
		if err != nil {
			return nil, err
		}
		reply, err := library.ASExchange(realm, request, 0)
		return newTicket(k.owner, &reply.KDCRepFields, asked), err
	})
}

// ticketFor gets a ticket for a server from the KDCs of its realm. tgt must be valid there.
func (c *conf) ticketFor(server principal, tgt *ticket) (*ticket, error) {
	return c.askKDCs(server.realm, func(settings *krbconfig.Config) (*ticket, error) {
		library := newLibraryClient(tgt.owner, keytab.New(), settings)
		defer library.Destroy()
		asked := time.Now()
		name := types.NewPrincipalName(nametype.KRB_NT_PRINCIPAL, server.name)
		_, reply, err := library.TGSREQGenerateAndExchange(name, server.realm, tgt.sealed, tgt.key, false)
		return newTicket(tgt.owner, &reply.KDCRepFields, asked), err
	})
}

// newLibraryClient returns a client for one exchange. Active Directory does not know the negotiation of FAST.
func newLibraryClient(owner principal, table *keytab.Keytab, settings *krbconfig.Config) *client.Client {
	return client.NewWithKeytab(owner.name, owner.realm, table, settings, client.DisablePAFXFAST(true))
}

// nextKDCAfter is how long one KDC may be silent before the next one gets the request too. The library would wait
// for ten seconds.
const nextKDCAfter = 500 * time.Millisecond

// askKDCs returns the first response of a KDC of the realm. Its error is a *kdcError.
func (c *conf) askKDCs(realm string, exchange func(*krbconfig.Config) (*ticket, error)) (*ticket, error) {
	addrs := c.kdcs(realm)
	if addrs == nil {
		_, found, _ := c.settings("", "").GetKDCs(realm, true) // from DNS, if it may
		for _, rank := range slices.Sorted(maps.Keys(found)) {
			addrs = append(addrs, found[rank])
		}
	}
	type result struct {
		ticket *ticket
		err    error
	}
	results := make(chan result, len(addrs))
	for started, ended := 0, 0; ended < len(addrs); {
		var next <-chan time.Time
		if started < len(addrs) {
			settings := c.settings(realm, addrs[started])
			go func() {
				var r result
				r.err = withoutPanic(func() (err error) {
					r.ticket, err = exchange(settings)
					return err
				})
				results <- r
			}()
			started++
			next = time.After(nextKDCAfter)
		}
		select {
		case <-next:
		case r := <-results:
			if r.err == nil {
				return r.ticket, nil
			}
			if code := codeOf(r.err); code != noResponse {
				return nil, &kdcError{code: code, realm: realm}
			}
			ended++
		}
	}
	return nil, &kdcError{code: noResponse, realm: realm, addrs: addrs}
}

// settings returns the library's settings for one exchange, with only one KDC for the realm. The other realms are
// for referrals. The library shuffles their lists, so no two exchanges may share them.
func (c *conf) settings(realm, kdc string) *krbconfig.Config {
	s := krbconfig.New()
	s.LibDefaults.DNSLookupKDC = c.asksDNS()
	s.LibDefaults.DefaultTGSEnctypeIDs = aesTypes
	s.LibDefaults.UDPPreferenceLimit = 2 // TCP first, because many firewalls drop UDP silently
	for _, other := range c.realms() {
		if other != realm {
			s.Realms = append(s.Realms, krbconfig.Realm{Realm: other, KDC: c.kdcs(other)})
		}
	}
	if kdc != "" {
		s.Realms = append(s.Realms, krbconfig.Realm{Realm: realm, KDC: []string{kdc}})
	}
	return s
}
