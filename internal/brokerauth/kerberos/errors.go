package kerberos

import (
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"github.com/jcmturner/gokrb5/v8/iana/errorcode"

	"github.com/coordsvc/coordsvc/internal/text/english"
)

var errPanic = errors.New("the library has failed")

// withoutPanic calls the library, which panics on some damaged input.
func withoutPanic(call func() error) (err error) {
	defer func() {
		if recover() != nil {
			err = errPanic
		}
	}()
	return call()
}

// These codes are ours. The others are those of a KDC (RFC 4120, section 7.5.9).
const (
	noResponse int32 = -1 - iota
	wrongKey
	unreadable
)

var kdcCode = regexp.MustCompile(`KRB Error: \((\d{1,3})\)`)

// codeOf reads the text of a library's error, which has no other place for the cause.
func codeOf(err error) int32 {
	text := err.Error()
	if found := kdcCode.FindStringSubmatch(text); found != nil {
		code, _ := strconv.ParseInt(found[1], 10, 32)
		return int32(code)
	}
	switch {
	case strings.Contains(text, "Networking_Error"):
		return noResponse
	case strings.Contains(text, "clock skew"):
		return errorcode.KRB_AP_ERR_SKEW
	case strings.Contains(text, "matching key not found"), strings.Contains(text, "error decrypting AS_REP"):
		return wrongKey
	default:
		return unreadable
	}
}

var missingVersion = regexp.MustCompile(`matching key not found.* kvno: (\d{1,9}) `)

// wantedVersion returns the key version that a KDC has named and the keytab lacks, or 0.
func wantedVersion(err error) uint32 {
	found := missingVersion.FindStringSubmatch(fmt.Sprint(err))
	if found == nil {
		return 0
	}
	version, _ := strconv.ParseUint(found[1], 10, 32)
	return uint32(version)
}

// A kdcError says why the KDCs of a realm gave no ticket.
type kdcError struct {
	code  int32
	realm string
	addrs []string
}

func hasCode(err error, code int32) bool {
	e, ok := errors.AsType[*kdcError](err)
	return ok && e.code == code
}

// Error has the causes that do not depend on the request.
func (e *kdcError) Error() string {
	kdc := "the KDC of " + e.realm
	switch e.code {
	case noResponse:
		if e.addrs == nil {
			return fmt.Sprintf("coordsvc knows no KDC of the realm %s; name one by its host, not by the URL of a proxy, in the section [realms] of krb5.conf (%s or KRB5_CONFIG), "+
				"and check the letter case of the realm", e.realm, confSetting)
		}
		const maxNamed = 3
		return fmt.Sprintf("%s does not respond at %s; check that it runs, and that firewalls let coordsvc reach it", kdc, english.Some(e.addrs, maxNamed, len(e.addrs)))
	case errorcode.KRB_AP_ERR_SKEW, errorcode.KRB_AP_ERR_TKT_NYV, errorcode.KDC_ERR_NEVER_VALID:
		return fmt.Sprintf("the clocks of this machine and of %s differ too much; synchronize them, for example with NTP", kdc)
	case errorcode.KRB_AP_ERR_TKT_EXPIRED:
		return kdc + " says that the ticket has expired; run kinit again, and check the clock of this machine"
	case errorcode.KDC_ERR_ETYPE_NOSUPP:
		return kdc + " has no AES key for coordsvc or for the broker, and coordsvc does not support RC4; give both principals AES keys"
	case errorcode.KDC_ERR_CLIENT_REVOKED, errorcode.KDC_ERR_NAME_EXP, errorcode.KDC_ERR_KEY_EXPIRED:
		return kdc + " says that the principal of coordsvc is locked or has expired; ask its administrator to enable it"
	case errorcode.KDC_ERR_WRONG_REALM:
		return kdc + " does not serve this realm; check its spelling in the principal and in krb5.conf"
	case unreadable, wrongKey:
		return "coordsvc cannot read the response of " + kdc + "; check that krb5.conf names a KDC, and get a new keytab or ticket"
	default:
		return fmt.Sprintf("%s refuses with the Kerberos error %s; search its log for the cause", kdc, errorcode.Lookup(e.code))
	}
}

func refusesKey(err error) bool {
	return hasCode(err, errorcode.KDC_ERR_PREAUTH_FAILED) || hasCode(err, errorcode.KRB_AP_ERR_BAD_INTEGRITY) || hasCode(err, wrongKey)
}

// explainLogin adds the causes that concern the keytab.
func explainLogin(err error, k *keys) error {
	switch {
	case hasCode(err, errorcode.KDC_ERR_C_PRINCIPAL_UNKNOWN):
		return fmt.Errorf("the KDC does not know the principal %s; check %s and its letter case, or get a keytab of a principal that exists", k.owner, principalSetting)
	case refusesKey(err):
		return fmt.Errorf("the keytab has an old or wrong key of %s (key version %d); export a new keytab, and replace %s", k.owner, k.version, keytabSetting)
	default:
		return err
	}
}

func unknownServer(server principal) error {
	return fmt.Errorf("the KDC does not know the broker's principal %s; check kafka.sasl.kerberos.service-name, "+
		"and name the broker by the host in its principal, not by an alias or an IP address without that name in DNS", server)
}

func noTrust(from, to string) error {
	return fmt.Errorf("the realm %s does not trust %s; check the section [domain_realm] of krb5.conf, or use a principal of %s", to, from, to)
}
