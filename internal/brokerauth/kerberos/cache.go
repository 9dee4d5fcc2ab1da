package kerberos

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"time"

	"golang.org/x/crypto/cryptobyte"

	"github.com/coordsvc/coordsvc/internal/files/reload"
	"github.com/coordsvc/coordsvc/internal/openfiles"
	"github.com/coordsvc/coordsvc/internal/text/redact"
)

const cacheSetting = "kafka.sasl.kerberos.ticket-cache-file"

var cacheType = regexp.MustCompile(`^([A-Z]+):(.*)$`)

// cachePath returns the path of the ticket cache. The first argument is the value of the ticket-cache-file setting. If
// that is empty, the path comes from KRB5CCNAME, from krb5.conf, or from Kerberos's default, in that order.
func cachePath(name string, c *conf) (string, error) {
	usual := "/tmp/krb5cc_" + strconv.Itoa(os.Getuid())
	configured := expand(firstWord(c.first("libdefaults", "default_ccache_name")))
	given := cmp.Or(name, os.Getenv("KRB5CCNAME"))
	name = cmp.Or(given, configured, usual)
	found := cacheType.FindStringSubmatch(name)
	switch {
	case found == nil:
		return name, nil
	case found[1] == "FILE":
		return found[2], nil
	case found[1] == "DIR" && strings.HasPrefix(found[2], ":"):
		return found[2][1:], nil
	case found[1] == "DIR":
		primary, _ := reload.Read(filepath.Join(found[2], "primary")) // this file holds the name of the current cache
		return filepath.Join(found[2], cmp.Or(firstWord(string(primary)), "tkt")), nil
	case given == "" && existing(usual) != nil:
		// krb5.conf names a cache type that we can't read, such as KEYRING, so use the default file, as Java does.
		return usual, nil
	default:
		return "", fmt.Errorf("the ticket cache has the type %s, and coordsvc reads only files; run kinit -c FILE, and put that path into KRB5CCNAME or %s", found[1], cacheSetting)
	}
}

// readCache returns the ticket-granting ticket in a ticket cache. It fails if the ticket has expired, or if the cache's
// owner doesn't match the given principal.
func readCache(path string, wanted principal) (*ticket, error) {
	fail := func(problem string) error {
		return fmt.Errorf("the ticket cache %s %s; run kinit -c with this path, or set %s", redact.Path(path), problem, keytabSetting)
	}

	if existing(path) == nil {
		return nil, fail("does not exist")
	}
	content, err := reload.Read(path)
	if shortage := openfiles.Shortage(err); shortage != nil { // out of file descriptors, so don't advise running kinit
		return nil, shortage
	}
	if err != nil {
		return nil, fail("cannot be read (" + err.Error() + ")")
	}

	owner, tgt, err := parseCache(content)
	switch {
	case err != nil:
		return nil, fail(err.Error())
	case !wanted.accepts(owner):
		return nil, fail(fmt.Sprintf("belongs to %s, and not to the principal in %s", owner, principalSetting))
	case tgt == nil:
		return nil, fail("has no ticket-granting ticket for " + owner.String())
	case time.Now().After(tgt.expires):
		return nil, fail(fmt.Sprintf("has a ticket for %s that expired at %s UTC", owner, tgt.expires.UTC().Format(time.DateTime)))
	}
	return tgt, nil
}

// parseCache parses a ticket cache in version 3 or 4 of MIT Kerberos's format. We don't use gokrb5's parser, because it
// trusts the file's length fields. With a damaged file, it could allocate enough memory to kill the process.
func parseCache(content []byte) (owner principal, tgt *ticket, err error) {
	r := &cacheReader{rest: content}
	version := r.uint16()
	if version != 0x0503 && version != 0x0504 {
		return principal{}, nil, errors.New("is empty or is not a ticket cache")
	}
	if version == 0x0504 {
		r.bytes(int(r.uint16()))
	}

	owner = r.principal()
	for !r.rest.Empty() && !r.failed {
		t, server, encoded := r.credential(version)
		isTGT := t.owner == owner && server == principal{"krbtgt/" + owner.realm, owner.realm}
		if isTGT && (tgt == nil || t.expires.After(tgt.expires)) {
			r.failed = r.failed || withoutPanic(func() error { return t.encrypted.Unmarshal(encoded) }) != nil
			tgt = t
		}
	}

	if r.failed || !owner.isValid() {
		return principal{}, nil, errors.New("is truncated or corrupt")
	}
	return owner, tgt, nil
}

// A cacheReader reads the fields of a ticket cache. If the data ends early, it records the failure and returns zero
// values.
type cacheReader struct {
	rest   cryptobyte.String
	failed bool
}

func (r *cacheReader) uint16() (n uint16) {
	r.failed = r.failed || !r.rest.ReadUint16(&n)
	return n
}

func (r *cacheReader) uint32() (n uint32) {
	r.failed = r.failed || !r.rest.ReadUint32(&n)
	return n
}

func (r *cacheReader) bytes(n int) (b []byte) {
	r.failed = r.failed || !r.rest.ReadBytes(&b, n)
	return b
}

func (r *cacheReader) data() []byte { return r.bytes(int(r.uint32())) }

func (r *cacheReader) principal() principal {
	r.uint32() // skip the name type
	count := r.uint32()
	realm := string(r.data())
	var parts []string
	for ; count > 0 && !r.failed; count-- {
		parts = append(parts, string(r.data()))
	}
	return principal{strings.Join(parts, "/"), realm}
}

func (r *cacheReader) credential(version uint16) (t *ticket, server principal, encoded []byte) {
	t = &ticket{owner: r.principal()}
	server = r.principal()
	if version == 0x0503 { // version 3 stores the key type twice
		r.uint16()
	}
	t.key.KeyType = int32(r.uint16())
	t.key.KeyValue = r.data()
	r.bytes(4 + 4) // skip the login time and the start time
	t.expires = time.Unix(int64(r.uint32()), 0)
	r.bytes(4 + 1 + 4) // skip the renewal deadline and the flags
	for range 2 {      // skip the addresses and the authorization data
		for count := r.uint32(); count > 0 && !r.failed; count-- {
			r.uint16()
			r.data()
		}
	}
	encoded = r.data()
	r.data() // skip the second ticket
	return t, server, encoded
}
