package kerberos

import (
	"errors"
	"time"

	krbconfig "github.com/jcmturner/gokrb5/v8/config"
	"github.com/jcmturner/gokrb5/v8/iana/errorcode"
	"github.com/jcmturner/gokrb5/v8/iana/nametype"
	"github.com/jcmturner/gokrb5/v8/messages"
	"github.com/jcmturner/gokrb5/v8/types"
)

var errNoTrust = errors.New("the realms have no trust")

// ticketInRealm first crosses to the realm of the server, if that is another one.
func (c *conf) ticketInRealm(server principal, tgt *ticket) (*ticket, error) {
	if own := tgt.owner.realm; server.realm != own {
		var err error
		tgt, err = c.kdcsOf(own).ticketFor("krbtgt/"+server.realm, tgt)
		if hasCode(err, errorcode.KDC_ERR_S_PRINCIPAL_UNKNOWN) {
			return nil, errNoTrust
		}
		if err != nil {
			return nil, err
		}
	}
	return c.kdcsOf(server.realm).ticketFor(server.name, tgt)
}

// ticketFor asks for a ticket for a server (RFC 4120, section 3.3). tgt must be valid in the realm of the KDCs.
func (l *kdcList) ticketFor(server string, tgt *ticket) (*ticket, error) {
	settings := krbconfig.New()
	settings.LibDefaults.DefaultTGSEnctypeIDs = aesTypes
	asked := time.Now()
	owner := types.NewPrincipalName(nametype.KRB_NT_PRINCIPAL, tgt.owner.name)
	request, err := messages.NewTGSReq(owner, l.realm, settings, tgt.sealed, tgt.key, types.NewPrincipalName(nametype.KRB_NT_PRINCIPAL, server), false)
	if err != nil {
		return nil, errUnusableTicket
	}
	encoded, err := request.Marshal()
	if err != nil {
		return nil, errUnusableTicket
	}
	encoded, err = l.ask(encoded, nextKDCAfter)
	if err != nil {
		return nil, err
	}
	var reply messages.TGSRep
	if reply.Unmarshal(encoded) != nil || reply.DecryptEncPart(tgt.key) != nil {
		return nil, l.failure(unreadable)
	}
	if valid, _ := reply.Verify(settings, request); !valid {
		return nil, l.invalidReply(&reply.KDCRepFields, settings)
	}
	return newTicket(tgt.owner, &reply.KDCRepFields, asked), nil
}
