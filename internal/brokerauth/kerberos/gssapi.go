package kerberos

import (
	"errors"
	"slices"

	"github.com/jcmturner/gokrb5/v8/asn1tools"
	"github.com/jcmturner/gokrb5/v8/gssapi"
	"github.com/jcmturner/gokrb5/v8/iana/chksumtype"
	"github.com/jcmturner/gokrb5/v8/iana/keyusage"
	"github.com/jcmturner/gokrb5/v8/types"
)

// This file creates the two tokens that the client sends in SASL GSSAPI (RFC 4752).

// apRequestPrefix comes after the ASN.1 header of the first GSSAPI token, and before the AP-REQ message that carries the
// ticket. It consists of the OID of Kerberos 5 and the token id (RFC 4121, section 4.1).
var apRequestPrefix = []byte{0x06, 0x09, 0x2a, 0x86, 0x48, 0x86, 0xf7, 0x12, 0x01, 0x02, 0x02, 0x01, 0x00}

var errUnusableTicket = errors.New("coordsvc cannot use its ticket's session key; get a new ticket with an AES key")

// firstToken returns the token that presents the ticket to a broker. It creates a new token each time, because a broker
// refuses a token that it has seen before.
func (t *ticket) firstToken() (token []byte, err error) {
	err = withoutPanic(func() error {
		const sizeOfBindings = 16 // in bytes; we leave the channel bindings field zero (RFC 4121, section 4.1.1)
		flags := make([]byte, 4+sizeOfBindings+4)
		flags[0] = sizeOfBindings
		flags[4+sizeOfBindings] = gssapi.ContextFlagInteg
		encoded, err := t.apRequest(types.Checksum{CksumType: chksumtype.GSSAPI, Checksum: flags})
		token = asn1tools.AddASNAppTag(slices.Concat(apRequestPrefix, encoded), 0)
		return err
	})
	if err != nil {
		return nil, errUnusableTicket
	}
	return token, nil
}

// noSecurityLayer means that GSSAPI neither signs nor encrypts the messages after the login. It is the only security
// layer that Kafka implements, because Kafka relies on TLS to protect the connection.
const noSecurityLayer = 1

// lastToken returns the client's final GSSAPI token, which answers the broker's offer. The offer lists the security layers
// that the broker supports, and the answer chooses noSecurityLayer. lastToken first verifies the offer's checksum, which
// proves that the broker knows the ticket's session key. RFC 4121, section 4.2.6.2, has the format.
func (t *ticket) lastToken(offer []byte) (token []byte, err error) {
	var wrapped gssapi.WrapToken
	verified := false
	err = withoutPanic(func() (err error) {
		if err := wrapped.Unmarshal(offer, true); err != nil {
			return err
		}
		verified, err = wrapped.Verify(t.key, keyusage.GSSAPI_ACCEPTOR_SEAL)
		return err
	})
	if err != nil || !verified {
		return nil, errors.New("the broker has not proved that it knows the key of its principal; check that the address leads to the right broker")
	}

	if len(wrapped.Payload) != 4 || wrapped.Payload[0]&noSecurityLayer == 0 {
		return nil, errors.New("the broker requires GSSAPI to protect each message, which Kafka's clients do not support; use a listener with SASL_SSL")
	}

	choice, err := gssapi.NewInitiatorWrapToken([]byte{noSecurityLayer, 0, 0, 0}, t.key)
	if err == nil {
		token, err = choice.Marshal()
	}
	if err != nil {
		return nil, errUnusableTicket
	}
	return token, nil
}
