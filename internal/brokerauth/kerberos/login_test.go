package kerberos

import (
	"encoding/asn1"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jcmturner/gokrb5/v8/crypto"
	"github.com/jcmturner/gokrb5/v8/iana/errorcode"
	"github.com/jcmturner/gokrb5/v8/iana/etypeID"
	"github.com/jcmturner/gokrb5/v8/iana/keyusage"
	"github.com/jcmturner/gokrb5/v8/iana/msgtype"
	"github.com/jcmturner/gokrb5/v8/iana/patype"
	"github.com/jcmturner/gokrb5/v8/messages"
	"github.com/jcmturner/gokrb5/v8/types"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/dns"
	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
)

// The keytab has only an AES-128 key, and the KDC only an AES-256 key.
func TestErrorNamesTheEncryptionTypeThatTheKeytabLacks(t *testing.T) {
	const aes256 = etypeID.AES256_CTS_HMAC_SHA1_96
	must := func(encoded []byte, err error) []byte {
		require.NoError(t, err)
		return encoded
	}

	name := types.PrincipalName{NameString: []string{"app"}}
	demand := messages.NewKRBError(name, "A.TEST", errorcode.KDC_ERR_PREAUTH_REQUIRED, "")
	hint := types.PAData{PADataType: patype.PA_ETYPE_INFO2, PADataValue: must(asn1.Marshal(types.ETypeInfo2{{EType: aes256}}))}
	demand.EData = must(asn1.Marshal(types.PADataSequence{hint}))
	sealed := types.EncryptedData{EType: aes256, Cipher: []byte("sealed")}
	reply := messages.ASRep{KDCRepFields: messages.KDCRepFields{
		MsgType: msgtype.KRB_AS_REP, CRealm: "A.TEST", CName: name, Ticket: messages.Ticket{SName: name, EncPart: sealed}, EncPart: sealed,
	}}

	for name, response := range map[string][]byte{"with pre-authentication": must(demand.Marshal()), "without pre-authentication": must(reply.Marshal())} {
		t.Run(name, func(t *testing.T) {
			var requests atomic.Int32
			client := newClient(t, settingsFor(t, "", serveTCP(t, func([]byte) []byte {
				requests.Add(1)
				return withLengthPrefix(response)
			})))

			for range 2 {
				_, err := client.Begin(t.Context(), "kafka.test")
				require.ErrorContains(t, err, "the keytab has no key for app@A.TEST with an encryption type that the KDC uses (aes256-cts-hmac-sha1-96); ")
			}
			require.EqualValues(t, 2, requests.Load(), "the KDC has rejected no key, so the second login is not delayed")
		})
	}
}

func TestLoginWorksIfTheKeytabHasTheRightKeyUnderAWrongVersion(t *testing.T) {
	k, err := readKeytab(kafkatest.Keytab(kafkatest.KeytabEntry{Principal: "app@A.TEST", Version: 1, Key: someKey}), principal{})
	require.NoError(t, err)
	key := k.table.Entries[0].Key

	kdc := serveTCP(t, func(encoded []byte) []byte {
		var request messages.ASReq
		assert.NoError(t, request.Unmarshal(encoded))
		body := request.ReqBody
		now := time.Now().UTC()
		part := messages.EncKDCRepPart{
			Key: key, Nonce: body.Nonce, Flags: types.NewKrbFlags(), AuthTime: now, EndTime: now.Add(time.Hour), SRealm: body.Realm, SName: body.SName,
		}
		plain, err := part.Marshal()
		assert.NoError(t, err)

		const versionAtKDC = 7
		sealed, err := crypto.GetEncryptedData(plain, key, keyusage.AS_REP_ENCPART, versionAtKDC)
		assert.NoError(t, err)
		reply := messages.ASRep{KDCRepFields: messages.KDCRepFields{
			MsgType: msgtype.KRB_AS_REP, CRealm: body.Realm, CName: body.CName, Ticket: messages.Ticket{SName: body.SName, EncPart: sealed}, EncPart: sealed,
		}}
		response, err := reply.Marshal()
		assert.NoError(t, err)
		return withLengthPrefix(response)
	})

	kdcs := &kdcList{realm: "A.TEST", addrs: []string{kdc}, queries: &queries{resolver: fixedDNS{}, watch: new(dns.Watch)}}
	tgt, err := kdcs.logIn(k)
	require.NoError(t, err)
	require.Equal(t, "krbtgt/A.TEST", tgt.server)
}
