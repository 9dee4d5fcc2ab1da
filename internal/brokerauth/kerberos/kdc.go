package kerberos

import (
	"maps"
	"slices"
	"time"

	"github.com/jcmturner/gokrb5/v8/client"
	krbconfig "github.com/jcmturner/gokrb5/v8/config"
	"github.com/jcmturner/gokrb5/v8/iana/errorcode"
	"github.com/jcmturner/gokrb5/v8/iana/nametype"
	"github.com/jcmturner/gokrb5/v8/keytab"
	"github.com/jcmturner/gokrb5/v8/messages"
	"github.com/jcmturner/gokrb5/v8/types"
)

// logIn gets a ticket-granting ticket.
func (c *conf) logIn(k *keys) (*ticket, error) {
	return c.askKDCs(k.owner.realm, func(settings *krbconfig.Config) (*ticket, error) {
		settings.LibDefaults.DefaultTktEnctypeIDs = k.types()
		t, err := logInOnce(k, settings)
		if version := wantedVersion(err); version != 0 { // keytabs from ktutil often have the right key, but another version
			return logInOnce(k.withVersion(version), settings)
		}
		return t, err
	})
}

func logInOnce(k *keys, settings *krbconfig.Config) (*ticket, error) {
	library := newLibraryClient(k.owner, k.table, settings)
	defer library.Destroy()
	asked := time.Now()
	request, err := messages.NewASReqForTGT(k.owner.realm, settings, library.Credentials.CName())
	if err != nil {
		return nil, err
	}
	reply, err := library.ASExchange(k.owner.realm, request, 0)
	return newTicket(k.owner, &reply.KDCRepFields, asked), err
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

// These values of udp_preference_limit make the library use only TCP, or UDP first.
const (
	overTCP = 1
	overUDP = 32700
)

type exchange func(*krbconfig.Config) (*ticket, error)

// askKDCs returns the first response of a KDC of the realm. It tries TCP first, because many firewalls drop UDP
// silently. Its error is a *kdcError.
func (c *conf) askKDCs(realm string, ask exchange) (*ticket, error) {
	addrs := c.kdcs(realm)
	if addrs == nil {
		_, found, _ := c.settings("", "", overTCP).GetKDCs(realm, true) // from DNS, if it may
		for _, rank := range slices.Sorted(maps.Keys(found)) {
			addrs = append(addrs, found[rank])
		}
	}
	t, code := c.askInTurn(realm, addrs, overTCP, ask)
	if t == nil && code == noResponse {
		t, code = c.askInTurn(realm, addrs, overUDP, ask)
	}
	if t == nil {
		return nil, &kdcError{code: code, realm: realm, addrs: addrs}
	}
	return t, nil
}

// askInTurn returns a ticket, or else the code of the failure. It goes on after a KDC that is sick.
func (c *conf) askInTurn(realm string, addrs []string, transport int, ask exchange) (*ticket, int32) {
	failure := noResponse
	type result struct {
		ticket *ticket
		err    error
	}
	results := make(chan result, len(addrs))
	for started, ended := 0, 0; ended < len(addrs); {
		var next <-chan time.Time
		if started < len(addrs) {
			settings := c.settings(realm, addrs[started], transport)
			go func() {
				var r result
				r.err = withoutPanic(func() (err error) {
					r.ticket, err = ask(settings)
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
				return r.ticket, 0
			}
			switch code := codeOf(r.err); code {
			case noResponse:
			case unreadable, errorcode.KDC_ERR_SVC_UNAVAILABLE:
				failure = code
			default:
				return nil, code
			}
			ended++
		}
	}
	return nil, failure
}

// settings returns the library's settings for one exchange, with only one KDC for the realm. The other realms are
// for referrals. The library shuffles their lists, so no two exchanges may share them.
func (c *conf) settings(realm, kdc string, transport int) *krbconfig.Config {
	s := krbconfig.New()
	s.LibDefaults.DNSLookupKDC = c.asksDNS()
	s.LibDefaults.DefaultTGSEnctypeIDs = aesTypes
	s.LibDefaults.UDPPreferenceLimit = transport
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
