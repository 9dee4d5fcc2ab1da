package kerberos

import (
	"errors"
	"fmt"
	"strings"
	"time"

	krbconfig "github.com/jcmturner/gokrb5/v8/config"
	"github.com/jcmturner/gokrb5/v8/crypto"
	"github.com/jcmturner/gokrb5/v8/iana/errorcode"
	"github.com/jcmturner/gokrb5/v8/iana/keyusage"
	"github.com/jcmturner/gokrb5/v8/iana/nametype"
	"github.com/jcmturner/gokrb5/v8/iana/patype"
	"github.com/jcmturner/gokrb5/v8/messages"
	"github.com/jcmturner/gokrb5/v8/types"
)

const (
	// trustPrefix begins the server name in a ticket-granting ticket. With a ticket for krbtgt/REALM, a client can ask
	// the KDCs of REALM for other tickets.
	trustPrefix = "krbtgt/"
	// maxRealms limits the number of realms that followReferrals tries, because KDCs may refer us to each other in a loop.
	maxRealms = 10
)

// ticketInRealm gets a ticket for a server. If the server is in another realm than the client, it first gets a
// cross-realm ticket-granting ticket for the server's realm.
func (c *conf) ticketInRealm(server principal, tgt *ticket, q *queries) (*ticket, error) {
	if own := tgt.owner.realm; server.realm != own {
		var err error
		tgt, err = c.followReferrals(principal{trustPrefix + server.realm, own}, tgt, q)
		if errors.Is(err, errUnknownServer) {
			return nil, noTrust(own, server.realm)
		}
		if err != nil {
			return nil, err
		}
	}
	return c.followReferrals(server, tgt, q)
}

// followReferrals gets a ticket for a server. A KDC that doesn't know the server may refer us to another realm by
// returning a ticket-granting ticket for that realm (RFC 6806, section 8), and then we ask there. tgt must be valid in
// server.realm.
func (c *conf) followReferrals(server principal, tgt *ticket, q *queries) (*ticket, error) {
	for range maxRealms {
		t, err := c.kdcsOf(server.realm, q).ticketFor(server.name, tgt)
		if hasCode(err, errorcode.KDC_ERR_S_PRINCIPAL_UNKNOWN) {
			return nil, unknownServer(server)
		}
		if err != nil {
			return nil, err
		}
		next, leadsToRealm := strings.CutPrefix(t.server, trustPrefix)
		if !leadsToRealm || t.server == server.name {
			return t, nil
		}
		server.realm = next
		tgt = t
	}
	return nil, fmt.Errorf("the KDCs keep referring to each other for %s; name the realm of the brokers in the [domain_realm] section of krb5.conf", server.name)
}

// ticketFor asks the KDCs in l for a ticket for a server (RFC 4120, section 3.3). tgt is a ticket-granting ticket, which
// must be valid in l.realm.
func (l *kdcList) ticketFor(server string, tgt *ticket) (*ticket, error) {
	settings := krbconfig.New()
	settings.LibDefaults.DefaultTGSEnctypeIDs = aesTypes
	name := types.NewPrincipalName(nametype.KRB_NT_SRV_INST, server)
	if !strings.HasPrefix(server, trustPrefix) { // the KDC refers us to another realm only if both options below are set
		settings.LibDefaults.Canonicalize = true
		name.NameType = nametype.KRB_NT_SRV_HST
	}

	asked := time.Now()
	owner := types.NewPrincipalName(nametype.KRB_NT_PRINCIPAL, tgt.owner.name)
	request, err := messages.NewTGSReq(owner, l.realm, settings, tgt.encrypted, tgt.key, name, false)
	if err != nil {
		return nil, errUnusableTicket
	}
	encoded, err := tgt.sign(request)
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

// sign encodes a request for a new ticket, and adds an authenticator, which proves that we own the ticket-granting ticket
// t. We build the authenticator ourselves, because it must contain the client's realm, and gokrb5 would put in the realm
// that issued t. The two realms can differ after a referral, and the KDC would then refuse the request.
func (t *ticket) sign(request messages.TGSReq) ([]byte, error) {
	body, err := request.ReqBody.Marshal()
	if err != nil {
		return nil, err
	}
	cipher, err := crypto.GetEtype(t.key.KeyType)
	if err != nil {
		return nil, err
	}
	checksum, err := cipher.GetChecksumHash(t.key.KeyValue, body, keyusage.TGS_REQ_PA_TGS_REQ_AP_REQ_AUTHENTICATOR_CHKSUM)
	if err != nil {
		return nil, err
	}
	proof, err := t.apRequest(types.Checksum{CksumType: cipher.GetHashID(), Checksum: checksum})
	if err != nil {
		return nil, err
	}
	request.PAData = types.PADataSequence{{PADataType: patype.PA_TGS_REQ, PADataValue: proof}}
	return request.Marshal()
}
