package kerberos

import (
	"encoding/asn1"
	"sync/atomic"
	"testing"

	"github.com/jcmturner/gokrb5/v8/iana/errorcode"
	"github.com/jcmturner/gokrb5/v8/iana/etypeID"
	"github.com/jcmturner/gokrb5/v8/iana/msgtype"
	"github.com/jcmturner/gokrb5/v8/iana/patype"
	"github.com/jcmturner/gokrb5/v8/messages"
	"github.com/jcmturner/gokrb5/v8/types"
	"github.com/stretchr/testify/require"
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
