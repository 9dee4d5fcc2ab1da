package kerberos

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/jcmturner/gokrb5/v8/iana/etypeID"
	"github.com/jcmturner/gokrb5/v8/keytab"
	"github.com/jcmturner/gokrb5/v8/types"

	"github.com/coordsvc/coordsvc/internal/text/english"
)

const (
	keytabSetting    = "kafka.sasl.kerberos.keytab-file"
	principalSetting = "kafka.sasl.kerberos.principal"
)

// A principal is a name such as coordsvc/app.example, with its realm.
type principal struct{ name, realm string }

func (p principal) String() string { return p.name + "@" + p.realm }

// isPrintable reports whether a principal's name or realm is safe to show in a message. If a keytab or a ticket cache
// is corrupt, what we parse as a name can include bytes of a secret key.
func isPrintable(name string) bool {
	const longest = 255 // characters
	isHidden := func(r rune) bool { return r == utf8.RuneError || !unicode.IsGraphic(r) }
	return name != "" && utf8.RuneCountInString(name) <= longest && !strings.ContainsFunc(name, isHidden)
}

func (p principal) isValid() bool {
	return isPrintable(p.name) && isPrintable(p.realm)
}

// parsePrincipal parses a Kerberos principal of the form name@REALM. A name without "@" gets defaultRealm. The empty
// string gives the zero principal.
func parsePrincipal(text, defaultRealm string) principal {
	if name, realm, found := strings.CutLast(text, "@"); found {
		return principal{name, realm}
	}
	if text == "" {
		return principal{}
	}
	return principal{text, defaultRealm}
}

// accepts reports whether other, a principal from a keytab or a ticket cache, matches the configured principal p. If p
// has no name, it accepts every principal, and if p has no realm, it accepts every realm.
func (p principal) accepts(other principal) bool {
	return p.name == "" || p.name == other.name && slices.Contains([]string{"", other.realm}, p.realm)
}

// aesTypes lists the encryption types of session keys that we can use with brokers, best first. RC4 is left out because
// it needs a different format of GSSAPI tokens (RFC 4757).
var aesTypes = []int32{
	etypeID.AES256_CTS_HMAC_SHA1_96, etypeID.AES128_CTS_HMAC_SHA1_96, etypeID.AES256_CTS_HMAC_SHA384_192, etypeID.AES128_CTS_HMAC_SHA256_128,
}

// keys holds the keytab's entries for one principal, but only those with the highest key version.
type keys struct {
	owner   principal
	version uint32
	table   *keytab.Keytab
}

var errDamagedKeytab = errors.New("is truncated or corrupt; copy it again as a binary file")

func readKeytab(content []byte, wanted principal) (*keys, error) {
	table := keytab.New()
	if len(content) < 2 || content[0] != 5 || content[1] > 2 {
		return nil, errors.New("is not a keytab; give the binary file that ktadd or ktpass wrote, and decode it if it is in base64")
	}
	if err := withoutPanic(func() error { return table.Unmarshal(content) }); err != nil || len(table.Entries) == 0 {
		return nil, errDamagedKeytab
	}

	owners := make([]principal, len(table.Entries))
	for n, e := range table.Entries {
		owners[n] = principal{strings.Join(e.Principal.Components, "/"), e.Principal.Realm}
		if !owners[n].isValid() {
			return nil, errDamagedKeytab
		}
	}
	owner, err := chooseOwner(owners, wanted)
	if err != nil {
		return nil, err
	}

	k := &keys{owner: owner, table: keytab.New()}
	for n, e := range table.Entries { // keep the highest key version; gokrb5 would choose by timestamp
		if owners[n] == owner && e.KVNO > k.version {
			k.version = e.KVNO
			k.table.Entries = nil
		}
		if owners[n] == owner && e.KVNO == k.version {
			k.table.Entries = append(k.table.Entries, e)
		}
	}
	return k, nil
}

func chooseOwner(owners []principal, wanted principal) (principal, error) {
	var all []string
	accepted := map[principal]bool{}
	var last principal
	for _, owner := range owners {
		all = append(all, owner.String())
		if wanted.accepts(owner) {
			accepted[owner] = true
			last = owner
		}
	}

	slices.Sort(all)
	all = slices.Compact(all)
	const maxNamed = 5
	switch names := english.Some(all, maxNamed, len(all)); len(accepted) {
	case 1:
		return last, nil
	case 0:
		return principal{}, fmt.Errorf("has no key for %s; set %s to one that it has: %s", strings.TrimSuffix(wanted.String(), "@"), principalSetting, names)
	default:
		return principal{}, fmt.Errorf("has several principals; set %s to one of them: %s", principalSetting, names)
	}
}

// firstOf goes through the encryption types in keyTypes in order, and returns the first matching key.
func (k *keys) firstOf(keyTypes []int32) (key types.EncryptionKey, found bool) {
	for _, keyType := range keyTypes {
		for _, e := range k.table.Entries {
			if e.Key.KeyType == keyType {
				return e.Key, true
			}
		}
	}
	return key, false
}

// typeNames maps aesTypes to the names that kadmin and klist use.
var typeNames = map[int32]string{
	etypeID.AES256_CTS_HMAC_SHA1_96:    "aes256-cts-hmac-sha1-96",
	etypeID.AES128_CTS_HMAC_SHA1_96:    "aes128-cts-hmac-sha1-96",
	etypeID.AES256_CTS_HMAC_SHA384_192: "aes256-cts-hmac-sha384-192",
	etypeID.AES128_CTS_HMAC_SHA256_128: "aes128-cts-hmac-sha256-128",
}

// keyForKDC picks a key from the keytab that the KDC can use, or returns an error if there is none. keyTypes lists the
// KDC's encryption types in order of preference, and must not be empty.
func (k *keys) keyForKDC(keyTypes []int32) (types.EncryptionKey, error) {
	key, found := k.firstOf(keyTypes)
	if found {
		return key, nil
	}

	// The keytab has no suitable key, so report which encryption type the KDC prefers. This error needn't pause later logins
	// (see refusalPause), because the KDC doesn't count it as a failed login, and so won't lock the account.
	name := cmp.Or(typeNames[keyTypes[0]], fmt.Sprint("number ", keyTypes[0]))
	return key, fmt.Errorf("the keytab has no key for %s with an encryption type that the KDC uses (%s); export a keytab that has this type, and replace %s",
		k.owner, name, keytabSetting)
}

// types returns the encryption types to offer the KDC in a login. The types for which the keytab has a key come first,
// because the KDC encrypts its reply with the first type that it can use. The other AES types follow, because the KDC may
// use them for the session key.
func (k *keys) types() []int32 {
	var own, others []int32
	for _, t := range append(slices.Clone(aesTypes), etypeID.RC4_HMAC) {
		if _, has := k.firstOf([]int32{t}); has {
			own = append(own, t)
		} else if t != etypeID.RC4_HMAC {
			others = append(others, t)
		}
	}
	return append(own, others...)
}
