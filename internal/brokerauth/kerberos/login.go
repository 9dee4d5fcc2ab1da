package kerberos

import (
	"errors"
	"slices"
	"time"

	krbconfig "github.com/jcmturner/gokrb5/v8/config"
	krbcredentials "github.com/jcmturner/gokrb5/v8/credentials"
	"github.com/jcmturner/gokrb5/v8/crypto"
	"github.com/jcmturner/gokrb5/v8/iana/errorcode"
	"github.com/jcmturner/gokrb5/v8/iana/keyusage"
	"github.com/jcmturner/gokrb5/v8/iana/nametype"
	"github.com/jcmturner/gokrb5/v8/iana/patype"
	"github.com/jcmturner/gokrb5/v8/messages"
	"github.com/jcmturner/gokrb5/v8/types"
)

// logIn gets a ticket-granting ticket (RFC 4120, section 3.1).
func (l *kdcList) logIn(k *keys) (*ticket, error) {
	settings := krbconfig.New()
	settings.LibDefaults.DefaultTktEnctypeIDs = k.types()
	asked := time.Now()
	request, err := messages.NewASReqForTGT(l.realm, settings, types.NewPrincipalName(nametype.KRB_NT_PRINCIPAL, k.owner.name))
	if err != nil {
		return nil, l.failure(unreadable)
	}

	encoded, err := l.askWithPreauth(&request, k)
	if err != nil {
		return nil, err
	}
	var reply messages.ASRep
	if reply.Unmarshal(encoded) != nil {
		return nil, l.failure(unreadable)
	}

	if _, err := k.keyForKDC([]int32{reply.EncPart.EType}); err != nil {
		return nil, err
	}
	// Relabel the KDC's reply with our key version, because keytabs made with ktutil often have the right key under a
	// wrong version number.
	reply.EncPart.KVNO = int(k.version)
	owner := krbcredentials.New(k.owner.name, k.owner.realm).WithKeytab(k.table)
	if _, err := reply.DecryptEncPart(owner); err != nil {
		return nil, l.failure(wrongKey)
	}

	if valid, _ := reply.Verify(settings, owner, request); !valid {
		return nil, l.invalidReply(&reply.KDCRepFields, settings)
	}
	return newTicket(k.owner, &reply.KDCRepFields, asked), nil
}

// askWithPreauth sends a request, and repeats it with pre-authentication if the KDC demands that.
func (l *kdcList) askWithPreauth(request *messages.ASReq, k *keys) ([]byte, error) {
	send := func(nextAfter time.Duration) ([]byte, error) {
		encoded, err := request.Marshal()
		if err != nil {
			return nil, l.failure(unreadable)
		}
		return l.ask(encoded, nextAfter)
	}

	reply, err := send(nextKDCAfter)
	demand, ok := errors.AsType[*kdcError](err)
	if !ok || demand.code != errorcode.KDC_ERR_PREAUTH_REQUIRED {
		return reply, err
	}

	key, err := k.keyForKDC(acceptedTypes(demand.data, k.types()))
	if err != nil {
		return nil, err
	}
	proof, err := k.encryptedTimestamp(key)
	if err != nil {
		return nil, l.failure(wrongKey)
	}
	request.PAData = append(request.PAData, types.PAData{PADataType: patype.PA_ENC_TIMESTAMP, PADataValue: proof})
	return send(oneAtATime) // not in parallel, because each KDC would count a wrong key as a failed login
}

// encryptedTimestamp returns the current time, encrypted with key. It proves to the KDC that we have the key
// (pre-authentication, RFC 4120, section 5.2.7.2).
func (k *keys) encryptedTimestamp(key types.EncryptionKey) ([]byte, error) {
	now, err := types.GetPAEncTSEncAsnMarshalled()
	if err != nil {
		return nil, err
	}
	encrypted, err := crypto.GetEncryptedData(now, key, keyusage.AS_REQ_PA_ENC_TIMESTAMP, int(k.version))
	if err != nil {
		return nil, err
	}
	return encrypted.Marshal()
}

// acceptedTypes returns the encryption types that a KDC lists when it demands pre-authentication. The hints are the
// e-data field of the KDC's error. If the KDC lists no types, the result is the types that we offered.
func acceptedTypes(hints []byte, offered []int32) (accepted []int32) {
	var all types.PADataSequence
	_ = all.Unmarshal(hints) // the hints are optional
	index := slices.IndexFunc(all, func(hint types.PAData) bool { return hint.PADataType == patype.PA_ETYPE_INFO2 })
	if index < 0 {
		return offered
	}
	entries, err := all[index].GetETypeInfo2()
	if err != nil || len(entries) == 0 {
		return offered
	}
	for _, entry := range entries {
		accepted = append(accepted, entry.EType)
	}
	return accepted
}

// invalidReply returns the error for a reply that we could decrypt, but that gokrb5 does not accept.
func (l *kdcList) invalidReply(reply *messages.KDCRepFields, settings *krbconfig.Config) error {
	if time.Since(startOf(reply)).Abs() > settings.LibDefaults.Clockskew {
		return l.failure(errorcode.KRB_AP_ERR_SKEW)
	}
	return l.failure(unreadable)
}
