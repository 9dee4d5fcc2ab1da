package kerberos

import (
	"errors"
	"fmt"

	"github.com/jcmturner/gokrb5/v8/iana/errorcode"

	"github.com/coordsvc/coordsvc/internal/text/english"
)

var errPanic = errors.New("coordsvc cannot read a ticket or the KDC's response; get a new keytab or ticket")

// withoutPanic runs the given function, and turns a panic into errPanic, because gokrb5 panics on some damaged input.
func withoutPanic(call func() error) (err error) {
	defer func() {
		if recover() != nil {
			err = errPanic
		}
	}()
	return call()
}

// These negative values of kdcError.code are our own. All other values are Kerberos error codes (RFC 4120, section 7.5.9).
const (
	noResponse int32 = -1 - iota
	noKDC            // neither krb5.conf nor DNS names a KDC
	notKDC           // the server speaks another protocol
	wrongKey
	unreadable
)

// A kdcError says why the KDCs of a realm gave no ticket.
type kdcError struct {
	code    int32
	realm   string
	addrs   []string
	data    []byte // the e-data field of the KDC's error, such as hints for pre-authentication
	sendErr error  // why a request could not be sent (DNS failed, or no file descriptor was free), or nil
}

func (e *kdcError) Unwrap() error { return e.sendErr }

func hasCode(err error, code int32) bool {
	e, ok := errors.AsType[*kdcError](err)
	return ok && e.code == code
}

// Error returns a message, usually with advice. Where good advice needs more details, such as the principal, callers use
// explainLogin or unknownServer instead.
func (e *kdcError) Error() string {
	kdc := "the KDC of " + e.realm
	switch e.code {
	case noKDC:
		return fmt.Sprintf("coordsvc can't find a KDC for the realm %s; name one by its host, not by the URL of a proxy, in the [realms] section of krb5.conf (%s or KRB5_CONFIG), "+
			"and check the letter case of the realm", e.realm, confSetting)
	case notKDC:
		return fmt.Sprintf("the server at %s is not a KDC; correct the host and the port (usually 88) for %s in the [realms] section of krb5.conf", e.addrs[0], e.realm)
	case noResponse:
		if e.addrs == nil {
			return fmt.Sprintf("DNS or %s does not respond, and the [realms] section of krb5.conf lists no KDC for this realm", kdc)
		}
		if e.sendErr != nil {
			return fmt.Sprintf("coordsvc cannot reach %s: %s", kdc, e.sendErr)
		}
		const maxNamed = 3
		return fmt.Sprintf("%s does not respond at %s", kdc, english.Some(e.addrs, maxNamed, len(e.addrs)))
	case errorcode.KDC_ERR_SVC_UNAVAILABLE:
		return kdc + " says that it is unavailable"
	case errorcode.KRB_AP_ERR_SKEW, errorcode.KRB_AP_ERR_TKT_NYV, errorcode.KDC_ERR_NEVER_VALID:
		return fmt.Sprintf("the clocks of this machine and of %s differ too much; synchronize them, for example with NTP", kdc)
	case errorcode.KRB_AP_ERR_TKT_EXPIRED:
		return kdc + " says that the ticket has expired; run kinit again, and check the clock of this machine"
	case errorcode.KDC_ERR_ETYPE_NOSUPP:
		return kdc + " has no AES key for coordsvc or for the broker, and coordsvc does not support RC4; give both principals AES keys"
	case errorcode.KDC_ERR_CLIENT_REVOKED, errorcode.KDC_ERR_NAME_EXP, errorcode.KDC_ERR_KEY_EXPIRED:
		return kdc + " says that coordsvc's principal is locked or has expired; ask its administrator to enable it"
	case errorcode.KDC_ERR_WRONG_REALM:
		return kdc + " does not serve this realm; check its spelling in the principal and in krb5.conf"
	case unreadable, wrongKey:
		return "coordsvc cannot read the response from " + kdc + "; check that krb5.conf names a KDC, and get a new keytab or ticket"
	default:
		return fmt.Sprintf("%s returned the Kerberos error %s; search its log for the cause", kdc, errorcode.Lookup(e.code))
	}
}

// isOutage reports whether the KDCs are unreachable or unavailable, so that the same request may succeed later.
func isOutage(err error) bool {
	return hasCode(err, noResponse) || hasCode(err, errorcode.KDC_ERR_SVC_UNAVAILABLE)
}

func refusesKey(err error) bool {
	return hasCode(err, errorcode.KDC_ERR_PREAUTH_FAILED) || hasCode(err, errorcode.KRB_AP_ERR_BAD_INTEGRITY) || hasCode(err, wrongKey)
}

// explainLogin turns a login error into advice if the keytab's principal or key is at fault.
func explainLogin(err error, k *keys) error {
	switch {
	case hasCode(err, errorcode.KDC_ERR_C_PRINCIPAL_UNKNOWN):
		return fmt.Errorf("the KDC does not know the principal %s; check %s and its letter case, or get a keytab for a principal that exists", k.owner, principalSetting)
	case refusesKey(err):
		return fmt.Errorf("the keytab has an old or wrong key for %s (key version %d); export a new keytab, and replace %s. "+
			"If the keytab is new, a replica KDC may not have its key yet: wait for replication, or set primary_kdc in krb5.conf. "+
			"Failed logins can lock the account, so a running coordsvc tries again when the key changes, and otherwise only every %g hours; a restart ends this pause",
			k.owner, k.version, keytabSetting, refusalPause.Hours())
	default:
		return err
	}
}

// These errors mean that one guess at the broker's principal was wrong. Another host name or realm may still work.
var (
	errUnknownServer = errors.New("the KDC does not know the broker's principal")
	errNoTrust       = errors.New("there is no cross-realm trust")
)

func unknownServer(server principal) error {
	return fmt.Errorf("%w %s; check kafka.sasl.kerberos.service-name, "+
		"and name the broker by the host in its principal, not by an alias or an IP address without that name in DNS. "+
		"If all brokers share one principal, put its host into kafka.sasl.kerberos.domain-name. "+
		"If the brokers are in another realm, map their domain to it in the [domain_realm] section of krb5.conf", errUnknownServer, server)
}

func noTrust(from, to string) error {
	return fmt.Errorf("%w from the realm %s to %s; check the [domain_realm] section of krb5.conf, or use a principal of %s", errNoTrust, from, to, to)
}
