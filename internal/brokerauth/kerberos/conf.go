package kerberos

import (
	"cmp"
	"errors"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/coordsvc/coordsvc/internal/config"
	"github.com/coordsvc/coordsvc/internal/config/clientfile"
)

const (
	confSetting = "kafka.sasl.kerberos.config-file"
	defaultConf = "/etc/krb5.conf"
	maxKDCs     = 32 // per realm
)

// A conf is a krb5.conf with the files that it includes.
type conf struct{ profile }

// readConf reads the krb5.conf at path. If path is empty, it reads the files in KRB5_CONFIG, or else /etc/krb5.conf. It
// is not an error if /etc/krb5.conf is missing, because the KDCs can also be found in DNS.
func readConf(path string) (*conf, error) {
	source, paths := "", []string{path}
	if path == "" {
		paths = existing(defaultConf)
	}
	if list := filepath.SplitList(os.Getenv("KRB5_CONFIG")); path == "" && len(list) > 0 {
		source, paths = "KRB5_CONFIG: ", existing(list...)
		if paths == nil {
			paths = list[:1] // none of the files exists, so let reading the first one report that
		}
	}
	c := &conf{profile{values: map[string][]string{}}}
	for _, path := range paths {
		if err := c.read(path); err != nil {
			return nil, &config.Error{Setting: confSetting, Reason: source + err.Error()}
		}
	}
	return c, nil
}

func existing(paths ...string) (found []string) {
	for _, path := range paths {
		if _, err := os.Stat(path); !errors.Is(err, fs.ErrNotExist) {
			found = append(found, path)
		}
	}
	return found
}

// firstWord returns the first word of a value from krb5.conf, so that a comment after the value is ignored.
func firstWord(value string) string {
	if fields := strings.Fields(value); len(fields) > 0 {
		return fields[0]
	}
	return ""
}

// expand replaces the common placeholders that MIT Kerberos allows in a path, such as %{uid}.
func expand(path string) string {
	uid := strconv.Itoa(os.Getuid())
	return strings.NewReplacer("%{uid}", uid, "%{euid}", uid, "%{USERID}", uid, "%{TEMP}", os.TempDir(), "%{username}", os.Getenv("USER")).Replace(path)
}

// defaultKeytab returns the path of the default keytab. Like Java, it allows several paths in default_keytab_name. If that
// setting is missing, it tries the home directory and /etc. It returns the first path that exists, or else the last path.
func (c *conf) defaultKeytab() string {
	var paths []string
	for name := range strings.FieldsSeq(withoutComment(c.first("libdefaults", "default_keytab_name"))) {
		path, _ := clientfile.KerberosPath(expand(name))
		paths = append(paths, path)
	}
	if paths == nil {
		home, _ := os.UserHomeDir()
		paths = []string{filepath.Join(home, "krb5.keytab"), "/etc/krb5.keytab"}
	}
	if found := existing(paths...); found != nil {
		return found[0]
	}
	return paths[len(paths)-1]
}

func withoutComment(value string) string {
	if comment := strings.IndexAny(value, "#;"); comment >= 0 {
		return value[:comment]
	}
	return value
}

func (c *conf) defaultRealm() string { return firstWord(c.first("libdefaults", "default_realm")) }

// asksDNS reports whether krb5.conf allows finding the KDCs through SRV records. As in MIT Kerberos, the default is true.
func (c *conf) asksDNS() bool {
	return !isOff(cmp.Or(c.first("libdefaults", "dns_lookup_kdc"), c.first("libdefaults", "dns_fallback")))
}

// isOff reports whether a value in krb5.conf means false.
func isOff(value string) bool {
	return slices.Contains([]string{"false", "no", "n", "off", "nil", "0"}, strings.ToLower(firstWord(value)))
}

// kdcs returns the addresses (host:port) of up to maxKDCs KDCs that krb5.conf lists for a realm. It omits KDC proxies.
func (c *conf) kdcs(realm string) []string { return c.servers(realm, "kdc") }

// primaryKDCs returns the realm's primary KDCs, which learn of a new key before the replicas do. master_kdc is the
// older name of primary_kdc.
func (c *conf) primaryKDCs(realm string) []string {
	if addrs := c.servers(realm, "primary_kdc"); addrs != nil {
		return addrs
	}
	return c.servers(realm, "master_kdc")
}

// servers returns host:port of the servers that a realm's block in krb5.conf lists under the given name, such as "kdc". It
// returns at most maxKDCs servers. It leaves out KDC proxies, because they need HTTPS.
func (c *conf) servers(realm, name string) (addrs []string) {
	for _, value := range c.values[pathOf("realms", realm, name)] {
		for addr := range strings.FieldsFuncSeq(withoutComment(value), func(r rune) bool { return r == ' ' || r == '\t' || r == ',' }) {
			addr = strings.TrimPrefix(strings.TrimPrefix(addr, "tcp/"), "udp/")
			if _, _, err := net.SplitHostPort(addr); err != nil {
				addr = net.JoinHostPort(strings.Trim(addr, "[]"), "88")
			}
			if len(addrs) < maxKDCs && !strings.Contains(addr, "/") && !slices.Contains(addrs, addr) {
				addrs = append(addrs, addr)
			}
		}
	}
	return addrs
}

// realmsOf returns the realms in which to look for a host's principal. The domain_realm section of krb5.conf maps
// hosts to realms. If no entry there matches, realmsOf returns both the client's realm, which MIT Kerberos would use,
// and the default realm, which Java would use.
func (c *conf) realmsOf(host, ofClient string) []string {
	for domain := strings.ToLower(host); domain != ""; {
		if realm := firstWord(c.first("domain_realm", domain)); realm != "" {
			return []string{realm}
		}
		if parent, dotted := strings.CutPrefix(domain, "."); dotted {
			domain = parent
		} else {
			domain = strings.TrimLeftFunc(domain, func(r rune) bool { return r != '.' })
		}
	}
	return slices.Compact([]string{ofClient, cmp.Or(c.defaultRealm(), ofClient)})
}
